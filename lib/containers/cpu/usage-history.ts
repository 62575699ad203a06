// Remembers how much CPU time was used in each second of the last 90. Times are on the cluster's clock.

const slotMs = 1_000
const slotsKept = 90

export class UsageHistory {
  totalMs = 0
  readonly #usedMsBySlot = new Map<number, number>()

  /** Spreads the CPU time evenly over the period. */
  add(usedMs: number, fromMs: number, untilMs: number): void {
    this.totalMs += usedMs
    const last = Math.floor(untilMs / slotMs)
    for (let slot = Math.max(Math.floor(fromMs / slotMs), last - slotsKept); slot <= last; slot++) {
      const overlapMs = Math.min(untilMs, (slot + 1) * slotMs) - Math.max(fromMs, slot * slotMs)
      const share = untilMs > fromMs ? overlapMs / (untilMs - fromMs) : 1
      this.#usedMsBySlot.set(slot, (this.#usedMsBySlot.get(slot) ?? 0) + share * usedMs)
    }
    if (this.#usedMsBySlot.size < 2 * slotsKept) return
    for (const slot of this.#usedMsBySlot.keys())
      if (slot < last - slotsKept || slot > last) this.#usedMsBySlot.delete(slot)
  }

  /** Returns the average use during a period that ends now, or at a whole second. */
  coresDuring(fromMs: number, untilMs: number): number {
    let usedMs = 0
    for (let slot = Math.floor(fromMs / slotMs); slot * slotMs < untilMs; slot++)
      usedMs += (this.#usedMsBySlot.get(slot) ?? 0) * Math.min(1, slot + 1 - fromMs / slotMs)
    return untilMs > fromMs ? usedMs / (untilMs - fromMs) : 0
  }
}
