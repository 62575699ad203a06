// Decides how long an informer waits after a failure, as client-go's reflector does.
//
// The wait doubles from 0.8 s to 30 s, and is extended by up to 100%. It starts over only after two minutes without a
// failure, so a success in between does not shorten it. `settled()` and `clock advance` pass it.
//
// A refused connection counts as a failure. One that a load balancer closes does not, and is tried again in a second.

import { type Flow, sleep, sleepBeforeRetry } from '../../runtime/actor/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { closedConnectionRetryMs, quickRetryLimits, retriesMax } from './api-connection.js'
import { BackOff } from './back-off.js'
import type { ApiError } from './result.js'

const backOffBaseMs = 800
const resetAfterMs = 120_000
/** The status codes that a server does not send merely because something is down or restarting. */
const lastingCodes: readonly number[] = [400, 401, 403, 500]

export const isCausedByOutage = (error: ApiError): boolean => !lastingCodes.includes(error.code)

export class InformerRetries {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #backOff: BackOff
  readonly #quickBackOff: BackOff
  #lastBackOffMs = Number.NEGATIVE_INFINITY
  #retryAfterAttempts = 0

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
    this.#backOff = new BackOff({ baseMs: backOffBaseMs, maxMs: client.timing.informerBackOffMsMax }, ctx.random)
    this.#quickBackOff = new BackOff(quickRetryLimits, ctx.random)
  }

  /** Call this after a watch that worked. */
  recordProgress(): void {
    this.#quickBackOff.reset()
    this.#retryAfterAttempts = 0
  }

  /** Waits only briefly. It is for failures that have no counterpart upstream. */
  *waitBriefly(): Flow<void> {
    yield* sleep('monotonic', this.#quickBackOff.nextMs())
  }

  *wait(): Flow<void> {
    if (this.#client.informerOptions.skipsBackOff === true) return yield* this.waitBriefly()
    const { clusterMs } = this.#ctx
    if (clusterMs - this.#lastBackOffMs > resetAfterMs) this.#backOff.reset()
    this.#lastBackOffMs = clusterMs
    yield* sleepBeforeRetry(this.#backOff.nextMs())
  }

  /** Waits before a watch is opened again. */
  *waitToWatch(error: ApiError | undefined): Flow<void> {
    if (this.#client.connection.hasBalancer && error?.code === 0)
      return yield* sleepBeforeRetry(closedConnectionRetryMs)
    const retryAfterMs = (error?.status.details?.retryAfterSeconds ?? 0) * 1000
    if (retryAfterMs > 0 && this.#retryAfterAttempts++ < retriesMax)
      return yield* sleepBeforeRetry(Math.min(retryAfterMs, 2 * this.#client.timing.informerBackOffMsMax))
    this.#retryAfterAttempts = 0
    yield* this.wait()
  }
}
