// Backlog: whether a thread has so much to do that it sends in larger batches. Each batch wakes its receiver, and a store syncs three disks for it.
//
// A thread whose work is quick sends at once, so that its receiver can work at the same time. One that takes longer over what other threads
// sent gathers what it sends until the end of that turn of the event loop.

/** Many times what it costs to wake a thread. */
export const quickMsMax = 0.5
/** After so long, what was gathered leaves with the end of the batch at hand: one turn may take a thousand batches. */
export const gatheringMsMax = 20

export class Backlog {
  readonly #nowMs: () => number
  #sinceMs: number | undefined

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs
  }

  /** The thread takes a batch of another. */
  begin(): void {
    this.#sinceMs ??= this.#nowMs()
  }

  /** The thread has sent all it had. */
  end(): void {
    this.#sinceMs = undefined
  }

  get isBehind(): boolean {
    return this.#busyMs > quickMsMax
  }

  /** At the end of a batch: what is to be sent may wait for the end of the turn. */
  get mayGather(): boolean {
    const busyMs = this.#busyMs
    return busyMs > quickMsMax && busyMs < gatheringMsMax
  }

  get #busyMs(): number {
    return this.#sinceMs === undefined ? 0 : this.#nowMs() - this.#sinceMs
  }
}
