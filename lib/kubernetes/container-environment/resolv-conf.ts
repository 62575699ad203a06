// A pure function that generates a pod's /etc/resolv.conf, which determines how short names are resolved.
//
// Each dnsPolicy behaves as in upstream, except for `Default`. Upstream uses the host's resolver for it. Here it has no
// search domains, because a stand-in resolves the cluster's names regardless of what the host can look up.

import { clusterDomain, type Pod } from '../kinds/index.js'

const searchesMax = 32 // This limit and the next one match upstream.
const nameserversMax = 3

/** Whether the pod asks the cluster's DNS, with the search domains of its namespace. */
export const isClusterFirst = ({ hostNetwork, dnsPolicy = 'ClusterFirst' }: Pod['spec']): boolean =>
  dnsPolicy === 'ClusterFirstWithHostNet' || (hostNetwork !== true && dnsPolicy === 'ClusterFirst')

export function resolvConf({ metadata, spec }: Pod, clusterDns: string, nodeDns = clusterDns): string {
  const { nameservers = [], searches = [], options = [] } = spec.dnsConfig ?? {}
  const clusterFirst = isClusterFirst(spec)
  const policyServers = spec.dnsPolicy === 'None' ? [] : [clusterFirst ? clusterDns : nodeDns]
  const clusterSearches = clusterFirst
    ? [`${metadata.namespace}.svc.${clusterDomain}`, `svc.${clusterDomain}`, clusterDomain]
    : []
  const servers = unique([...policyServers, ...nameservers]).slice(0, nameserversMax)
  const domains = unique([...clusterSearches, ...searches]).slice(0, searchesMax)
  const optionsByName = new Map(clusterFirst ? [['ndots', '5']] : [])
  for (const { name = '', value = '' } of options) if (name !== '') optionsByName.set(name, value)
  const settings = [...optionsByName].map(([name, value]) => (value === '' ? name : `${name}:${value}`))
  return [
    ...(domains.length === 0 ? [] : [`search ${domains.join(' ')}`]),
    ...servers.map(server => `nameserver ${server}`),
    ...(settings.length === 0 ? [] : [`options ${settings.join(' ')}`]),
    ''
  ].join('\n')
}

const unique = (texts: readonly string[]): string[] => [...new Set(texts)]
