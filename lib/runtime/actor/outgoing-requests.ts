// Tracks the requests that an actor has sent and that have no reply yet. Each is stored by ID, with its deadline and
// the flow that waits for it. A request with a `KeepAlive` also pings its callee.

import type { Failure, FlowStep, KeepAlive, Outcome } from './actor-definition.js'
import type { Effect, Envelope } from './envelope.js'
import type { CallerCell, IncomingStreams } from './incoming-streams.js'
import type { FlowRun, Wait, Waits } from './pending-deadlines.js'

/** The state of one request's pings. */
interface Pings {
  readonly keepAlive: KeepAlive
  next: Wait
  /** It grows by one interval for each ping, so that a pause of the caller does not count against the callee. */
  silentMs: number
}

export class OutgoingRequests {
  /** The ID of the most recent request. IDs increase within one incarnation of the actor. */
  lastRequestId = 0
  readonly #caller: CallerCell
  readonly #waits: Waits
  readonly #incomingStreams: IncomingStreams
  readonly #pending = new Map<number, Wait>()
  readonly #pings = new Map<number, Pings>()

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
    { step: kind, to, type, timeoutMs, keepAlive }: FlowStep & { step: 'ask' | 'open' },
    window: number,
    body: unknown
  ): void {
    const { address: from, incarnation, effects } = this.#caller
    const id = ++this.lastRequestId
    const wait = this.#waits.arm(kind, 'monotonic', timeoutMs, run, id, to, '', window)
    run.wait = wait
    this.#pending.set(id, wait)
    if (keepAlive !== undefined && keepAlive.pingIntervalMs < timeoutMs)
      this.#pings.set(id, { keepAlive, next: this.#schedulePing(wait, keepAlive), silentMs: 0 })
    effects.push({ kind, from, to, incarnation, id, type, body, count: timeoutMs, stamp: 0 })
  }

  resume(id: number, outcome: Outcome<unknown>): void {
    const wait = this.#pending.get(id)
    if (wait === undefined) return // The reply is late or a duplicate.
    this.#pending.delete(id)
    this.#waits.disarm(wait)
    this.#stopPings(id)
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
    this.#giveUp(wait, `no answer from ${wait.to} in time`)
  }

  handlePingDue(id: number): void {
    const wait = this.#pending.get(id)
    const pings = this.#pings.get(id)
    if (wait === undefined || pings === undefined) return
    pings.silentMs += pings.keepAlive.pingIntervalMs
    if (pings.silentMs >= pings.keepAlive.silenceMsMax) return this.handleTimeout(wait)
    pings.next = this.#schedulePing(wait, pings.keepAlive)
    this.#caller.effects.push({ ...this.#caller.cancelEnvelope(wait.to, id), kind: 'ping' })
  }

  /** Messages keep their order, so if the callee does not work on a request that is still pending, one was lost. */
  handlePingReply(id: number, isWorking: boolean): void {
    const wait = this.#pending.get(id)
    const pings = this.#pings.get(id)
    if (wait === undefined || pings === undefined) return
    if (isWorking) pings.silentMs = 0
    else this.#giveUp(wait, `the request to ${wait.to} or its reply was lost`)
  }

  /** Fails the pending requests to an address that has become unreachable, if their ID is at most `lastRequestId`. */
  failRequestsTo(address: string, lastRequestId: number, error: Failure): void {
    for (const wait of [...this.#pending.values()]) {
      if (wait.to === address && wait.id <= lastRequestId) this.resume(wait.id, { ok: false, error })
    }
  }

  /** Cancels a request because its flow has stopped waiting for the reply. */
  cancel({ id, to }: Wait): void {
    this.#stopPings(id)
    if (this.#pending.delete(id)) this.#caller.effects.push(this.#caller.cancelEnvelope(to, id))
  }

  appendCancellations(out: Effect[]): void {
    for (const { to, id } of this.#pending.values()) out.push(this.#caller.cancelEnvelope(to, id))
  }

  #giveUp({ id, to }: Wait, detail: string): void {
    this.#caller.effects.push(this.#caller.cancelEnvelope(to, id))
    this.resume(id, { ok: false, error: { code: 'timeout', definite: false, detail } })
  }

  #schedulePing({ id, to }: Wait, { pingIntervalMs }: KeepAlive): Wait {
    return this.#waits.arm('ping', 'monotonic', pingIntervalMs, undefined, id, to)
  }

  #stopPings(id: number): void {
    const pings = this.#pings.get(id)
    if (pings === undefined) return
    this.#pings.delete(id)
    this.#waits.disarm(pings.next)
  }
}
