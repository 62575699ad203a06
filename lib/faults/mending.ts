// Works out what `heal`, `resume` and `release` do, given the active faults.

import { machineOf } from '../runtime/actor/index.js'
import { type Fault, kindOf } from './catalogue.js'
import { FaultError } from './fault.js'
import type { InForce } from './fault-set.js'
import { unitsOf, withoutParts, withoutUnits } from './hit.js'
import type { Act } from './host.js'
import { type Hit, noHit } from './kind.js'
import { ownerOf, type PartConditions } from './part-conditions.js'
import { aim } from './targets/aim.js'
import { isOwnName } from './targets/parts.js'
import { isMeant, keyOf, selectionMatcher, selectionOf } from './targets/pods.js'
import { type PodTerm, parseTarget } from './targets/syntax.js'
import type { PodInfo, Topology } from './targets/topology.js'
import { isPodLink } from './traffic.js'
import { linesOf, namesOf, sidesOf } from './words.js'

export interface Mending {
  /** The faults that end completely. */
  readonly ends: readonly InForce[]
  /** Returns the targets that remain of each other fault. */
  readonly restOf?: (one: InForce) => Hit
  readonly acts: readonly Act[]
  readonly hit: Hit
  /** The message for the user, if neither the actions nor the ended faults describe what was done. */
  readonly done?: string
}

const nothing: Mending = { ends: [], acts: [], hit: noHit }

/**
 * Plans the cases that need no topology, and therefore work however broken the cluster is. Returns undefined if the
 * targets must be resolved first.
 */
export function plainMending(
  { action, targets, all }: Fault,
  inForce: readonly InForce[],
  current: readonly PodInfo[]
): Mending | undefined {
  const [first, second] = targets
  if (action === 'release') return releasing(first, inForce)
  if (all === true) return { ...nothing, ends: inForce, done: 'healed everything' }
  if (first === undefined && action === 'resume')
    return { ...nothing, ends: inForce.filter(one => one.holds && !isTermination(one)), done: 'resumed everything' }
  if (first === undefined) return { ...nothing, ends: inForce.filter(({ holds }) => !holds), done: 'healed all links' }
  const named = inForce.find(({ id }) => id === first && second === undefined)
  if (named !== undefined) return ending([named])
  const target = parseTarget(first)
  return target.of === 'pods' && second === undefined ? podsMending(action, first, target.pods, inForce, current) : undefined
}

/** Resolves the targets against the topology and plans the healing. Throws a `FaultError` if they are invalid. */
export function aimedMending(fault: Fault, inForce: readonly InForce[], topology: Topology): Mending {
  const { action, targets } = fault
  // A role such as `store:leader` refers to the faults that were injected with that name, even if the leader has changed since.
  const isSaidSo = (one: InForce): boolean =>
    one.holds === (action === 'resume') && targets.every((text, at) => one.fault.targets[at] === text)
  const saidSo = targets.some(text => /^(leader|follower)$|:/.test(text) && !isOwnName(text, topology)) ? inForce.filter(isSaidSo) : []
  if (saidSo.length > 0) return ending(saidSo)
  if (action === 'resume') return resuming(aim(kindOf(fault), fault, topology), inForce, topology)
  const [ones = [], others = []] = targets.map(text => {
    const target = parseTarget(text)
    if (target.of === 'pods') return podEnds(target.pods, inForce, topology.pods)
    return aim({ takes: 'machine', mends: true, reachesForeign: true }, { action, targets: [text] }, topology).machines
  })
  const [inOnes, inOthers] = [new Set(ones), new Set(others)]
  const isBetween = (a = '', b = ''): boolean => inOnes.has(a) && (others.length === 0 || inOthers.has(b))
  const isHealed = (unit: string): boolean => {
    const [from, to] = unit.split('>')
    return to === undefined ? others.length === 0 && inOnes.has(unit) : isBetween(from, to) || isBetween(to, from)
  }
  const hit: Hit = { ...noHit, sides: [ones, others] }
  const healed = inForce.flatMap(one => unitsOf(one.hit)).filter(isHealed)
  if (healed.length === 0 && isPodLink(hit))
    throw new FaultError(`no active fault names both ${targets.join(' and ')}: heal one of them, or a fault by its id`, ['targets'])
  return {
    ...nothing,
    hit,
    ends: rulesOf(inForce).filter(rule => others.length === 0 && rule.hit.parts.some(({ name }) => inOnes.has(machineOf(name)))),
    restOf: healing(healed),
    done: `healed ${sidesOf(hit).join(' and ')}`
  }
}

function resuming(hit: Hit, inForce: readonly InForce[], { machines, parts }: Topology): Mending {
  const names = new Set(hit.parts.map(({ name }) => name))
  const wholeMachines = new Set(hit.parts.flatMap(({ kind, name }) => (kind === 'machine' ? [name] : [])))
  const gone = new Set(machines.flatMap(({ name, isGone }) => (isGone === true ? [name] : [])))
  const held = new Set(inForce.flatMap(one => one.hit.held.map(({ address }) => address)))
  for (const part of parts.filter(({ address }) => names.has(address))) {
    const [machine, owner = ''] = [machineOf(part.address), ownerOf(part)]
    if (gone.has(machine))
      throw new FaultError(`${machine} was terminated: \`kabuki chaos resume ${machine}\` starts a new instance`, ['targets', 0])
    if (held.has(owner) && !held.has(part.address) && !names.has(owner))
      throw new FaultError(`${part.address} is down or paused together with ${owner}: use \`kabuki chaos resume ${owner}\``, ['targets', 0])
  }
  return {
    ...nothing,
    hit,
    restOf: one => (one.holds ? withoutParts(one.hit, isTermination(one) ? wholeMachines : names) : one.hit),
    done: linesOf(hit.parts.map(({ kind, name }) => `resumed ${kind} ${name}`))
  }
}

/** A terminated machine is only resumed if it is named explicitly. */
const isTermination = ({ fault }: InForce): boolean => fault.action === 'terminate'

function healing(units: readonly string[]): (one: InForce) => Hit {
  const healed = new Set(units)
  return ({ hit, holds }) => (holds ? hit : withoutUnits(hit, healed))
}

const ending = (ends: readonly InForce[]): Mending => ({ ...nothing, ends, hit: ends[0]?.hit ?? noHit })

const rulesOf = (inForce: readonly InForce[]): InForce[] => inForce.filter(({ fault }) => fault.action === 'api')

function releasing(rule: string | undefined, inForce: readonly InForce[]): Mending {
  const ids = rulesOf(inForce).map(({ id }) => id)
  if (rule === undefined || ids.includes(rule)) return { ...nothing, acts: [{ act: 'letGo', rule }] }
  throw new FaultError(`no active API rule has the id ${rule}${ids.length === 0 ? '' : `: the active rules are ${namesOf(ids)}`}`, [
    'targets',
    0
  ])
}

const selectionKeys = ({ selections, sides }: Hit): string[] => [...selections.map(keyOf), ...sides.flat()]

/**
 * Returns whether the current pods must be listed. That is the case if the command names a pod and an active fault
 * selects pods by label, because the pod may be newer than the fault.
 */
export function needsCurrentPods({ targets, all }: Fault, inForce: readonly InForce[]): boolean {
  const termsOf = (text: string): readonly PodTerm[] => {
    const target = text.includes('/') ? parseTarget(text) : undefined
    return target?.of === 'pods' ? target.pods : []
  }
  if (all === true || targets.length !== 1 || !targets.flatMap(termsOf).some(term => 'name' in term)) return false
  return inForce.some(({ hit }) =>
    selectionKeys(hit)
      .flatMap(termsOf)
      .some(term => !('name' in term))
  )
}

/** Returns the pods that a fault affected when it started, plus the current pods that it matches. */
function podsHit(hit: Hit, current: readonly PodInfo[]): PodInfo[] {
  const matches = selectionMatcher(selectionKeys(hit))
  return [...hit.pods, ...current.filter(pod => pod.isForeign !== true && matches(pod).length > 0)]
}

export const pausedPods = (inForce: readonly InForce[]): PodInfo[] =>
  inForce.flatMap(({ fault, hit }) => (fault.action === 'pause' ? hit.pods : []))

/** Warns about resumed pods that stay frozen because their kubelet is down or paused. */
export function resumeWarnings(pausedBefore: readonly PodInfo[], inForce: readonly InForce[], parts: PartConditions): string[] {
  const paused = new Set(pausedPods(inForce).map(keyOf))
  const frozen = pausedBefore.filter(pod => !paused.has(keyOf(pod)) && parts[`${pod.node}/kubelet`] !== undefined)
  return [...new Set(frozen.map(({ node }) => node))].map(node => {
    const pods = new Set(frozen.filter(pod => pod.node === node).map(keyOf))
    return `${namesOf([...pods])} cannot continue while the kubelet is down or paused: run \`kabuki chaos resume ${node}\``
  })
}

/**
 * Returns the keys under which these pods can appear as an end of a link. These are their own keys and those of the
 * selections that match them.
 */
function podEnds(terms: readonly PodTerm[], inForce: readonly InForce[], current: readonly PodInfo[]): string[] {
  const matched = inForce.flatMap(({ hit }) =>
    podsHit(hit, current)
      .filter(pod => terms.some(term => isMeant(term, pod)))
      .flatMap(selectionMatcher(hit.sides.flat()))
  )
  return [...new Set([...terms.map(term => keyOf(selectionOf(term))), ...matched])]
}

/** Plans the healing of pods. A fault with a label selector cannot exclude a single pod, so it ends completely. */
function podsMending(
  action: string,
  text: string,
  terms: readonly PodTerm[],
  inForce: readonly InForce[],
  current: readonly PodInfo[]
): Mending {
  const linkEnds = new Set(podEnds(terms, inForce, current))
  const ways = inForce.flatMap(({ hit }) => hit.ways).filter(way => way.split('>').some(end => linkEnds.has(end)))
  const keys = new Set([...terms.map(term => keyOf(selectionOf(term))), ...ways])
  const podsOf = ({ hit }: InForce) => podsHit(hit, current).filter(pod => terms.some(term => isMeant(term, pod)))
  const onPods = inForce.filter(one => podsOf(one).length > 0 || unitsOf(one.hit).some(unit => keys.has(unit)))
  // `resume` leaves the other faults of a paused pod active.
  const isResumed = action === 'resume' && onPods.some(({ holds }) => holds)
  const found = isResumed ? onPods.filter(({ holds }) => holds) : onPods
  if (found.length === 0) {
    const others = inForce.length === 0 ? '' : `: the active faults are ${namesOf(inForce.map(({ id }) => id))}`
    throw new FaultError(`no fault is active on ${text}${others}`, ['targets', 0])
  }
  const ends = found.filter(({ hit }) => hit.selections.some(({ selector }) => selector !== undefined))
  const pods = [...new Map(found.flatMap(podsOf).map(pod => [keyOf(pod), pod])).values()]
  const hit = { ...noHit, pods, selections: terms.map(selectionOf) }
  const units = new Set([...keys, ...pods.map(keyOf)])
  const restOf = (one: InForce): Hit => (found.includes(one) ? withoutUnits(one.hit, units) : one.hit)
  return { ...nothing, ends, hit, restOf, done: `${isResumed ? 'resumed' : 'healed'} ${text}` }
}
