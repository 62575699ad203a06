// The settings of random faults that all built-in workloads share.

import type { FaultPlan } from '../../../faults/index.js'

/** Each seed makes faults up to this many times more or less frequent than its configuration says. */
export const faultRateSpread = 5

/** Torn writes are the hardest part of recovery, so they are more frequent than on a real disk. */
export const tearShare = 0.5

/** Returns the catalogue's names of the faults that the plans enable. */
export const enabledFaultsOf = (plans: readonly FaultPlan[]): string[] => [
  ...new Set(plans.flatMap(({ enabled }) => enabled.map(({ action }) => action)))
]
