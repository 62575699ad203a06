// Monitors the actors of the node's container runtimes. It notifies the pod workers when such an actor dies, and when a
// relist shows that containers have changed.

import type { Context, Flow } from '../../../runtime/actor/index.js'
import type { ContainerRuntime } from '../container-runtime-interface.js'
import type { PodWorkers } from './workers.js'

export class RuntimeMonitor {
  readonly #ctx: Context<unknown>
  readonly #workers: PodWorkers
  /** The runtimes whose actor is running, by the actor's address. */
  readonly #monitored = new Map<string, ContainerRuntime>()

  constructor(ctx: Context<unknown>, workers: PodWorkers) {
    this.#ctx = ctx
    this.#workers = workers
  }

  monitor(address: string, runtime: ContainerRuntime): void {
    if (this.#monitored.has(address)) return
    this.#monitored.set(address, runtime)
    this.#ctx.monitor(address)
  }

  handleDown(address: string, reason: string): void {
    const runtime = this.#monitored.get(address)
    if (runtime === undefined) return
    this.#monitored.delete(address)
    this.#ctx.log('containers lost', { reason })
    this.#workers.handleRuntimeLost(runtime, reason)
  }

  /** Lists the containers of each monitored runtime, and reconciles the pod workers with the result. */
  *relist(): Flow<void> {
    for (const runtime of [...this.#monitored.values()]) {
      const listedAtMs = this.#ctx.clusterMs
      if (yield* runtime.recover()) this.#workers.reconcile(runtime, listedAtMs)
    }
  }
}
