// Lets an idle thread busy-wait briefly for the next message before it goes to sleep.
//
// Waking a sleeping thread goes through the kernel. With a halted processor on a virtual machine, that costs the sender
// about 20 µs, and the receiver runs another 20 µs later. When messages arrive faster than that, as in a round trip
// between store members, spinning halves the latency and uses less CPU. A thread spins only if its previous wait was
// short, so a mostly idle thread just sleeps.

/** The longest time that a thread spins. */
export const spinMsMax = 0.05
/** A wait up to this long, including the time to wake up, could have been covered by spinning. */
const shortWaitMsMax = 2 * spinMsMax

export class SpinWait {
  readonly #nowMs: () => number
  #idleSinceMs = Number.NEGATIVE_INFINITY // The time at which the thread last ran out of work.
  #wasShort = false

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs
  }

  /** Call this when a message arrives. */
  recordArrival(): void {
    this.#wasShort = this.#nowMs() - this.#idleSinceMs <= shortWaitMsMax
  }

  /**
   * Call this when the thread is idle. It returns as soon as a message is available, or when the thread should go to
   * sleep.
   */
  spin(hasMessage: () => boolean): void {
    let nowMs = this.#nowMs()
    this.#idleSinceMs = nowMs
    if (!this.#wasShort) return
    const untilMs = nowMs + spinMsMax
    while (nowMs < untilMs && !hasMessage()) nowMs = this.#nowMs()
  }
}
