// Creates kubeconfigs for users other than the administrator.
//
// They use client certificates instead of tokens, so they stay valid after `reset()` and however far the cluster's
// clock is moved.

import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { readKubeconfig, writeKubeconfig } from '../hosts/threads/index.js'

/** A service account as `namespace/name`, or any user. `namespace` sets the default namespace in the kubeconfig. */
export type Account =
  string | { readonly user: string; readonly groups?: readonly string[]; readonly namespace?: string }

type IssueCertificate = (client: {
  user: string
  groups: readonly string[]
}) => Promise<{ readonly cert: string; readonly key: string }>

/** Resolves to the path of the file, which is in the cluster's data directory. */
export async function kubeconfigFor(
  cluster: { readonly kubeconfig: string; readonly dataDir: string },
  account: Account,
  issueCertificate: IssueCertificate
): Promise<string> {
  const {
    user,
    groups = [],
    namespace,
    ...rest
  } = typeof account === 'string' ? parseServiceAccount(account) : (account ?? {})
  if (Object.keys(rest).length > 0) throw new TypeError(`${usageMessage}, not ${Object.keys(rest).join(', ')}`)
  if (!Array.isArray(groups) || [user, ...groups].some(name => typeof name !== 'string' || name === ''))
    throw new TypeError(usageMessage)
  const { server, ca } = readKubeconfig(cluster.kubeconfig)
  const { cert, key } = await issueCertificate({ user, groups })
  const digest = createHash('sha256').update(JSON.stringify([user, groups, namespace]))
  const path = join(cluster.dataDir, 'kubeconfigs', digest.digest('hex').slice(0, 16))
  const client = { certPem: cert, keyPem: key }
  writeKubeconfig(path, {
    cluster: 'kabuki',
    user,
    server: server.origin,
    caPem: ca,
    client,
    ...(namespace !== undefined && { namespace })
  })
  return path
}

const usageMessage = "an account must be a service account as 'namespace/name', or { user, groups, namespace }"

function parseServiceAccount(text: string): Exclude<Account, string> {
  const [, namespace, name] =
    /^([a-z0-9-]+)\/([a-z0-9.-]+)$/.exec(text) ?? /^system:serviceaccount:([^:]+):([^:]+)$/.exec(text) ?? []
  if (namespace === undefined) throw new TypeError(`${usageMessage}, not ${JSON.stringify(text)}`)
  const groups = ['system:serviceaccounts', `system:serviceaccounts:${namespace}`]
  return { user: `system:serviceaccount:${namespace}:${name}`, groups, namespace }
}
