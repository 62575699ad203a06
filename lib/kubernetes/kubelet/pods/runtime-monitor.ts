// Monitors the actors of the node's container runtimes. It notifies the pod workers when a relist shows that containers
// have changed, and when such an actor is back after its death. Until then, a kubelet cannot know what became of them.
//
// Upstream's kubelet learns of an exit only at its next relist (pkg/kubelet/pleg), and the pod stays an endpoint until
// then. Only the unexpected exit of a long-running, ready container waits like that here, so that tests stay fast.

import { type Context, delay, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ContainerReport, ContainerRuntime } from '../container-runtime-interface.js'
import type { RuntimeHealth } from '../node/runtime-health.js'
import type { PodWorkers } from './workers.js'

type PodName = Pick<ContainerReport['config']['pod'], 'namespace' | 'name'>

/** The period of upstream's relist, on the cluster clock. */
export const relistPeriodMs = 1_000
const longRunningMsMin = 2 * relistPeriodMs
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

  constructor(ctx: Context<unknown>, workers: PodWorkers, health: RuntimeHealth) {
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

  handleExit(report: ContainerReport): void {
    const { pod, name, id } = report.config
    if (this.#findServingRun(pod, name) === id) this.#ctx.run(this.#noticeAtNextRelist(report))
    else this.#workers.handleExit(report)
  }

  *#noticeAtNextRelist(report: ContainerReport): Flow<void> {
    yield* delay(relistPeriodMs - (this.#ctx.clusterMs % relistPeriodMs))
    this.#workers.handleExit(report)
  }

  /**
   * Waits until the kubelet has noticed the exit of killed containers. Otherwise the caller would take the pod for
   * recovered.
   */
  *awaitKilled(pod: PodName, containers: readonly string[]): Flow<void> {
    const ids = containers.flatMap(name => this.#findServingRun(pod, name) ?? [])
    const isUnnoticed = (name: string): boolean => ids.includes(this.#findServingRun(pod, name) ?? '')
    const deadlineMs = this.#ctx.nowMs + killWaitMsMax
    while (containers.some(isUnnoticed) && this.#ctx.nowMs < deadlineMs) yield* sleep('monotonic', killPollMs)
  }

  /** Returns the ID of the container's run if it is long-running and ready, and nobody expects it to exit. */
  #findServingRun({ namespace, name }: PodName, container: string): string | undefined {
    const worker = this.#workers.find(namespace, name)
    if (worker === undefined || worker.ending !== undefined || (worker.pod.spec.restartPolicy ?? 'Always') !== 'Always')
      return undefined
    if (!worker.pod.spec.containers.some(candidate => candidate.name === container)) return undefined
    const { run, ready, pendingOperation } = worker.view(container) ?? {}
    if (run?.phase !== 'running' || ready !== true || pendingOperation !== undefined) return undefined
    return this.#ctx.clusterMs - run.startedAtMs >= longRunningMsMin ? run.id : undefined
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
