// Delays the items that are sent over a slow link between two machines. They are delivered in order unless the sender
// allows reordering.

const waitingMax = 1 << 16
/**
 * Items in flight arrive within this time after a link is healed. Otherwise a delay of an hour would continue long
 * after the fault has ended.
 */
const delayAfterHealMsMax = 1_000

export class DelayQueue<T> {
  #waiting: { atMs: number; readonly item: T }[] = [] // The pending items, sorted by delivery time.
  #timer: NodeJS.Timeout | undefined
  #lastMs = 0
  readonly #deliver: (item: T) => void

  constructor(deliver: (item: T) => void) {
    this.#deliver = deliver
  }

  get empty(): boolean {
    return this.#waiting.length === 0
  }

  /** Queues an item. Returns false if the queue is full. */
  send(item: T, delayMs: number, isInOrder = true): boolean {
    if (this.#waiting.length >= waitingMax) return false
    let atMs = performance.now() + delayMs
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
    const latestMs = performance.now() + Math.max(delayMs, delayAfterHealMsMax)
    for (const waiting of this.#waiting) waiting.atMs = Math.min(waiting.atMs, latestMs)
    this.#lastMs = Math.min(this.#lastMs, latestMs)
    this.#arm()
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#waiting = []
  }

  #arm(): void {
    clearTimeout(this.#timer)
    const first = this.#waiting[0]
    if (first !== undefined)
      this.#timer = setTimeout(() => this.#fire(), Math.min(Math.max(1, first.atMs - performance.now()), 2 ** 31 - 1))
  }

  #fire(): void {
    const nowMs = performance.now()
    const until = this.#waiting.findIndex(({ atMs }) => atMs > nowMs)
    const due = this.#waiting.splice(0, until < 0 ? this.#waiting.length : until)
    for (const { item } of due) this.#deliver(item)
    this.#arm()
  }
}
