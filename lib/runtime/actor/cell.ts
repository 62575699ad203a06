// A cell holds one incarnation of one actor, from its start to its exit. It is the only code that calls the actor's
// handlers, and both hosts (worker threads and the simulator) use it.
//
// A cell runs one turn (one call into the actor's code) at a time, and drops the effects of a turn that throws. It has
// no clock, transport or scheduler of its own. It reads the time from `clocks`, and a dispatcher gives it envelopes and
// fires its timers. A turn records its effects in order in `effects`, which the dispatcher then performs and clears.

import type { Random } from '../std/index.js'
import { getOwn } from '../std/index.js'
import { Asks } from './asks.js'
import { cellContext } from './context.js'
import type { Clock, Delay, Details, Failure, Flow, Later, Sink } from './contract.js'
import { Refusal } from './contract.js'
import { Draft } from './draft.js'
import type { AnyActor, Effect, Envelope, Facts } from './envelope.js'
import { isFlow } from './flow.js'
import { type FlowOwner, Flows } from './flows.js'
import { type Consumer, Inflows } from './inflows.js'
import { Outlets } from './outlets.js'
import { type RequestName, Served, type Service } from './served.js'
import type { SinkOwner, SinkState } from './stream.js'
import { type Clocks, type Run, type Wait, Waits } from './waits.js'

export class Cell implements SinkOwner, Consumer, FlowOwner {
  readonly address: string
  readonly actor: AnyActor
  readonly life: number
  readonly effects: Effect[] = []
  readonly waits: Waits
  clocks: Clocks // The clocks that the actor reads.
  clocksAgree = true
  facts: Facts = {}
  request: Envelope | undefined // The message that the current turn is handling.
  guardedThrows = 0
  #state: unknown
  readonly #ctx: unknown
  readonly #asks: Asks
  readonly #inflows: Inflows
  readonly #served = new Served()
  readonly #outlets: Outlets
  readonly #flows: Flows
  readonly #draft = new Draft()
  /** This is called after every batch, so the closure is allocated only once. */
  readonly #settled = (): void => this.actor.settled?.(this.#ctx, this.#state)

  constructor(address: string, actor: AnyActor, life: number, clocks: Clocks, random: Random) {
    this.address = address
    this.actor = actor
    this.life = life
    this.clocks = clocks
    this.waits = new Waits(clocks)
    this.#inflows = new Inflows(this, this.waits)
    this.#asks = new Asks(this, this.waits, this.#inflows)
    this.#outlets = new Outlets(this, this.#served, this.waits)
    this.#flows = new Flows(this, this.waits, this.#asks, this.#inflows, this.#outlets)
    this.#ctx = cellContext(this, random)
  }

  /**
   * Switches to the machine's own clocks, which a fault controls. They have just jumped by `leapMs`, and run at `rate`
   * from here on.
   */
  setClocks(clocks: Clocks, rate: number, leapMs: number): void {
    this.clocks = clocks
    this.waits.retime(rate, leapMs)
  }

  /** Returns when the next timer on the given clock is due, or Infinity if there is none. */
  dueMs(clock: Clock): number {
    return this.waits.dueMs(clock)
  }

  /** Returns the delays that the actor's flows are waiting in, and those that its `delays` hook reports. */
  delays(): Delay[] {
    return [...this.waits.delays(), ...(this.actor.delays?.(this.#ctx, this.#state) ?? [])]
  }

  get details(): Details | undefined {
    return this.actor.details?.(this.#state)
  }

  /** Whether the actor has any open request or stream, as the caller or as the callee. */
  get engaged(): boolean {
    return this.#served.size > 0 || this.#asks.size > 0 || this.#inflows.size > 0
  }

  /** The ID of the most recent request that the actor sent. IDs increase within one incarnation. */
  get idLast(): number {
    return this.#asks.idLast
  }

  start(args: unknown): void {
    this.#turn(undefined, () => {
      this.#state = this.actor.init(this.#ctx, args)
    })
  }

  receive(envelope: Envelope): void {
    this.waits.handles(envelope.stamp ?? 0)
    switch (envelope.kind) {
      case 'tell':
      case 'ask':
      case 'open':
        return this.#handle(envelope)
      case 'answer':
        if (envelope.life === this.life) this.#asks.resume(envelope.id, { ok: true, value: envelope.body })
        return
      case 'failure':
        return envelope.life === this.life ? this.#asks.failed(envelope.id, envelope.body as Failure) : undefined
      case 'opened':
        return envelope.life === this.life ? this.#asks.opened(envelope) : undefined
      case 'items':
      case 'end':
        return envelope.life === this.life ? this.#inflows.arrived(envelope) : undefined
      case 'credit':
        return this.#credited(envelope)
      case 'cancel':
        return this.#cancelled(envelope)
      case 'down':
        return this.#turn(undefined, () => this.actor.down?.(this.#ctx, this.#state, envelope.from, envelope.body as string))
      case 'lost':
        return this.#lost(envelope)
      default:
        throw new Error(`a dispatcher handles ${envelope.kind} itself`)
    }
  }

  /** Fires the earliest timer that is due by `byMs`. Returns false if none is due. */
  wake(clock: Clock, byMs: number): boolean {
    const wait = this.waits.pop(clock, byMs)
    if (wait !== undefined) this.#fire(wait)
    return wait !== undefined
  }

  settle(): void {
    this.#turn(undefined, this.#settled)
  }

  /** Runs `body` as a turn of this actor, on behalf of the host. */
  perform(body: () => void): void {
    this.#turn(undefined, body)
  }

  stop(reason: string): void {
    this.#turn(undefined, () => this.actor.stopping?.(this.#ctx, this.#state, reason))
  }

  // A peer has died or become unreachable. Fail the requests and streams that were waiting for it at that time, and
  // cancel its requests to us.
  #lost({ from: address, type, body: reason, count: idLast }: Envelope): void {
    const error: Failure = { code: 'down', definite: type === 'unhandled', detail: `${address}: ${reason}` }
    this.#asks.lost(address, idLast, error)
    this.#inflows.lost(address, error)
    for (const { request } of this.#served.all()) if (request.from === address) this.#cancelled(request)
  }

  /**
   * Returns the envelopes to send when this incarnation exits: failures for the requests it was serving, and
   * cancellations for those it sent.
   */
  epitaph(reason: string): Effect[] {
    const error: Failure = { code: 'down', definite: false, detail: `${this.address}: ${reason}` }
    const out = this.effects.splice(0) // A turn that threw may have left cancellations to send.
    for (const { request } of this.#served.all()) out.push(this.#reply('failure', request, error))
    this.#asks.epitaph(out)
    this.#inflows.epitaph(out)
    return out
  }

  // Turns -------------------------------------------------------------------------------------------

  #turn(request: Envelope | undefined, body: () => void): void {
    const mark = this.effects.length
    try {
      this.request = request
      body()
      if (this.#draft.dirty) this.#draft.keep()
    } catch (error) {
      this.#threw(error, mark, this.request)
    }
  }

  #handle(envelope: Envelope): void {
    const mark = this.effects.length
    try {
      this.request = envelope
      const handler = getOwn(this.actor.on, envelope.type)
      if (handler === undefined)
        this.#answer(envelope, new Refusal('unknown message', `${this.actor.name} does not accept ${envelope.type}`))
      else if (envelope.kind === 'open') this.#open(envelope, handler)
      else {
        const result = handler(this.#ctx, this.#state, envelope.body)
        if (isFlow(result)) this.#serve(envelope, result)
        else if (envelope.id !== 0 && !this.#served.has(envelope)) this.#answer(envelope, result)
      }
      if (this.#draft.dirty) this.#draft.keep()
    } catch (error) {
      this.#threw(error, mark, envelope)
    }
  }

  #open(envelope: Envelope, handler: (ctx: unknown, state: unknown, body: unknown) => unknown): void {
    if (this.#served.has(envelope)) return // Ignore a duplicate request for a stream that is already open.
    const result = handler(this.#ctx, this.#state, (envelope.body as readonly [number, unknown])[1])
    if (isFlow(result)) this.#serve(envelope, result)
    else if (result instanceof Refusal) this.#close(envelope, result)
  }

  // A turn is atomic. If it throws, its effects are dropped and its changes to the cell are undone. Cancellations and
  // stream credits are still sent, because the flows that caused them cannot be rewound.
  #threw(error: unknown, mark: number, request: Envelope | undefined): void {
    if (this.#draft.dirty) this.#draft.discard(this.#served, this.waits, run => this.#endQuietly(run))
    for (const effect of this.effects.splice(mark)) if (effect.kind === 'cancel' || effect.kind === 'credit') this.effects.push(effect)
    if (this.actor.guarded === undefined) {
      // Register the request so that the caller gets a failure when the actor exits.
      if (request !== undefined && request.id !== 0 && !this.#served.has(request)) this.#served.add(request)
      throw error
    }
    this.guardedThrows++
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.effects.push({ kind: 'log', event: 'guarded handler threw', fields: { type: request?.type, detail } })
    if (request === undefined || request.id === 0) return
    this.failRequest(request, String(error))
  }

  /** Fails an incoming request after a guarded handler threw. The failure is indefinite, because the handler may have changed state. */
  failRequest(request: RequestName, detail: string): void {
    const served = this.#take(request)
    if (served?.sink !== undefined) served.sink.open = false
    const error: Failure = { code: 'internal', definite: false, detail }
    this.effects.push(this.#reply('failure', request, error))
  }

  #endQuietly(run: Run): void {
    try {
      this.cancelRun(run)
    } catch (error) {
      this.effects.push({ kind: 'log', event: 'flow threw as it was ended', fields: { detail: String(error) } })
    }
  }

  // Incoming requests -------------------------------------------------------------------------------

  #serve(request: Envelope, flow: Flow<unknown>): void {
    const run: Run = { flow, request, wait: undefined, done: false }
    this.#flows.advance(run, undefined)
    if (run.done || request.id === 0) return
    const service = this.#served.get(request) ?? this.#served.add(request)
    service.run = run
    if (request.count > 0 && request.kind === 'ask') service.deadline = this.waits.armServe(request)
  }

  #take(request: RequestName): Service | undefined {
    const service = this.#served.take(request)
    if (service?.deadline !== undefined) this.waits.disarm(service.deadline)
    return service
  }

  #takeInDraft(request: RequestName): Service | undefined {
    const service = this.#take(request)
    if (service !== undefined) this.#draft.taken(service)
    return service
  }

  #cancelled(request: Envelope): void {
    const served = this.#take(request)
    if (served === undefined) return
    this.#turn(served.request, () => {
      const { run, sink } = served
      if (sink !== undefined) {
        sink.open = false
        const waiting = this.#outlets.release(sink)
        if (run === undefined || run.done) this.actor.sink?.(this.#ctx, this.#state, sink, 'closed')
        else if (waiting === run) return this.#flows.advance(run, false)
      }
      if (run !== undefined) this.cancelRun(run)
    })
  }

  #answer(request: Envelope, result: unknown): void {
    if (request.id === 0) return
    if (result instanceof Refusal) {
      const error: Failure = { code: result.code, definite: result.definite, detail: result.detail }
      this.effects.push(this.#reply('failure', request, error))
    } else this.effects.push(this.#reply('answer', request, result))
  }

  #close(request: Envelope, result: unknown): void {
    const sink = this.#take(request)?.sink
    if (sink !== undefined) sink.end(result instanceof Refusal ? result : undefined)
    else this.#answer(request, result instanceof Refusal ? result : new Refusal('no stream', `${request.type} opened no stream`))
  }

  #reply(kind: 'answer' | 'failure', request: RequestName, body: unknown): Envelope {
    const { from: to, life, id, stamp = 0 } = request
    return { kind, from: this.address, to, life, id, type: '', body, count: 0, stamp }
  }

  #credited(envelope: Envelope): void {
    const sink = this.#outlets.of(envelope)
    if (sink === undefined) {
      // The consumer sent credit for a stream that this incarnation does not have.
      const error: Failure = { code: 'down', definite: false, detail: `${this.address} has no such stream` }
      this.effects.push(this.#reply('failure', envelope, error))
      return
    }
    if (envelope.body === true) sink.consumerIdled(envelope.count)
    if (!sink.took(envelope.count)) return
    const waiting = this.#outlets.release(sink)
    this.#turn(envelope, () => {
      if (waiting !== undefined) this.#flows.advance(waiting, true)
      else this.actor.sink?.(this.#ctx, this.#state, sink, 'credit')
    })
  }

  cancelOf(to: string, id: number): Envelope {
    return { kind: 'cancel', from: this.address, to, life: this.life, id, type: '', body: undefined, count: 0, stamp: 0 }
  }

  // Flows and timers --------------------------------------------------------------------------------

  resume(run: Run, input: unknown): void {
    const mark = this.effects.length
    try {
      this.#flows.advance(run, input)
      if (this.#draft.dirty) this.#draft.keep()
    } catch (error) {
      run.done = true
      this.#threw(error, mark, run.request)
    }
  }

  finished(run: Run, value: unknown): void {
    const request = run.request
    if (request === undefined || request.id === 0) return
    if (request.kind === 'open') return this.#close(request, value)
    this.#take(request)
    this.#answer(request, value)
  }

  #fire(wait: Wait): void {
    switch (wait.kind) {
      case 'timer':
        return this.#turn(undefined, () => this.actor.timers?.[wait.name]?.(this.#ctx, this.#state))
      case 'sleep':
      case 'delay':
        return this.resume(wait.run as Run, undefined)
      case 'ask':
      case 'open':
        return this.#asks.timedOut(wait)
      case 'next':
        return this.#inflows.idle(wait)
      case 'serve':
        return this.#cancelled(wait.request as Envelope)
      case 'credit':
        return
    }
  }

  // Methods called by this cell's context and sinks -------------------------------------------------

  record(effect: Effect): void {
    this.effects.push(effect)
  }

  touched(sink: SinkState): void {
    this.#draft.touched(sink)
  }

  ended(sink: SinkState): void {
    this.#takeInDraft({ from: sink.to, life: sink.life, id: sink.id })
  }

  setTimer(name: string, clock: Clock, delayMs: number): void {
    this.#draft.timer(name, this.waits.setTimer(name, clock, delayMs))
  }

  cancelTimer(name: string): void {
    const before = this.waits.cancelTimer(name)
    if (before !== undefined) this.#draft.timer(name, before)
  }

  run(flow: Flow<void>): Run {
    const run: Run = { flow, request: undefined, wait: undefined, done: false }
    const request = this.request
    this.#flows.advance(run, undefined)
    this.request = request
    if (!run.done) this.#draft.begun(run)
    return run
  }

  cancelRun(run: Run): void {
    this.#flows.cancel(run)
  }

  defer(): Later<unknown> {
    const request = this.request as Envelope
    if (request.id !== 0 && !this.#served.has(request)) this.#served.add(request)
    return { to: request.from, life: request.life, id: request.id }
  }

  close(later: Later<unknown>, outcome: unknown): void {
    const served = this.#takeInDraft({ from: later.to, life: later.life, id: later.id })
    if (served !== undefined) this.#answer(served.request, outcome)
  }

  stream(): Sink<unknown> {
    return this.#outlets.open(this.request as Envelope)
  }
}
