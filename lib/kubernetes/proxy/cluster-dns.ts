// Pure functions that resolve the DNS names of Services and pods, following the Kubernetes DNS specification 1.1.0 and
// CoreDNS.
//
// - `service.namespace.svc.cluster.local` resolves to the cluster IP, or to the ready endpoints of a headless Service.
// - A `hostname.` prefix selects one endpoint. An endpoint without a hostname is named after its address (`10-1-2-3`).
// - Pods are also named after their address (`10-1-2-3.namespace.pod.cluster.local`).
// - A `_port._protocol.` prefix selects the SRV records of a port.
// - An ExternalName is a CNAME, which is followed if it points into the cluster.
// - Names outside the cluster do not exist, unless the port forwards the query.
//
// NXDOMAIN means that nothing exists at or below a name (RFC 8020). A name that only has children therefore exists,
// without records.

import { addressOfReverse, type DnsAnswer, type DnsQuestion, type DnsRecord, reverseNameOf } from '../../io/dns/index.js'
import { hostAlias } from '../../io/sockets/index.js'
import { formatIp, parseIp } from '../../runtime/std/index.js'
import { clusterDomain, type EndpointSlice, type Service } from '../kinds/index.js'
import { serviceNameLabel } from './rules.js'

export interface NameSource {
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
const nothing: DnsAnswer = { status: 'NOERROR', records: [], additional: [] }
const unknown: DnsAnswer = { status: 'NXDOMAIN', records: [], additional: [] }
const zones = [clusterDomain, 'in-addr.arpa', 'ip6.arpa']
const nameServer = `ns.dns${zone}`

export function answerTo(question: DnsQuestion, source: NameSource): DnsAnswer {
  const answer = recordsOf(question, source)
  const last = answer.records.at(-1)
  const isAlias = last?.type === 'CNAME' && question.type !== 'CNAME' && question.type !== 'ANY'
  if (answer.status === 'SERVFAIL' || (last !== undefined && !isAlias)) return answer
  const name = (isAlias ? last.target : question.name).toLowerCase()
  const own = zones.find(one => isWithin(name, one))
  // An alias that points outside the cluster gets no negative response, so the client can resolve it elsewhere.
  return own === undefined && isAlias ? answer : { ...answer, authority: [authorityOf(own ?? '')] }
}

/**
 * Returns whether an external resolver may know more than this response contains. As in CoreDNS, that includes reverse
 * lookups of addresses outside the cluster.
 */
export function isForeign({ name }: DnsQuestion, { status, records }: DnsAnswer): boolean {
  const last = records.at(-1)
  if (last?.type === 'CNAME' && last.target.toLowerCase() === hostAlias.name) return false
  if (last !== undefined) return last.type === 'CNAME' && !isWithin(last.target.toLowerCase(), clusterDomain)
  return status === 'NXDOMAIN' && !isWithin(name.toLowerCase(), clusterDomain)
}

const isWithin = (name: string, parent: string): boolean => name === parent || name.endsWith(`.${parent}`)
const isHostAlias = (name: string, source: NameSource): boolean => source.hasHostAlias === true && name.toLowerCase() === hostAlias.name
const authorityOf = (name: string): DnsRecord => ({ type: 'SOA', name, target: nameServer, mailbox: `hostmaster${zone}` })

/** Builds the response for a name that exists and has these records. */
const chosen = (type: string, records: readonly DnsRecord[]): DnsAnswer => ({
  ...nothing,
  records: records.filter(record => type === 'ANY' || record.type === type).slice(0, recordsMax)
})

function recordsOf({ name, type }: DnsQuestion, source: NameSource): DnsAnswer {
  const asked = name.toLowerCase()
  if (zones.includes(asked)) return chosen(type, [authorityOf(name), { type: 'NS', name, target: nameServer }])
  if (asked === '' || zones.some(one => isWithin(one, asked))) return nothing
  if (addressOfReverse(asked) !== undefined) return namesOfAddress(name, type, source)
  if (isHostAlias(asked, source)) return addressesAt(name, type, [hostAlias.address])
  if (!asked.endsWith(zone)) return unknown
  if (asked === nameServer) return addressesAt(name, type, clusterIpsOf(source.service('kube-system/kube-dns')))
  const inner = asked.slice(0, -zone.length)
  if (/^(svc|dns|([^.]+\.)?pod)$/.test(inner)) return nothing
  if (inner === 'dns-version') return chosen(type, [{ type: 'TXT', name, text: schemaVersion }])
  const pod = podName.exec(inner)
  if (pod !== null) {
    const ip = parseIp((pod[1] as string).replaceAll('-', /^\d+(-\d+){3}$/.test(pod[1] as string) ? '.' : ':'))
    return ip === undefined ? unknown : addressesAt(name, type, [formatIp(ip)])
  }
  return inner.endsWith('.svc') ? answerOfService(name, type, inner.slice(0, -'.svc'.length).split('.'), source) : unknown
}

function answerOfService(name: string, type: string, labels: readonly string[], source: NameSource): DnsAnswer {
  const [namespace, serviceName, first, second, ...more] = [...labels].reverse()
  if (serviceName === undefined) return [...source.services()].some(({ metadata }) => metadata.namespace === namespace) ? nothing : unknown
  const service = source.service(`${namespace}/${serviceName}`)
  if (service === undefined || more.length > 0) return unknown
  const { spec } = service
  if (spec.type === 'ExternalName') return first === undefined ? alias(name, type, spec.externalName ?? '', source) : unknown
  if (first?.startsWith('_') === true) {
    // Unnamed ports have no SRV record (Kubernetes DNS specification, 2.3.2).
    const isWanted: IsWanted = ({ name: port = '', protocol = 'TCP' }) =>
      port !== '' && first === `_${protocol.toLowerCase()}` && (second === undefined || second === `_${port}`)
    const found = locationsOf(service, source, undefined, isWanted)
    return found.length === 0 ? unknown : second !== undefined && (type === 'SRV' || type === 'ANY') ? located(name, found) : nothing
  }
  if (second !== undefined) return unknown
  const addresses = isOwnAddress(service, first) ? clusterIpsOf(service) : endpointsOf(service, source, first).map(({ address }) => address)
  // This includes a headless Service without ready endpoints (Kubernetes DNS specification, 2.4.1).
  if (addresses.length === 0) return unknown
  if (type === 'SRV')
    return located(
      name,
      locationsOf(service, source, first, () => true)
    )
  return addressesAt(name, type, [...new Set(addresses)].sort())
}

/** Returns whether the name resolves to the cluster IP and not to endpoints. */
const isOwnAddress = ({ spec }: Service, hostname: string | undefined): boolean => hostname === undefined && spec.clusterIP !== 'None'

const clusterIpsOf = (service: Service | undefined): readonly string[] =>
  (service?.spec.clusterIPs ?? []).filter(address => address !== '' && address !== 'None')

const addressesAt = (name: string, type: string, addresses: readonly string[]): DnsAnswer =>
  chosen(
    type,
    addresses.map(address => ({ type: typeOf(address), name, address }))
  )

const typeOf = (address: string): 'A' | 'AAAA' => (address.includes(':') ? 'AAAA' : 'A')

/** Follows a CNAME chain. If the last name is in the cluster, the response has that name's status (RFC 6604, 3). */
function alias(name: string, type: string, external: string, source: NameSource): DnsAnswer {
  const records: DnsRecord[] = []
  for (let at = name, target = external.replace(/\.$/, ''); records.length < aliasesMax; ) {
    records.push({ type: 'CNAME', name: at, target })
    const isKnown = isWithin(target.toLowerCase(), clusterDomain) || isHostAlias(target, source)
    if (type === 'CNAME' || type === 'ANY' || !isKnown) return { ...nothing, records }
    const [, serviceName, namespace] = /^([^.]+)\.([^.]+)\.svc\.cluster\.local$/i.exec(target) ?? []
    const next = source.service(`${namespace?.toLowerCase()}/${serviceName?.toLowerCase()}`)
    if (next?.spec.type !== 'ExternalName') {
      const last = recordsOf({ name: target, type }, source)
      return { ...last, records: [...records, ...last.records] }
    }
    at = target
    target = (next.spec.externalName ?? '').replace(/\.$/, '')
  }
  return { ...nothing, status: 'SERVFAIL' } // The chain is too long, which indicates a CNAME loop.
}

interface Location {
  readonly target: string
  readonly port: number
  readonly addresses: readonly string[]
}

/** Builds an SRV response. An endpoint appears in one slice per IP family, but gets only one record. */
function located(name: string, locations: readonly Location[]): DnsAnswer {
  const found = [...new Map(locations.map(one => [`${one.target} ${one.port}`, one])).values()].slice(0, recordsMax)
  const weight = Math.max(1, Math.floor(100 / found.length))
  const addresses = locations.flatMap(({ target, addresses }) =>
    addresses.map(address => [`${target} ${address}`, { type: typeOf(address), name: target, address }] as const)
  )
  return {
    status: 'NOERROR',
    records: found.map(({ target, port }) => ({ type: 'SRV', name, target, port, weight })),
    additional: [...new Map(addresses).values()].slice(0, recordsMax)
  }
}

type IsWanted = (port: { name?: string; protocol?: string }) => boolean

const nameOf = ({ metadata }: Service): string => `${metadata.name}.${metadata.namespace}.svc${zone}`

/** Returns one SRV target per port of a Service, or one per port and endpoint of a headless Service. */
function locationsOf(service: Service, source: NameSource, only: string | undefined, isWanted: IsWanted): Location[] {
  const own = nameOf(service)
  if (isOwnAddress(service, only))
    return (service.spec.ports ?? []).filter(isWanted).map(({ port }) => ({ target: own, port, addresses: clusterIpsOf(service) }))
  return endpointsOf(service, source, only).flatMap(({ hostname, address, ports }) =>
    ports.filter(isWanted).map(({ port = 0 }) => ({ target: `${hostname}.${own}`, port, addresses: [address] }))
  )
}

interface Endpoint {
  readonly hostname: string // The endpoint's hostname, or a name derived from its address.
  readonly isNamed: boolean // Whether the endpoint has an explicit hostname.
  readonly address: string
  readonly ports: NonNullable<EndpointSlice['ports']>
}

/** Returns the Service's ready endpoints, limited to one hostname if `only` is set. */
function endpointsOf({ metadata, spec }: Service, source: NameSource, only?: string): Endpoint[] {
  const slices = source.slices(`${metadata.namespace}/${metadata.name}`).filter(({ addressType }) => addressType !== 'FQDN')
  return slices.flatMap(({ endpoints, ports }) =>
    (endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready !== false || spec.publishNotReadyAddresses === true)
      .flatMap(({ addresses: [address], hostname }) =>
        address === undefined
          ? []
          : [{ hostname: hostname || address.replace(/[.:]/g, '-'), isNamed: Boolean(hostname), address, ports: ports ?? [] }]
      )
      .filter(({ hostname }) => only === undefined || hostname === only)
  )
}

/**
 * Resolves a reverse lookup to the Service with that cluster IP and the ready endpoints with that address. Endpoints
 * with a hostname come first, followed by other endpoints of headless Services (Kubernetes DNS specification, 2.4.3).
 */
function namesOfAddress(name: string, type: string, source: NameSource): DnsAnswer {
  const asked = name.toLowerCase()
  const named: string[] = []
  const others: string[] = []
  let isBranch = false
  const isAsked = (address: string): boolean => {
    const reverse = reverseNameOf(address)
    isBranch ||= reverse.endsWith(`.${asked}`)
    return reverse === asked
  }
  for (const service of source.services()) {
    if (clusterIpsOf(service).some(isAsked)) named.push(nameOf(service))
    for (const { hostname, isNamed, address } of endpointsOf(service, source))
      if ((isNamed || service.spec.clusterIP === 'None') && isAsked(address))
        (isNamed ? named : others).push(`${hostname}.${nameOf(service)}`)
  }
  const targets = [...new Set([...named, ...others])]
  if (targets.length === 0 && !isBranch) return unknown
  return chosen(
    type,
    targets.map(target => ({ type: 'PTR', name, target }))
  )
}
