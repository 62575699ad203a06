// Decides how far the clock moves in one step while programs follow it.
//
// An idle operator has several timers a second, so going from timer to timer would take hours for a day. Instead, steps grow while nothing
// happens. A timer that is much shorter than the step fires late and only once, as after a laptop's sleep. A longer one fires on time.

/** The timers of an idle program, on its own monotonic clock. */
export interface TimerSnapshot {
  readonly nowMs: number
  readonly dueTimes: readonly number[]
  /** The timers that were already waiting before the last step. */
  readonly carriedOver: readonly number[]
}

export interface StepSizeInput {
  /** The time since the last request that was not routine. */
  readonly quietMs: number
  /** The number of steps so far. */
  readonly steps: number
  readonly stepMsMax: number
}

const strideMsMin = 250
/** Steps grow by this factor even if a program keeps sending requests, which limits their number. */
const growth = 1.05
/**
 * Timers that are due within this time of each other count as the same timer, because a work queue keeps resetting its
 * timer for nearly the same moment.
 */
const sameTimerMs = 50

export const carriedOverTimers = (before: readonly number[], now: readonly number[]): number[] =>
  now.filter(dueMs => before.some(other => Math.abs(other - dueMs) <= sameTimerMs))

/** `delayMs` is the time until the next pod has started or stopped. */
export function chooseStepMs(
  { quietMs, steps, stepMsMax }: StepSizeInput,
  snapshots: readonly TimerSnapshot[],
  delayMs = Number.POSITIVE_INFINITY
): number {
  const strideMs = Math.min(stepMsMax, Math.max(quietMs, strideMsMin * growth ** steps))
  const waitsMs = snapshots.flatMap(({ nowMs, dueTimes, carriedOver }) =>
    [...carriedOver, ...dueTimes.filter(dueMs => dueMs - nowMs >= strideMs / 4)].map(dueMs => dueMs - nowMs)
  )
  const allMs = [strideMs, delayMs, ...waitsMs]
  // Timers that are close together share a step, so a thousand of them cost no more steps than a few.
  const nearMs = allMs.filter(ms => ms <= strideMs / 16)
  return Math.ceil(nearMs.length > 0 ? Math.max(1, ...nearMs) : Math.min(...allMs))
}
