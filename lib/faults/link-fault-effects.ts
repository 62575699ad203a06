// Turns link faults into conditions, and finds the conditions that apply between two pods or machines.
//
// Pods appear as an end of a link under the key of their selection, such as `pod/default/app=web`. The fault therefore
// also affects pods that start later.

import {
  addConditions,
  conditionBetween,
  type LinkCondition,
  type LinkEnd,
  outside,
  type TrafficRule
} from '../runtime/actor/index.js'
import type { FaultConditions } from './combined-fault-effects.js'
import type { AffectedTargets } from './fault-kind-definition.js'
import { isPodKey, type LabelledPod, selectionMatcher } from './targets/pods.js'

export const isPodLink = ({ sides }: AffectedTargets): boolean => sides.flat().some(isPodKey)

export function addLinkConditions(
  { links, traffic }: FaultConditions,
  hit: AffectedTargets,
  condition: LinkCondition
): void {
  if (!isPodLink(hit)) for (const link of hit.ways) links[link] = addConditions(links[link], condition)
  const ways = isPodLink(hit) ? hit.ways : linksToOutside(hit)
  if (ways.length > 0)
    traffic.push({ ways: Object.fromEntries(ways.map(link => [link, true])), targets: hit.sides[0], condition })
}

/**
 * A fault against "all others" also affects traffic to and from outside the cluster. Returns those links for each
 * machine that has not been healed.
 */
function linksToOutside({ ways, sides: [firstSide, others] }: AffectedTargets): string[] {
  const targets = new Set(firstSide)
  return others.length > 0 ? [] : ways.map(link => link.replace(/[^>]+/g, end => (targets.has(end) ? end : outside)))
}

/** Returns a function that lists the selections in these rules that a pod matches. */
export function podMatcher(rules: readonly TrafficRule[]): (pod: LabelledPod) => string[] {
  const keys = new Set(
    rules.flatMap(({ ways, targets }) => [...targets, ...Object.keys(ways).flatMap(link => link.split('>'))])
  )
  return selectionMatcher([...keys])
}

/** The name of a machine, `outside`, or a pod that has its own address. */
export type TrafficPeer = string | (LabelledPod & { readonly node: string })

export interface Route {
  readonly out: LinkCondition
  readonly back: LinkCondition
}

interface LinkFaults {
  readonly links: Readonly<Record<string, LinkCondition>>
  readonly traffic: readonly TrafficRule[]
}

/**
 * Returns a function that finds the conditions in both directions between two peers. Simulated sockets and floods of a
 * Service use this, because they send no real traffic.
 */
export function routeFinder({ links, traffic }: LinkFaults): (from: TrafficPeer, to: TrafficPeer) => Route {
  const groupsOf = podMatcher(traffic)
  const endOf = (peer: TrafficPeer): LinkEnd => (typeof peer === 'string' ? [peer] : [peer.node, ...groupsOf(peer)])
  const between = (a: LinkEnd, b: LinkEnd): LinkCondition =>
    conditionBetween(links[`${a[0]}>${b[0]}`], traffic, a, b) ?? {}
  return (from, to) => {
    const source = endOf(from)
    const destination = endOf(to)
    return { out: between(source, destination), back: between(destination, source) }
  }
}

export const routeBetween = (faults: LinkFaults, from: TrafficPeer, to: TrafficPeer): Route =>
  routeFinder(faults)(from, to)
