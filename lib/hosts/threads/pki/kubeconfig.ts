// Writes and reads a cluster's kubeconfig.

import { createPrivateKey } from 'node:crypto'
import { chmodSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { KeyPair } from '../../../io/crypto/index.js'
import type { ClusterConfig } from '../../../kubernetes/topology/index.js'
import type { ClusterCredentials } from './credentials.js'
import { issueClientCertificate, writeFileAtomically } from './pki.js'

export interface KubeconfigOptions {
  readonly cluster: string
  readonly user: string
  readonly server: string // For example, https://127.0.0.1:6443.
  readonly caPem: string
  readonly client: KeyPair
  readonly namespace?: string
}

export const kubeconfigFile = 'kubeconfig'

/**
 * Writes the administrator's kubeconfig, and the files for each control plane component that the user runs separately.
 * The file names match kubeadm's.
 */
export function writeKubeconfigs(
  dataDir: string,
  server: string,
  credentials: ClusterCredentials,
  shape: ClusterConfig
): void {
  const { pki, rootCaPem: caPem, signingKeyPem } = credentials
  if (pki === undefined) return
  const write = (file: string, user: string, client: KeyPair): void =>
    writeKubeconfig(join(dataDir, file), { cluster: 'kabuki', user, server, caPem, client })
  write(kubeconfigFile, 'kubernetes-admin', pki.admin)
  for (const [component, count] of Object.entries({
    scheduler: shape.schedulers,
    'controller-manager': shape.controllerManagers
  })) {
    const user = `system:kube-${component}`
    if (count === 0) write(`${component}.conf`, user, issueClientCertificate(pki, { user, groups: [] }, Date.now()))
  }
  if (shape.controllerManagers === 0) writeFileAtomically(join(dataDir, 'pki', 'sa.key'), signingKeyPem)
}

/**
 * Converts a key to a format that names its type, because fabric8's Java client assumes that every `PRIVATE KEY` is an
 * RSA key.
 */
function toTypedPem(keyPem: string): string {
  const key = createPrivateKey(keyPem)
  return key.export({ type: key.asymmetricKeyType === 'rsa' ? 'pkcs1' : 'sec1', format: 'pem' }).toString()
}

/**
 * Writes the kubeconfig as JSON, which is valid YAML. Only its owner can read the file, because it contains a private
 * key.
 */
export function writeKubeconfig(
  path: string,
  { cluster, user, server, caPem, client, namespace }: KubeconfigOptions
): void {
  const base64 = (text: string): string => Buffer.from(text).toString('base64')
  const context = `${user}@${cluster}`
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': context,
    clusters: [{ name: cluster, cluster: { server, 'certificate-authority-data': base64(caPem) } }],
    contexts: [{ name: context, context: { cluster, user, ...(namespace === undefined ? {} : { namespace }) } }],
    users: [
      {
        name: user,
        user: {
          'client-certificate-data': base64(client.certPem),
          'client-key-data': base64(toTypedPem(client.keyPem))
        }
      }
    ]
  }
  mkdirSync(dirname(path), { recursive: true })
  writeFileAtomically(path, `${JSON.stringify(config, null, 2)}\n`)
  chmodSync(path, 0o600)
}

/** The server and the administrator's certificates in a kubeconfig that `writeKubeconfig` wrote. */
export function readKubeconfig(path: string): {
  readonly server: URL
  readonly ca: string
  readonly cert: string
  readonly key: string
} {
  const { clusters, users } = JSON.parse(readFileSync(path, 'utf8'))
  const [{ cluster }, { user }] = [clusters[0], users[0]]
  const pem = (base64: string): string => Buffer.from(base64, 'base64').toString()
  return {
    server: new URL(cluster.server),
    ca: pem(cluster['certificate-authority-data']),
    cert: pem(user['client-certificate-data']),
    key: pem(user['client-key-data'])
  }
}
