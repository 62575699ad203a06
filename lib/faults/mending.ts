// Mending: what `heal`, `resume` and `release` come to, given the faults in force.

import { machineOf } from '../runtime/actor/index.js'
import { type Fault, kindOf } from './catalogue.js'
import { FaultError } from './fault.js'
import { type InForce, unitsOf } from './fault-set.js'
import type { Act } from './host.js'
import { type Hit, noHit } from './kind.js'
import { aim } from './targets/aim.js'
import { isOwnName } from './targets/parts.js'
import { isMeant, keyOf, selectionOf } from './targets/pods.js'
import { type PodTerm, parseTarget } from './targets/syntax.js'
import type { Topology } from './targets/topology.js'
import { namesOf, sidesOf } from './words.js'

export interface Mending {
  /** The faults that end whole. */
  readonly ends: readonly InForce[]
  /** The ways and machines that are taken out of all conditions. */
  readonly spares: readonly string[]
  readonly acts: readonly Act[]
  readonly hit: Hit
  /** What was done, if neither the acts nor the faults that end tell it. */
  readonly done?: string
}

const nothing: Mending = { ends: [], spares: [], acts: [], hit: noHit }
const resumeAll: Act = { act: 'resume' }

/** What needs no look at the cluster, and so works whatever is broken. Undefined: the targets have to be resolved. */
export function plainMending({ action, targets, all }: Fault, inForce: readonly InForce[]): Mending | undefined {
  const [first, second] = targets
  if (action === 'release') return releasing(first, inForce)
  if (all === true) return { ...nothing, ends: inForce, acts: [resumeAll], done: 'healed everything' }
  if (first === undefined && action === 'resume') return { ...nothing, acts: [resumeAll] }
  if (first === undefined) return { ...nothing, ends: inForce.filter(({ imposes }) => imposes), done: 'healed all links' }
  const named = inForce.find(({ id }) => id === first && second === undefined)
  if (named !== undefined) return ending([named])
  const target = parseTarget(first)
  return target.of === 'pods' ? podsMending(first, target.pods, inForce) : undefined
}

/** Throws a FaultError. */
export function aimedMending(fault: Fault, inForce: readonly InForce[], topology: Topology): Mending {
  const { action, targets } = fault
  // `store:leader` is the one that led when it was broken by that name.
  const isSaidSo = (one: InForce): boolean =>
    one.imposes === (action === 'heal') && targets.every((text, at) => one.fault.targets[at] === text)
  const saidSo = targets.some(text => /^(leader|follower)$|:/.test(text) && !isOwnName(text, topology)) ? inForce.filter(isSaidSo) : []
  if (saidSo.length > 0) return ending(saidSo)
  if (action === 'resume') {
    const hit = aim(kindOf(fault), fault, topology)
    return { ...nothing, hit, acts: hit.parts.map(({ name }) => ({ act: 'resume', target: name })) }
  }
  const [ones = [], others = []] = targets.map(
    text => aim({ takes: 'machine', mends: true, reachesForeign: true }, { action, targets: [text] }, topology).machines
  )
  const [inOnes, inOthers] = [new Set(ones), new Set(others)]
  const isBetween = (a = '', b = ''): boolean => inOnes.has(a) && (others.length === 0 || inOthers.has(b))
  const isHealed = (unit: string): boolean => {
    const [from, to] = unit.split('>')
    return to === undefined ? others.length === 0 && inOnes.has(unit) : isBetween(from, to) || isBetween(to, from)
  }
  const hit: Hit = { ...noHit, sides: [ones, others] }
  return {
    ...nothing,
    hit,
    ends: rulesOf(inForce).filter(rule => others.length === 0 && rule.hit.parts.some(({ name }) => inOnes.has(machineOf(name)))),
    spares: inForce.flatMap(one => unitsOf(one.hit)).filter(isHealed),
    done: `healed ${sidesOf(hit).join(' and ')}`
  }
}

const ending = (ends: readonly InForce[]): Mending => ({ ...nothing, ends, hit: ends[0]?.hit ?? noHit })

const rulesOf = (inForce: readonly InForce[]): InForce[] => inForce.filter(({ fault }) => fault.action === 'api')

function releasing(rule: string | undefined, inForce: readonly InForce[]): Mending {
  const ids = rulesOf(inForce).map(({ id }) => id)
  if (rule === undefined || ids.includes(rule)) return { ...nothing, acts: [{ act: 'letGo', rule }] }
  throw new FaultError(`no rule of the API is in force as ${rule}${ids.length === 0 ? '' : `: there are ${namesOf(ids)}`}`, ['targets', 0])
}

/** A fault on a label cannot spare one of its pods: it ends whole. */
function podsMending(text: string, terms: readonly PodTerm[], inForce: readonly InForce[]): Mending {
  const keys = new Set(terms.map(term => keyOf(selectionOf(term))))
  const podsOf = ({ hit }: InForce) => hit.pods.filter(pod => terms.some(term => isMeant(term, pod)))
  const found = inForce.filter(one => podsOf(one).length > 0 || unitsOf(one.hit).some(unit => keys.has(unit)))
  if (found.length === 0) {
    const others = inForce.length === 0 ? '' : `: in force are ${namesOf(inForce.map(({ id }) => id))}`
    throw new FaultError(`no fault is in force on ${text}${others}`, ['targets', 0])
  }
  const ends = found.filter(({ hit, imposes }) => !imposes || hit.selections.some(({ selector }) => selector !== undefined))
  const pods = [...new Map(found.flatMap(podsOf).map(pod => [keyOf(pod), pod])).values()]
  const hit = { ...noHit, pods, selections: terms.map(selectionOf) }
  return { ...nothing, ends, hit, spares: [...keys, ...pods.map(keyOf)], done: `healed ${text}` }
}
