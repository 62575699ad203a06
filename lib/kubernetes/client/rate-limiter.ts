// Makes the requests of a client wait for their turn, and publishes for `kabuki why` which objects wait.

import { type Flow, sleepForRateLimit } from '../../runtime/actor/index.js'
import type { ApiObject } from '../object/index.js'
import type { ClientContext } from './api-client.js'
import type { Hold, Holds } from './holds.js'
import { type RateLimit, TokenBucket } from './token-bucket.js'

export interface ThrottlingObserver {
  /** The line in which the objects of waiting requests are published. */
  readonly requests: Holds
  onThrottled?(): void
}

/** A shorter wait is not worth an entry in the history. */
const publishedWaitMsMin = 200

export class RateLimiter {
  /** How many objects without a name have waited. */
  unnamedCount = 0
  readonly #ctx: ClientContext
  readonly #bucket: TokenBucket
  readonly #observer: ThrottlingObserver | undefined
  readonly hold: Hold
  /** When the last request that had to wait is sent. */
  throttledUntilMs = Number.NEGATIVE_INFINITY

  constructor(ctx: ClientContext, limit: RateLimit, observer: ThrottlingObserver | undefined) {
    this.#ctx = ctx
    this.#bucket = new TokenBucket(limit)
    this.#observer = observer
    const requests = limit.qps === 1 ? '1 request' : `${limit.qps} requests`
    this.hold = { text: `waits for its rate limit to work on {}: it may send ${requests} a second` }
  }

  /** Takes a token, and returns how long the request must wait. */
  reserve(): number {
    return this.#bucket.reserve(this.#ctx.nowMs)
  }

  /** `subject` is the object that the request is about. */
  *wait(delayMs: number, subject: ApiObject | undefined): Flow<void> {
    this.throttledUntilMs = this.#ctx.nowMs + delayMs
    this.#observer?.onThrottled?.()
    const published = delayMs >= publishedWaitMsMin ? subject : undefined
    if (published !== undefined) this.#observer?.requests.set(published, this.hold)
    try {
      yield* sleepForRateLimit(delayMs)
    } finally {
      if (published !== undefined) this.#observer?.requests.set(published, undefined)
    }
  }
}
