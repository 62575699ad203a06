// Estimates a program's recent CPU usage by adding up the cost of its operations over a sliding window.

import { usageWindowMs } from '../../kubernetes/client/index.js'

const slotMs = 1_000
const slots = usageWindowMs / slotMs

export class CpuMeter {
  readonly #cpuMsBySlot = new Float64Array(slots)
  #slot = 0

  add(cpuMs: number, nowMs: number): void {
    this.#advance(nowMs)
    const index = this.#slot % slots
    this.#cpuMsBySlot[index] = (this.#cpuMsBySlot[index] as number) + cpuMs
  }

  /** Returns the average number of cores used during the window. */
  cores(nowMs: number): number {
    this.#advance(nowMs)
    return this.#cpuMsBySlot.reduce((sum, ms) => sum + ms, 0) / usageWindowMs
  }

  #advance(nowMs: number): void {
    const currentSlot = Math.floor(nowMs / slotMs)
    if (currentSlot - this.#slot >= slots) this.#cpuMsBySlot.fill(0)
    else for (let slot = this.#slot + 1; slot <= currentSlot; slot++) this.#cpuMsBySlot[slot % slots] = 0
    this.#slot = Math.max(this.#slot, currentSlot)
  }
}
