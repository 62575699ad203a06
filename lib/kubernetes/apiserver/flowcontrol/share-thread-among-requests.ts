// Shares the server's single thread fairly among requests that have a seat, when the thread is overloaded.
//
// Upstream runs requests in parallel, so a request with a seat never waits for all the others. Here they run one after
// another, and on a CPU-starved machine running all seated requests can take longer than a Lease lasts. The server
// therefore starts requests for at most `sliceMs` at a time. The remaining requests wait until the thread has read new
// input, and then start round-robin by flow.
//
// A slice is measured in time rather than in requests. A server that keeps up delays no request, however slow its
// webhooks or its store are.

import { ask, type DeferredReply, type Flow, type Ref, sleep } from '../../../runtime/actor/index.js'
import type { ServerProtocol } from '../context/actor-protocol.js'

/** The length of a slice. A Lease renewal needs the thread two or three times and must finish within five seconds. */
export const sliceMs = 200

interface TimeSliceContext {
  readonly self: Ref<Pick<ServerProtocol, 'slice'>>
  readonly nowMs: number
  run(flow: Flow<void>): unknown
  reply(deferredReply: DeferredReply<void>, nothing: undefined): void
}

export class TimeSlices {
  readonly #ctx: TimeSliceContext
  /** The waiting requests, keyed by flow and request ID. The first flow in the map is served next. */
  readonly #flows = new Map<string, Map<number, DeferredReply<void>>>()
  #sliceStartMs: number | undefined
  #isPausing = false

  constructor(ctx: TimeSliceContext) {
    this.#ctx = ctx
  }

  /** Returns whether a new request can start immediately. If not, the caller must call `wait`. */
  canStart(): boolean {
    return this.#flows.size === 0 && this.#hasTime()
  }

  /** Waits until the request can start. Returns false on timeout. */
  *wait(id: number, flow: string, timeoutMs: number): Flow<boolean> {
    try {
      const reply = yield* ask(this.#ctx.self, timeoutMs, 'slice', { id, flow })
      if (reply.ok && this.#hasTime()) this.#wakeNext()
      return reply.ok
    } finally {
      const waiting = this.#flows.get(flow)
      if (waiting?.delete(id) === true && waiting.size === 0) this.#flows.delete(flow)
    }
  }

  /** Registers a deferred reply, which is sent when the request can start. */
  registerWaiter(id: number, flow: string, deferredReply: DeferredReply<void>): void {
    this.#flows.getOrInsertComputed(flow, () => new Map()).set(id, deferredReply)
  }

  /** Call this after each batch of messages. */
  endBatch(): void {
    this.#sliceStartMs = undefined
    if (this.#flows.size > 0 && !this.#isPausing) this.#ctx.run(this.#pause())
  }

  /**
   * Yields to the event loop before the next slice. The timer fires only after the thread has read its links and
   * sockets.
   */
  *#pause(): Flow<void> {
    this.#isPausing = true
    try {
      yield* sleep('monotonic', 0)
    } finally {
      this.#isPausing = false
    }
    this.#sliceStartMs = this.#ctx.nowMs
    this.#wakeNext()
  }

  #hasTime(): boolean {
    const { nowMs } = this.#ctx
    this.#sliceStartMs ??= nowMs
    return nowMs - this.#sliceStartMs < sliceMs
  }

  #wakeNext(): void {
    const [next] = this.#flows
    if (next === undefined) return
    const [flow, waiting] = next
    const [id, deferredReply] = waiting.entries().next().value as [number, DeferredReply<void>]
    waiting.delete(id)
    this.#flows.delete(flow)
    if (waiting.size > 0) this.#flows.set(flow, waiting)
    this.#ctx.reply(deferredReply, undefined)
  }
}
