// The API server's shutdown after SIGTERM, with upstream's default flags (RunWithContext in genericapiserver.go).
//
// The server fails `/readyz` and leaves the Endpoints of the Service `kubernetes`. Then it refuses new connections and
// requests, and exits when the open ones have ended. It ends watches only at the timeout, so they usually keep it
// alive.

import { httpPort } from '../../io/http/index.js'
import { ask, type Flow, type Rejection, reject, sleep } from '../../runtime/actor/index.js'
import type { ServerContext } from './context/actor-protocol.js'

/** Upstream gives up on the Endpoints after two intervals of its reconciler. */
const leaveTimeoutMs = 20_000
/** Upstream waits for as long as its --request-timeout. */
const drainTimeoutMs = 60_000
/** A shorter wait would count as a retry, and hold up `settled()` and `clock advance` during the whole shutdown. */
const drainPollMs = 2_000
/** The time for the ends of the last watches to reach their clients. */
const flushMs = 100
const portTimeoutMs = 5_000

export class GracefulShutdown {
  readonly #ctx: ServerContext
  #phase: 'serving' | 'leaving' | 'draining' = 'serving'
  /** The requests and watches that came as messages and have not ended. The HTTP port counts its own. */
  openMessages = 0

  constructor(ctx: ServerContext) {
    this.#ctx = ctx
  }

  get hasBegun(): boolean {
    return this.#phase !== 'serving'
  }

  /** Returns the equivalent of a refused connection. */
  get rejection(): Rejection | undefined {
    if (this.#phase !== 'draining') return undefined
    return reject('unreachable', `${this.#ctx.self} is shutting down`)
  }

  *run(endWatches: () => void): Flow<void> {
    const ctx = this.#ctx
    this.#phase = 'leaving'
    ctx.show({ ready: false, problem: 'shutting down' })
    yield* ask(ctx.self, leaveTimeoutMs, 'withdraw')
    this.#phase = 'draining'
    const deadlineMs = ctx.nowMs + drainTimeoutMs
    while (ctx.nowMs < deadlineMs && (yield* this.#hasClients())) yield* sleep('monotonic', drainPollMs)
    endWatches()
    yield* sleep('monotonic', flushMs)
    ctx.stop('it was stopped')
  }

  *#hasClients(): Flow<boolean> {
    const drained = yield* ask(this.#ctx.port(httpPort), portTimeoutMs, 'drain')
    return this.openMessages > 0 || (drained.ok && drained.value.connections > 0)
  }
}
