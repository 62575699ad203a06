// Monitors the actors of the node's container runtimes. It notifies the pod workers when a relist shows that containers
// have changed, and when such an actor is back after its death. Until then, a kubelet cannot know what became of them.

import { type Context, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ContainerReport, ContainerRuntime } from '../container-runtime-interface.js'
import type { RuntimeHealth } from '../node/runtime-health.js'
import type { Relist } from './relist.js'
import type { PodWorkers } from './workers.js'

type PodName = Pick<ContainerReport['config']['pod'], 'namespace' | 'name'>

const killPollMs = 20
const killWaitMsMax = 3_000

export class RuntimeMonitor {
  readonly #ctx: Context<unknown>
  readonly #workers: PodWorkers
  /** The runtimes whose actor is running, by the actor's address. */
  readonly #monitored = new Map<string, ContainerRuntime>()
  /** Why each runtime that has not responded since its death has died, by the actor's address. */
  readonly #deathReasons = new Map<string, string>()
  readonly #health: RuntimeHealth
  readonly #relist: Relist

  constructor(ctx: Context<unknown>, workers: PodWorkers, health: RuntimeHealth, relist: Relist) {
    this.#relist = relist
    this.#ctx = ctx
    this.#workers = workers
    this.#health = health
  }

  handleResponse(address: string, runtime: ContainerRuntime): void {
    if (!this.#monitored.has(address)) this.#ctx.monitor(address)
    this.#monitored.set(address, runtime)
    const reason = this.#deathReasons.get(address)
    this.#deathReasons.delete(address)
    if (reason !== undefined) this.#workers.handleRuntimeLost(runtime, reason)
    this.#health.recordResponse(address, runtime)
  }

  handleDown(address: string, reason: string): void {
    const runtime = this.#monitored.get(address)
    if (runtime === undefined) return
    this.#monitored.delete(address)
    this.#deathReasons.set(address, reason)
    this.#ctx.log('containers lost', { reason })
    this.#health.recordDeath(address, runtime)
  }

  /** The kubelet waits for a container that it stops, and learns of any other exit at its next relist. */
  handleExit(report: ContainerReport): void {
    const { pod, name } = report.config
    const isAwaited = this.#workers.get(pod.uid)?.view(name)?.pendingOperation === 'stopping'
    if (isAwaited) this.#workers.handleExit(report)
    else this.#relist.hold(() => this.#workers.handleExit(report))
  }

  /** Returns the IDs of the pod's running containers, by their names. */
  runsOf({ namespace, name }: PodName): ReadonlyMap<string, string> {
    const runs = new Map<string, string>()
    for (const [container, { run }] of this.#workers.find(namespace, name)?.containers.views ?? [])
      if (run?.phase === 'running') runs.set(container, run.id)
    return runs
  }

  /**
   * Waits until the kubelet has noticed the exit of killed containers. Otherwise the caller would take the pod for
   * recovered.
   */
  *awaitKilled(pod: PodName, ids: readonly string[]): Flow<void> {
    const isUnnoticed = (): boolean => [...this.runsOf(pod).values()].some(id => ids.includes(id))
    const deadlineMs = this.#ctx.nowMs + killWaitMsMax
    while (isUnnoticed() && this.#ctx.nowMs < deadlineMs) yield* sleep('monotonic', killPollMs)
  }

  /** Lists the containers of each monitored runtime, and reconciles the pod workers with the result. */
  *relist(): Flow<void> {
    for (const runtime of [...this.#monitored.values()]) {
      const listedAtMs = this.#ctx.clusterMs
      const isListed = yield* runtime.recover()
      if (isListed && this.#deathReasons.size === 0) this.#workers.reconcile(runtime, listedAtMs)
    }
  }
}
