// Delays the items that are sent over a slow link between two machines. They are delivered in order unless the sender
// allows reordering.

import { realTimeScheduler, type Scheduler } from '../clocks/host-timers.js'

const waitingMax = 1 << 16
/**
 * Items in flight arrive within this time after a link is healed. Otherwise a delay of an hour would continue long
 * after the fault has ended.
 */
const delayAfterHealMsMax = 1_000

export class DelayQueue<T> {
  #waiting: { atMs: number; readonly item: T }[] = [] // The pending items, sorted by delivery time.
  #cancelTimer: (() => void) | undefined
  #lastMs = 0
  readonly #deliver: (item: T) => void
  readonly #scheduler: Scheduler

  constructor(deliver: (item: T) => void, scheduler = realTimeScheduler) {
    this.#scheduler = scheduler
    this.#deliver = deliver
  }

  get empty(): boolean {
    return this.#waiting.length === 0
  }

  /** Queues an item. Returns false if the queue is full. */
  send(item: T, delayMs: number, isInOrder = true): boolean {
    if (this.#waiting.length >= waitingMax) return false
    let atMs = this.#scheduler.nowMs() + delayMs
    if (isInOrder) {
      // Never overtake earlier items, even if the link has become faster.
      atMs = Math.max(this.#lastMs, atMs)
      this.#lastMs = atMs
    }
    const index = this.#waiting.findLastIndex(earlier => earlier.atMs <= atMs) + 1
    this.#waiting.splice(index, 0, { atMs, item })
    if (index === 0) this.#arm()
    return true
  }

  /** Makes later in-order items arrive after everything that is in flight, including reordered items. */
  fence(): void {
    this.#lastMs = Math.max(this.#lastMs, this.#waiting.at(-1)?.atMs ?? 0)
  }

  /** Brings pending deliveries forward after the link's maximum delay has changed to `delayMs`. */
  capDelay(delayMs: number): void {
    const latestMs = this.#scheduler.nowMs() + Math.max(delayMs, delayAfterHealMsMax)
    for (const waiting of this.#waiting) waiting.atMs = Math.min(waiting.atMs, latestMs)
    this.#lastMs = Math.min(this.#lastMs, latestMs)
    this.#arm()
  }

  close(): void {
    this.#cancelTimer?.()
    this.#waiting = []
  }

  #arm(): void {
    this.#cancelTimer?.()
    const first = this.#waiting[0]
    if (first === undefined) return
    const delayMs = Math.max(1, first.atMs - this.#scheduler.nowMs())
    this.#cancelTimer = this.#scheduler.after(delayMs, () => this.#fire())
  }

  #fire(): void {
    const nowMs = this.#scheduler.nowMs()
    const until = this.#waiting.findIndex(({ atMs }) => atMs > nowMs)
    const due = this.#waiting.splice(0, until < 0 ? this.#waiting.length : until)
    for (const { item } of due) this.#deliver(item)
    this.#arm()
  }
}
