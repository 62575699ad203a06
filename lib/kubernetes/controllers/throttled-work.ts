// Publishes for `kabuki why` which objects a controller cannot get to, because its requests wait for their rate limit.

import { type Flow, sleep } from '../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, Holds, type ThrottlingObserver, type WorkQueue } from '../client/index.js'
import type { ApiObject } from '../object/index.js'

interface ObservedQueue {
  readonly queue: WorkQueue
  readonly client: ApiClient
  readonly objectOf: (key: string) => ApiObject | undefined
  readonly published: Map<string, ApiObject>
}

const lookEveryMs = 500
/** A worker that sends one request after another is between two of them for a moment. */
const gapMsMax = 100

export class ThrottledWork implements ThrottlingObserver {
  readonly requests: Holds
  readonly #ctx: ClientContext
  readonly #keys: Holds
  readonly #queues = new Map<WorkQueue, ObservedQueue>()
  #isLooking = false

  constructor(ctx: ClientContext, holder: string) {
    this.#ctx = ctx
    this.requests = new Holds(ctx, holder, 'requests')
    this.#keys = new Holds(ctx, holder, 'queue')
  }

  observe(queue: WorkQueue, client: ApiClient, objectOf: ObservedQueue['objectOf']): void {
    this.#queues.set(queue, { queue, client, objectOf, published: new Map() })
  }

  onThrottled(): void {
    if (this.#isLooking || this.#queues.size === 0) return
    this.#isLooking = true
    this.#ctx.run(this.#publishWhileThrottled())
  }

  /** Call this when a key has been reconciled. */
  release(queue: WorkQueue, key: string): void {
    const published = this.#queues.get(queue)?.published
    const object = published?.get(key)
    if (object === undefined) return
    published?.delete(key)
    this.#keys.set(object, undefined)
  }

  *#publishWhileThrottled(): Flow<void> {
    while (this.#isLooking) {
      yield* sleep('monotonic', lookEveryMs)
      this.#isLooking = false
      for (const observed of this.#queues.values()) this.#publish(observed)
    }
  }

  #publish({ queue, client, objectOf, published }: ObservedQueue): void {
    const { throttledUntilMs, hold } = client.rateLimiter
    if (throttledUntilMs + gapMsMax < this.#ctx.nowMs) {
      for (const key of published.keys()) this.release(queue, key)
      return
    }
    this.#isLooking = true
    for (const key of queue.pendingKeys()) {
      const object = published.has(key) ? undefined : objectOf(key)
      if (object === undefined) continue
      published.set(key, object)
      this.#keys.set(object, hold)
    }
  }
}
