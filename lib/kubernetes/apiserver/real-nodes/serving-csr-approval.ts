// Pure functions that decide whether a kubelet may have the serving certificate that it requests. Upstream leaves this
// decision to the cluster provider.
//
// Every client that trusts the cluster CA accepts such a certificate, and a kubelet writes its own Node's addresses. An
// address is therefore approved only if nothing else in the cluster uses it.
//
// A kubelet on an API server's machine shares that server's address. It gets a certificate for that address only if its
// request came from there.

import { formatIp, type Ip, ipScopeOf, isInRange, parseIp, parseIpRange } from '../../../runtime/std/index.js'
import { type CertificateSigningRequest, type Node, parseCertificateRequest, type Service } from '../../kinds/index.js'
import { isKabukiNodeName } from '../../names/index.js'

/** The objects and addresses that exist in the cluster when a request is reviewed. */
export interface ClaimedAddresses {
  readonly nodes: readonly Node[]
  readonly services: readonly Service[]
  readonly apiAddresses: readonly string[]
  /** The Service and pod CIDR ranges. */
  readonly ranges: readonly string[]
}

/**
 * A `wait` verdict means that the request may be legitimate. It stays pending until a person decides or the cluster
 * changes.
 */
export type CsrVerdict = { readonly is: 'approve' } | { readonly is: 'deny' | 'wait'; readonly why: string }

const nodePrefix = 'system:node:'
const signerName = 'kubernetes.io/kubelet-serving'
const sourceAnnotation = 'kabuki.dev/requested-from'
const usagesAllowed = ['server auth', 'digital signature', 'key encipherment']
/** Matches the names of the API server, all names in the cluster's DNS, and the name that kabuki's own kubelets use. */
const reservedNames =
  /^(localhost|kubelet|kubernetes|kubernetes\.default)$|\.(svc|svc\.cluster|cluster\.local|localhost)$/

const deny = (reason: string): CsrVerdict => ({ is: 'deny', why: reason })
const wait = (reason: string): CsrVerdict => ({ is: 'wait', why: reason })

/**
 * Returns whether this is an undecided serving certificate request from a node. Requests from other users are left for
 * manual approval.
 */
export const isPendingServingCsr = ({ spec, status }: CertificateSigningRequest): boolean =>
  spec.signerName === signerName &&
  spec.username?.startsWith(nodePrefix) === true &&
  spec.groups?.includes('system:nodes') === true &&
  (status?.conditions ?? []).length === 0

/**
 * Records the client's address when a kubelet serving CSR is created. A node cannot forge the address, because this
 * overwrites any value from the client and nodes cannot update CSRs.
 */
export function recordCsrSourceAddress({ metadata, spec }: CertificateSigningRequest, address = ''): void {
  if (spec?.signerName === signerName) metadata.annotations = { ...metadata.annotations, [sourceAnnotation]: address }
}

export function reviewServingCsr({ metadata, spec }: CertificateSigningRequest, claimed: ClaimedAddresses): CsrVerdict {
  const name = (spec.username ?? '').slice(nodePrefix.length)
  const parsed = parseCertificateRequest(spec.request)
  if (!parsed.ok) return deny(parsed.error)
  const { commonNames, organizations, hosts } = parsed
  if (commonNames.length !== 1 || commonNames[0] !== spec.username || organizations.join() !== 'system:nodes')
    return deny(`a node may ask only for the subject O=system:nodes, CN=${spec.username}`)
  if (isKabukiNodeName(name)) return deny(`${name} is reserved for kabuki's own nodes`)
  const usages = spec.usages ?? []
  if (!usages.includes('server auth') || usages.some(usage => !usagesAllowed.includes(usage)))
    return deny(`a serving certificate is for server auth, not for ${usages.join(', ')}`)
  if (hosts === undefined || hosts.names.length + hosts.ips.length === 0)
    return deny('a serving certificate names DNS names or IP addresses, and nothing else')
  const node = claimed.nodes.find(({ metadata }) => metadata.name === name)
  const apiAddresses = claimed.apiAddresses.filter(address => address !== metadata.annotations?.[sourceAnnotation])
  const others = { ...claimed, apiAddresses, nodes: claimed.nodes.filter(other => other !== node) }
  const objections = [
    ...hosts.names.map(host => checkDnsName(host.toLowerCase(), name, others)),
    ...hosts.ips.map(ip => checkIp(ip, node, others))
  ]
  const worst =
    objections.find(objection => objection?.is === 'deny') ?? objections.find(objection => objection !== undefined)
  return worst ?? (node === undefined ? wait(`there is no Node ${name}`) : { is: 'approve' })
}

function checkDnsName(host: string, nodeName: string, { nodes, services }: ClaimedAddresses): CsrVerdict | undefined {
  const isService = services.some(({ metadata }) => host === `${metadata.name}.${metadata.namespace}`)
  if (reservedNames.test(host) || isService) return deny(`${host} is a name of the API, of a Service or of kabuki`)
  if (isKabukiNodeName(host) || nodes.some(({ metadata }) => metadata.name === host))
    return deny(`${host} is the name of another node`)
  if (host !== nodeName) return wait(`${host} is not the node's name`)
  return services.some(({ metadata }) => metadata.name === host) ? wait(`a Service is called ${host} too`) : undefined
}

function checkIp(
  ip: Ip,
  requestingNode: Node | undefined,
  { nodes, services, apiAddresses, ranges }: ClaimedAddresses
): CsrVerdict | undefined {
  const text = formatIp(ip)
  const isAmong = (addresses: readonly (string | undefined)[]): boolean =>
    addresses.some(address => normalizeIp(address) === text)
  if (ipScopeOf(ip) !== undefined) return deny(`${text} is not an address at which other machines can reach a node`)
  if (isAmong(apiAddresses)) return deny(`${text} is an address of the API, and the request did not come from it`)
  const range = ranges.find(candidate =>
    [parseIpRange(candidate)].some(parsed => parsed !== undefined && isInRange(parsed, ip))
  )
  if (range !== undefined) return deny(`${text} lies in ${range}, which is for Services or pods`)
  const other = nodes.find(node => isAmong(addressesOf(node)))
  if (other !== undefined) return deny(`${text} is an address of the node ${other.metadata.name}`)
  if (requestingNode === undefined || !isAmong(addressesOf(requestingNode)))
    return wait(`${text} is not among the addresses of its Node`)
  // A Service can legitimately be exposed at a node's address, so do not deny the request.
  const service = services.find(candidate => isAmong(externalAddressesOf(candidate)))
  return (
    service && wait(`${text} is also an address of the Service ${service.metadata.namespace}/${service.metadata.name}`)
  )
}

const normalizeIp = (address = ''): string | undefined => [parseIp(address)].map(ip => ip && formatIp(ip))[0]

const addressesOf = ({ status }: Node): readonly string[] => (status?.addresses ?? []).map(({ address }) => address)

const externalAddressesOf = ({ spec, status }: Service): readonly (string | undefined)[] => [
  ...(spec.externalIPs ?? []),
  ...(status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip)
]
