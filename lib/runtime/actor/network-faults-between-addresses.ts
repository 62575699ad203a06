// A traffic rule is a link fault in which at least one end is not a whole machine. That end is either a group of
// addresses on a machine, such as pods, or the outside world. Rules apply to connections and datagrams, in addition to
// faults on the link between the two machines. They do not affect messages between actors.

import type { LinkCondition } from './link-condition.js'

/**
 * Stands for a link end that is on none of the cluster's machines, such as the host, the DNS server or the internet.
 */
export const outside = '(outside)'
/** In a rule, this stands for every end that is not one of the rule's targets. */
export const allOthers = '*'
/** The longest delay that a JavaScript timer supports, rounded down to whole days. */
const delayMsMax = 24 * 86_400_000

export interface TrafficRule {
  /** The affected directions, as `from>to`. */
  readonly ways: Readonly<Record<string, true>>
  readonly targets: readonly string[]
  readonly condition: LinkCondition
}

/** The names of a sender or receiver: its machine or `outside`, followed by the groups that it belongs to. */
export type LinkEnd = readonly [machine: string, ...groups: string[]]

/**
 * Returns the condition of the traffic from one end to another, given the `link` between their machines. Each rule
 * applies at most once.
 */
export function conditionBetween(
  link: LinkCondition | undefined,
  rules: readonly TrafficRule[],
  from: LinkEnd,
  to: LinkEnd
): LinkCondition | undefined {
  return rules.reduce((sum, { ways, targets, condition }) => {
    const namesOf = (end: LinkEnd): readonly string[] =>
      end.some(name => targets.includes(name)) ? end : [...end, allOthers]
    const receivers = namesOf(to)
    return namesOf(from).some(a => receivers.some(b => ways[`${a}>${b}`])) ? addConditions(sum, condition) : sum
  }, link)
}

/** Combines two faults on one link. Delays add up, and probabilities are treated as independent. */
export const addConditions = (first: LinkCondition | undefined, second: LinkCondition): LinkCondition =>
  combine(
    first ?? {},
    second,
    (a, b) => Math.min(a + b, delayMsMax),
    (a, b) => a + b * (1 - a)
  )

/**
 * Combines the conditions of two links by taking the worse value of each field, so that a fault that affects both is
 * not counted twice.
 */
export const worstCondition = (first: LinkCondition, second: LinkCondition): LinkCondition =>
  combine(first, second, Math.max, Math.max)

type Combine = (first: number, second: number) => number

function combine(
  first: LinkCondition,
  second: LinkCondition,
  combineDelays: Combine,
  combineFractions: Combine
): LinkCondition {
  const sum = { ...first, ...second }
  for (const field of ['delayMs', 'jitterMs', 'loss', 'duplicate', 'reorder'] as const) {
    const [a, b] = [first[field], second[field]]
    if (a !== undefined && b !== undefined) sum[field] = (field.endsWith('Ms') ? combineDelays : combineFractions)(a, b)
  }
  return sum
}
