// Resolves the targets of a fault in a cluster. The same topology and seed always give the same result.

import { allOthers, machineOf } from '../../runtime/actor/index.js'
import { integerBelow, seededRandom } from '../../runtime/std/index.js'
import { controlPlaneOn } from '../control-plane-machines.js'
import { type FaultBase, FaultError } from '../fault.js'
import { type AffectedTargets, type FaultKind, noTargets } from '../fault-kind-definition.js'
import { formatNames } from '../message-formatting.js'
import { checkManagerLeads, resolveComponents } from './components.js'
import { reachableLinksOf, targetNamesOf, withExternalNodes } from './external-nodes.js'
import { isPodKey, podKeyOf, resolvePods, selectionOf } from './pods.js'
import { isServiceTarget, parseServiceTarget } from './services.js'
import { isGlob, isLabelTarget, type PodTerm, parseTarget } from './syntax.js'
import type { FaultTopology, PodInfo, TopologyQuery } from './topology.js'

/** The number of one-way links per fault is limited, because all of them are sent to every thread. */
export const linksMax = 100_000

type TargetedFault = FaultBase & {
  readonly oneWay?: boolean
  readonly stayDown?: boolean
  readonly fromNodes?: boolean
  readonly namespace?: string
}
type TargetingRules = Pick<
  FaultKind,
  'targetType' | 'endsFaults' | 'supportsExternalNodes' | 'takesControlPlane' | 'staysActive' | 'needsRunningComponent'
>

export const topologyQueryFor = ({ targets }: FaultBase): TopologyQuery => ({
  pods: targets.some(text => parseTarget(text).of === 'pods'),
  zones: targets.some(text => /(^|,)zone\//.test(text)),
  names: targetNamesOf({ targets })
})

/** Throws a `FaultError` if a target cannot be resolved. */
export function resolveTargets(
  kind: TargetingRules,
  fault: TargetedFault,
  localTopology: FaultTopology
): AffectedTargets {
  if (fault.targets.length === 0) return noTargets
  const topology = withExternalNodes(kind, fault, localTopology)
  const machinesAt = (index: number): string[] =>
    withTargetPath(index, () => resolveMachines(kind, fault, index, topology))
  if (kind.targetType === 'link') {
    const sides = fault.targets.map((_, index) =>
      withTargetPath(index, () => resolveLinkSide(kind, fault, index, topology))
    )
    const [firstSide = [], others = []] = sides.map(({ names }) => names)
    return {
      ...resolveLinks(fault, firstSide, others, topology),
      pods: [...new Set(sides.flatMap(({ pods }) => pods))]
    }
  }
  if (kind.targetType === 'machine' || kind.targetType === 'node') return { ...noTargets, machines: machinesAt(0) }
  const nodes = localTopology.machines.filter(({ isNode }) => isNode)
  const clients = fault.fromNodes === true && { clients: nodes.map(({ name }) => name) }
  if (kind.targetType === 'server' && isServiceTarget(fault.targets[0])) {
    const apiservers = topology.parts.filter(({ role }) => role === 'apiserver').map(({ address }) => address)
    const service = parseServiceTarget(fault.targets[0] as string, fault.namespace)
    return { ...noTargets, service: { ...service, apiservers }, ...clients }
  }
  return withTargetPath(0, () => {
    const target = parseTarget(fault.targets[0] as string)
    if (target.of === 'pods') return resolvePodTargets(kind, fault, target.pods, topology)
    if (kind.targetType === 'pod or machine') return { ...noTargets, machines: machinesAt(0) }
    const isHealing = kind.endsFaults === true
    const parts = resolveComponents(target.names, topology, {
      matchesAllInRole: isHealing || fault.pick !== undefined,
      includesDown: isHealing,
      outlastsRestart: outlastsRestart(kind, fault),
      machinesOnly: false
    })
    if (kind.needsRunningComponent?.(fault) === true) for (const { name } of parts) checkManagerLeads(name, topology)
    return { ...noTargets, parts: applyPick(fault, parts, ({ name }) => name), ...clients }
  })
}

/** Runs `read`, and attaches the target's field path to any `FaultError` that has no path. */
export function withTargetPath<T>(index: number, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof FaultError && error.path.length === 0) Object.assign(error, { path: ['targets', index] })
    throw error
  }
}

function resolvePodTargets(
  { targetType }: TargetingRules,
  fault: TargetedFault,
  terms: readonly PodTerm[],
  topology: FaultTopology
): AffectedTargets {
  const matched = resolvePods(terms, topology, targetType === 'future pod' && fault.pick === undefined)
  if (fault.pick === undefined) return { ...noTargets, ...matched }
  const pods = applyPick(fault, matched.pods, ({ namespace, name }) => `${namespace}/${name}`)
  return { ...noTargets, pods, selections: pods.map(selectionOf) }
}

/**
 * Returns whether the fault may still be active when a component that is down restarts. It is false with `pick`, which
 * only chooses among running components.
 */
const outlastsRestart = ({ staysActive }: TargetingRules, { forMs, stayDown, pick }: TargetedFault): boolean =>
  pick === undefined && (staysActive === undefined || forMs !== undefined || stayDown === true)

function resolveMachines(kind: TargetingRules, fault: TargetedFault, index: number, topology: FaultTopology): string[] {
  const { targetType, endsFaults } = kind
  const target = parseTarget(fault.targets[index] as string)
  const names = target.of === 'parts' ? target.names : []
  const isHealing = endsFaults === true
  const isPicked = index === 0 && fault.pick !== undefined
  const parts = resolveComponents(names, topology, {
    matchesAllInRole: isHealing || isPicked,
    includesDown: isHealing,
    outlastsRestart: outlastsRestart(kind, fault),
    machinesOnly: true
  })
  const machinesByName = new Map(topology.machines.map(machine => [machine.name, machine]))
  const found = [...new Set(parts.map(({ name }) => machineOf(name)))]
  const isGlobOfNodes = names.every(isGlob) && found.some(name => machinesByName.get(name)?.isNode === true)
  const takesControlPlane = kind.takesControlPlane === true && !isGlobOfNodes
  const rejectionOf = (name: string): string | undefined => {
    const machine = machinesByName.get(name)
    if (machine === undefined)
      return `${fault.targets[index]} is not on a machine that can fail: name one of ${formatNames([...machinesByName.keys()])}`
    if (machine.isGone === true && isPicked)
      return `${name} was terminated: \`kabuki chaos resume ${name}\` starts a new instance`
    if (targetType !== 'node' || machine.isNode) return undefined
    if (takesControlPlane && controlPlaneOn(name, topology).length > 0) return undefined
    return `${name} is not a node${takesControlPlane ? ' or a control plane machine' : ''}: \`kubectl get nodes\` lists the nodes`
  }
  const eligible = found.filter(name => rejectionOf(name) === undefined)
  // A glob skips the machines that the fault cannot target.
  const rejection =
    eligible.length > 0 && names.every(isGlob) ? undefined : found.map(rejectionOf).find(item => item !== undefined)
  if (rejection !== undefined) throw new FaultError(rejection)
  return isPicked ? applyPick(fault, eligible, name => name) : eligible
}

/** Resolves one side of a link to machine names or pod selection keys. */
function resolveLinkSide(
  kind: TargetingRules,
  fault: TargetedFault,
  index: number,
  topology: FaultTopology
): { names: string[]; pods: readonly PodInfo[] } {
  const text = fault.targets[index] as string
  const target = parseTarget(text)
  if (target.of === 'parts') return { names: resolveMachines(kind, fault, index, topology), pods: [] }
  if (text.includes('>'))
    throw new FaultError(`${fault.action} does not support the operator > in a selector: use = or in`)
  const { pods, selections } =
    index === 0 ? resolvePodTargets(kind, fault, target.pods, topology) : resolvePods(target.pods, topology, false)
  if (pods.every(({ hostNetwork }) => hostNetwork === true))
    throw new FaultError(`${text} has hostNetwork, and so no link of its own: name its node`)
  if (selections.every(({ name }) => name !== undefined) && pods.every(({ hasEnded }) => hasEnded === true))
    throw new FaultError(`${text} has terminated, and has no traffic`)
  return { names: selections.map(podKeyOf), pods }
}

function resolveLinks(
  { oneWay }: TargetedFault,
  firstSide: readonly string[],
  others: readonly string[],
  topology: FaultTopology
): AffectedTargets {
  const { machines } = topology
  const inside = new Set(firstSide)
  const rest = firstSide.some(isPodKey)
    ? [allOthers]
    : machines.map(({ name }) => name).filter(name => !inside.has(name))
  const ends = others.length > 0 ? others : rest
  const count = firstSide.length * ends.length * (oneWay === true ? 1 : 2)
  if (count > linksMax)
    throw new FaultError(`this affects ${count} one-way links, and the limit is ${linksMax}: name fewer targets`, [
      'targets'
    ])
  const links = reachableLinksOf(topology, firstSide, others)
  const ways = firstSide.flatMap(a =>
    ends.flatMap(b =>
      (a === b && !isLabelTarget(a)) || !links.has(a, b)
        ? []
        : oneWay === true
          ? [`${a}>${b}`]
          : [`${a}>${b}`, `${b}>${a}`]
    )
  )
  if (ways.length > 0) return { ...noTargets, ways: [...new Set(ways)], sides: [firstSide, links.others] }
  const detail =
    others.length > 0
      ? 'itself'
      : `another machine: ${firstSide.length === 1 ? 'it is the only one' : 'there is none. Name them twice for the links among them'}`
  throw new FaultError(`${formatNames(firstSide)} has no link to ${detail}`, ['targets'])
}

/**
 * Makes the random choice for `pick`. Candidates are sorted by name, so the order in which a host lists them does not
 * matter. A percentage picks at least one.
 */
function applyPick<T>({ pick, seed = 0, targets }: FaultBase, all: readonly T[], nameOf: (item: T) => string): T[] {
  if (pick === undefined) return [...all]
  const count = typeof pick === 'number' ? pick : Math.max(1, Math.round((Number.parseFloat(pick) * all.length) / 100))
  if (count > all.length)
    throw new FaultError(`cannot pick ${count}: ${targets[0]} matches only ${all.length}`, ['pick'])
  const remaining = all.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
  const random = seededRandom(seed)
  const chosen = new Set(
    Array.from({ length: count }, () => remaining.splice(integerBelow(random, remaining.length), 1)[0])
  )
  return all.filter(item => chosen.has(item))
}
