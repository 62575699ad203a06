// Finds the traffic that link faults cannot affect, or affect differently than in Kubernetes.

import type { AffectedTargets, ResolvedFault } from '../fault-kind-definition.js'
import { clusterMiss, type FaultMiss, placesOf, podMisses, runtimeMisses } from '../fault-misses.js'
import { isPodLink } from '../link-fault-effects.js'
import { formatNames } from '../message-formatting.js'
import { podKeyOf, selectionMatcher } from '../targets/pods.js'
import type { FaultTopology } from '../targets/topology.js'

const tcpText = "the cluster's components talk over TCP, which hides this fault: to disturb them, use lose or slow"

export function linkMisses({ hit }: ResolvedFault, topology: FaultTopology): FaultMiss[] {
  const onHostNetwork = hit.pods.filter(({ hostNetwork }) => hostNetwork === true)
  const describeHostNetwork = (programs: string): string =>
    `${programs} use the host's network: the fault hits only calls to their pods, and to Services in their variables and arguments`
  const describeNoTraffic = (containers: string): string =>
    `${containers} have no traffic: only an experiment's probes in the simulator see the fault`
  return [
    ...podMisses(onHostNetwork, 'have hostNetwork'),
    ...bypassMisses(hit, topology),
    ...runtimeMisses(hit, topology, 'programs', ['program'], describeHostNetwork),
    ...(isPodLink(hit) ? runtimeMisses(hit, topology, 'calls', ['simulated'], describeNoTraffic) : [])
  ]
}

const hitsComponents = (hit: AffectedTargets, { runtimes }: FaultTopology): boolean =>
  runtimes !== undefined && !isPodLink(hit)

const hitsRealContainers = (hit: AffectedTargets, topology: FaultTopology): boolean =>
  topology.runtimes?.includes('runc') === true && placesOf(hit, topology).length > 0

/**
 * The components of a cluster send no datagrams. Only real containers have UDP sockets on which every datagram can be
 * duplicated or reordered, so the fault does nothing without them.
 */
export const datagramMisses = ({ hit }: ResolvedFault, topology: FaultTopology): FaultMiss[] => [
  ...(hitsComponents(hit, topology) && !hitsRealContainers(hit, topology) ? [clusterMiss(tcpText)] : []),
  ...runtimeMisses(
    hit,
    topology,
    'pods',
    ['stand-in', 'module', 'program', 'simulated'],
    containers => `TCP hides this fault, and ${containers} may not see it over UDP either: use real containers`
  )
]

/** A node with real containers gets the whole fault, because TCP hides it from Kubernetes' components too. */
export const datagramWarnings = ({ hit }: ResolvedFault, topology: FaultTopology): string[] =>
  hitsComponents(hit, topology) && hitsRealContainers(hit, topology) ? [tcpText] : []

/**
 * The kernel must see a connection's first packet to masquerade it, so that packet skips the tunnel that delays the
 * others.
 */
export const firstPacketWarnings = ({ hit }: ResolvedFault, topology: FaultTopology): string[] =>
  hit.sides[1].length === 0 && hitsRealContainers(hit, topology)
    ? ['the fault misses the first packet of each connection from real containers to the outside']
    : []

/** The kernel applies one loss and one delay to each packet, however many links its route has. */
export const nodePortMisses = ({ hit }: ResolvedFault, topology: FaultTopology): FaultMiss[] =>
  isPodLink(hit)
    ? []
    : runtimeMisses(
        hit,
        topology,
        'node ports',
        ['runc'],
        containers => `if faults hit both hops of a NodePort call, ${containers} see only one`
      )

/** Returns the traffic that bypasses the fault, if its sender is at either end. "All others" includes every sender. */
export function bypassMisses(
  { sides }: AffectedTargets,
  { bypasses = [] }: Pick<FaultTopology, 'bypasses'>
): FaultMiss[] {
  const ends = sides.flat()
  const matches = selectionMatcher(ends)
  const relevant = bypasses.filter(
    ({ node, pod }) => sides[1].length === 0 || ends.includes(node) || (pod && matches(pod).length > 0)
  )
  return [...Map.groupBy(relevant, ({ traffic }) => traffic)].map(([traffic, senders]): FaultMiss => {
    const places = senders.map(({ node, pod }) => (pod === undefined ? node : podKeyOf(pod)))
    const aspect = senders.some(({ pod }) => pod === undefined) ? 'host network' : 'pods'
    return { text: `the fault misses ${traffic}: ${formatNames(places)}`, aspect, places }
  })
}
