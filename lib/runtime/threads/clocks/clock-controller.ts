// Changes the cluster clock. Changes are serialized, so that all threads have seen one before the next is made.

import type { ClusterClock } from './cluster-clock.js'
import { waitUntilIdle } from './wait-until-idle.js'

const stepMsDefault = 1000

export interface ClockControllerHooks {
  /** Returns the total number of turns that all threads have started. */
  readonly turns: () => number
  /** Makes every thread fire the timers that have become due, and resolves when all have done so. */
  readonly clockMoved: () => Promise<void>
  /** Called as soon as the clock's time or speed has changed. */
  readonly onChange: () => void
}

export class ClockController {
  readonly #clock: ClusterClock
  readonly #threads: ClockControllerHooks
  #pendingChanges: Promise<unknown> = Promise.resolve()

  constructor(clock: ClusterClock, threads: ClockControllerHooks) {
    this.#clock = clock
    this.#threads = threads
  }

  setScale(scale: number): Promise<void> {
    return this.#applyChange(() => this.#clock.set(this.#clock.nowMs(), scale))
  }

  /** Advances the clock in small steps, so that a timer and its consequences finish before the timers of the next step fire. */
  async advance(byMs: number, stepMs = stepMsDefault): Promise<void> {
    if (!(byMs >= 0)) throw new RangeError(`cluster time never runs backwards: it cannot be advanced by ${byMs} ms`)
    for (let remainingMs = byMs; remainingMs > 0; remainingMs -= stepMs) {
      const step = Math.min(remainingMs, stepMs)
      const turnsBefore = this.#threads.turns()
      await this.#applyChange(() => this.#clock.set(this.#clock.nowMs() + step, this.#clock.scale))
      await waitUntilIdle(this.#threads.turns, turnsBefore, this.#threads.clockMoved)
    }
  }

  /** Moves the clock backwards. Pending timers keep their durations. */
  async setBack(byMs: number): Promise<void> {
    await this.#applyChange(() => this.#clock.setBack(byMs))
    this.#threads.onChange() // Notify again, because this thread's clock only reflects the change once the threads have applied it.
  }

  #applyChange(change: () => void): Promise<void> {
    const moved = this.#pendingChanges.then(() => {
      change()
      this.#threads.onChange()
      return this.#threads.clockMoved()
    })
    this.#pendingChanges = moved.catch(() => undefined)
    return moved
  }
}
