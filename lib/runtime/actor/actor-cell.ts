// A cell holds one incarnation of one actor, from its start to its exit. It is the only code that calls the actor's
// handlers, and both hosts (worker threads and the simulator) use it.
//
// A cell runs one turn (one call into the actor's code) at a time, and drops the effects of a turn that throws. It has
// no clock, transport or scheduler of its own. It reads the time from `clocks`, and a dispatcher gives it envelopes and
// fires its timers. A turn records its effects in order in `effects`, which the dispatcher then performs and clears.

import type { Random } from '../std/index.js'
import { getOwn } from '../std/index.js'
import type { Attribution } from '../trace/index.js'
import type { ActorDetails, Clock, DeferredReply, Delay, Failure, Flow, Sink } from './actor-definition.js'
import { Rejection } from './actor-definition.js'
import type { ActorMeter } from './actor-meter.js'
import { unattributed } from './attribution.js'
import { isAnsweredByRuntime } from './connection.js'
import { createCellContext } from './context.js'
import type { DispatcherHost } from './dispatcher-host.js'
import type { ActorFacts, AnyActor, Effect, Envelope } from './envelope.js'
import { type IncomingRequest, IncomingRequests, type RequestKey } from './incoming-requests.js'
import { type CallerCell, IncomingStreams } from './incoming-streams.js'
import type { Inspector } from './inspection.js'
import { isFlow } from './operations-generators-wait-for.js'
import { OutgoingRequests } from './outgoing-requests.js'
import { OutgoingStreams } from './outgoing-streams.js'
import { type Clocks, type FlowRun, type Wait, Waits } from './pending-deadlines.js'
import { type FlowOwner, FlowRunner } from './run-generator-handlers.js'
import type { SinkOwner, SinkState } from './stream.js'
import { TurnUndoLog } from './undo-failed-handler-changes.js'

export class Cell implements SinkOwner, CallerCell, FlowOwner {
  readonly address: string
  readonly actor: AnyActor
  readonly incarnation: number
  readonly effects: Effect[] = []
  readonly waits: Waits
  clocks: Clocks // The clocks that the actor reads.
  network: Pick<DispatcherHost, 'isAcknowledged'> | undefined
  facts: ActorFacts = {}
  request: Envelope | undefined // The message that the current turn is handling.
  attribution: Attribution = unattributed // Why the code that is running now was started.
  keepsHistory = false
  keepsRealTime = false
  readonly inspectors = new Set<Inspector>()
  guardedThrows = 0
  saveStartedMs = 0
  lastSaveWaitMs = 0
  meter: ActorMeter | undefined
  #state: unknown
  readonly #ctx: unknown
  readonly #outgoingRequests: OutgoingRequests
  readonly #incomingStreams: IncomingStreams
  readonly #incomingRequests = new IncomingRequests()
  readonly #outgoingStreams: OutgoingStreams
  readonly #flows: FlowRunner
  readonly #undoLog = new TurnUndoLog()
  /** The `settled` hook runs after every batch, so this closure is allocated once and reused. */
  readonly #callSettledHook = (): void => this.actor.settled?.(this.#ctx, this.#state)

  constructor(address: string, actor: AnyActor, incarnation: number, clocks: Clocks, random: Random) {
    this.address = address
    this.actor = actor
    this.incarnation = incarnation
    this.clocks = clocks
    this.waits = new Waits(clocks)
    this.#incomingStreams = new IncomingStreams(this, this.waits)
    this.#outgoingRequests = new OutgoingRequests(this, this.waits, this.#incomingStreams)
    this.#outgoingStreams = new OutgoingStreams(this, this.#incomingRequests, this.waits)
    this.#flows = new FlowRunner(this, this.waits, this.#outgoingRequests, this.#incomingStreams, this.#outgoingStreams)
    this.#ctx = createCellContext(this, random)
  }

  /**
   * Switches to the machine's own clocks, which a fault controls. They have just jumped by `jumpMs`, and run at `rate`
   * from here on.
   */
  setClocks(clocks: Clocks, rate: number, jumpMs: number): void {
    this.clocks = clocks
    this.waits.applyClockChange(rate, jumpMs)
  }

  /** Returns when the next timer on the given clock is due, or Infinity if there is none. */
  dueMs(clock: Clock): number {
    return this.waits.dueMs(clock)
  }

  /** Returns the delays that the actor's flows are waiting in, and those that its `delays` hook reports. */
  delays(): Delay[] {
    return [...this.waits.delays(), ...(this.actor.delays?.(this.#ctx, this.#state) ?? [])]
  }

  /** Only the simulator's network reads this, between turns, as a kernel knows the sockets of a process. */
  get state(): unknown {
    return this.#state
  }

  get details(): ActorDetails | undefined {
    return this.actor.details?.(this.#state)
  }

  /** Whether the actor has any open request or stream, as the caller or as the callee. */
  get hasOpenRequests(): boolean {
    return this.#incomingRequests.size > 0 || this.#outgoingRequests.size > 0 || this.#incomingStreams.size > 0
  }

  /** The ID of the most recent request that the actor sent. IDs increase within one incarnation. */
  get lastRequestId(): number {
    return this.#outgoingRequests.lastRequestId
  }

  start(args: unknown): void {
    this.#runTurn(undefined, () => {
      this.#state = this.actor.init(this.#ctx, args)
      this.meter = this.actor.meter?.(this.#state)
    })
  }

  receive(envelope: Envelope): void {
    this.waits.setCause(envelope.stamp ?? 0)
    switch (envelope.kind) {
      case 'tell':
      case 'ask':
      case 'open':
        return this.#handleMessage(envelope)
      case 'answer':
        if (envelope.incarnation === this.incarnation)
          this.#outgoingRequests.resume(envelope.id, { ok: true, value: envelope.body })
        return
      case 'failure':
        return envelope.incarnation === this.incarnation
          ? this.#outgoingRequests.handleFailure(envelope.id, envelope.body as Failure)
          : undefined
      case 'opened':
        return envelope.incarnation === this.incarnation ? this.#outgoingRequests.handleOpened(envelope) : undefined
      case 'items':
      case 'end':
        return envelope.incarnation === this.incarnation ? this.#incomingStreams.receive(envelope) : undefined
      case 'credit':
        return this.#handleCredit(envelope)
      case 'cancel':
        return this.#handleCancel(envelope)
      case 'down':
        return this.#runTurn(undefined, () =>
          this.actor.down?.(this.#ctx, this.#state, envelope.from, envelope.body as string)
        )
      case 'lost':
        return this.#handlePeerLost(envelope)
      default:
        throw new Error(`a dispatcher handles ${envelope.kind} itself`)
    }
  }

  /** Fires the earliest timer that is due by `byMs`. Returns false if none is due. */
  fireDueTimer(clock: Clock, byMs: number): boolean {
    const wait = this.waits.pop(clock, byMs)
    if (wait !== undefined) this.#fire(wait)
    return wait !== undefined
  }

  settle(): void {
    this.#runTurn(undefined, this.#callSettledHook)
  }

  /** Runs `body` as a turn of this actor, on behalf of the host. */
  runHostTurn(body: () => void): void {
    this.#runTurn(undefined, body)
  }

  announcePause(): void {
    this.#runTurn(undefined, () => this.actor.pausing?.(this.#ctx, this.#state))
  }

  stop(reason: string): void {
    this.#runTurn(undefined, () => this.actor.stopping?.(this.#ctx, this.#state, reason))
  }

  // A peer has died or become unreachable. Fail the requests and streams that were waiting for it at that time, and
  // cancel its requests to us.
  #handlePeerLost({ from: address, body: reason, count: lastRequestId }: Envelope): void {
    const error: Failure = { code: 'down', definite: false, detail: `${address}: ${reason}` }
    this.#outgoingRequests.failRequestsTo(address, lastRequestId, error)
    this.#incomingStreams.failStreamsFrom(address, error)
    for (const { request } of this.#incomingRequests.all()) if (request.from === address) this.#handleCancel(request)
  }

  /**
   * Returns the envelopes to send when this incarnation exits: failures for the requests it was serving, and
   * cancellations for those it sent.
   */
  abortOpenRequests(reason: string): Effect[] {
    const error: Failure = { code: 'down', definite: false, detail: `${this.address}: ${reason}` }
    const out = this.effects.splice(0) // A turn that threw may have left cancellations to send.
    for (const { request } of this.#incomingRequests.all()) out.push(this.#replyEnvelope('failure', request, error))
    this.#outgoingRequests.appendCancellations(out)
    this.#incomingStreams.appendCancellations(out)
    return out
  }

  // Turns -------------------------------------------------------------------------------------------

  #runTurn(request: Envelope | undefined, body: () => void): void {
    const effectsBefore = this.effects.length
    try {
      this.request = request
      this.attribution = unattributed
      body()
      if (this.#undoLog.dirty) this.#undoLog.commit()
    } catch (error) {
      this.#handleThrow(error, effectsBefore, this.request)
    }
  }

  #handleMessage(envelope: Envelope): void {
    const effectsBefore = this.effects.length
    try {
      this.request = envelope
      this.attribution = unattributed
      const handler = getOwn(this.actor.on, envelope.type)
      if (handler === undefined) this.#sendReply(envelope, this.#replyWithoutHandler(envelope))
      else if (envelope.kind === 'open') this.#handleOpen(envelope, handler)
      else {
        const result = handler(this.#ctx, this.#state, envelope.body)
        if (isFlow(result)) this.#serveWithFlow(envelope, result)
        else if (envelope.id !== 0 && !this.#incomingRequests.has(envelope)) this.#sendReply(envelope, result)
      }
      if (this.#undoLog.dirty) this.#undoLog.commit()
    } catch (error) {
      this.#handleThrow(error, effectsBefore, envelope)
    }
  }

  #replyWithoutHandler({ type }: Envelope): true | Rejection {
    return isAnsweredByRuntime(type) || new Rejection('unknown message', `${this.actor.name} does not accept ${type}`)
  }

  #handleOpen(envelope: Envelope, handler: (ctx: unknown, state: unknown, body: unknown) => unknown): void {
    if (this.#incomingRequests.has(envelope)) return // Ignore a duplicate request for a stream that is already open.
    const result = handler(this.#ctx, this.#state, (envelope.body as readonly [number, unknown])[1])
    if (isFlow(result)) this.#serveWithFlow(envelope, result)
    else if (result instanceof Rejection) this.#finishStream(envelope, result)
  }

  // A turn is atomic. If it throws, its effects are dropped and its changes to the cell are undone. Cancellations and
  // stream credits are still sent, because the flows that caused them cannot be rewound.
  #handleThrow(error: unknown, effectsBefore: number, request: Envelope | undefined): void {
    if (this.#undoLog.dirty)
      this.#undoLog.rollback(this.#incomingRequests, this.waits, run => this.#cancelFlowSafely(run))
    for (const effect of this.effects.splice(effectsBefore))
      if (effect.kind === 'cancel' || effect.kind === 'credit') this.effects.push(effect)
    if (this.actor.guarded === undefined) {
      // Register the request so that the caller gets a failure when the actor exits.
      if (request !== undefined && request.id !== 0 && !this.#incomingRequests.has(request))
        this.#incomingRequests.add(request)
      throw error
    }
    this.guardedThrows++
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.effects.push({ kind: 'log', event: 'guarded handler threw', fields: { type: request?.type, detail } })
    if (request === undefined || request.id === 0) return
    this.failRequest(request, String(error))
  }

  /**
   * Fails an incoming request after a guarded handler threw. The failure is indefinite, because the handler may have
   * changed state.
   */
  failRequest(request: RequestKey, detail: string): void {
    const pending = this.#takeRequest(request)
    if (pending?.sink !== undefined) pending.sink.open = false
    const error: Failure = { code: 'internal', definite: false, detail }
    this.effects.push(this.#replyEnvelope('failure', request, error))
  }

  #cancelFlowSafely(run: FlowRun): void {
    try {
      this.cancelFlow(run)
    } catch (error) {
      this.effects.push({ kind: 'log', event: 'flow threw as it was ended', fields: { detail: String(error) } })
    }
  }

  // Incoming requests -------------------------------------------------------------------------------

  #serveWithFlow(request: Envelope, flow: Flow<unknown>): void {
    const run: FlowRun = { flow, request, wait: undefined, done: false, isRunning: false, attribution: unattributed }
    this.#flows.advance(run, undefined)
    if (run.done || request.id === 0) return
    const pending = this.#incomingRequests.get(request) ?? this.#incomingRequests.add(request)
    pending.run = run
    if (request.count > 0 && request.kind === 'ask') pending.deadline = this.waits.armRequestDeadline(request)
  }

  #takeRequest(request: RequestKey): IncomingRequest | undefined {
    const pending = this.#incomingRequests.take(request)
    if (pending?.deadline !== undefined) this.waits.disarm(pending.deadline)
    return pending
  }

  #takeRequestWithUndo(request: RequestKey): IncomingRequest | undefined {
    const pending = this.#takeRequest(request)
    if (pending !== undefined) this.#undoLog.recordClosedRequest(pending)
    return pending
  }

  #handleCancel(request: Envelope): void {
    const pending = this.#takeRequest(request)
    if (pending === undefined) return
    this.#runTurn(pending.request, () => {
      const { run, sink } = pending
      if (sink !== undefined) {
        sink.open = false
        const waitingFlow = this.#outgoingStreams.takeWaitingFlow(sink)
        if (run === undefined || run.done) this.actor.sink?.(this.#ctx, this.#state, sink, 'closed')
        else if (waitingFlow === run) return this.#flows.advance(run, false)
      }
      if (run !== undefined) this.cancelFlow(run)
    })
  }

  #sendReply(request: Envelope, result: unknown): void {
    if (request.id === 0) return
    if (result instanceof Rejection) {
      const error: Failure = { code: result.code, definite: result.definite, detail: result.detail }
      this.effects.push(this.#replyEnvelope('failure', request, error))
    } else this.effects.push(this.#replyEnvelope('answer', request, result))
  }

  #finishStream(request: Envelope, result: unknown): void {
    const sink = this.#takeRequest(request)?.sink
    if (sink !== undefined) sink.end(result instanceof Rejection ? result : undefined)
    else
      this.#sendReply(
        request,
        result instanceof Rejection ? result : new Rejection('no stream', `${request.type} opened no stream`)
      )
  }

  #replyEnvelope(kind: 'answer' | 'failure', request: RequestKey, body: unknown): Envelope {
    const { from: to, incarnation, id, stamp = 0 } = request
    return { kind, from: this.address, to, incarnation, id, type: '', body, count: 0, stamp }
  }

  #handleCredit(envelope: Envelope): void {
    const sink = this.#outgoingStreams.sinkOf(envelope)
    if (sink === undefined) {
      // The consumer sent credit for a stream that this incarnation does not have.
      const error: Failure = { code: 'down', definite: false, detail: `${this.address} has no such stream` }
      this.effects.push(this.#replyEnvelope('failure', envelope, error))
      return
    }
    if (envelope.body === true) sink.handleConsumerIdle(envelope.count)
    if (!sink.updateCredit(envelope.count)) return
    const waitingFlow = this.#outgoingStreams.takeWaitingFlow(sink)
    this.#runTurn(envelope, () => {
      if (waitingFlow !== undefined) this.#flows.advance(waitingFlow, true)
      else this.actor.sink?.(this.#ctx, this.#state, sink, 'credit')
    })
  }

  cancelEnvelope(to: string, id: number): Envelope {
    return {
      kind: 'cancel',
      from: this.address,
      to,
      incarnation: this.incarnation,
      id,
      type: '',
      body: undefined,
      count: 0,
      stamp: 0
    }
  }

  // Flows and timers --------------------------------------------------------------------------------

  resume(run: FlowRun, input: unknown): void {
    const effectsBefore = this.effects.length
    try {
      this.#flows.advance(run, input)
      if (this.#undoLog.dirty) this.#undoLog.commit()
    } catch (error) {
      run.done = true
      this.#handleThrow(error, effectsBefore, run.request)
    }
  }

  onFlowFinished(run: FlowRun, value: unknown): void {
    const request = run.request
    if (request === undefined || request.id === 0) return
    if (request.kind === 'open') return this.#finishStream(request, value)
    this.#takeRequest(request)
    this.#sendReply(request, value)
  }

  #fire(wait: Wait): void {
    switch (wait.kind) {
      case 'timer':
        return this.#runTurn(undefined, () => {
          this.attribution = wait.attribution
          this.actor.timers?.[wait.name]?.(this.#ctx, this.#state)
        })
      case 'sleep':
      case 'delay':
      case 'backOff':
      case 'rateLimit':
        return this.resume(wait.run as FlowRun, undefined)
      case 'ask':
      case 'open':
        return this.#outgoingRequests.handleTimeout(wait)
      case 'next':
        return this.#incomingStreams.handleReadTimeout(wait)
      case 'serve':
        return this.#handleCancel(wait.request as Envelope)
      case 'credit':
        return
    }
  }

  // Methods called by this cell's context and sinks -------------------------------------------------

  record(effect: Effect): void {
    this.effects.push(effect)
  }

  onSinkChanged(sink: SinkState): void {
    this.#undoLog.recordSinkChange(sink)
  }

  onSinkEnded(sink: SinkState): void {
    this.#takeRequestWithUndo({ from: sink.to, incarnation: sink.incarnation, id: sink.id })
  }

  setTimer(name: string, clock: Clock, delayMs: number): void {
    this.#undoLog.recordTimerChange(name, this.waits.setTimer(name, clock, delayMs, this.attribution))
  }

  cancelTimer(name: string): void {
    const previous = this.waits.cancelTimer(name)
    if (previous !== undefined) this.#undoLog.recordTimerChange(name, previous)
  }

  run(flow: Flow<void>): FlowRun {
    const run: FlowRun = {
      flow,
      request: undefined,
      wait: undefined,
      done: false,
      isRunning: false,
      attribution: this.attribution
    }
    const request = this.request
    this.#flows.advance(run, undefined)
    this.request = request
    if (!run.done) this.#undoLog.recordFlowStart(run)
    return run
  }

  disconnect(address: string): void {
    this.#outgoingRequests.disconnect(address)
  }

  cancelFlow(run: FlowRun): void {
    this.#flows.cancel(run)
  }

  defer(): DeferredReply<unknown> {
    const request = this.request as Envelope
    if (request.id !== 0 && !this.#incomingRequests.has(request)) this.#incomingRequests.add(request)
    return { to: request.from, incarnation: request.incarnation, id: request.id }
  }

  replyDeferred(deferred: DeferredReply<unknown>, outcome: unknown): void {
    const pending = this.#takeRequestWithUndo({ from: deferred.to, incarnation: deferred.incarnation, id: deferred.id })
    if (pending !== undefined) this.#sendReply(pending.request, outcome)
  }

  stream(): Sink<unknown> {
    return this.#outgoingStreams.open(this.request as Envelope)
  }
}
