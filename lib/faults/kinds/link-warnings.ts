// Warnings about traffic that link faults cannot affect, or affect differently than in Kubernetes.

import type { AffectedTargets, ResolvedFault } from '../fault-kind-definition.js'
import { podWarnings, runtimeWarnings } from '../fault-limitation-warnings.js'
import { isPodLink } from '../link-fault-effects.js'
import { formatNames } from '../message-formatting.js'
import { podKeyOf, selectionMatcher } from '../targets/pods.js'
import type { FaultTopology } from '../targets/topology.js'

export function linkWarnings({ hit }: ResolvedFault, topology: FaultTopology): string[] {
  const onHostNetwork = hit.pods.filter(({ hostNetwork }) => hostNetwork === true)
  const hostNetworkWarning = (programs: string): string =>
    `${programs} use the host's network: the fault hits only calls to their pods, and to Services in their variables and arguments`
  const noTrafficWarning = (containers: string): string =>
    `${containers} have no traffic: only an experiment's probes in the simulator see the fault`
  return [
    ...podWarnings(onHostNetwork, 'have hostNetwork'),
    ...bypassWarnings(hit, topology),
    ...runtimeWarnings(hit, topology, ['program'], hostNetworkWarning),
    ...(isPodLink(hit) ? runtimeWarnings(hit, topology, ['simulated'], noTrafficWarning) : [])
  ]
}

/**
 * The components of a cluster send no datagrams. Only real containers have UDP sockets on which every datagram can be
 * duplicated or reordered.
 */
export const datagramWarnings = ({ hit }: ResolvedFault, topology: FaultTopology): string[] => [
  ...(topology.runtimes === undefined || isPodLink(hit)
    ? []
    : ["the cluster's components talk over TCP, which hides this fault: to disturb them, use lose or slow"]),
  ...runtimeWarnings(
    hit,
    topology,
    ['stand-in', 'module', 'program', 'simulated'],
    containers => `TCP hides this fault, and ${containers} may not see it over UDP either: use real containers`
  )
]

/**
 * The kernel must see a connection's first packet to masquerade it, so that packet skips the tunnel that delays the
 * others.
 */
export const firstPacketWarnings = ({ hit }: ResolvedFault, topology: FaultTopology): string[] =>
  hit.sides[1].length > 0
    ? []
    : runtimeWarnings(
        hit,
        topology,
        ['runc'],
        containers => `the fault misses the first packet of each connection from ${containers} to the outside`
      )

/** The kernel applies one loss and one delay to each packet, however many links its route has. */
export const nodePortWarnings = ({ hit }: ResolvedFault, topology: FaultTopology): string[] =>
  isPodLink(hit)
    ? []
    : runtimeWarnings(
        hit,
        topology,
        ['runc'],
        containers => `if faults hit both hops of a NodePort call, ${containers} see only one`
      )

/**
 * Warns about traffic that bypasses the fault, if its sender is at either end of the link. "All others" includes every
 * sender.
 */
export function bypassWarnings(
  { sides }: AffectedTargets,
  { bypasses = [] }: Pick<FaultTopology, 'bypasses'>
): string[] {
  const ends = sides.flat()
  const matches = selectionMatcher(ends)
  const relevant = bypasses.filter(
    ({ node, pod }) => sides[1].length === 0 || ends.includes(node) || (pod && matches(pod).length > 0)
  )
  return [...new Set(relevant.map(({ traffic }) => traffic))].map(traffic => {
    const senders = relevant
      .filter(bypass => bypass.traffic === traffic)
      .map(({ node, pod }) => (pod === undefined ? node : podKeyOf(pod)))
    return `the fault misses ${traffic}: ${formatNames(senders)}`
  })
}
