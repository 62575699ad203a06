// Estimates a program's recent CPU usage by adding up the cost of its operations over a sliding window.

import { usageWindowMs } from '../../kubernetes/client/index.js'

const slotMs = 1_000
const slots = usageWindowMs / slotMs

export class WorkMeter {
  readonly #msOf = new Float64Array(slots)
  #slot = 0

  add(cpuMs: number, nowMs: number): void {
    this.#advance(nowMs)
    const at = this.#slot % slots
    this.#msOf[at] = (this.#msOf[at] as number) + cpuMs
  }

  /** Returns the average number of cores used during the window. */
  cores(nowMs: number): number {
    this.#advance(nowMs)
    return this.#msOf.reduce((sum, ms) => sum + ms, 0) / usageWindowMs
  }

  #advance(nowMs: number): void {
    const now = Math.floor(nowMs / slotMs)
    if (now - this.#slot >= slots) this.#msOf.fill(0)
    else for (let slot = this.#slot + 1; slot <= now; slot++) this.#msOf[slot % slots] = 0
    this.#slot = Math.max(this.#slot, now)
  }
}
