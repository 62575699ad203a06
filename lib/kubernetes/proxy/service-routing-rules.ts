// Pure functions that compute a Service's listeners and the endpoints of each, from the point of view of one node.
//
// Like kube-proxy, the rules use ready endpoints, or else those that are terminating but still serving. The traffic
// policy Local restricts them to the node's own endpoints. For NodePorts it applies only to connections from outside or
// from another node, because a connection from the node itself does not incur the extra hop that the policy avoids.
// Topology hints apply if all ready endpoints have them and at least one is for this node or its zone.

import type { Destination, Listener } from '../../io/sockets/index.js'
import { familyOf, joinHostPort } from '../../runtime/std/index.js'
import type { EndpointSlice, Service, ServicePort } from '../kinds/index.js'
import { endpointAt } from '../network/index.js'

export interface ProxyRule {
  readonly name: string // For example `TCP 127.9.0.10:80`.
  readonly service: string // The Service's namespace/name.
  /** The key for round-robin and session affinity, in the form namespace/name:port/protocol. */
  readonly servicePort: string
  readonly listener: ServiceListener
  readonly endpoints: readonly Destination[]
  /** The endpoints for connections from pods and nodes, unless they connect to another node's address. */
  readonly endpointsInside: readonly Destination[]
  readonly affinityMs: number // The session affinity timeout, or 0 if there is no affinity.
  /** The `loadBalancerSourceRanges`, which apply only at load balancer addresses. If absent, any client may connect. */
  readonly sources?: readonly string[]
  /** `endpoints` is empty only because of the traffic policy Local. */
  readonly hasOnlyRemote?: true
  /**
   * The node's own endpoints are all terminating. They still get connections, but the node fails a load balancer's
   * health check.
   */
  readonly isDraining?: true
}

export interface ServiceRules {
  readonly rules: readonly ProxyRule[]
  /** The revision of the latest change to the Service or its slices. It is lower on a node that has missed a change. */
  readonly revision: number
}

export interface ServiceListener extends Listener {
  /** Whether Kubernetes guarantees this exact port on the host, as it does for NodePorts and external IPs. */
  readonly promised: boolean
  /**
   * Set if the listener has no backend and connections must be refused explicitly. The operating system refuses them by
   * itself only on loopback addresses.
   */
  readonly isRefused?: true
  /**
   * The endpoints, if they are a small number of TCP ports of pods. The listener opens only once one of them is
   * listening.
   */
  readonly backends?: readonly Destination[]
}

export interface ProxyNodeView {
  readonly node: string
  readonly zone?: string | undefined
  /** The addresses on which NodePorts are served, which are the node's own and 127.0.0.1. */
  readonly nodeAddresses: readonly string[]
}

export const serviceNameLabel = 'kubernetes.io/service-name'
const otherProxyLabel = 'service.kubernetes.io/service-proxy-name'
const headlessLabel = 'service.kubernetes.io/headless'
const affinitySecondsDefault = 10_800
/**
 * Limits the endpoints that a listener lists as `backends`, because every node reports each change of them to the
 * fabric.
 */
const backendsMax = 16

export const ruleName = ({ transport, address, port }: Listener): string =>
  `${transport} ${joinHostPort(address, port)}`

/** Returns the reason why kube-proxy does not handle a Service, or undefined if it does. */
export function explainUnproxied({ metadata, spec }: Service): string | undefined {
  const labels = metadata.labels ?? {}
  if (spec.type === 'ExternalName') return `is of type ExternalName: its name stands for ${spec.externalName}`
  if (spec.clusterIP === 'None') return 'is headless: its name leads to its pods, and no kube-proxy is between'
  if (otherProxyLabel in labels)
    return `is left to the proxy ${labels[otherProxyLabel]} by its label ${otherProxyLabel}`
  if (headlessLabel in labels) return `has the label ${headlessLabel}: no kube-proxy serves it`
  return spec.clusterIP === '' ? 'has no address yet' : undefined
}

/** Returns the rules of one Service. There are none if it has no cluster IP or belongs to another proxy. */
export function rulesOf(service: Service, slices: readonly EndpointSlice[], view: ProxyNodeView): ProxyRule[] {
  const { spec, metadata } = service
  if (spec.clusterIP === undefined || explainUnproxied(service) !== undefined) return []
  const affinityMs =
    spec.sessionAffinity === 'ClientIP'
      ? (spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? affinitySecondsDefault) * 1000
      : 0
  const clusterIPs = spec.clusterIPs ?? [spec.clusterIP]
  const sources = spec.loadBalancerSourceRanges ?? []
  const families = clusterIPs.map(familyOf)
  const rules: ProxyRule[] = []
  for (const port of spec.ports ?? []) {
    if (port.protocol === 'SCTP') continue
    const byFamily = families.map(family => ({
      family,
      ...selectEndpoints(service, candidatesOf(port, slices, family), view)
    }))
    const servicePort = `${metadata.namespace}/${metadata.name}:${port.name ?? ''}/${port.protocol ?? 'TCP'}`
    const add = (
      address: string,
      number: number,
      kind: 'cluster' | 'external',
      overrides: Partial<ProxyRule> = {},
      family = familyOf(address)
    ) => {
      const familyEndpoints = byFamily.find(entry => entry.family === family)
      // As in upstream, an address is ignored if the Service does not have its IP family.
      if (familyEndpoints === undefined) return
      const promised = kind === 'external'
      const [endpoints, endpointsInside] = promised
        ? [familyEndpoints.external, familyEndpoints.all]
        : [familyEndpoints.internal, familyEndpoints.internal]
      const transport = port.protocol === 'UDP' ? 'UDP' : 'TCP'
      const gated = transport === 'TCP' && backendsOf(endpoints, endpointsInside)
      const listener: ServiceListener = { address, port: number, transport, promised, ...gated }
      const service = `${metadata.namespace}/${metadata.name}`
      const remote = endpoints.length === 0 && familyEndpoints.all.length > 0 && { hasOnlyRemote: true as const }
      const draining = promised && familyEndpoints.isDraining && { isDraining: true as const }
      rules.push({
        name: ruleName(listener),
        service,
        servicePort,
        listener,
        endpoints,
        endpointsInside,
        affinityMs,
        ...remote,
        ...draining,
        ...overrides
      })
    }
    for (const address of clusterIPs) add(address, port.port, 'cluster')
    for (const address of spec.externalIPs ?? []) add(address, port.port, 'external')
    for (const { ip, ipMode } of service.status?.loadBalancer?.ingress ?? [])
      if (ip !== undefined && ipMode !== 'Proxy') add(ip, port.port, 'external', sources.length > 0 ? { sources } : {})
    const { nodePort = 0 } = port
    // A node's IPv6 address forwards to the same endpoints as its IPv4 address.
    if (nodePort > 0) for (const address of view.nodeAddresses) add(address, nodePort, 'external', {}, families[0])
  }
  return rules
}

/** Returns all usable endpoints, and those that the Service's external and internal traffic policies allow. */
function selectEndpoints({ spec }: Service, candidates: Candidate[], view: ProxyNodeView) {
  const all = usableEndpoints(applyTopologyHints(candidates, view))
  const onNode = candidates.filter(candidate => candidate.node === view.node)
  const local = usableEndpoints(onNode)
  return {
    all,
    isDraining: spec.externalTrafficPolicy === 'Local' && local.length > 0 && !onNode.some(({ ready }) => ready),
    external: spec.externalTrafficPolicy === 'Local' ? local : all,
    internal: spec.internalTrafficPolicy === 'Local' ? local : all
  }
}

function backendsOf(
  external: readonly Destination[],
  internal: readonly Destination[]
): Pick<ServiceListener, 'backends'> {
  const backends = external === internal ? internal : [...external, ...internal]
  return backends.length > 0 && internal.length <= backendsMax && !backends.some(({ allowsHost }) => allowsHost)
    ? { backends }
    : {}
}

interface Candidate extends Destination {
  readonly node: string | undefined
  readonly forNodes: readonly string[]
  readonly forZones: readonly string[]
  readonly ready: boolean
  readonly servesWhileTerminating: boolean
}

function candidatesOf(port: ServicePort, slices: readonly EndpointSlice[], family: string): Candidate[] {
  // The map removes duplicates, because an endpoint that moves between slices is briefly in both.
  const candidates = new Map<string, Candidate>()
  for (const slice of slices) {
    if (slice.addressType !== family || slice.metadata.labels?.[headlessLabel] !== undefined) continue
    const found = slice.ports?.find(
      ({ name, protocol }) => (name ?? '') === (port.name ?? '') && (protocol ?? 'TCP') === (port.protocol ?? 'TCP')
    )
    if (found?.port === undefined) continue
    for (const { addresses, conditions, hints, nodeName, targetRef } of slice.endpoints ?? []) {
      const address = addresses[0]
      if (address === undefined) continue
      const key = joinHostPort(address, found.port)
      const candidate = {
        ...endpointAt(address, found.port, targetRef),
        node: nodeName,
        forNodes: namesOf(hints?.forNodes),
        forZones: namesOf(hints?.forZones),
        ready: conditions?.ready !== false, // An unknown readiness counts as ready.
        servesWhileTerminating: conditions?.serving === true && conditions.terminating === true
      }
      if (candidates.get(key)?.ready !== true) candidates.set(key, candidate)
    }
  }
  return [...candidates.values()].sort((a, b) =>
    a.address < b.address ? -1 : a.address > b.address ? 1 : a.port - b.port
  )
}

const namesOf = (hints: readonly { readonly name: string }[] | undefined): readonly string[] =>
  (hints ?? []).map(({ name }) => name)

export const hasZoneHints = ({ endpoints }: EndpointSlice): boolean =>
  endpoints?.some(({ hints }) => hints?.forZones !== undefined) === true

/**
 * Returns the ready endpoints that are hinted for this node, or else for its zone. Returns all endpoints if a ready one
 * has no hints or none matches.
 */
function applyTopologyHints(
  candidates: readonly Candidate[],
  { node, zone = '' }: ProxyNodeView
): readonly Candidate[] {
  const ready = candidates.filter(candidate => candidate.ready)
  const hinted = (hintsOf: (candidate: Candidate) => readonly string[], name: string): readonly Candidate[] =>
    ready.every(entry => hintsOf(entry).length > 0) ? ready.filter(entry => hintsOf(entry).includes(name)) : []
  const forNode = hinted(({ forNodes }) => forNodes, node)
  if (forNode.length > 0) return forNode
  const forZone = hinted(({ forZones }) => forZones, zone)
  return forZone.length > 0 ? forZone : candidates
}

function usableEndpoints(candidates: readonly Candidate[]): Destination[] {
  const ready = candidates.filter(candidate => candidate.ready)
  const chosen = ready.length > 0 ? ready : candidates.filter(candidate => candidate.servesWhileTerminating)
  return chosen.map(({ address, port, allowsHost }) => ({ address, port, ...(allowsHost && { allowsHost }) }))
}
