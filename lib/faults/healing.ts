// Works out what `heal`, `resume` and `release` do, given the active faults.

import { machineOf } from '../runtime/actor/index.js'
import { catalogue, type Fault, faultKindOf, hasTrait } from './catalogue.js'
import { type ComponentConditions, ownerOf } from './down-and-paused-actors.js'
import { FaultError } from './fault.js'
import { type AffectedTargets, noTargets } from './fault-kind-definition.js'
import type { ActiveFault } from './fault-set.js'
import type { HostAction } from './injector-backend-interface.js'
import { isPodLink } from './link-fault-effects.js'
import { formatLines, formatNames, formatSides } from './message-formatting.js'
import { isExactName } from './targets/components.js'
import { matchesPodTerm, podKeyOf, selectionMatcher, selectionOf } from './targets/pods.js'
import { resolveTargets } from './targets/resolve.js'
import { isServiceTarget, parseServiceTarget, serviceKeyOf } from './targets/services.js'
import { type PodTerm, parseTarget } from './targets/syntax.js'
import type { FaultTopology, PodInfo } from './targets/topology.js'
import { healableUnitsOf, withoutComponents, withoutUnits } from './targets-left-after-healing.js'

export interface HealingPlan {
  /** The faults that end completely. */
  readonly faultsToEnd: readonly ActiveFault[]
  /** Returns the remaining targets of a fault that is only partly healed. */
  readonly remainingOf?: (active: ActiveFault) => AffectedTargets
  readonly actions: readonly HostAction[]
  readonly hit: AffectedTargets
  /** The message for the user, if neither the actions nor the ended faults describe what was done. */
  readonly message?: string
}

const emptyPlan: HealingPlan = { faultsToEnd: [], actions: [], hit: noTargets }

/**
 * Plans the cases that need no topology, and therefore work however broken the cluster is. Returns undefined if the
 * targets must be resolved first.
 */
export function planHealingWithoutTopology(
  { action, targets, all }: Fault,
  activeFaults: readonly ActiveFault[],
  currentPods: readonly PodInfo[]
): HealingPlan | undefined {
  const [first, second] = targets
  if (action === 'release') return planRelease(first, activeFaults)
  if (all === true) return { ...emptyPlan, faultsToEnd: activeFaults, message: 'healed everything' }
  if (first === undefined && action === 'resume')
    return {
      ...emptyPlan,
      faultsToEnd: activeFaults.filter(active => active.holdsComponents && !hasTrait(active.fault, 'permanent')),
      message: 'resumed everything'
    }
  if (first === undefined)
    return {
      ...emptyPlan,
      faultsToEnd: activeFaults.filter(({ holdsComponents }) => !holdsComponents),
      message: 'healed all links'
    }
  const named = activeFaults.find(({ id }) => id === first && second === undefined)
  if (named !== undefined) return planEnding([named])
  if (action === 'heal' && second === undefined && isServiceTarget(first))
    return planServiceHealing(first, activeFaults)
  const target = parseTarget(first)
  return target.of === 'pods' && second === undefined
    ? planPodHealing(action, first, target.pods, activeFaults, currentPods)
    : undefined
}

/** Resolves the targets against the topology and plans the healing. Throws a `FaultError` if they are invalid. */
export function planHealingWithTopology(
  fault: Fault,
  activeFaults: readonly ActiveFault[],
  topology: FaultTopology
): HealingPlan {
  const { action, targets } = fault
  // A role such as `store:leader` refers to the faults that were injected with that name, even if the leader has
  // changed since.
  const hasSameTargetText = (active: ActiveFault): boolean =>
    active.holdsComponents === (action === 'resume') && targets.every((text, at) => active.fault.targets[at] === text)
  const sameTargetFaults = targets.some(text => /^(leader|follower)$|:/.test(text) && !isExactName(text, topology))
    ? activeFaults.filter(hasSameTargetText)
    : []
  if (sameTargetFaults.length > 0) return planEnding(sameTargetFaults)
  if (action === 'resume')
    return planResume(resolveTargets(faultKindOf(fault), fault, topology), activeFaults, topology)
  const [firstSide = [], others = []] = targets.map(text => {
    const target = parseTarget(text)
    if (target.of === 'pods') return podLinkEnds(target.pods, activeFaults, topology.pods)
    return resolveTargets(
      { targetType: 'machine', endsFaults: true, supportsExternalNodes: true },
      { action, targets: [text] },
      topology
    ).machines
  })
  const [firstSet, otherSet] = [new Set(firstSide), new Set(others)]
  const isBetween = (a = '', b = ''): boolean => firstSet.has(a) && (others.length === 0 || otherSet.has(b))
  const isHealed = (unit: string): boolean => {
    const [from, to] = unit.split('>')
    return to === undefined ? others.length === 0 && firstSet.has(unit) : isBetween(from, to) || isBetween(to, from)
  }
  const hit: AffectedTargets = { ...noTargets, sides: [firstSide, others] }
  const healed = activeFaults.flatMap(active => healableUnitsOf(active.hit)).filter(isHealed)
  if (healed.length === 0 && isPodLink(hit))
    throw new FaultError(
      `no active fault names both ${targets.join(' and ')}: heal one of them, or a fault by its id`,
      ['targets']
    )
  // A fault on components has no units to heal, so it ends completely.
  const onComponents = activeFaults.filter(
    active => !active.holdsComponents && active.hit.parts.some(({ name }) => isHealed(machineOf(name)))
  )
  return {
    ...emptyPlan,
    hit,
    faultsToEnd: catalogue.flatMap(({ name }) => onComponents.filter(({ fault }) => fault.action === name)),
    remainingOf: removeUnits(healed),
    message: `healed ${formatSides(hit).join(' and ')}`
  }
}

function planResume(
  hit: AffectedTargets,
  activeFaults: readonly ActiveFault[],
  { machines, parts }: FaultTopology
): HealingPlan {
  const names = new Set(hit.parts.map(({ name }) => name))
  const wholeMachines = new Set(hit.parts.flatMap(({ kind, name }) => (kind === 'machine' ? [name] : [])))
  const terminated = new Set(machines.flatMap(({ name, isGone }) => (isGone === true ? [name] : [])))
  const held = new Set(activeFaults.flatMap(active => active.hit.held.map(({ address }) => address)))
  for (const component of parts.filter(({ address }) => names.has(address))) {
    const [machine, owner = ''] = [machineOf(component.address), ownerOf(component)]
    if (terminated.has(machine))
      throw new FaultError(`${machine} was terminated: \`kabuki chaos resume ${machine}\` starts a new instance`, [
        'targets',
        0
      ])
    if (held.has(owner) && !held.has(component.address) && !names.has(owner))
      throw new FaultError(
        `${component.address} is down or paused together with ${owner}: use \`kabuki chaos resume ${owner}\``,
        ['targets', 0]
      )
  }
  return {
    ...emptyPlan,
    hit,
    remainingOf: active =>
      active.holdsComponents
        ? withoutComponents(active.hit, hasTrait(active.fault, 'permanent') ? wholeMachines : names)
        : active.hit,
    message: formatLines(hit.parts.map(({ kind, name }) => `resumed ${kind} ${name}`))
  }
}

function removeUnits(units: readonly string[]): (active: ActiveFault) => AffectedTargets {
  const healed = new Set(units)
  return ({ hit, holdsComponents }) => (holdsComponents ? hit : withoutUnits(hit, healed))
}

const planEnding = (faultsToEnd: readonly ActiveFault[]): HealingPlan => ({
  ...emptyPlan,
  faultsToEnd,
  hit: faultsToEnd[0]?.hit ?? noTargets
})

function planServiceHealing(text: string, activeFaults: readonly ActiveFault[]): HealingPlan {
  const key = serviceKeyOf(parseServiceTarget(text))
  const floods = activeFaults.filter(({ hit }) => hit.service !== undefined && serviceKeyOf(hit.service) === key)
  if (floods.length > 0) return planEnding(floods)
  throw new FaultError(`no active fault names ${text}: \`kabuki chaos list\` shows them`, ['targets', 0])
}

function planRelease(rule: string | undefined, activeFaults: readonly ActiveFault[]): HealingPlan {
  const ids = activeFaults.filter(({ fault }) => hasTrait(fault, 'rule')).map(({ id }) => id)
  if (rule === undefined || ids.includes(rule)) return { ...emptyPlan, actions: [{ act: 'letGo', rule }] }
  throw new FaultError(
    `no active API rule has the id ${rule}${ids.length === 0 ? '' : `: the active rules are ${formatNames(ids)}`}`,
    ['targets', 0]
  )
}

const selectionKeys = ({ selections, sides }: AffectedTargets): string[] => [
  ...selections.map(podKeyOf),
  ...sides.flat()
]

/**
 * Returns whether the current pods must be listed. That is the case if the command names a pod and an active fault
 * selects pods by label, because the pod may be newer than the fault.
 */
export function needsCurrentPods({ targets, all }: Fault, activeFaults: readonly ActiveFault[]): boolean {
  const termsOf = (text: string): readonly PodTerm[] => {
    const target = text.includes('/') ? parseTarget(text) : undefined
    return target?.of === 'pods' ? target.pods : []
  }
  if (all === true || targets.length !== 1 || !targets.flatMap(termsOf).some(term => 'name' in term)) return false
  return activeFaults.some(({ hit }) =>
    selectionKeys(hit)
      .flatMap(termsOf)
      .some(term => !('name' in term))
  )
}

/** Returns the pods that a fault affected when it started, plus the current pods that it matches. */
function affectedPods(hit: AffectedTargets, currentPods: readonly PodInfo[]): PodInfo[] {
  const matches = selectionMatcher(selectionKeys(hit))
  return [...hit.pods, ...currentPods.filter(pod => pod.isExternal !== true && matches(pod).length > 0)]
}

export const pausedPods = (activeFaults: readonly ActiveFault[]): PodInfo[] =>
  activeFaults.flatMap(({ fault, hit }) => (hasTrait(fault, 'freezing') ? hit.pods : []))

/** Warns about resumed pods that stay frozen because their kubelet is down or paused. */
export function resumeWarnings(
  pausedBefore: readonly PodInfo[],
  activeFaults: readonly ActiveFault[],
  parts: ComponentConditions
): string[] {
  const paused = new Set(pausedPods(activeFaults).map(podKeyOf))
  const frozen = pausedBefore.filter(pod => !paused.has(podKeyOf(pod)) && parts[`${pod.node}/kubelet`] !== undefined)
  return [...new Set(frozen.map(({ node }) => node))].map(node => {
    const pods = new Set(frozen.filter(pod => pod.node === node).map(podKeyOf))
    return `${formatNames([...pods])} cannot continue while the kubelet is down or paused: run \`kabuki chaos resume ${node}\``
  })
}

/**
 * Warns about timed pauses of pods that a new fault prolongs, because it stops their kubelet until `untilMs` but not
 * their node.
 */
export function latePauseWarnings(
  { held, parts }: AffectedTargets,
  untilMs: number,
  activeFaults: readonly ActiveFault[]
): string[] {
  const losesKubelet = ({ node }: PodInfo): boolean =>
    held.some(({ address }) => address === `${node}/kubelet`) && !parts.some(({ name }) => name === node)
  return activeFaults.flatMap(active => {
    const pods = (active.untilMs ?? untilMs) < untilMs ? pausedPods([active]).filter(losesKubelet) : []
    return pods.length === 0
      ? []
      : `${active.id} may end late: only the kubelet can resume ${formatNames(pods.map(podKeyOf))}`
  })
}

/**
 * Returns the keys under which these pods can appear as an end of a link. These are their own keys and those of the
 * selections that match them.
 */
function podLinkEnds(
  terms: readonly PodTerm[],
  activeFaults: readonly ActiveFault[],
  currentPods: readonly PodInfo[]
): string[] {
  const matched = activeFaults.flatMap(({ hit }) =>
    affectedPods(hit, currentPods)
      .filter(pod => terms.some(term => matchesPodTerm(term, pod)))
      .flatMap(selectionMatcher(hit.sides.flat()))
  )
  return [...new Set([...terms.map(term => podKeyOf(selectionOf(term))), ...matched])]
}

/** Plans the healing of pods. A fault with a label selector cannot exclude a single pod, so it ends completely. */
function planPodHealing(
  action: string,
  text: string,
  terms: readonly PodTerm[],
  activeFaults: readonly ActiveFault[],
  currentPods: readonly PodInfo[]
): HealingPlan {
  const linkEnds = new Set(podLinkEnds(terms, activeFaults, currentPods))
  const links = activeFaults
    .flatMap(({ hit }) => hit.ways)
    .filter(link => link.split('>').some(end => linkEnds.has(end)))
  const keys = new Set([...terms.map(term => podKeyOf(selectionOf(term))), ...links])
  const podsOf = ({ hit }: ActiveFault) =>
    affectedPods(hit, currentPods).filter(pod => terms.some(term => matchesPodTerm(term, pod)))
  const onPods = activeFaults.filter(
    active => podsOf(active).length > 0 || healableUnitsOf(active.hit).some(unit => keys.has(unit))
  )
  // `resume` leaves the other faults of a paused pod active.
  const isResumed = action === 'resume' && onPods.some(({ holdsComponents }) => holdsComponents)
  const found = isResumed ? onPods.filter(({ holdsComponents }) => holdsComponents) : onPods
  if (found.length === 0) {
    const others =
      activeFaults.length === 0 ? '' : `: the active faults are ${formatNames(activeFaults.map(({ id }) => id))}`
    throw new FaultError(`no fault is active on ${text}${others}`, ['targets', 0])
  }
  const faultsToEnd = found.filter(({ hit }) => hit.selections.some(({ selector }) => selector !== undefined))
  const pods = [...new Map(found.flatMap(podsOf).map(pod => [podKeyOf(pod), pod])).values()]
  const hit = { ...noTargets, pods, selections: terms.map(selectionOf) }
  const units = new Set([...keys, ...pods.map(podKeyOf)])
  const remainingOf = (active: ActiveFault): AffectedTargets =>
    found.includes(active) ? withoutUnits(active.hit, units) : active.hit
  return { ...emptyPlan, faultsToEnd, hit, remainingOf, message: `${isResumed ? 'resumed' : 'healed'} ${text}` }
}
