// Turns link faults into conditions, and finds the conditions that apply between two pods or machines.
//
// Pods appear as an end of a link under the key of their selection, such as `pod/default/app=web`. The fault therefore
// also affects pods that start later.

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

/**
 * A fault against "all others" also affects traffic to and from outside the cluster. Returns those links for each
 * machine that has not been healed.
 */
function outsideWays({ ways, sides: [ones, others] }: Hit): string[] {
  const targets = new Set(ones)
  return others.length > 0 ? [] : ways.map(way => way.replace(/[^>]+/g, end => (targets.has(end) ? end : outside)))
}

/** Returns a function that lists the selections in these rules that a pod matches. */
export function podMatcher(rules: readonly TrafficRule[]): (pod: LabelledPod) => string[] {
  const keys = new Set(rules.flatMap(({ ways, targets }) => [...targets, ...Object.keys(ways).flatMap(way => way.split('>'))]))
  return selectionMatcher([...keys])
}

/** The name of a machine, `outside`, or a pod that has its own address. */
export type Peer = string | (LabelledPod & { readonly node: string })

/** Returns the conditions in both directions between two peers. Simulated calls use this, because they send no real traffic. */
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
