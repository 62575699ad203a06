// Tracks the requests that an actor has sent and that have no reply yet. Each is stored by ID, with its deadline and
// the flow that waits for it. If a health check times out, everything that is open to its callee fails.

import type { Failure, FlowStep, Outcome } from './actor-definition.js'
import { connectionLost, isHealthCheck } from './connection.js'
import type { Effect, Envelope } from './envelope.js'
import type { CallerCell, IncomingStreams } from './incoming-streams.js'
import type { FlowRun, Wait, Waits } from './pending-deadlines.js'

/** The name that marks the wait of a health check. */
const healthCheckName = 'health check'

export class OutgoingRequests {
  /** The ID of the most recent request. IDs increase within one incarnation of the actor. */
  lastRequestId = 0
  readonly #caller: CallerCell
  readonly #waits: Waits
  readonly #incomingStreams: IncomingStreams
  readonly #pending = new Map<number, Wait>()

  constructor(caller: CallerCell, waits: Waits, incomingStreams: IncomingStreams) {
    this.#caller = caller
    this.#waits = waits
    this.#incomingStreams = incomingStreams
  }

  get size(): number {
    return this.#pending.size
  }

  send(
    run: FlowRun,
    { step: kind, to, type, timeoutMs }: FlowStep & { step: 'ask' | 'open' },
    window: number,
    body: unknown
  ): void {
    const { address: from, incarnation, effects } = this.#caller
    const id = ++this.lastRequestId
    const wait = this.#waits.arm(
      kind,
      'monotonic',
      timeoutMs,
      run,
      id,
      to,
      isHealthCheck(type) ? healthCheckName : '',
      window
    )
    run.wait = wait
    this.#pending.set(id, wait)
    effects.push({ kind, from, to, incarnation, id, type, body, count: timeoutMs, stamp: 0 })
  }

  resume(id: number, outcome: Outcome<unknown>): void {
    const wait = this.#pending.get(id)
    if (wait === undefined) return // The reply is late or a duplicate.
    this.#pending.delete(id)
    this.#waits.disarm(wait)
    this.#caller.resume(wait.run as FlowRun, outcome)
  }

  handleFailure(id: number, error: Failure): void {
    if (!this.#incomingStreams.fail(id, error)) this.resume(id, { ok: false, error })
  }

  /** Handles the notification that the callee has accepted a request to open a stream. */
  handleOpened({ id, from }: Envelope): void {
    const wait = this.#pending.get(id)
    if (wait !== undefined)
      this.resume(id, { ok: true, value: this.#incomingStreams.register(id, wait.to, wait.window) })
    // The callee accepted the stream after we stopped waiting, so close it.
    else if (!this.#incomingStreams.has(id)) this.#caller.effects.push(this.#caller.cancelEnvelope(from, id))
  }

  handleTimeout(wait: Wait): void {
    const { to } = wait
    const { lastRequestId } = this
    this.#giveUp(wait, { code: 'timeout', definite: false, detail: `no answer from ${to} in time` })
    if (wait.name === healthCheckName) this.disconnect(to, lastRequestId)
  }

  /** Fails the streams from an address, and the requests to it whose ID is at most `lastRequestId`. */
  disconnect(to: string, lastRequestId = this.lastRequestId): void {
    const error: Failure = { code: connectionLost, definite: false, detail: `the connection to ${to} was lost` }
    this.#incomingStreams.abortStreamsFrom(to, error)
    for (const other of [...this.#pending.values()])
      if (other.to === to && other.id <= lastRequestId) this.#giveUp(other, error)
  }

  /** Fails the pending requests to an address that has become unreachable, if their ID is at most `lastRequestId`. */
  failRequestsTo(address: string, lastRequestId: number, error: Failure): void {
    for (const wait of [...this.#pending.values()]) {
      if (wait.to === address && wait.id <= lastRequestId) this.resume(wait.id, { ok: false, error })
    }
  }

  /** Cancels a request because its flow has stopped waiting for the reply. */
  cancel({ id, to }: Wait): void {
    if (this.#pending.delete(id)) this.#caller.effects.push(this.#caller.cancelEnvelope(to, id))
  }

  appendCancellations(out: Effect[]): void {
    for (const { to, id } of this.#pending.values()) out.push(this.#caller.cancelEnvelope(to, id))
  }

  #giveUp({ id, to }: Wait, error: Failure): void {
    this.#caller.effects.push(this.#caller.cancelEnvelope(to, id))
    this.resume(id, { ok: false, error })
  }
}
