// Builds the ConfigMap that aggregated API servers read at startup to authenticate their clients (apiserver,
// pkg/controlplane/controller/clusterauthenticationtrust).

import type { RequestHeaderSettings } from '../authentication/request-header.js'
import type { KubeletClientCredentials } from '../remote/https-client.js'

const name = 'extension-apiserver-authentication'
export const authenticationInfoPath = `/api/v1/namespaces/kube-system/configmaps/${name}`

/** The CAs and front proxies that this server trusts. */
export interface ClientTrust {
  readonly clientCaPem: string | undefined
  readonly frontProxy: KubeletClientCredentials | undefined
  readonly proxies: RequestHeaderSettings | undefined
}

/**
 * Returns the ConfigMap to apply. It makes other servers trust this server's front proxy certificate, and the proxies
 * that this server trusts.
 */
export function authenticationInfo({ clientCaPem, frontProxy, proxies }: ClientTrust): object {
  const lists = {
    'requestheader-allowed-names':
      proxies?.allowedNames.length === 0 ? [] : ['front-proxy-client', ...(proxies?.allowedNames ?? [])],
    'requestheader-extra-headers-prefix': ['X-Remote-Extra-', ...(proxies?.extraPrefixes ?? [])],
    'requestheader-group-headers': ['X-Remote-Group', ...(proxies?.groupHeaders ?? [])],
    'requestheader-username-headers': ['X-Remote-User', ...(proxies?.userHeaders ?? [])]
  }
  const data = {
    ...(clientCaPem && { 'client-ca-file': clientCaPem }),
    ...(frontProxy && {
      'requestheader-client-ca-file': `${frontProxy.caPem}${proxies?.caPem ?? ''}`,
      ...Object.fromEntries(Object.entries(lists).map(([name, values]) => [name, JSON.stringify([...new Set(values)])]))
    })
  }
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'kube-system' }, data }
}
