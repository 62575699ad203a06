// Monitors the actors of the node's container runtimes. It notifies the pod workers when a relist shows that containers
// have changed. If they have died with their shim, a kubelet learns that only when the runtime is back.

import { type Context, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ContainerReport } from '../container-runtime-interface.js'
import type { RuntimeActors, RuntimeHealth } from '../node/runtime-health.js'
import type { Relist } from './relist.js'
import type { PodWorkers } from './workers.js'

type PodName = Pick<ContainerReport['config']['pod'], 'namespace' | 'name'>

const killPollMs = 20
const killWaitMsMax = 3_000

export class RuntimeMonitor {
  readonly #ctx: Context<unknown>
  readonly #workers: PodWorkers
  /** The actors that are running, by their address. */
  readonly #monitored = new Map<string, RuntimeActors>()
  /** Why each shim whose runtime has not been relisted since has died, by its address. */
  readonly #deathReasons = new Map<string, string>()
  readonly #health: RuntimeHealth
  readonly #relist: Relist

  constructor(ctx: Context<unknown>, workers: PodWorkers, health: RuntimeHealth, relist: Relist) {
    this.#relist = relist
    this.#ctx = ctx
    this.#workers = workers
    this.#health = health
  }

  handleResponse(actors: RuntimeActors): void {
    for (const address of [actors.address, actors.shim]) {
      if (!this.#monitored.has(address)) this.#ctx.monitor(address)
      this.#monitored.set(address, actors)
    }
    this.#health.recordResponse(actors)
  }

  handleWarning(address: string): void {
    const actors = this.#monitored.get(address)
    if (actors === undefined) return
    this.#health.recordResponse(actors)
    this.#health.check(actors)
  }

  handleRelist(actors: RuntimeActors, askedAtMs: number): void {
    this.handleResponse(actors)
    const reason = this.#deathReasons.get(actors.shim)
    this.#deathReasons.delete(actors.shim)
    if (reason === undefined) this.#workers.reconcile(actors.runtime, askedAtMs)
    else this.#workers.handleRuntimeLost(actors.runtime, reason)
  }

  handleDown(address: string, reason: string): void {
    const actors = this.#monitored.get(address)
    if (actors === undefined) return
    this.#monitored.delete(address)
    if (address === actors.shim) this.#deathReasons.set(address, reason)
    this.#ctx.log(address === actors.shim ? 'containers lost' : 'runtime lost', { reason })
    this.#health.recordDeath(actors)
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

  checkAll(): void {
    for (const actors of this.#monitored.values()) this.#health.check(actors)
  }
}
