// Decides how long an idle operator gets to fix a difference while an anomaly is being confirmed.
//
// Near the exploration's time limit, the timeout shrinks to the remaining time. An operator that may be waiting to
// retry still gets the full `--patience`, to avoid a false finding. The time limit then expires first, and the anomaly
// stays unconfirmed. An operator that follows the cluster's clock also gets the full timeout, because waiting for it
// takes no real time.

import type { RecordedRun } from './recorded-run.js'

export interface RecoveryTimeBudget {
  /** The full recovery timeout, which the user sets with `--patience`. */
  readonly patienceMs: number
  /** The shorter recovery timeout that is used in a plan's first run. */
  readonly shortPatienceMs: number
  /** The time left for waiting after the steps have been repeated. */
  readonly leftMs: number
  /** True if, in some plan, the operator recovered only after a long idle period. */
  readonly hasHealedLate: boolean
}

/** An upper bound for an operator's typical timers. It exceeds the usual requeue interval of 30 s. */
export const usualTimerMsMax = 35_000

export function recoveryTimeoutFor(
  { steps, followsClock }: Pick<RecordedRun, 'steps' | 'followsClock'>,
  { patienceMs, shortPatienceMs, leftMs, hasHealedLate }: RecoveryTimeBudget
): number {
  const codes = steps.at(-1)?.requests.map(({ code }) => code) ?? []
  // Check all requests instead of only the last, because the operator may record a failure in a status before it waits
  // to retry.
  const hadServerErrorOrConflict =
    steps.at(-1)?.requests.some(({ code, fault }) => code >= 500 || (code === 409 && fault !== undefined)) === true
  const mayRetry = (codes.at(-1) ?? 0) >= 400 || hadServerErrorOrConflict || hasHealedLate
  const isTooShort = leftMs < Math.max(usualTimerMsMax, 2 * shortPatienceMs)
  return followsClock || mayRetry || isTooShort ? patienceMs : Math.min(patienceMs, leftMs)
}

/**
 * Returns the first whole millisecond at which `isOver` is true, but at most `limitMs`. This is a binary search, so
 * `isOver` must be monotonic.
 */
export function findWaitEndMs(isOver: (ms: number) => boolean, limitMs: number): number {
  let [low, high] = [0, Math.max(1, Math.ceil(limitMs))]
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (isOver(middle)) high = middle
    else low = middle
  }
  return high
}

/**
 * Returns a notice about the drawbacks of an operator that runs on real time, unless the user turned the cluster clock
 * off.
 */
export function realTimeNotices(
  runs: readonly Pick<RecordedRun, 'followsClock'>[],
  isClockRequested: boolean | undefined
): string[] {
  if (isClockRequested === false || runs.every(({ followsClock }) => followsClock)) return []
  return [
    'The operator keeps real time, so every wait took its full length, and slow timers and silent watches were not tested. ' +
      'Build a Go operator with the flag from `kabuki clock go-flag`, or pass --clock for a Node operator.'
  ]
}

/** Returns a notice if the clock may have caused a timeout in one of these runs. */
export function clockTimeoutNotices(runs: readonly Pick<RecordedRun, 'followsClock' | 'log'>[]): string[] {
  if (
    !runs.some(
      ({ followsClock, log }) => followsClock && /deadline.?exceeded|timed out waiting|TimeoutError/i.test(log)
    )
  )
    return []
  return [
    "The operator's log shows a timeout. The clock can cause one in a gRPC call, in a call that takes over 2 s, or in a wait " +
      'that begins at startup. To rule that out, run again with --no-clock.'
  ]
}
