// Pure functions that generate a container's /etc/hosts. The file has the kubelet's standard entries, the pod's own
// name and its hostAliases.

import { clusterDomain, type Pod } from '../../kinds/index.js'
import { hostAlias } from '../../network/index.js'

const standardEntries: readonly (readonly [address: string, names: string])[] = [
  ['127.0.0.1', 'localhost'],
  ['::1', 'localhost ip6-localhost ip6-loopback'],
  ['fe00::0', 'ip6-localnet'],
  ['fe00::0', 'ip6-mcastprefix'],
  ['fe00::1', 'ip6-allnodes'],
  ['fe00::2', 'ip6-allrouters']
]

// The maximum length of a DNS label. The kernel allows one more character, which an FQDN may use.
const hostnameMax = 63

/**
 * Returns the hostname of a pod's containers, including the domain if `setHostnameAsFQDN` is set. Returns undefined if
 * that FQDN is too long (upstream's GeneratePodHostNameAndDomain).
 */
export function hostnameOf(pod: Pod, nodeName: string): string | undefined {
  const { metadata, spec } = pod
  if (spec.hostnameOverride !== undefined) return spec.hostnameOverride.slice(0, hostnameMax).replace(/[-.]+$/, '')
  const baseName = spec.hostNetwork === true ? nodeName : (spec.hostname ?? metadata.name ?? '')
  const hostname = baseName.slice(0, hostnameMax).replace(/[-.]+$/, '')
  const domain = domainOf(pod)
  if (spec.setHostnameAsFQDN !== true || domain === undefined) return hostname
  const fqdn = `${hostname}.${domain}`
  return fqdn.length > hostnameMax + 1 ? undefined : fqdn
}

const domainOf = ({ metadata, spec }: Pod): string | undefined =>
  spec.subdomain === undefined || spec.hostNetwork === true || spec.hostnameOverride !== undefined
    ? undefined
    : `${spec.subdomain}.${metadata.namespace}.svc.${clusterDomain}`

/** `ips` and `hostname` are the pod's, or the node's with hostNetwork. */
export function hostsFile(pod: Pod, ips: readonly string[], hostname: string, hasHostAlias = false): string {
  const { spec } = pod
  const isHostNetwork = spec.hostNetwork === true
  const domain = domainOf(pod)
  const short = spec.setHostnameAsFQDN === true ? (hostname.split('.', 1)[0] as string) : hostname
  const podNames = domain === undefined ? hostname : `${short}.${domain}\t${short}`
  const lines = [
    `# Kubernetes-managed hosts file${isHostNetwork ? ' (host network)' : ''}.`,
    ...standardEntries.map(([address, names]) => `${address}\t${names}`),
    ...ips.map(ip => `${ip}\t${podNames}`)
  ]
  const aliases = spec.hostAliases ?? []
  if (hasHostAlias && !aliases.some(({ hostnames }) => hostnames?.includes(hostAlias.name)))
    lines.push(`${hostAlias.address}\t${hostAlias.name}`)
  if (aliases.length > 0) lines.push('', '# Entries added by HostAliases.')
  for (const { ip: address, hostnames = [] } of aliases) lines.push([address, ...hostnames].join('\t'))
  return `${lines.join('\n')}\n`
}
