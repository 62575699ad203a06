// A miss is a part of its target that a fault cannot affect. Each kind of fault declares its own misses, and this file
// adds those that follow from the target alone. Every report of the fault warns of them, and an experiment gives no
// verdict on a check that one of them could have changed.

import type { AffectedTargets, FaultKind, ResolvedFault } from './fault-kind-definition.js'
import { formatNames } from './message-formatting.js'
import { matchesPodTerm, podKeyOf } from './targets/pods.js'
import { parseTarget } from './targets/syntax.js'
import type { FaultTopology, PodInfo, RuntimeName } from './targets/topology.js'

export interface FaultMiss {
  readonly text: string
  readonly aspect: MissedAspect
  /** The nodes, and the keys of the pod selections, whose pods it concerns. */
  readonly places: readonly string[]
  /** If this is present, it concerns only the containers of these runtimes. */
  readonly runtimes?: readonly RuntimeName[]
}

export type MissedAspect =
  | 'cluster' // Components are spared, so anything may depend on it.
  | 'pods' // These pods are spared.
  | 'host network' // Those of these pods that have hostNetwork are spared.
  | 'programs' // The pods are hit, but the programs in them do not feel all of it.
  | 'calls' // Calls to these pods are spared, except in the simulator.
  | 'node ports' // Calls to a NodePort feel less of it.
  | 'unsynced data' // The volumes of these pods keep what a power loss could take.
  | 'failed syncs' // The volumes of these pods keep what a failed sync could lose.

export function missesOf(kind: FaultKind, resolved: ResolvedFault, topology: FaultTopology): FaultMiss[] {
  return [
    ...(kind.misses?.(resolved, topology) ?? []),
    ...externalPodMisses(resolved, topology),
    ...externalNodeMisses(resolved, topology)
  ]
}

export const warningLine = (warning: string): string => `warning: ${warning}`

/** One line for each distinct warning of these faults. */
export const warningLines = (faults: readonly { readonly warnings?: readonly string[] }[]): string[] =>
  [...new Set(faults.flatMap(({ warnings = [] }) => warnings))].map(warningLine)

export const clusterMiss = (text: string): FaultMiss => ({ text, aspect: 'cluster', places: [] })

const runtimeNouns: Readonly<Record<RuntimeName, string>> = {
  'stand-in': 'stand-ins',
  module: 'JS modules',
  program: 'your own programs',
  runc: 'real containers',
  simulated: 'simulated containers'
}

/** Describes the containers of the given runtimes, such as `real containers and JS modules`. */
const describeRuntimes = (runtimes: readonly RuntimeName[]): string =>
  runtimes
    .map(runtime => runtimeNouns[runtime])
    .join(', ')
    .replace(/, ([^,]+)$/, ' and $1')

/** Returns the nodes and the pod selections that a fault hits. */
export function placesOf(hit: AffectedTargets, { machines }: FaultTopology): string[] {
  const names = new Set([...hit.machines, ...hit.sides.flat(), ...hit.parts.map(({ name }) => name)])
  const nodes = machines.filter(({ name, isNode }) => isNode && names.has(name)).map(({ name }) => name)
  return [...nodes, ...new Set([...hit.selections, ...hit.pods].map(podKeyOf))]
}

/**
 * Returns a miss if the fault targets a node or a pod and the cluster uses any of the `unaffected` runtimes. It does
 * not depend on which pods are running, because more may start later and a fault must also work while the API is down.
 */
export function runtimeMisses(
  hit: AffectedTargets,
  topology: FaultTopology,
  aspect: MissedAspect,
  unaffected: readonly RuntimeName[],
  describe: (containers: string) => string
): FaultMiss[] {
  const places = placesOf(hit, topology)
  const runtimes = unaffected.filter(runtime => topology.runtimes?.includes(runtime))
  if (places.length === 0 || runtimes.length === 0) return []
  return [{ text: describe(describeRuntimes(runtimes)), aspect, places, runtimes }]
}

/** The actors `containers` and `shim` serve every kind of container except real ones. */
export function realContainerMisses({ parts }: AffectedTargets, { runtimes = [] }: FaultTopology): FaultMiss[] {
  const names = parts.map(({ name }) => name)
  const missed = names.map(name => name.replace(/\/(containers|shim)$/, '/runc')).filter(name => !names.includes(name))
  if (!runtimes.includes('runc') || missed.length === 0) return []
  const text = `real containers keep running: to hit them, name ${formatNames(missed)}`
  return [{ text, aspect: 'pods', places: missed.map(name => name.replace('/runc', '')), runtimes: ['runc'] }]
}

export function podMisses(unaffected: readonly PodInfo[], reason: string): FaultMiss[] {
  const places = unaffected.map(podKeyOf)
  const text = `the fault misses pods that ${reason}: ${formatNames(places)}`
  return places.length === 0 ? [] : [{ text, aspect: 'pods', places }]
}

function externalPodMisses({ fault }: ResolvedFault, { pods }: FaultTopology): FaultMiss[] {
  const externalPods = pods.filter(({ isExternal }) => isExternal === true)
  if (externalPods.length === 0 || fault.pick !== undefined) return []
  const terms = fault.targets
    .map(text => parseTarget(text))
    .flatMap(target => (target.of === 'pods' ? target.pods : []))
  const matched = externalPods.filter(pod => terms.some(term => matchesPodTerm(term, pod)))
  return podMisses(matched, 'run outside this process')
}

function externalNodeMisses({ hit }: ResolvedFault, { externalNodes = [] }: FaultTopology): FaultMiss[] {
  const places = hit.sides.flat().filter(name => externalNodes.some(node => node.name === name))
  const text = `only the link to the API is cut: the pods of ${formatNames(places)} keep running, and other machines still reach them`
  return places.length === 0 ? [] : [{ text, aspect: 'calls', places }]
}
