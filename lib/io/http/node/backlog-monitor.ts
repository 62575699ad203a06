// Notices a client that has stopped reading a stream, as opposed to one that reads slowly or has just got a burst.

/** kube-apiserver waits at most 100 ms for a watcher whose buffer is full (maxBudget in cacher/time_budget.go). */
const checkIntervalMs = 25
/** Several checks are needed, so that a stall of this thread is not blamed on the client. */
const idleChecksMax = 4

export class BacklogMonitor {
  /** Whether the client has accepted nothing for 100 ms while its backlog was too long. */
  hasStoppedReading = false
  readonly #writer: { readonly bufferedBytes: number }
  #bytesMax = Number.POSITIVE_INFINITY
  /** The backlog that the stream would have if the client had accepted nothing since the last check. */
  #unreadBytes = 0
  #isChecking = false

  constructor(writer: { readonly bufferedBytes: number }) {
    this.#writer = writer
  }

  /** Call this after each write. */
  handleWrite(writtenBytes: number, bytesMax: number): void {
    this.#bytesMax = bytesMax
    this.#unreadBytes += writtenBytes
    if (!this.#isChecking) this.#continueChecking(0)
  }

  #continueChecking(idleChecks: number): void {
    this.#unreadBytes = this.#writer.bufferedBytes
    this.#isChecking = this.#unreadBytes > this.#bytesMax
    if (this.#isChecking) setTimeout(() => this.#check(idleChecks), checkIntervalMs).unref()
  }

  #check(earlierIdleChecks: number): void {
    const idleChecks = this.#writer.bufferedBytes < this.#unreadBytes ? 0 : earlierIdleChecks + 1
    if (idleChecks === idleChecksMax) this.hasStoppedReading = true
    else this.#continueChecking(idleChecks)
  }
}
