// Decides how long an informer waits after a failure, as client-go's reflector does.
//
// The wait doubles from 0.8 s to 30 s, and is extended by up to 100%. It starts over only after two minutes without a
// failure, so a success in between does not shorten it. `settled()` and `clock advance` pass it.
//
// A single API server that is down refuses connections, which client-go treats as a failure. Several stand behind a
// load balancer, which accepts a connection and then closes it. client-go repeats such a read ten times, a second
// apart, and does not count such a watch as failed.

import { type Flow, sleep, sleepBeforeRetry } from '../../runtime/actor/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { BackOff } from './back-off.js'
import type { ApiError } from './result.js'

const backOffBaseMs = 800
const resetAfterMs = 120_000
/** The status codes that a server does not send merely because something is down or restarting. */
const lastingCodes: readonly number[] = [400, 401, 403, 500]
const retryAfterAttemptsMax = 10 // How many times in a row a Retry-After is obeyed, as in client-go.
const quickLimits = { baseMs: 5, maxMs: 100 }

const closedConnectionRetryMs = 1_000

export const listReconnectMsOf = ({ apiserverCount }: ApiClient): number =>
  apiserverCount === 1 ? 0 : retryAfterAttemptsMax * closedConnectionRetryMs

export const isCausedByOutage = (error: ApiError): boolean => !lastingCodes.includes(error.code)

export class InformerRetries {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #backOff: BackOff
  readonly #quickBackOff: BackOff
  #lastBackOffMs = Number.NEGATIVE_INFINITY
  #failedServers = 0
  #retryAfterAttempts = 0

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
    this.#backOff = new BackOff({ baseMs: backOffBaseMs, maxMs: client.timing.informerBackOffMsMax }, ctx.random)
    this.#quickBackOff = new BackOff(quickLimits, ctx.random)
  }

  /** Call this after a watch that worked. */
  recordProgress(): void {
    this.#quickBackOff.reset()
    this.#failedServers = 0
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

  /**
   * Waits before a watch is opened again. `hasChangedServer` is true if the client has moved on from the server that
   * failed.
   */
  *waitToWatch(error: ApiError | undefined, hasChangedServer: boolean): Flow<void> {
    // A load balancer would have chosen a working server, so the wait begins only when all have failed.
    if (hasChangedServer && ++this.#failedServers < this.#client.apiserverCount) return
    this.#failedServers = 0
    if (this.#client.apiserverCount > 1 && error?.code === 0) return yield* sleepBeforeRetry(closedConnectionRetryMs)
    const retryAfterMs = (error?.status.details?.retryAfterSeconds ?? 0) * 1000
    if (retryAfterMs > 0 && this.#retryAfterAttempts++ < retryAfterAttemptsMax)
      return yield* sleepBeforeRetry(Math.min(retryAfterMs, 2 * this.#client.timing.informerBackOffMsMax))
    this.#retryAfterAttempts = 0
    yield* this.wait()
  }
}
