// Defines the cost limits for CEL expressions. All values come from upstream (apiserver, pkg/apis/cel/config.go;
// apiextensions, validation.go).

import { unbounded } from './cost/range.js'

/** The limit for one evaluation, which corresponds to about 0.1 s upstream. */
export const evaluationCostMax = 1_000_000
/** The total budget for evaluating all rules on one object. */
export const objectCostMax = 10_000_000
/**
 * The per-request budget for all expressions of an admission policy. The match conditions of a webhook or policy use
 * `matchConditionsCostMax` instead.
 */
export const admissionCostMax = 10_000_000
export const matchConditionsCostMax = 2_500_000
/** The limit on the estimated cost of one rule, for the largest values that the CRD's schema allows. */
export const ruleCostMax = 10_000_000
/** The limit on the total estimated cost of all rules in one version of a CRD. */
export const crdCostMax = 100_000_000

export const messageBytesMax = 5 * 1024

export const saturatingMultiply = (cost: number, count: number): number => Math.min(cost * count, unbounded)

/** Returns a message that states by how much `cost` exceeds `max`, or undefined if it is within the limit. */
export function costLimitError(label: string, cost: number, max: number): string | undefined {
  if (cost <= max) return undefined
  const factor = cost / max
  const times = factor > 100 ? 'more than 100x' : `${factor.toFixed(factor < 1.5 ? 6 : 1)}x`
  const advice =
    'try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared'
  return `${label} exceeds budget by factor of ${times} (${advice})`
}
