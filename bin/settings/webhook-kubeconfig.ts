// Reads the kubeconfig that a webhook flag of kube-apiserver names: the server, its CA and the credentials (client-go,
// tools/clientcmd).

import * as path from 'node:path'
import type { ConfiguredServer } from '../../lib/kubernetes/apiserver/index.js'
import { readConfigFile } from './parse-config-file.js'
import { readOptionFile } from './read-option-file.js'

type Values = Readonly<Record<string, unknown>>

interface Config {
  readonly clusters?: readonly { readonly name: string; readonly cluster: Values }[]
  readonly users?: readonly { readonly name: string; readonly user: Values }[]
  readonly contexts?: readonly {
    readonly name: string
    readonly context: { readonly cluster: string; readonly user?: string }
  }[]
  readonly 'current-context'?: string
}

const supportedFields = {
  cluster: [
    'server',
    'certificate-authority',
    'certificate-authority-data',
    'insecure-skip-tls-verify',
    'tls-server-name'
  ],
  user: [
    'client-certificate',
    'client-certificate-data',
    'client-key',
    'client-key-data',
    'token',
    'tokenFile',
    'username',
    'password'
  ]
}

export function readWebhookKubeconfig(flag: string, file: string): ConfiguredServer {
  const fail = (reason: string): Error => new Error(`--${flag} ${file}: ${reason}`)
  const config = (readConfigFile(flag, file) ?? {}) as Config
  const context = config.contexts?.find(({ name }) => name === config['current-context'])?.context
  if (context === undefined) throw fail('current-context is missing or does not name a context')
  const cluster = config.clusters?.find(({ name }) => name === context.cluster)?.cluster
  if (cluster === undefined) throw fail(`cluster ${JSON.stringify(context.cluster)} is not defined`)
  const user = config.users?.find(({ name }) => name === context.user)?.user ?? {}
  for (const [section, values] of Object.entries({ cluster, user })) {
    const unknown = Object.keys(values).find(
      name => !supportedFields[section as keyof typeof supportedFields].includes(name)
    )
    if (unknown !== undefined) throw fail(`${section}: ${unknown} is not supported`)
  }
  /** The PEM text is either inline or in a file relative to the kubeconfig. */
  const pemOf = (values: Values, name: string): string | undefined => {
    const [data, fileName] = [values[`${name}-data`], values[name]]
    if (typeof data === 'string') return Buffer.from(data, 'base64').toString()
    return typeof fileName === 'string' ? readOptionFile(path.resolve(path.dirname(file), fileName)) : undefined
  }
  let url: URL
  try {
    url = new URL(String(cluster.server))
  } catch {
    throw fail(`server: ${JSON.stringify(cluster.server)} is not a URL`)
  }
  if (url.protocol !== 'https:' && url.protocol !== 'http:') throw fail('server: must be an http or https URL')
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const [certPem, keyPem] = [pemOf(user, 'client-certificate'), pemOf(user, 'client-key')]
  return {
    scheme: url.protocol === 'https:' ? 'https' : 'http',
    host,
    port: Number(url.port) || (url.protocol === 'https:' ? 443 : 80),
    path: url.pathname + url.search,
    trust: {
      serverName: typeof cluster['tls-server-name'] === 'string' ? cluster['tls-server-name'] : host,
      ...(cluster['insecure-skip-tls-verify'] !== true && { caPem: pemOf(cluster, 'certificate-authority') ?? '' }),
      ...(certPem !== undefined && keyPem !== undefined && { client: { certPem, keyPem } })
    },
    authorization: authorizationOf(user, file)
  }
}

function authorizationOf({ token, tokenFile, username, password }: Values, file: string): string | undefined {
  if (typeof tokenFile === 'string')
    return `Bearer ${readOptionFile(path.resolve(path.dirname(file), tokenFile)).trim()}`
  if (typeof token === 'string') return `Bearer ${token}`
  return typeof username === 'string'
    ? `Basic ${Buffer.from(`${username}:${password ?? ''}`).toString('base64')}`
    : undefined
}
