// Tracks whether the node's container runtimes respond, as upstream's pkg/kubelet/runtime.go does. A runtime that
// starts on demand is healthy until it is first needed.
//
// Upstream asks for the runtime's status every 5 s. Here, a runtime is asked only if it has died, has failed a request
// or has been silent for a while, so that an idle node sends no more messages than its relists.

import { type Cause, type Context, type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import type { ContainerRuntime } from '../container-runtime-interface.js'
import { formatGoDuration } from '../crash-back-off.js'

/** Upstream counts a runtime as down when its last successful status check is this old. */
const downAfterMs = 30_000
/**
 * A hung runtime also blocks upstream's update of the node's status, until a request times out after two minutes. This
 * is shorter, because a hang begins about 20 s before the first check that fails here.
 */
const hungAfterMs = 100_000
const relistThresholdMs = 180_000
/** The cluster clock can be advanced while a runtime restarts, so an outage must also last this long in real time. */
const outageMsMin = 2_000
const checkRetryMs = { min: 20, max: 1_000 }

/** Upstream stops syncing pods `downAfterMs` after its last status check, which is 2.5 s old on average. */
const refusingMs = downAfterMs - 2_500

/**
 * What an outage means for the pods of a runtime. While it is `refusing`, each pod is synced until a call fails. While
 * it is `dead`, probes and the stops that are under way go on. A `blocked` pod waits, because a runtime hangs or
 * another one is down.
 */
export type RuntimeOutage = 'refusing' | 'dead' | 'blocked'

/** The error of a call to a dead runtime. */
export const refusal = 'rpc error: code = Unavailable desc = connection error: connect: connection refused'

interface RuntimeState {
  readonly runtime: ContainerRuntime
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
  readonly #onRecovered: () => void
  /** The key is the address of the runtime's actor. */
  readonly #states = new Map<string, RuntimeState>()
  #outageCount = 0

  /** `onRecovered` is called when all runtimes respond again. */
  constructor(ctx: Context<unknown>, onRecovered: () => void) {
    this.#ctx = ctx
    this.#onRecovered = onRecovered
  }

  /** Returns undefined if all runtimes of the node respond. */
  outageOf(runtime: ContainerRuntime): RuntimeOutage | undefined {
    if (this.#outageCount === 0) return undefined
    const outage = [...this.#states.values()].find(state => state.runtime === runtime)?.outage
    if (outage?.type !== 'dead') return 'blocked'
    return this.#ctx.clusterMs - outage.sinceClusterMs < refusingMs ? 'refusing' : 'dead'
  }

  recordResponse(address: string, runtime: ContainerRuntime): void {
    const state = this.#stateOf(address, runtime)
    state.respondedAtMs = this.#ctx.clusterMs
    if (state.outage === undefined) return
    state.outage = undefined
    this.#outageCount--
    if (this.#outageCount === 0) this.#onRecovered()
  }

  recordDeath(address: string, runtime: ContainerRuntime): void {
    const state = this.#stateOf(address, runtime)
    this.#recordOutage(state, 'dead', this.#ctx.clusterMs)
    this.#startCheck(state)
  }

  /** Checks a runtime after a request has got no reply from it. */
  recordFailure(address: string, runtime: ContainerRuntime): void {
    this.#startCheck(this.#stateOf(address, runtime))
  }

  /** Checks the runtimes that have been silent for long, without waiting for the results. */
  checkSilent(): void {
    for (const state of this.#states.values())
      if (this.#ctx.clusterMs - state.respondedAtMs > downAfterMs) this.#startCheck(state)
  }

  /** Returns a cause for each runtime whose outage has lasted long enough to make the node not ready. */
  outageCauses(): Cause[] {
    const causes: Cause[] = []
    for (const [address, { outage }] of this.#states) {
      if (outage === undefined || this.#ctx.nowMs - outage.sinceMs < outageMsMin) continue
      const forMs = this.#ctx.clusterMs - outage.sinceClusterMs
      if (outage.type === 'dead' && forMs >= downAfterMs) causes.push({ type: 'exit', address })
      if (outage.type === 'hung' && forMs >= hungAfterMs) causes.push({ type: 'silence', address, forMs })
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

  #stateOf(address: string, runtime: ContainerRuntime): RuntimeState {
    const respondedAtMs = this.#ctx.clusterMs
    const state = this.#states.get(address) ?? { runtime, respondedAtMs, check: undefined, outage: undefined }
    this.#states.set(address, state)
    return state
  }

  #recordOutage(state: RuntimeState, type: Outage['type'], sinceClusterMs: number): void {
    const before = state.outage
    state.outage = before === undefined ? { type, sinceClusterMs, sinceMs: this.#ctx.nowMs } : { ...before, type }
    if (before === undefined) this.#outageCount++
  }

  #startCheck(state: RuntimeState): void {
    if (state.check === undefined || state.check.done) state.check = this.#ctx.run(this.#checkUntilUp(state))
  }

  /** The runtime reports a successful check as it does any other reply, which leads to `recordResponse`. */
  *#checkUntilUp(state: RuntimeState): Flow<void> {
    for (let retryMs = checkRetryMs.min; ; retryMs = Math.min(2 * retryMs, checkRetryMs.max)) {
      const askedAtMs = this.#ctx.clusterMs
      const result = state.runtime.checkHealth === undefined ? 'up' : yield* state.runtime.checkHealth()
      if (result === 'up') return
      this.#recordOutage(state, result, askedAtMs)
      yield* sleep('monotonic', retryMs)
    }
  }
}
