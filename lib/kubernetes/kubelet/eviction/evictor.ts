// The equivalent of upstream's eviction manager. It evicts pods that exceed their limits. When the node is low on a
// resource, it evicts one pod at a time until enough is free.
//
// The memory usage of containers is mostly synthetic (`container-resource-usage.ts`). A node therefore runs low only if
// annotations declare high usage, if pods fill its disk, or if `exhaust` simulates another program on the machine that
// consumes the remainder.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import type { ClientContext, EventRecorder, NodeUsage } from '../../client/index.js'
import type { KubeletNodeConfig } from '../node/build-node-status-and-lease.js'
import type { NodeRuntimes } from '../node/runtime-selection.js'
import type { PodWorker } from '../pods/worker.js'
import { isTerminal } from '../status/phase.js'
import { checkStorageLimits, diskBackedVolumes, limitedVolumes } from './local-storage.js'
import { isExemptFromEviction, type NodePressure } from './node-pressure.js'
import { evictionMessage, type PodConsumption, rankForEviction } from './ranking.js'
import {
  amountToExhaust,
  capacityOf,
  findShortfalls,
  type ResourceAmounts,
  type Shortfall,
  type StarvedResource,
  zeroAmounts
} from './thresholds.js'

export interface EvictorHost {
  readonly ctx: ClientContext
  readonly recorder: EventRecorder
  readonly runtimes: NodeRuntimes
  readonly facts: KubeletNodeConfig
  readonly pressure: NodePressure
  readonly workers: () => readonly PodWorker[]
  readonly usage: () => Flow<NodeUsage>
  /** Called when the node's status needs to be updated. */
  readonly onStatusChange: () => void
}

const monitoringIntervalMs = 10_000 // This matches upstream's eviction monitoring period.
// How long to wait for an evicted pod to terminate before checking the thresholds again.
const cleanupTimeoutMs = 30_000
const cleanupPollMs = 1_000
const graceSeconds = 1 // Upstream uses the same grace period for a hard eviction.
const systemProcesses = 100 // The number of processes on the node that belong to no pod.

export class Evictor {
  readonly #host: EvictorHost
  readonly #capacity: ResourceAmounts
  #externalUsage = zeroAmounts
  #monitorFlow: FlowHandle | undefined

  constructor(host: EvictorHost) {
    this.#host = host
    this.#capacity = capacityOf(host.facts.capacity)
  }

  /** The resources that a simulated program outside of any pod consumes. See `exhaust`. */
  get externalUsage(): ResourceAmounts {
    return this.#externalUsage
  }

  start(): void {
    this.#monitorFlow ??= this.#host.ctx.run(this.#monitor())
  }

  /**
   * Simulates another program that consumes the remainder of the named resources. Resources that are no longer named
   * are released.
   */
  *exhaust(names: readonly StarvedResource[]): Flow<void> {
    const externalUsage: Record<StarvedResource, number> = { ...zeroAmounts }
    for (const name of names) externalUsage[name] = this.#externalUsage[name]
    this.#externalUsage = externalUsage
    const newlyExhausted = names.filter(name => externalUsage[name] === 0)
    if (newlyExhausted.length === 0) return
    const { used } = yield* this.#measure(true)
    for (const name of newlyExhausted) externalUsage[name] = amountToExhaust(name, this.#capacity, used)
    this.#externalUsage = externalUsage
    yield* this.#synchronize()
    this.start()
  }

  *#monitor(): Flow<void> {
    for (;;) {
      yield* sleep('cluster', monitoringIntervalMs)
      for (let evicted = yield* this.#synchronize(); evicted !== undefined; evicted = yield* this.#synchronize())
        yield* this.#waitForCleanup(evicted)
    }
  }

  *#waitForCleanup({ uid }: PodWorker): Flow<void> {
    for (let waitedMs = 0; waitedMs < cleanupTimeoutMs; waitedMs += cleanupPollMs) {
      yield* sleep('cluster', cleanupPollMs)
      const worker = this.#host.workers().find(candidate => candidate.uid === uid)
      if (worker === undefined || isTerminal(worker.pod)) return
    }
  }

  /** Checks limits and thresholds once. Returns the pod that was evicted because of node pressure, if any. */
  *#synchronize(): Flow<PodWorker | undefined> {
    const { ctx, pressure, workers, recorder, facts, onStatusChange } = this.#host
    const { pods, used, bytes } = yield* this.#measure(false)
    const exceeded = findShortfalls(this.#capacity, used)
    const pressures = exceeded.map(({ threshold }) => threshold.pressure)
    for (const { threshold } of exceeded)
      pressure.setFromFault(threshold.pressure, this.#externalUsage[threshold.name] > 0)
    if (pressure.observe(pressures, ctx.clusterMs)) onStatusChange()
    if (this.#evictOverStorageLimit(pods, bytes)) return undefined
    const [first] = exceeded
    if (first === undefined) return undefined
    const node = { kind: 'Node', name: facts.name, uid: facts.name }
    recorder.event(node, 'Warning', 'EvictionThresholdMet', `Attempting to reclaim ${first.threshold.resource}`)
    for (const consumption of rankForEviction(pods, first.threshold)) {
      const worker = workers().find(({ uid }) => uid === consumption.pod.metadata.uid)
      if (worker !== undefined && this.#evict(worker, consumption, first)) return worker
    }
    return undefined
  }

  #evict(worker: PodWorker, consumption: PodConsumption, shortfall: Shortfall): boolean {
    if (isExemptFromEviction(worker.pod)) return false
    const message = evictionMessage(consumption, shortfall)
    const { pressure, facts } = this.#host
    const { resource, pressure: problem } = shortfall.threshold
    const why = { reason: `its node was low on ${resource}`, causes: pressure.causesOf(problem, facts.name) }
    return worker.evict({ reason: 'Evicted', message, disruption: message, graceSeconds, why })
  }

  /** Evicts the pods that exceed their local storage limits, and returns whether there were any. */
  #evictOverStorageLimit(pods: readonly PodConsumption[], bytes: Readonly<Record<string, number>>): boolean {
    const containersOf = new Map(pods.map(({ pod, containers }) => [pod.metadata.uid, containers]))
    let isEvicted = false
    for (const worker of this.#host.workers()) {
      const message = isExemptFromEviction(worker.pod)
        ? undefined
        : checkStorageLimits(worker.pod, bytes, containersOf.get(worker.uid))
      if (message !== undefined) isEvicted = worker.evict({ reason: 'Evicted', message, graceSeconds }) || isEvicted
    }
    return isEvicted
  }

  /**
   * Measures usage. Volumes without a limit are counted only if `includeUnlimited` is set or the disk has been
   * exhausted with `exhaust`.
   */
  *#measure(includeUnlimited: boolean): Flow<{
    readonly pods: readonly PodConsumption[]
    readonly used: ResourceAmounts
    readonly bytes: Readonly<Record<string, number>>
  }> {
    const { workers, runtimes, usage } = this.#host
    const activeWorkers = workers().filter(({ pod }) => !isTerminal(pod))
    const bytes = yield* runtimes.measure(activeWorkers, ({ pod }) =>
      includeUnlimited || this.#externalUsage.disk > 0 ? diskBackedVolumes(pod) : limitedVolumes(pod)
    )
    const currentUsage = activeWorkers.length === 0 && this.#externalUsage === zeroAmounts ? undefined : yield* usage()
    const pods = (currentUsage?.pods ?? []).flatMap(({ uid, containers }): PodConsumption[] => {
      const worker = activeWorkers.find(candidate => candidate.uid === uid)
      if (worker === undefined) return []
      const memory = containers.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0)
      const containerUsage = containers.map(({ name, memoryBytes, written }) => {
        return [name, { memory: memoryBytes, disk: written.rootBytes + written.logBytes }] as const
      })
      const written = containerUsage.reduce((sum, [, { disk }]) => sum + disk, 0)
      const disk = diskBackedVolumes(worker.pod).reduce((sum, name) => sum + (bytes[name] ?? 0), written)
      const used = { memory, disk, pids: containers.length }
      return [{ pod: worker.pod, used, containers: new Map(containerUsage) }]
    })
    const sum = (name: StarvedResource): number =>
      pods.reduce((total, { used }) => total + used[name], this.#externalUsage[name])
    const used = { memory: currentUsage?.memoryBytes ?? 0, disk: sum('disk'), pids: sum('pids') + systemProcesses }
    return { pods, used, bytes }
  }
}
