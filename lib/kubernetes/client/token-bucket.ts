// A token bucket, as client-go uses to limit requests and retries. It starts full, and serves its callers in order.

export interface RateLimit {
  /** How many tokens are added each second. A negative rate turns the limit off, as in client-go. */
  readonly qps: number
  readonly burst: number
}

export const noRateLimit: RateLimit = { qps: -1, burst: 0 }

export class TokenBucket {
  readonly #limit: RateLimit
  /** This is negative while callers wait for their tokens. */
  #tokens: number
  #countedMs = Number.NEGATIVE_INFINITY

  constructor(limit: RateLimit) {
    this.#limit = limit
    this.#tokens = limit.burst
  }

  /** Takes the next token, and returns how long the caller must wait for it. */
  reserve(nowMs: number): number {
    const { qps, burst } = this.#limit
    if (qps < 0) return 0
    const added = ((nowMs - this.#countedMs) * qps) / 1000
    this.#tokens = Math.min(burst, this.#tokens + added) - 1
    this.#countedMs = nowMs
    return Math.max(0, (-this.#tokens * 1000) / qps)
  }

  /** Takes a token only if one is there. */
  tryTake(nowMs: number): boolean {
    const isTaken = this.reserve(nowMs) === 0
    if (!isTaken) this.#tokens++
    return isTaken
  }
}
