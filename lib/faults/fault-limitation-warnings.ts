// A warning describes an aspect of its target that a fault cannot affect. Each kind of fault declares its own warnings,
// and this file adds those that follow from the target alone. They are computed when the fault starts, and are included
// in every report of it.

import type { AffectedTargets, FaultKind, ResolvedFault } from './fault-kind-definition.js'
import { formatNames } from './message-formatting.js'
import { matchesPodTerm, podKeyOf } from './targets/pods.js'
import { parseTarget } from './targets/syntax.js'
import type { FaultTopology, PodInfo, RuntimeName } from './targets/topology.js'

export function warningsOf(kind: FaultKind, resolved: ResolvedFault, topology: FaultTopology): string[] {
  return [
    ...(kind.warnings?.(resolved, topology) ?? []),
    ...externalPodWarnings(resolved, topology),
    ...externalNodeWarnings(resolved, topology)
  ]
}

export const warningLine = (warning: string): string => `warning: ${warning}`

/** One line for each distinct warning of these faults. */
export const warningLines = (faults: readonly { readonly warnings?: readonly string[] }[]): string[] =>
  [...new Set(faults.flatMap(({ warnings = [] }) => warnings))].map(warningLine)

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

/**
 * Returns a warning if the fault targets a node or a pod and the cluster uses any of the `unaffected` runtimes. It does
 * not depend on which pods are running, because more may start later and a fault must also work while the API is down.
 */
export function runtimeWarnings(
  hit: AffectedTargets,
  { machines, runtimes = [] }: FaultTopology,
  unaffected: readonly RuntimeName[],
  describe: (containers: string) => string
): string[] {
  const names = new Set([...hit.machines, ...hit.sides.flat(), ...hit.parts.map(({ name }) => name)])
  const affectsPods =
    hit.selections.length + hit.pods.length > 0 || machines.some(({ name, isNode }) => isNode && names.has(name))
  const present = unaffected.filter(runtime => runtimes.includes(runtime))
  return affectsPods && present.length > 0 ? [describe(describeRuntimes(present))] : []
}

/** The actors `containers` and `shim` serve every kind of container except real ones. */
export function realContainerWarnings({ parts }: AffectedTargets, { runtimes = [] }: FaultTopology): string[] {
  const names = parts.map(({ name }) => name)
  const missed = names.map(name => name.replace(/\/(containers|shim)$/, '/runc')).filter(name => !names.includes(name))
  return runtimes.includes('runc') && missed.length > 0
    ? [`real containers keep running: to hit them, name ${formatNames(missed)}`]
    : []
}

export const podWarnings = (unaffected: readonly PodInfo[], reason: string): string[] =>
  unaffected.length === 0 ? [] : [`the fault misses pods that ${reason}: ${formatNames(unaffected.map(podKeyOf))}`]

function externalPodWarnings({ fault }: ResolvedFault, { pods }: FaultTopology): string[] {
  const externalPods = pods.filter(({ isExternal }) => isExternal === true)
  if (externalPods.length === 0 || fault.pick !== undefined) return []
  const terms = fault.targets
    .map(text => parseTarget(text))
    .flatMap(target => (target.of === 'pods' ? target.pods : []))
  const matched = externalPods.filter(pod => terms.some(term => matchesPodTerm(term, pod)))
  return podWarnings(matched, 'run outside this process')
}

function externalNodeWarnings({ hit }: ResolvedFault, { externalNodes = [] }: FaultTopology): string[] {
  const names = hit.sides.flat().filter(name => externalNodes.some(node => node.name === name))
  return names.length === 0
    ? []
    : [
        `only the link to the API is cut: the pods of ${formatNames(names)} keep running, and other machines still reach them`
      ]
}
