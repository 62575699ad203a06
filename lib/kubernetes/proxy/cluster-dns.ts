// Pure functions that resolve the DNS names of Services and pods, following the Kubernetes DNS specification 1.1.0 and
// CoreDNS.
//
// - `service.namespace.svc.cluster.local` resolves to the cluster IP, or to the ready endpoints of a headless Service.
// - A `hostname.` prefix selects one endpoint. An endpoint without a hostname is named after its address (`10-1-2-3`).
// - Pods are also named after their address (`10-1-2-3.namespace.pod.cluster.local`).
// - A `_port._protocol.` prefix selects the SRV records of a port.
// - An ExternalName is a CNAME, which is followed if it points into the cluster.
// - Names outside the cluster, except the host alias, get NXDOMAIN. The caller may forward those queries.
//
// NXDOMAIN means that nothing exists at or below a name (RFC 8020). A name that only has children therefore exists,
// without records.

import {
  type DnsQuestion,
  type DnsRecord,
  type DnsResponse,
  parseReverseName,
  reverseNameOf
} from '../../io/dns/index.js'
import { hostAlias } from '../../io/sockets/index.js'
import { formatIp, parseIp } from '../../runtime/std/index.js'
import { clusterDomain, type EndpointSlice, type Service } from '../kinds/index.js'
import { serviceNameLabel } from './service-routing-rules.js'

export interface ClusterDnsSource {
  /** Whether the cluster has a DNS name for the host machine. */
  readonly hasHostAlias?: boolean
  service(key: string): Service | undefined // The key is namespace/name.
  slices(key: string): readonly EndpointSlice[]
  /** Returns all Services. Only reverse lookups and queries for a namespace scan them. */
  services(): Iterable<Service>
}

/** Indexes a slice by the namespace/name of its Service. */
export const serviceOf = ({ metadata }: EndpointSlice): readonly string[] => {
  const name = metadata.labels?.[serviceNameLabel]
  return name === undefined ? [] : [`${metadata.namespace}/${name}`]
}

const aliasesMax = 8 // Resolvers follow CNAME chains of about this length.
const recordsMax = 1_000 // The maximum number of records per response. A 64 KiB message holds no more.
const schemaVersion = '1.1.0'
const zone = `.${clusterDomain}`
const podName = /^([\da-f-]+)\.[^.]+\.pod$/
const noData: DnsResponse = { status: 'NOERROR', records: [], additional: [] }
const nxDomain: DnsResponse = { status: 'NXDOMAIN', records: [], additional: [] }
const zones = [clusterDomain, 'in-addr.arpa', 'ip6.arpa']
const nameServer = `ns.dns${zone}`

export function resolveClusterName(question: DnsQuestion, source: ClusterDnsSource): DnsResponse {
  const response = recordsOf(question, source)
  const last = response.records.at(-1)
  const isAlias = last?.type === 'CNAME' && question.type !== 'CNAME' && question.type !== 'ANY'
  if (response.status === 'SERVFAIL' || (last !== undefined && !isAlias)) return response
  const name = (isAlias ? last.target : question.name).toLowerCase()
  const enclosingZone = zones.find(candidate => isWithin(name, candidate))
  // An alias that points outside the cluster gets no negative response, so the client can resolve it elsewhere.
  return enclosingZone === undefined && isAlias
    ? response
    : { ...response, authority: [authorityOf(enclosingZone ?? '')] }
}

/**
 * Returns whether an external resolver may know more than this response contains. As in CoreDNS, that includes reverse
 * lookups of addresses outside the cluster.
 */
export function shouldForward({ name }: DnsQuestion, { status, records }: DnsResponse): boolean {
  const last = records.at(-1)
  if (last?.type === 'CNAME' && last.target.toLowerCase() === hostAlias.name) return false
  if (last !== undefined) return last.type === 'CNAME' && !isWithin(last.target.toLowerCase(), clusterDomain)
  return status === 'NXDOMAIN' && !isWithin(name.toLowerCase(), clusterDomain)
}

const isWithin = (name: string, parent: string): boolean => name === parent || name.endsWith(`.${parent}`)
const isHostAlias = (name: string, source: ClusterDnsSource): boolean =>
  source.hasHostAlias === true && name.toLowerCase() === hostAlias.name
const authorityOf = (name: string): DnsRecord => ({
  type: 'SOA',
  name,
  target: nameServer,
  mailbox: `hostmaster${zone}`
})

/** Builds the response for a name that exists and has these records. */
const responseWith = (type: string, records: readonly DnsRecord[]): DnsResponse => ({
  ...noData,
  records: records.filter(record => type === 'ANY' || record.type === type).slice(0, recordsMax)
})

function recordsOf({ name, type }: DnsQuestion, source: ClusterDnsSource): DnsResponse {
  const queriedName = name.toLowerCase()
  if (zones.includes(queriedName))
    return responseWith(type, [authorityOf(name), { type: 'NS', name, target: nameServer }])
  if (queriedName === '' || zones.some(candidate => isWithin(candidate, queriedName))) return noData
  if (parseReverseName(queriedName) !== undefined) return resolveReverse(name, type, source)
  if (isHostAlias(queriedName, source)) return addressResponse(name, type, [hostAlias.address])
  if (!queriedName.endsWith(zone)) return nxDomain
  if (queriedName === nameServer)
    return addressResponse(name, type, clusterIpsOf(source.service('kube-system/kube-dns')))
  const inner = queriedName.slice(0, -zone.length)
  if (/^(svc|dns|([^.]+\.)?pod)$/.test(inner)) return noData
  if (inner === 'dns-version') return responseWith(type, [{ type: 'TXT', name, text: schemaVersion }])
  const pod = podName.exec(inner)
  if (pod !== null) {
    const ip = parseIp((pod[1] as string).replaceAll('-', /^\d+(-\d+){3}$/.test(pod[1] as string) ? '.' : ':'))
    return ip === undefined ? nxDomain : addressResponse(name, type, [formatIp(ip)])
  }
  return inner.endsWith('.svc')
    ? resolveService(name, type, inner.slice(0, -'.svc'.length).split('.'), source)
    : nxDomain
}

function resolveService(name: string, type: string, labels: readonly string[], source: ClusterDnsSource): DnsResponse {
  const [namespace, serviceName, first, second, ...more] = labels.toReversed()
  if (serviceName === undefined)
    return [...source.services()].some(({ metadata }) => metadata.namespace === namespace) ? noData : nxDomain
  const service = source.service(`${namespace}/${serviceName}`)
  if (service === undefined || more.length > 0) return nxDomain
  const { spec } = service
  if (spec.type === 'ExternalName')
    return first === undefined ? resolveAlias(name, type, spec.externalName ?? '', source) : nxDomain
  if (first?.startsWith('_') === true) {
    // Unnamed ports have no SRV record (Kubernetes DNS specification, 2.3.2).
    const matchesPort: PortFilter = ({ name: port = '', protocol = 'TCP' }) =>
      port !== '' && first === `_${protocol.toLowerCase()}` && (second === undefined || second === `_${port}`)
    const found = srvTargetsOf(service, source, undefined, matchesPort)
    return found.length === 0
      ? nxDomain
      : second !== undefined && (type === 'SRV' || type === 'ANY')
        ? srvResponse(name, found)
        : noData
  }
  if (second !== undefined) return nxDomain
  const addresses = isClusterIpName(service, first)
    ? clusterIpsOf(service)
    : endpointsOf(service, source, first).map(({ address }) => address)
  // This includes a headless Service without ready endpoints (Kubernetes DNS specification, 2.4.1).
  if (addresses.length === 0) return nxDomain
  if (type === 'SRV')
    return srvResponse(
      name,
      srvTargetsOf(service, source, first, () => true)
    )
  return addressResponse(name, type, [...new Set(addresses)].sort())
}

/** Returns whether the name resolves to the cluster IP and not to endpoints. */
const isClusterIpName = ({ spec }: Service, hostname: string | undefined): boolean =>
  hostname === undefined && spec.clusterIP !== 'None'

const clusterIpsOf = (service: Service | undefined): readonly string[] =>
  (service?.spec.clusterIPs ?? []).filter(address => address !== '' && address !== 'None')

const addressResponse = (name: string, type: string, addresses: readonly string[]): DnsResponse =>
  responseWith(
    type,
    addresses.map(address => ({ type: typeOf(address), name, address }))
  )

const typeOf = (address: string): 'A' | 'AAAA' => (address.includes(':') ? 'AAAA' : 'A')

/** Follows a CNAME chain. If the last name is in the cluster, the response has that name's status (RFC 6604, 3). */
function resolveAlias(name: string, type: string, external: string, source: ClusterDnsSource): DnsResponse {
  const records: DnsRecord[] = []
  for (let at = name, target = external.replace(/\.$/, ''); records.length < aliasesMax;) {
    records.push({ type: 'CNAME', name: at, target })
    const isClusterName = isWithin(target.toLowerCase(), clusterDomain) || isHostAlias(target, source)
    if (type === 'CNAME' || type === 'ANY' || !isClusterName) return { ...noData, records }
    const [, serviceName, namespace] = /^([^.]+)\.([^.]+)\.svc\.cluster\.local$/i.exec(target) ?? []
    const next = source.service(`${namespace?.toLowerCase()}/${serviceName?.toLowerCase()}`)
    if (next?.spec.type !== 'ExternalName') {
      const last = recordsOf({ name: target, type }, source)
      return { ...last, records: [...records, ...last.records] }
    }
    at = target
    target = (next.spec.externalName ?? '').replace(/\.$/, '')
  }
  return { ...noData, status: 'SERVFAIL' } // The chain is too long, which indicates a CNAME loop.
}

interface SrvTarget {
  readonly target: string
  readonly port: number
  readonly addresses: readonly string[]
}

/** Builds an SRV response. An endpoint appears in one slice per IP family, but gets only one record. */
function srvResponse(name: string, srvTargets: readonly SrvTarget[]): DnsResponse {
  const found = [
    ...new Map(srvTargets.map(candidate => [`${candidate.target} ${candidate.port}`, candidate])).values()
  ].slice(0, recordsMax)
  const weight = Math.max(1, Math.floor(100 / found.length))
  const addresses = srvTargets.flatMap(({ target, addresses }) =>
    addresses.map(address => [`${target} ${address}`, { type: typeOf(address), name: target, address }] as const)
  )
  return {
    status: 'NOERROR',
    records: found.map(({ target, port }) => ({ type: 'SRV', name, target, port, weight })),
    additional: [...new Map(addresses).values()].slice(0, recordsMax)
  }
}

type PortFilter = (port: { name?: string; protocol?: string }) => boolean

const nameOf = ({ metadata }: Service): string => `${metadata.name}.${metadata.namespace}.svc${zone}`

/** Returns one SRV target per port of a Service, or one per port and endpoint of a headless Service. */
function srvTargetsOf(
  service: Service,
  source: ClusterDnsSource,
  onlyHostname: string | undefined,
  matchesPort: PortFilter
): SrvTarget[] {
  const serviceName = nameOf(service)
  if (isClusterIpName(service, onlyHostname))
    return (service.spec.ports ?? [])
      .filter(matchesPort)
      .map(({ port }) => ({ target: serviceName, port, addresses: clusterIpsOf(service) }))
  return endpointsOf(service, source, onlyHostname).flatMap(({ hostname, address, ports }) =>
    ports
      .filter(matchesPort)
      .map(({ port = 0 }) => ({ target: `${hostname}.${serviceName}`, port, addresses: [address] }))
  )
}

interface Endpoint {
  readonly hostname: string // The endpoint's hostname, or a name derived from its address.
  readonly hasHostname: boolean // Whether the endpoint has an explicit hostname.
  readonly address: string
  readonly ports: NonNullable<EndpointSlice['ports']>
}

/** Returns the Service's ready endpoints, limited to one hostname if `onlyHostname` is set. */
function endpointsOf({ metadata, spec }: Service, source: ClusterDnsSource, onlyHostname?: string): Endpoint[] {
  const slices = source
    .slices(`${metadata.namespace}/${metadata.name}`)
    .filter(({ addressType }) => addressType !== 'FQDN')
  return slices.flatMap(({ endpoints, ports }) =>
    (endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready !== false || spec.publishNotReadyAddresses === true)
      .flatMap(({ addresses: [address], hostname }) =>
        address === undefined
          ? []
          : [
              {
                hostname: hostname || address.replace(/[.:]/g, '-'),
                hasHostname: Boolean(hostname),
                address,
                ports: ports ?? []
              }
            ]
      )
      .filter(({ hostname }) => onlyHostname === undefined || hostname === onlyHostname)
  )
}

/**
 * Resolves a reverse lookup to the Service with that cluster IP and the ready endpoints with that address. Endpoints
 * with a hostname come first, followed by other endpoints of headless Services (Kubernetes DNS specification, 2.4.3).
 */
function resolveReverse(name: string, type: string, source: ClusterDnsSource): DnsResponse {
  const queriedName = name.toLowerCase()
  const named: string[] = []
  const others: string[] = []
  let isBranch = false
  const matchesQuery = (address: string): boolean => {
    const reverse = reverseNameOf(address)
    isBranch ||= reverse.endsWith(`.${queriedName}`)
    return reverse === queriedName
  }
  for (const service of source.services()) {
    if (clusterIpsOf(service).some(matchesQuery)) named.push(nameOf(service))
    for (const { hostname, hasHostname, address } of endpointsOf(service, source))
      if ((hasHostname || service.spec.clusterIP === 'None') && matchesQuery(address))
        (hasHostname ? named : others).push(`${hostname}.${nameOf(service)}`)
  }
  const targets = [...new Set([...named, ...others])]
  if (targets.length === 0 && !isBranch) return nxDomain
  return responseWith(
    type,
    targets.map(target => ({ type: 'PTR', name, target }))
  )
}
