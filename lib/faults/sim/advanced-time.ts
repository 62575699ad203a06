// Lets virtual time pass for an advance of the clock. As on threads, that time does not count towards the duration of a
// fault, or towards the waits of an experiment.

import type { World } from '../../runtime/sim/index.js'

export class AdvancedTime {
  readonly #world: Pick<World, 'nowMs' | 'at'>
  /** The sum of all advances, including the part that is still to pass. */
  #totalMs = 0
  #untilMs = 0

  constructor(world: Pick<World, 'nowMs' | 'at'>) {
    this.#world = world
  }

  /** The virtual time without the advances. It stands still during one. */
  get waitedMs(): number {
    return Math.max(this.#untilMs, this.#world.nowMs) - this.#totalMs
  }

  /** Calls `onDone` when the time has passed. Advances that overlap add up. */
  advance(byMs: number, onDone: () => void): void {
    this.#totalMs += byMs
    this.#untilMs = Math.max(this.#untilMs, this.#world.nowMs) + byMs
    this.#world.at(this.#untilMs, onDone)
  }

  /** Calls `onDue` when `waitedMs` has grown by `delayMs`. */
  after(delayMs: number, onDue: () => void): void {
    const schedule = (dueMs: number, knownMs: number): void =>
      this.#world.at(dueMs, () => {
        if (this.#totalMs === knownMs) onDue()
        else schedule(dueMs + this.#totalMs - knownMs, this.#totalMs)
      })
    schedule(Math.max(this.#untilMs, this.#world.nowMs) + delayMs, this.#totalMs)
  }
}
