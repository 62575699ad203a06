// Pure functions that compute topology-aware hints, which the annotation `service.kubernetes.io/topology-mode: Auto`
// enables. Each endpoint is assigned to a zone, so that a zone's share of the endpoints roughly matches its share of
// the CPU. They follow upstream's endpointslice/topologycache.

import { getOwn } from '../../../runtime/std/index.js'
import type { Endpoint, Node } from '../../kinds/index.js'
import { isConditionTrue, milliValue, quantity } from '../../object/index.js'
import { compareText } from '../pods/pod-status-predicates.js'

/** The fraction by which an endpoint's traffic may exceed its fair share. */
const overloadThreshold = 0.2
/** If both annotations are set, the first takes precedence. */
const topologyAnnotations = ['service.kubernetes.io/topology-aware-hints', 'service.kubernetes.io/topology-mode']
const controlPlaneLabels = ['node-role.kubernetes.io/control-plane', 'node-role.kubernetes.io/master']
const zoneLabel = 'topology.kubernetes.io/zone'

export function wantsZoneHints(annotations: Readonly<Record<string, string>> | undefined): boolean {
  const mode = topologyAnnotations.map(name => getOwn(annotations, name)).find(value => value !== undefined)
  return mode === 'Auto' || mode === 'auto'
}

/**
 * Returns each zone's share of the allocatable CPU of the ready worker nodes. Returns undefined if such a node has no
 * zone or no CPU, or if there are fewer than two zones.
 */
export function cpuSharesByZone(nodes: Iterable<Node>): ReadonlyMap<string, number> | undefined {
  const cpuByZone = new Map<string, number>()
  let totalCpu = 0
  for (const { metadata, status } of nodes) {
    if (
      controlPlaneLabels.some(label => getOwn(metadata.labels, label) !== undefined) ||
      !isConditionTrue(status?.conditions, 'Ready')
    )
      continue
    const zone = metadata.labels?.[zoneLabel] ?? ''
    const milliCpu = milliValue(quantity(status?.allocatable?.cpu ?? '0'))
    if (zone === '' || milliCpu === 0) return undefined
    cpuByZone.set(zone, (cpuByZone.get(zone) ?? 0) + milliCpu)
    totalCpu += milliCpu
  }
  return cpuByZone.size < 2 ? undefined : new Map([...cpuByZone].map(([zone, milliCpu]) => [zone, milliCpu / totalCpu]))
}

/**
 * Assigns a zone to each ready endpoint, or returns the reason why hints cannot be set. The result does not depend on
 * the order of the endpoints.
 */
export function assignZones(
  endpoints: readonly Endpoint[],
  shares: ReadonlyMap<string, number> | undefined
): { readonly zones: ReadonlyMap<Endpoint, string> } | { readonly fault: string } {
  const ready = endpoints
    .filter(({ conditions }) => conditions?.ready === true)
    .sort((a, b) => compareText(nameOf(a), nameOf(b)))
  if (shares === undefined) {
    return { fault: 'Insufficient Node information: allocatable CPU or zone not specified on one or more nodes' }
  }
  const counts = `(${ready.length} endpoints, ${shares.size} zones)`
  if (shares.size > ready.length) return { fault: `Insufficient number of endpoints ${counts}` }
  const desiredByZone = new Map<string, number>()
  let totalMinimum = 0
  for (const [zone, share] of shares) {
    const minimum = Math.ceil((share * ready.length) / (1 + overloadThreshold))
    totalMinimum += minimum
    desiredByZone.set(zone, Math.max(share * ready.length, minimum))
  }
  if (totalMinimum > ready.length) {
    return {
      fault: `Unable to allocate minimum required endpoints to each zone without exceeding overload threshold ${counts}`
    }
  }
  if (ready.some(({ zone = '' }) => zone === '')) return { fault: 'One or more endpoints do not have a zone specified' }
  return { zones: allocate(ready, desiredByZone) }
}

/**
 * Starts with every endpoint in its own zone, and then moves endpoints from zones that have too many to zones that have
 * too few.
 */
function allocate(
  ready: readonly Endpoint[],
  desiredByZone: ReadonlyMap<string, number>
): ReadonlyMap<Endpoint, string> {
  const zones = new Map(ready.map(endpoint => [endpoint, endpoint.zone as string]))
  const surplus = new Map(
    [...desiredByZone].map(([zone, target]) => [zone, ready.filter(endpoint => endpoint.zone === zone).length - target])
  )
  const add = (zone: string, delta: number): unknown => surplus.set(zone, (surplus.get(zone) ?? 0) + delta)
  for (;;) {
    const order = [...surplus].sort(([a, surplusA], [b, surplusB]) => surplusB - surplusA || compareText(a, b))
    const [givingZone, toGive] = order[0] ?? ['', 0]
    const [receivingZone, missing] = order.at(-1) ?? ['', 0]
    const toTake = -missing
    if ((toGive < 1 && toTake < 1) || toGive < 0.5 || toTake < 0.5) return zones
    const moved = ready.find(endpoint => endpoint.zone === givingZone && zones.get(endpoint) === givingZone)
    if (moved === undefined) return zones
    zones.set(moved, receivingZone)
    add(givingZone, -1)
    add(receivingZone, 1)
  }
}

const nameOf = ({ targetRef, addresses }: Endpoint): string => targetRef?.name ?? addresses[0] ?? ''
