// Turns link faults into conditions, and finds the conditions that apply between two pods or machines.
//
// A pod selection is an end of a link under its key, such as `pod/default/app=web`. So the fault also hits pods that start later.

import { addConditions, conditionBetween, type LinkCondition, type LinkEnd, outside, type TrafficRule } from '../runtime/actor/index.js'
import type { Conditions } from './conditions.js'
import type { Hit } from './kind.js'
import { isPodKey, type LabelledPod, selectionMatcher } from './targets/pods.js'

export const isPodLink = ({ sides }: Hit): boolean => sides.flat().some(isPodKey)

export function imposeOnLinks({ links, traffic }: Conditions, hit: Hit, condition: LinkCondition): void {
  if (!isPodLink(hit)) for (const way of hit.ways) links[way] = addConditions(links[way], condition)
  const ways = isPodLink(hit) ? hit.ways : outsideWays(hit)
  if (ways.length > 0) traffic.push({ ways: Object.fromEntries(ways.map(way => [way, true])), targets: hit.sides[0], condition })
}

/** "All others" includes the outside, for each machine that has not been healed. */
function outsideWays({ ways, sides: [ones, others] }: Hit): string[] {
  const targets = new Set(ones)
  return others.length > 0 ? [] : ways.map(way => way.replace(/[^>]+/g, end => (targets.has(end) ? end : outside)))
}

/** Returns a function that lists the selections in these rules that a pod matches. */
export function podMatcher(rules: readonly TrafficRule[]): (pod: LabelledPod) => string[] {
  const keys = new Set(rules.flatMap(({ ways, targets }) => [...targets, ...Object.keys(ways).flatMap(way => way.split('>'))]))
  return selectionMatcher([...keys])
}

/** A machine or `outside` by its name, or a pod with its own address. */
export type Peer = string | (LabelledPod & { readonly node: string })

/** The conditions of both directions between two peers. Simulated calls use this, because they send nothing. */
export function routeBetween(
  { links, traffic }: Pick<Conditions, 'links' | 'traffic'>,
  from: Peer,
  to: Peer
): { readonly out: LinkCondition; readonly back: LinkCondition } {
  const groupsOf = podMatcher(traffic)
  const endOf = (peer: Peer): LinkEnd => (typeof peer === 'string' ? [peer] : [peer.node, ...groupsOf(peer)])
  const between = (a: LinkEnd, b: LinkEnd): LinkCondition => conditionBetween(links[`${a[0]}>${b[0]}`], traffic, a, b) ?? {}
  const [here, there] = [endOf(from), endOf(to)]
  return { out: between(here, there), back: between(there, here) }
}
