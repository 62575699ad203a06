// Selects the endpoints of a Service's port that one node sends connections to.
//
// Like kube-proxy, the rules use ready endpoints, or else those that are terminating but still serving. The traffic
// policy Local restricts them to the node's own endpoints. For NodePorts it applies only to connections from outside or
// from another node, because a connection from the node itself does not incur the extra hop that the policy avoids.
// Topology hints apply if all ready endpoints have them and at least one is for this node or its zone.

import type { Destination } from '../../io/sockets/index.js'
import { joinHostPort, memoizeByObject } from '../../runtime/std/index.js'
import type { EndpointSlice, Service, ServicePort } from '../kinds/index.js'
import { endpointAt } from '../network/index.js'

interface NodeLocation {
  readonly node: string
  readonly zone?: string | undefined
}

/** The part of a selection that is the same for every node. */
interface EndpointPool {
  readonly slices: readonly EndpointSlice[]
  readonly candidates: readonly Candidate[]
  readonly usable: readonly Destination[]
  readonly hasHints: boolean
}

export const headlessLabel = 'service.kubernetes.io/headless'

/** Returns all usable endpoints, and those that the Service's external and internal traffic policies allow. */
export function selectEndpoints(
  { spec }: Service,
  port: ServicePort,
  slices: readonly EndpointSlice[],
  family: string,
  location: NodeLocation
) {
  const { candidates, usable, hasHints } = poolOf(port, slices, family)
  const all = hasHints ? usableEndpoints(applyTopologyHints(candidates, location)) : usable
  const isExternalLocal = spec.externalTrafficPolicy === 'Local'
  const isInternalLocal = spec.internalTrafficPolicy === 'Local'
  const onNode = isExternalLocal || isInternalLocal ? candidates.filter(({ node }) => node === location.node) : []
  const local = usableEndpoints(onNode)
  return {
    all,
    isDraining: isExternalLocal && local.length > 0 && !onNode.some(({ ready }) => ready),
    external: isExternalLocal ? local : all,
    internal: isInternalLocal ? local : all
  }
}

/** The kube-proxies of one thread share the objects of their watch events, and so can share the pools too. */
const poolsOfNewestSlice = memoizeByObject((_slice: EndpointSlice) => new Map<string, EndpointPool>())

function poolOf(port: ServicePort, slices: readonly EndpointSlice[], family: string): EndpointPool {
  if (slices.length === 0) return { slices, candidates: [], usable: [], hasHints: false }
  const pools = poolsOfNewestSlice(slices.reduce((a, b) => (revisionOf(b) > revisionOf(a) ? b : a)))
  const key = `${family} ${port.protocol} ${port.name}`
  const known = pools.get(key)
  if (known?.slices.length === slices.length && known.slices.every((slice, at) => slice === slices[at])) return known
  const candidates = candidatesOf(port, slices, family)
  const hasHints = candidates.some(({ forNodes, forZones }) => forNodes.length + forZones.length > 0)
  const pool = { slices, candidates, usable: usableEndpoints(candidates), hasHints }
  pools.set(key, pool)
  return pool
}

export const revisionOf = ({ metadata }: Service | EndpointSlice): number => Number(metadata.resourceVersion ?? 0)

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

export const hasZoneHints = memoizeByObject(
  ({ endpoints }: EndpointSlice): boolean => endpoints?.some(({ hints }) => hints?.forZones !== undefined) === true
)

/**
 * Returns the ready endpoints that are hinted for this node, or else for its zone. Returns all endpoints if a ready one
 * has no hints or none matches.
 */
function applyTopologyHints(candidates: readonly Candidate[], { node, zone = '' }: NodeLocation): readonly Candidate[] {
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
