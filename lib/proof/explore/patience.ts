// Patience: how long a quiet operator gets to mend a difference when an alarm is played again.
//
// When time is short, what is left has to do. But an operator that is only waiting for a timer must not be blamed: then it gets all its
// patience, the time ends first, and the alarm stays unconfirmed.

import type { Run } from './run.js'

export interface Allowance {
  /** All that the user grants. */
  readonly patienceMs: number
  /** That of a first playing. */
  readonly shortPatienceMs: number
  /** What there is left to wait in, once the steps have been played again. */
  readonly leftMs: number
  /** In some plan the operator has come right only after a long silence. */
  readonly hasHealedLate: boolean
}

/** Longer than the usual 30 s after which an operator looks again. */
export const usualTimerMsMax = 35_000

export function patienceFor({ steps }: Pick<Run, 'steps'>, { patienceMs, shortPatienceMs, leftMs, hasHealedLate }: Allowance): number {
  const codes = steps.at(-1)?.requests.map(({ code }) => code) ?? []
  // It may note a failure in a status before it waits, so that need not be its last write.
  const mayTryAgain = (codes.at(-1) ?? 0) >= 400 || codes.some(code => code >= 500) || hasHealedLate
  const isTooShort = leftMs < Math.max(usualTimerMsMax, 2 * shortPatienceMs)
  return mayTryAgain || isTooShort ? patienceMs : Math.min(patienceMs, leftMs)
}
