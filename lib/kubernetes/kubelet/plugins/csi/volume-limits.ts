// Periodically asks CSI drivers how many volumes the node can have. The period is `nodeAllocatableUpdatePeriodSeconds`
// of each CSIDriver (upstream's csi_node_updater.go).

import { type Flow, type FlowHandle, sleep } from '../../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, resources } from '../../../client/index.js'

/** The longest time until a change of the period is noticed. */
const pollMs = 30_000

export class VolumeLimits {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #flows = new Map<string, FlowHandle>() // Keyed by driver name.

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
  }

  start(driver: string, refresh: () => Flow<unknown>): void {
    this.stop(driver)
    this.#flows.set(driver, this.#ctx.run(this.#repeat(driver, refresh)))
  }

  stop(driver: string): void {
    this.#flows.get(driver)?.cancel()
    this.#flows.delete(driver)
  }

  *#repeat(name: string, refresh: () => Flow<unknown>): Flow<void> {
    for (let lastMs = this.#ctx.nowMs; ;) {
      const found = yield* this.#client.get(resources.csiDrivers, { name })
      const seconds = found.ok ? found.value.spec.nodeAllocatableUpdatePeriodSeconds : undefined
      const remainingMs = lastMs + (seconds ?? Number.POSITIVE_INFINITY) * 1000 - this.#ctx.nowMs
      yield* sleep('monotonic', Math.max(0, Math.min(remainingMs, pollMs)))
      if (remainingMs > pollMs) continue
      yield* refresh()
      lastMs = this.#ctx.nowMs
    }
  }
}
