// Decides how far the clock moves in one step while programs follow it.
//
// An idle operator has several timers a second, so going from timer to timer would take hours for a day. Instead, steps
// grow while nothing happens. A timer that is much shorter than the step fires late and only once, as after a laptop's
// sleep. A longer one fires on time.
//
// That is harmless only for the timers that an idle program always has. A program that sleeps under a deadline would
// time out. It then has more timers than usual, so the clock goes from timer to timer until their number is back to
// normal.

/** The timers of an idle program, on its own monotonic clock. */
export interface TimerSnapshot {
  readonly nowMs: number
  readonly dueTimes: readonly number[]
  /** For each timer, how far away it was when it was first seen. */
  readonly lengthsMs: readonly number[]
  /** The timers that were already waiting before the last step. */
  readonly carriedOver: readonly number[]
  /** Set if the program seems to wait in the middle of some work. */
  readonly hasExtraTimers: boolean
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

/** Extra timers that last for this many steps become the new normal. */
const extraStepsMax = 128
/** Short timers count double, so that it also shows if a program replaces a long wait with a short one. */
const shortTimerMs = 60_000
/** Timers that are due this close together always share a step. */
const precisionMs = 5

const isSameTimer = (a: number, b: number): boolean => Math.abs(a - b) <= sameTimerMs
const carriedOverTimers = (before: readonly number[], now: readonly number[]): number[] =>
  now.filter(dueMs => before.some(other => isSameTimer(other, dueMs)))

/** Follows the timers of one process from step to step. */
export class TimerHistory {
  latest: TimerSnapshot = { nowMs: 0, dueTimes: [], lengthsMs: [], carriedOver: [], hasExtraTimers: false }
  #count = 0
  #beforeStep: readonly number[] = []
  #recentCounts: readonly number[] = []

  observe(nowMs: number, dueTimes: readonly number[]): void {
    const before = this.latest
    const lengthsMs = dueTimes.map(dueMs => {
      const index = before.dueTimes.findIndex(other => other > nowMs && isSameTimer(other, dueMs))
      return Math.max(dueMs - nowMs, before.lengthsMs[index] ?? 0)
    })
    this.#count = dueTimes.length + lengthsMs.filter(ms => ms <= shortTimerMs).length
    const hasExtraTimers = this.#count > Math.min(...this.#recentCounts)
    this.latest = {
      nowMs,
      dueTimes,
      lengthsMs,
      carriedOver: carriedOverTimers(this.#beforeStep, dueTimes),
      hasExtraTimers
    }
  }

  recordStep(): void {
    // Surviving one of the tiny steps between extra timers does not make a timer long.
    this.#beforeStep = this.latest.hasExtraTimers ? this.latest.carriedOver : this.latest.dueTimes
    this.#recentCounts = [...this.#recentCounts, this.#count].slice(-extraStepsMax)
  }
}

/** `delayMs` is the time until the next pod has started or stopped. */
export function chooseStepMs(
  { quietMs, steps, stepMsMax }: StepSizeInput,
  snapshots: readonly TimerSnapshot[],
  delayMs = Number.POSITIVE_INFINITY
): number {
  const strideMs = Math.min(stepMsMax, Math.max(quietMs, strideMsMin * growth ** steps))
  const waitsMs = snapshots.flatMap(({ nowMs, dueTimes, lengthsMs, carriedOver }) =>
    [...carriedOver, ...dueTimes.filter((_, index) => (lengthsMs[index] ?? 0) >= strideMs / 4)].map(
      dueMs => dueMs - nowMs
    )
  )
  const allMs = [strideMs, delayMs, ...waitsMs]
  // Timers that are close together share a step, so a thousand of them cost no more steps than a few.
  const nearMs = allMs.filter(ms => ms <= strideMs / 16)
  const exactMs = snapshots.flatMap(({ nowMs, dueTimes, hasExtraTimers }) =>
    hasExtraTimers ? dueTimes.map(dueMs => dueMs - nowMs) : []
  )
  const stepMs = nearMs.length > 0 ? Math.max(1, ...nearMs) : Math.min(...allMs)
  return Math.ceil(Math.min(stepMs, Math.min(...exactMs) + precisionMs))
}
