// Changes the cluster clock. Changes are serialized, so that all threads have seen one before the next is made.

import { calm } from './calm.js'
import type { ClusterClock } from './clock.js'

const stepMsDefault = 1000

export interface Timekept {
  /** Returns the total number of turns that all threads have started. */
  readonly turns: () => number
  /** Makes every thread fire the timers that have become due, and resolves when all have done so. */
  readonly clockMoved: () => Promise<void>
  /** Called as soon as the clock's time or speed has changed. */
  readonly changed: () => void
}

export class Timekeeper {
  readonly #clock: ClusterClock
  readonly #threads: Timekept
  #moves: Promise<unknown> = Promise.resolve()

  constructor(clock: ClusterClock, threads: Timekept) {
    this.#clock = clock
    this.#threads = threads
  }

  setScale(scale: number): Promise<void> {
    return this.#move(() => this.#clock.set(this.#clock.nowMs(), scale))
  }

  /** Advances the clock in small steps, so that a timer and its consequences finish before the timers of the next step fire. */
  async advance(byMs: number, stepMs = stepMsDefault): Promise<void> {
    if (!(byMs >= 0)) throw new RangeError(`cluster time never runs backwards: it cannot be advanced by ${byMs} ms`)
    for (let left = byMs; left > 0; left -= stepMs) {
      const step = Math.min(left, stepMs)
      const before = this.#threads.turns()
      await this.#move(() => this.#clock.set(this.#clock.nowMs() + step, this.#clock.scale))
      await calm(this.#threads.turns, before, this.#threads.clockMoved)
    }
  }

  /** Moves the clock backwards. Pending timers keep their durations. */
  async setBack(byMs: number): Promise<void> {
    await this.#move(() => this.#clock.setBack(byMs))
    this.#threads.changed() // Notify again, because this thread's clock only reflects the change once the threads have applied it.
  }

  #move(change: () => void): Promise<void> {
    const moved = this.#moves.then(() => {
      change()
      this.#threads.changed()
      return this.#threads.clockMoved()
    })
    this.#moves = moved.catch(() => undefined)
    return moved
  }
}
