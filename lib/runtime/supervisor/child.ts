// Tracks one supervised child across its incarnations: whether it is up, when it restarts, and which arguments it gets.
//
// A change to a child's settings is sent until the child acknowledges it or dies. If the child dies first, its next
// incarnation receives the change in its arguments.

import {
  type AnyActor,
  ask,
  type Context,
  type CrashHistory,
  decideRestart,
  emptyCrashHistory,
  type Flow,
  type Outcome,
  type Ref,
  type RestartPolicy,
  sleep
} from '../actor/index.js'
import type {
  BootMode,
  ChildSpec,
  ChildStatus,
  FaultInjectable,
  GracefullyStoppable,
  NestedSupervisor,
  Revisable
} from './child-protocols.js'

export type SupervisorContext = Context<unknown, 'restart'>

/** The start time of an on-demand child that has not been requested. */
const neverMs = Number.POSITIVE_INFINITY
const childTimeoutMs = 10_000
const childRetryMs = 20

export class Child {
  readonly #ctx: SupervisorContext
  #spec: ChildSpec
  #state: 'up' | 'down' | 'given up' = 'down'
  #upSinceMs = 0
  /** The time of the last start on the cluster's clock, by which the history is searched. */
  #startedClusterMs: number | undefined
  #diedAtMs: number | undefined
  #startAtMs: number
  #deaths: CrashHistory = emptyCrashHistory
  #restarts = 0
  #isShuttingDown = false
  #lastDeath = ''
  /** If the child is a `NestedSupervisor`, these are the addresses of its children that it must not start. */
  #heldNested: readonly string[] = []
  /** The addresses of nested children that may keep running while they are held. */
  #sparedNested: readonly string[] = []

  constructor(ctx: SupervisorContext, spec: ChildSpec) {
    this.#ctx = ctx
    this.#spec = spec
    this.#startAtMs = spec.onDemand === true ? neverMs : 0
  }

  get spec(): ChildSpec {
    return this.#spec
  }

  get isUp(): boolean {
    return this.#state === 'up'
  }

  /** Whether the child is down and should start at `startAtMs`. */
  get isAwaitingStart(): boolean {
    return this.#state === 'down' && this.#startAtMs !== neverMs
  }

  get startAtMs(): number {
    return this.#startAtMs
  }

  status(isHeld: boolean): ChildStatus {
    const state = isHeld && this.#state === 'down' ? 'held' : this.#state
    return { address: this.#spec.address, state, restarts: this.#restarts, lastDeath: this.#lastDeath }
  }

  start(definition: AnyActor, faults: unknown, boot: BootMode | undefined): void {
    this.#state = 'up'
    this.#upSinceMs = this.#ctx.nowMs
    this.#recordEvent(this.#startedClusterMs === undefined ? 'started' : 'restarted')
    this.#startedClusterMs = this.#ctx.clusterMs
    const { address, thread } = this.#spec
    this.#ctx.spawn(address, definition as never, this.#argsWith(faults, boot), { thread })
  }

  /** Makes an on-demand child due for its first start. Returns false if the child was not waiting for a request. */
  requestFirstStart(): boolean {
    if (this.#state !== 'down' || this.#startAtMs !== neverMs) return false
    this.#startAtMs = this.#ctx.nowMs
    return true
  }

  /** Applies the restart policy to a death, and returns whether the child will be restarted. */
  recordDeath(policy: RestartPolicy, reason: string): boolean {
    const ctx = this.#ctx
    const { deaths, verdict } = decideRestart(policy, this.#deaths, this.#upSinceMs, ctx.nowMs, ctx.random())
    this.#recordEvent('exited', reason)
    this.#isShuttingDown = false
    this.#deaths = deaths
    this.#lastDeath = reason
    this.#restarts++
    this.#state = verdict.action === 'restart' ? 'down' : 'given up'
    this.#diedAtMs = ctx.nowMs
    if (verdict.action === 'restart') this.#scheduleStart(ctx.nowMs + verdict.delayMs)
    else ctx.log('gave up', { address: this.#spec.address, deaths: deaths.atMs.length, withinMs: policy.withinMs })
    return verdict.action === 'restart'
  }

  /** Forgets earlier deaths and restarts the child without a back-off, even if the supervisor had given up on it. */
  resetBackOff(): void {
    if (this.#startAtMs !== neverMs) this.#scheduleStart(this.#ctx.nowMs)
    if (this.#state === 'given up') this.#state = 'down'
    this.#deaths = emptyCrashHistory
  }

  /** Stops a child that was removed from its supervisor. */
  dispose(): void {
    if (this.isUp) this.#ctx.stopActor(this.#spec.address, 'no longer wanted')
    this.#state = 'down' // This ends the flows that are still retrying a message to the child.
  }

  /**
   * Returns once the graceful shutdown has begun, or the child has died. A child that is not `GracefullyStoppable` is
   * just stopped.
   */
  *shutDown(): Flow<void> {
    const { address } = this.#spec
    this.#isShuttingDown = this.isUp
    while (this.isUp && this.#isShuttingDown) {
      const reply = yield* ask(address as Ref<GracefullyStoppable>, childTimeoutMs, 'sigterm')
      if (reply.ok || !this.#isShuttingDown) return
      if (reply.error.code === 'unknown message') return this.#ctx.stopActor(address, 'it was stopped')
      yield* sleep('monotonic', childRetryMs)
    }
  }

  /** Ends a graceful shutdown at once, so that the next incarnation can start. */
  cutShutdownShort(): void {
    if (this.#isShuttingDown) this.#ctx.stopActor(this.#spec.address, 'it was resumed during its shutdown')
    this.#isShuttingDown = false
  }

  /** Replaces the child's arguments. A running child that is not `Revisable` is stopped, and restarts with them. */
  setArgs(args: unknown): void {
    this.#spec = { ...this.#spec, args }
    this.#ctx.run(this.#sendArgs())
  }

  /** Sends the active faults to a `FaultInjectable` child. Each attempt reads them again, so a retry is never stale. */
  sendFaults(activeFaults: () => unknown): void {
    const actor = this.#spec.address as Ref<FaultInjectable>
    this.#ctx.run(this.#retryWhileUp(() => ask(actor, childTimeoutMs, 'setFaults', { faults: activeFaults() })))
  }

  /** Prevents some of this child's own children from being started until they are released. */
  holdNested(addresses: readonly string[], mayKeepRunning: boolean): void {
    this.#sparedNested = [
      ...this.#sparedNested.filter(address => !addresses.includes(address)),
      ...(mayKeepRunning ? addresses : [])
    ]
    this.#setHeldNested([...new Set([...this.#heldNested, ...addresses])])
  }

  /** Releases some of this child's own children, or all of them if `addresses` is undefined. */
  releaseNested(addresses: readonly string[] | undefined): void {
    this.#setHeldNested(addresses === undefined ? [] : this.#heldNested.filter(address => !addresses.includes(address)))
  }

  /** An exit and the restart after it have the same cause: the fault that has stopped the child. */
  #recordEvent(event: 'started' | 'restarted' | 'exited', reason?: string): void {
    const { address } = this.#spec
    const withinMs = Math.ceil(this.#ctx.clusterMs - (this.#startedClusterMs ?? 0))
    const causes = event === 'started' ? undefined : [{ type: 'exit', address, withinMs } as const]
    this.#ctx.record({ type: 'component', component: address, event, reason, causes })
  }

  #scheduleStart(earliestMs: number): void {
    const { waitMs = 0, startupMs = 0 } = this.#spec.restartTiming ?? {}
    const diedAtMs = this.#diedAtMs
    this.#startAtMs = diedAtMs === undefined ? earliestMs : Math.max(earliestMs, diedAtMs + waitMs) + startupMs
  }

  #setHeldNested(addresses: readonly string[]): void {
    this.#heldNested = addresses
    const actor = this.#spec.address as Ref<NestedSupervisor>
    const send = () =>
      ask(actor, childTimeoutMs, 'keepDown', { addresses: this.#heldNested, runningOn: this.#sparedNested })
    this.#ctx.run(this.#retryWhileUp(send))
  }

  #argsWith(faults: unknown, boot: BootMode | undefined): unknown {
    const { args, countsRestarts } = this.#spec
    const added = {
      ...(this.#heldNested.length > 0 && { keptDown: this.#heldNested }),
      ...(faults !== undefined && { faults }),
      ...(boot && { boot }),
      ...(countsRestarts && this.#restarts > 0 && { restarts: this.#restarts })
    }
    return Object.keys(added).length === 0 ? args : { ...(args as object), ...added }
  }

  /** Repeats a request until it succeeds or the child dies. Requests can fail while the child is starting or paused. */
  *#retryWhileUp(send: () => Flow<Outcome<unknown>>): Flow<void> {
    while (this.isUp && !(yield* send()).ok) yield* sleep('monotonic', childRetryMs)
  }

  /** Sends the arguments until the child accepts them, the child dies, or newer arguments replace them. */
  *#sendArgs(): Flow<void> {
    const { address, args } = this.#spec
    while (this.isUp && this.#spec.args === args) {
      const reply = yield* ask(address as Ref<Revisable<object>>, childTimeoutMs, 'revise', args as object)
      if (reply.ok) return
      if (reply.error.code === 'unknown message') return this.#ctx.stopActor(address, 'its arguments have changed')
      yield* sleep('monotonic', childRetryMs)
    }
  }
}
