// Tracks whether the node's container runtimes respond, as upstream's pkg/kubelet/runtime.go does. A runtime that
// starts on demand is healthy until it is first needed.
//
// Upstream calls the runtime every second. Here, a check is needed only if a runtime has died, has failed a request or
// has announced a pause. A check is a relist, so an outage ends only when the kubelet knows what it has missed.

import { type Cause, type Context, type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import type { ContainerRuntime } from '../container-runtime-interface.js'
import { formatGoDuration } from '../crash-back-off.js'

/** Upstream counts a runtime as down when its last successful status check is this old. */
const downAfterMs = 30_000
/** A hung runtime also blocks upstream's update of the node's status, until a request times out. */
export const requestTimeoutMs = 120_000
/** A hang that nothing announced is found by a check at this interval. */
export const relistIntervalMs = 30_000
const relistThresholdMs = 180_000
/** The cluster clock can be advanced while a runtime restarts, so an outage must also last this long in real time. */
const outageMsMin = 2_000
const checkRetryMs = { min: 20, max: 1_000 }

/** Upstream stops syncing pods `downAfterMs` after its last status check, which is 2.5 s old on average. */
const refusingMs = downAfterMs - 2_500

/**
 * What an outage means for the pods of a runtime. While it is `refusing`, each pod is synced until a call fails. While
 * it is `dead`, the stops that are under way fail. A `blocked` pod waits, because a runtime hangs or another one is
 * down. Probes always go on.
 */
export type RuntimeOutage = 'refusing' | 'dead' | 'blocked'

/** The error of a call to a dead runtime. */
export const refusal = 'rpc error: code = Unavailable desc = connection error: connect: connection refused'

export interface RuntimeActors {
  readonly runtime: ContainerRuntime
  readonly address: string
  /** The address of the actor with which the containers would die. */
  readonly shim: string
}

interface RuntimeCallbacks {
  /** Called after each successful check, with the time at which it began. */
  readonly onRelisted: (actors: RuntimeActors, askedAtMs: number) => void
  /** Called when all runtimes respond again. */
  readonly onRecovered: () => void
}

interface RuntimeState extends RuntimeActors {
  respondedAtMs: number // On the cluster clock.
  check: FlowHandle | undefined
  outage: Outage | undefined
}

interface Outage {
  readonly type: 'dead' | 'hung'
  readonly sinceClusterMs: number
  readonly sinceMs: number // On the monotonic clock.
}

export class RuntimeHealth {
  readonly #ctx: Context<unknown>
  readonly #callbacks: RuntimeCallbacks
  /** The key is the address of the runtime's actor. */
  readonly #states = new Map<string, RuntimeState>()
  #outageCount = 0

  constructor(ctx: Context<unknown>, callbacks: RuntimeCallbacks) {
    this.#ctx = ctx
    this.#callbacks = callbacks
  }

  get hasOutage(): boolean {
    return this.#outageCount > 0
  }

  /** Returns undefined if all runtimes of the node respond. */
  outageOf(runtime: ContainerRuntime): RuntimeOutage | undefined {
    if (this.#outageCount === 0) return undefined
    const outage = [...this.#states.values()].find(state => state.runtime === runtime)?.outage
    if (outage?.type !== 'dead') return 'blocked'
    return this.#ctx.clusterMs - outage.sinceClusterMs < refusingMs ? 'refusing' : 'dead'
  }

  recordResponse(actors: RuntimeActors): void {
    this.#stateOf(actors).respondedAtMs = this.#ctx.clusterMs
  }

  recordDeath(actors: RuntimeActors): void {
    this.#recordOutage(this.#stateOf(actors), 'dead', this.#ctx.clusterMs)
    this.check(actors)
  }

  /** Relists until the runtime responds, without waiting for the result. */
  check(actors: RuntimeActors): void {
    const state = this.#stateOf(actors)
    if (state.check?.done !== false) state.check = this.#ctx.run(this.#checkUntilUp(state))
  }

  /** Returns a cause for each runtime whose outage has lasted long enough to make the node not ready. */
  outageCauses(): Cause[] {
    const causes: Cause[] = []
    for (const [address, { outage }] of this.#states) {
      if (outage === undefined || this.#ctx.nowMs - outage.sinceMs < outageMsMin) continue
      const forMs = this.#ctx.clusterMs - outage.sinceClusterMs
      if (outage.type === 'dead' && forMs >= downAfterMs) causes.push({ type: 'exit', address })
      if (outage.type === 'hung' && forMs >= requestTimeoutMs) causes.push({ type: 'silence', address, forMs })
    }
    return causes
  }

  /** Returns upstream's complaint if no relist has succeeded for long. */
  relistProblems(): `PLEG ${string}`[] {
    const nowMs = this.#ctx.clusterMs
    const sinceMs = Math.min(...[...this.#states.values()].map(({ outage }) => outage?.sinceClusterMs ?? nowMs))
    if (nowMs - sinceMs <= relistThresholdMs) return []
    const [ago, threshold] = [nowMs - sinceMs, relistThresholdMs].map(formatGoDuration)
    return [`PLEG is not healthy: pleg was last seen active ${ago} ago; threshold is ${threshold}`]
  }

  #stateOf(actors: RuntimeActors): RuntimeState {
    const respondedAtMs = this.#ctx.clusterMs
    return this.#states.getOrInsertComputed(actors.address, () => ({
      ...actors,
      respondedAtMs,
      check: undefined,
      outage: undefined
    }))
  }

  #recordOutage(state: RuntimeState, type: Outage['type'], sinceClusterMs: number): void {
    const before = state.outage
    state.outage = before === undefined ? { type, sinceClusterMs, sinceMs: this.#ctx.nowMs } : { ...before, type }
    if (before === undefined) this.#outageCount++
  }

  *#checkUntilUp(state: RuntimeState): Flow<void> {
    for (let retryMs = checkRetryMs.min; ; retryMs = Math.min(2 * retryMs, checkRetryMs.max)) {
      const askedAtMs = this.#ctx.clusterMs
      const result = yield* state.runtime.relist()
      if (result === 'up') return this.#recordRelist(state, askedAtMs)
      // A hang began at some time since the last response.
      const unnoticedMs = result === 'hung' ? Math.min(askedAtMs - state.respondedAtMs, relistIntervalMs) / 2 : 0
      this.#recordOutage(state, result, askedAtMs - unnoticedMs)
      yield* sleep('monotonic', retryMs)
    }
  }

  #recordRelist(state: RuntimeState, askedAtMs: number): void {
    this.#callbacks.onRelisted(state, askedAtMs)
    if (state.outage === undefined) return
    state.outage = undefined
    this.#outageCount--
    if (this.#outageCount === 0) this.#callbacks.onRecovered()
  }
}
