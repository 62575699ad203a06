// Buffers audit events for one backend, which is a file or a webhook (apiserver, plugin/pkg/audit/buffered and
// truncate).
//
// Events are sent in the order in which they were added. The buffer is bounded. Events that overflow it, or that the
// backend rejects, are counted and logged.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/actor-protocol.js'

export interface AuditDeliveryOptions {
  /**
   * `batch` does not delay requests, and `blocking` does. `blocking-strict` also fails a request if its arrival cannot
   * be logged.
   */
  readonly mode: 'batch' | 'blocking' | 'blocking-strict'
  readonly waitingMax: number
  readonly batchEventsMax: number
  /** How long to wait for a batch to fill. */
  readonly batchWaitMs: number
  /** Rate limit for batches. */
  readonly throttle?: { readonly perSecond: number; readonly burst: number } | undefined
  readonly truncation?: { readonly eventBytesMax: number; readonly batchBytesMax: number } | undefined
}

export interface AuditBackend {
  /** The backend's name in metrics. */
  readonly plugin: 'log' | 'webhook'
  /** The limit on concurrent deliveries. */
  readonly deliveriesMax: number
  lineOf(event: AuditEvent): string
  /** Returns an error message if the events could not be delivered. */
  deliver(lines: readonly string[]): Flow<string | undefined>
}

export interface AuditEvent {
  readonly level: string
  readonly requestObject?: unknown
  readonly responseObject?: unknown
  readonly annotations?: Readonly<Record<string, string>>
  readonly [field: string]: unknown
}

const waitingCharactersMax = 32 << 20
const batchCharactersMax = 1 << 20
const pollIntervalMs = 2

export class AuditEventQueue {
  readonly plugin: AuditBackend['plugin']
  readonly #ctx: ServerContext
  readonly #delivery: AuditDeliveryOptions
  readonly #backend: AuditBackend
  #lines: string[] = []
  #characters = 0
  #deliveries = 0
  /** True if the batch should be sent now, because its wait time has passed or batching is off. */
  #isDue = false
  #isWaiting = false
  #unloggedLosses = 0
  #tokens: number
  #tokensMs: number
  /** These three counters are totals since startup. */
  received = 0
  written = 0
  lost = 0

  constructor(ctx: ServerContext, delivery: AuditDeliveryOptions, backend: AuditBackend) {
    this.#ctx = ctx
    this.#delivery = delivery
    this.#backend = backend
    this.plugin = backend.plugin
    this.#tokens = delivery.throttle?.burst ?? 0
    this.#tokensMs = ctx.nowMs
  }

  add(event: AuditEvent): void {
    this.received++
    const line = this.#lineOf(event)
    const { waitingMax, mode, batchEventsMax, batchWaitMs } = this.#delivery
    if (line === undefined) return this.#recordLoss(1, 'event is too large even after truncating')
    if (this.#lines.length >= waitingMax || this.#characters + line.length > waitingCharactersMax)
      return this.#recordLoss(1, 'too many waited')
    this.#lines.push(line)
    this.#characters += line.length
    const waits = mode === 'batch' && batchWaitMs > 0
    if (!waits) this.#isDue = true
    else if (!this.#isWaiting && !this.#isDue) this.#ctx.run(this.#wait(batchWaitMs))
    if ((this.#isDue || this.#lines.length >= batchEventsMax) && this.#deliveries < this.#backend.deliveriesMax)
      this.#ctx.run(this.#deliver())
  }

  /**
   * In the blocking modes, waits until all events added so far are written or lost. Returns false if the mode is
   * `blocking-strict` and an event was lost in the meantime.
   */
  *waitForDelivery(): Flow<boolean> {
    const { received, lost } = this
    if (this.#delivery.mode === 'batch') return true
    while (this.written + this.lost < received) yield* sleep('monotonic', pollIntervalMs)
    return this.#delivery.mode === 'blocking' || this.lost === lost
  }

  *#wait(ms: number): Flow<void> {
    this.#isWaiting = true
    yield* sleep('monotonic', ms)
    this.#isWaiting = false
    this.#isDue = true
    if (this.#lines.length > 0 && this.#deliveries < this.#backend.deliveriesMax) this.#ctx.run(this.#deliver())
  }

  *#deliver(): Flow<void> {
    this.#deliveries++
    while (this.#lines.length > 0 && (this.#isDue || this.#lines.length >= this.#delivery.batchEventsMax)) {
      yield* this.#throttle()
      const lines = this.#takeBatch()
      if (lines.length === 0) break // A concurrent delivery took the events.
      const failure = yield* this.#backend.deliver(lines)
      if (failure === undefined) this.written += lines.length
      else this.#recordLoss(lines.length, failure)
    }
    this.#deliveries--
  }

  #takeBatch(): string[] {
    const { batchEventsMax, truncation } = this.#delivery
    const charactersMax = truncation?.batchBytesMax ?? batchCharactersMax
    let characters = 0
    let count = 0
    while (count < Math.min(this.#lines.length, batchEventsMax)) {
      characters += this.#lines[count]?.length ?? 0
      if (count > 0 && characters > charactersMax) break
      count++
    }
    const lines = this.#lines.splice(0, count)
    for (const { length } of lines) this.#characters -= length
    if (this.#lines.length === 0) this.#isDue = false
    return lines
  }

  /** Returns undefined if the event is too large even after truncation. */
  #lineOf(event: AuditEvent): string | undefined {
    const { truncation } = this.#delivery
    const line = this.#backend.lineOf(event)
    if (truncation === undefined || JSON.stringify(event).length <= truncation.eventBytesMax) return line
    const { requestObject, responseObject, ...rest } = event
    if (requestObject === undefined && responseObject === undefined) return undefined
    const truncated = { ...rest, annotations: { ...event.annotations, 'audit.k8s.io/truncated': 'true' } }
    return JSON.stringify(truncated).length <= truncation.eventBytesMax ? this.#backend.lineOf(truncated) : undefined
  }

  *#throttle(): Flow<void> {
    const { throttle } = this.#delivery
    if (throttle === undefined) return
    for (;;) {
      const { nowMs } = this.#ctx
      this.#tokens = Math.min(throttle.burst, this.#tokens + ((nowMs - this.#tokensMs) / 1000) * throttle.perSecond)
      this.#tokensMs = nowMs
      if (this.#tokens >= 1) break
      yield* sleep('monotonic', Math.ceil(((1 - this.#tokens) / throttle.perSecond) * 1000))
    }
    this.#tokens--
  }

  /** Losses are logged after the current turn, so that a burst of them produces only one log line. */
  #recordLoss(count: number, reason: string): void {
    this.lost += count
    this.#unloggedLosses += count
    if (this.#unloggedLosses > count) return
    this.#ctx.run(this.#logLosses(reason))
  }

  *#logLosses(reason: string): Flow<void> {
    yield* sleep('monotonic', 0)
    this.#ctx.log('audit events lost', { count: this.#unloggedLosses, why: reason })
    this.#unloggedLosses = 0
  }
}
