// Decides whether a thread is busy enough to send its messages in larger batches. Each batch wakes its receiver, and a
// batch of writes makes every store member sync its disk.
//
// A thread that handles its input quickly sends immediately, so that the receiver can work in parallel. A thread that
// takes longer buffers its outgoing messages until the end of the event loop iteration.

/** A thread that has been busy for longer than this starts to buffer. It is many times the cost of waking a thread. */
export const immediateFlushMsMax = 0.5
/**
 * After this long, buffered messages are sent at the end of the current batch, because one event loop iteration can
 * handle a thousand batches.
 */
export const deferredFlushMsMax = 20

export class FlushPolicy {
  readonly #nowMs: () => number
  #busySinceMs: number | undefined

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs
  }

  /** Call this when the thread receives a batch from another thread. */
  begin(): void {
    this.#busySinceMs ??= this.#nowMs()
  }

  /** Call this when the thread has sent all its buffered messages. */
  end(): void {
    this.#busySinceMs = undefined
  }

  get isBehind(): boolean {
    return this.#busyMs > immediateFlushMsMax
  }

  /** Whether outgoing messages may wait for the end of the event loop iteration. It is checked after each batch. */
  get canDeferFlush(): boolean {
    const busyMs = this.#busyMs
    return busyMs > immediateFlushMsMax && busyMs < deferredFlushMsMax
  }

  get #busyMs(): number {
    return this.#busySinceMs === undefined ? 0 : this.#nowMs() - this.#busySinceMs
  }
}
