// Decides how long an idle operator gets to fix a difference when an alarm is being confirmed.
//
// When time is short, it gets the time that is left. But an operator that may be waiting to retry must not be blamed, so it gets the full
// patience. The time limit then expires first, and the alarm stays unconfirmed. So does an operator that follows the cluster's clock,
// because its patience costs no time.

import type { Run } from './run.js'

export interface Allowance {
  /** The full patience that the user allows. */
  readonly patienceMs: number
  /** The patience of a plan's first run. */
  readonly shortPatienceMs: number
  /** The time left for waiting after the steps have been repeated. */
  readonly leftMs: number
  /** In some plan, the operator recovered only after a long idle period. */
  readonly hasHealedLate: boolean
}

/** Longer than the usual requeue interval of 30 s. */
export const usualTimerMsMax = 35_000

export function patienceFor(
  { steps, followsClock }: Pick<Run, 'steps' | 'followsClock'>,
  { patienceMs, shortPatienceMs, leftMs, hasHealedLate }: Allowance
): number {
  const codes = steps.at(-1)?.requests.map(({ code }) => code) ?? []
  // It may note a failure in a status before it waits, so that need not be its last write.
  const wasHit = steps.at(-1)?.requests.some(({ code, fault }) => code >= 500 || (code === 409 && fault !== undefined)) === true
  const mayTryAgain = (codes.at(-1) ?? 0) >= 400 || wasHit || hasHealedLate
  const isTooShort = leftMs < Math.max(usualTimerMsMax, 2 * shortPatienceMs)
  return followsClock || mayTryAgain || isTooShort ? patienceMs : Math.min(patienceMs, leftMs)
}

/** Returns the first whole millisecond at which a wait is over, or `mostMs` if that comes sooner. A wait that is over stays over. */
export function firstMs(isOver: (ms: number) => boolean, mostMs: number): number {
  let [before, at] = [0, Math.max(1, Math.ceil(mostMs))]
  while (at - before > 1) {
    const middle = Math.floor((before + at) / 2)
    if (isOver(middle)) at = middle
    else before = middle
  }
  return at
}

/** Says what it costs that the operator keeps real time, unless the user chose that. */
export function realTimeNotices(runs: readonly Pick<Run, 'followsClock'>[], isClockWanted: boolean | undefined): string[] {
  if (isClockWanted === false || runs.every(({ followsClock }) => followsClock)) return []
  return [
    'The operator keeps real time, so every wait took its full length, and slow timers and silent watches were not tested. ' +
      'Build a Go operator with the flag from `kabuki clock go-flag`, or pass --clock for a Node operator.'
  ]
}
