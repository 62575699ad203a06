// Timers for what a thread delays on its own, such as a message on a slow link or a save on a slow disk. They run on
// the actors' monotonic clock, so an advance moves them too.

import { Heap, type HeapMember } from '../../std/index.js'

export interface Scheduler {
  nowMs(): number
  /** Calls back after the delay. The function that it returns cancels that. */
  after(delayMs: number, callback: () => void): () => void
}

/** The longest delay that `setTimeout` supports. */
const timeoutMsMax = 2 ** 31 - 1

export const realTimeScheduler: Scheduler = {
  nowMs: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, Math.min(delayMs, timeoutMsMax))
    return () => clearTimeout(timer)
  }
}

interface HostTimer extends HeapMember {
  readonly atMs: number
  readonly callback: () => void
}

export class HostTimers {
  readonly #heap = new Heap<HostTimer>((a, b) => a.atMs < b.atMs)

  /** When the first timer is due, or Infinity if there is none. */
  get dueMs(): number {
    return this.#heap.peek()?.atMs ?? Number.POSITIVE_INFINITY
  }

  add(atMs: number, callback: () => void): () => void {
    const timer = { atMs, callback, heapIndex: -1 }
    this.#heap.push(timer)
    return () => void this.#heap.remove(timer)
  }

  fireDue(byMs: number): void {
    while (this.dueMs <= byMs) this.#heap.pop()?.callback()
  }
}
