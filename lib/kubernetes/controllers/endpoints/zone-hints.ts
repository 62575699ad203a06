// Pure functions that compute topology-aware hints, which the annotation `service.kubernetes.io/topology-mode: Auto`
// enables. Each endpoint is assigned to a zone, so that a zone's share of the endpoints roughly matches its share of
// the CPU. They follow upstream's endpointslice/topologycache.

import { getOwn } from '../../../runtime/std/index.js'
import type { Endpoint, Node } from '../../kinds/index.js'
import { isConditionTrue, milliValue, quantity } from '../../object/index.js'
import { compareText } from '../pods/pod-state.js'

/** The fraction by which an endpoint's traffic may exceed its fair share. */
const overload = 0.2
/** If both annotations are set, the first takes precedence. */
const topologyAnnotations = ['service.kubernetes.io/topology-aware-hints', 'service.kubernetes.io/topology-mode']
const controlPlaneLabels = ['node-role.kubernetes.io/control-plane', 'node-role.kubernetes.io/master']
const zoneLabel = 'topology.kubernetes.io/zone'

export function wantsZoneHints(annotations: Readonly<Record<string, string>> | undefined): boolean {
  const mode = topologyAnnotations.map(name => getOwn(annotations, name)).find(value => value !== undefined)
  return mode === 'Auto' || mode === 'auto'
}

/**
 * Returns each zone's share of the allocatable CPU. Returns undefined if a node has no zone or no CPU, or if there are
 * fewer than two zones.
 */
export function zoneShares(nodes: Iterable<Node>): ReadonlyMap<string, number> | undefined {
  const processors = new Map<string, number>()
  let all = 0
  for (const { metadata, status } of nodes) {
    if (controlPlaneLabels.some(label => getOwn(metadata.labels, label) !== undefined) || !isConditionTrue(status?.conditions, 'Ready'))
      continue
    const zone = metadata.labels?.[zoneLabel] ?? ''
    const own = milliValue(quantity(status?.allocatable?.cpu ?? '0'))
    if (zone === '' || own === 0) return undefined
    processors.set(zone, (processors.get(zone) ?? 0) + own)
    all += own
  }
  return processors.size < 2 ? undefined : new Map([...processors].map(([zone, own]) => [zone, own / all]))
}

/**
 * Assigns a zone to each ready endpoint, or returns the reason why hints cannot be set. The result does not depend on
 * the order of the endpoints.
 */
export function zonesOf(
  endpoints: readonly Endpoint[],
  shares: ReadonlyMap<string, number> | undefined
): { readonly zones: ReadonlyMap<Endpoint, string> } | { readonly fault: string } {
  const ready = endpoints.filter(({ conditions }) => conditions?.ready === true).sort((a, b) => compareText(nameOf(a), nameOf(b)))
  if (shares === undefined) {
    return { fault: 'Insufficient Node information: allocatable CPU or zone not specified on one or more nodes' }
  }
  const counts = `(${ready.length} endpoints, ${shares.size} zones)`
  if (shares.size > ready.length) return { fault: `Insufficient number of endpoints ${counts}` }
  const wanted = new Map<string, number>()
  let least = 0
  for (const [zone, share] of shares) {
    const minimum = Math.ceil((share * ready.length) / (1 + overload))
    least += minimum
    wanted.set(zone, Math.max(share * ready.length, minimum))
  }
  if (least > ready.length) {
    return { fault: `Unable to allocate minimum required endpoints to each zone without exceeding overload threshold ${counts}` }
  }
  if (ready.some(({ zone = '' }) => zone === '')) return { fault: 'One or more endpoints do not have a zone specified' }
  return { zones: allocate(ready, wanted) }
}

/** Starts with every endpoint in its own zone, and then moves endpoints from zones that have too many to zones that have too few. */
function allocate(ready: readonly Endpoint[], wanted: ReadonlyMap<string, number>): ReadonlyMap<Endpoint, string> {
  const zones = new Map(ready.map(endpoint => [endpoint, endpoint.zone as string]))
  const surplus = new Map([...wanted].map(([zone, target]) => [zone, ready.filter(one => one.zone === zone).length - target]))
  const add = (zone: string, by: number): unknown => surplus.set(zone, (surplus.get(zone) ?? 0) + by)
  for (;;) {
    const order = [...surplus].sort(([a, most], [b, least]) => least - most || compareText(a, b))
    const [giver, toGive] = order[0] ?? ['', 0]
    const [taker, missing] = order.at(-1) ?? ['', 0]
    const toTake = -missing
    if ((toGive < 1 && toTake < 1) || toGive < 0.5 || toTake < 0.5) return zones
    const given = ready.find(endpoint => endpoint.zone === giver && zones.get(endpoint) === giver)
    if (given === undefined) return zones
    zones.set(given, taker)
    add(giver, -1)
    add(taker, 1)
  }
}

const nameOf = ({ targetRef, addresses }: Endpoint): string => targetRef?.name ?? addresses[0] ?? ''
