// DelayLine: a slow link between two machines: what is sent over it arrives later, in the order it was sent unless its sender says otherwise.

const waitingMax = 1 << 16
/** What is under way when a link is mended takes no longer than this: else a delay of an hour would outlast its healing. */
const afterMendingMsMax = 1_000

export class DelayLine<T> {
  #waiting: { atMs: number; readonly item: T }[] = [] // By time.
  #timer: NodeJS.Timeout | undefined
  #lastMs = 0
  readonly #deliver: (item: T) => void

  constructor(deliver: (item: T) => void) {
    this.#deliver = deliver
  }

  get empty(): boolean {
    return this.#waiting.length === 0
  }

  /** False: the line is full. */
  send(item: T, delayMs: number, isInOrder = true): boolean {
    if (this.#waiting.length >= waitingMax) return false
    let atMs = performance.now() + delayMs
    if (isInOrder) {
      // Never before what was sent earlier, though the link became faster meanwhile.
      atMs = Math.max(this.#lastMs, atMs)
      this.#lastMs = atMs
    }
    const place = this.#waiting.findLastIndex(earlier => earlier.atMs <= atMs) + 1
    this.#waiting.splice(place, 0, { atMs, item })
    if (place === 0) this.#arm()
    return true
  }

  /** What is sent in order from now on arrives after all that is under way, also after what is out of order. */
  fence(): void {
    this.#lastMs = Math.max(this.#lastMs, this.#waiting.at(-1)?.atMs ?? 0)
  }

  /** The link now takes `delayMs` at most. */
  hurry(delayMs: number): void {
    const latestMs = performance.now() + Math.max(delayMs, afterMendingMsMax)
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
