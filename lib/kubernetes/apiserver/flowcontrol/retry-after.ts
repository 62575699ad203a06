// Computes the Retry-After value for rejected requests. The value grows with the number of rejections (apiserver,
// pkg/util/flowcontrol/dropped_requests_tracker.go).

const secondsMax = 32

export class RetryAfterTracker {
  #seconds = 1
  #raisedAt = 0
  /** The number of rejections in each second, oldest first. */
  #history: { readonly at: number; count: number }[] = []

  /** Counts a rejection and returns the Retry-After value in seconds. */
  recordRejection(nowMs: number): number {
    const at = Math.floor(nowMs / 1000)
    const latest = this.#history.at(-1)
    if (latest?.at === at) {
      latest.count++
      return this.#seconds
    }
    // Adjust the value once per second, based on the rejections in the preceding seconds.
    const count = this.#history
      .filter(bucket => at - bucket.at <= this.#seconds)
      .reduce((sum, bucket) => sum + bucket.count, 0)
    if (count >= 3 * this.#seconds && at - this.#raisedAt >= this.#seconds) {
      this.#seconds = Math.min(secondsMax, this.#seconds * 2)
      this.#raisedAt = at
    } else if (count < this.#seconds && this.#seconds > 1) this.#seconds--
    this.#history = [...this.#history.filter(bucket => at - bucket.at <= secondsMax), { at, count: 1 }]
    return this.#seconds
  }
}
