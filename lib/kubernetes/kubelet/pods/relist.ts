// Upstream's kubelet lists the containers periodically (pkg/kubelet/pleg), and learns only then that one has started or
// exited. Runtimes here report each change at once, so the kubelet holds the news back. An idle node needs no timer.

import { delay, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ClientContext } from '../../client/index.js'
import type { RuntimeHealth } from '../node/runtime-health.js'
import { untilNextTickMs } from '../timing.js'

const outageRetryMs = 1_000

export class Relist {
  readonly #ctx: ClientContext
  readonly #periodMs: number
  readonly #health: RuntimeHealth
  /** Kubelets do not relist in step. */
  readonly #offsetMs: number
  readonly #held: (() => void)[] = []

  constructor(ctx: ClientContext, periodMs: number, health: RuntimeHealth) {
    this.#health = health
    this.#ctx = ctx
    this.#periodMs = periodMs
    this.#offsetMs = Math.floor(ctx.random() * periodMs)
  }

  /** Waits for the next relist that succeeds. What was held back until then has been delivered when this returns. */
  *next(): Flow<void> {
    const waitMs = untilNextTickMs(Math.round(this.#ctx.clusterMs) - this.#offsetMs, this.#periodMs)
    if (waitMs > 0) yield* delay(waitMs)
    while (this.#health.hasOutage) yield* sleep('monotonic', outageRetryMs)
    for (const deliver of this.#held.splice(0)) deliver()
  }

  /** Calls `deliver` at the next relist. */
  hold(deliver: () => void): void {
    this.#held.push(deliver)
    if (this.#held.length === 1) this.#ctx.run(this.next())
  }
}
