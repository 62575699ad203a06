// The equivalent of upstream's eviction manager. It evicts pods that exceed their limits. When the node is low on a
// resource, it evicts one pod at a time until enough is free.
//
// The memory usage of containers is mostly synthetic (`usage.ts`). A node therefore runs low only if annotations
// declare high usage, if pods fill its disk, or if `exhaust` simulates another program on the machine that consumes the
// remainder.

import { type Flow, type Running, sleep } from '../../../runtime/actor/index.js'
import type { ClientContext, NodeUsage, Recorder } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import type { Runtimes } from '../node/runtimes.js'
import type { NodeFacts } from '../node/status.js'
import type { PodWorker } from '../pods/worker.js'
import { limitedVolumes, storageExcess, storedVolumes } from './local-storage.js'
import { isUntouchable, type NodePressure } from './node-pressure.js'
import { evictionText, type PodConsumption, ranked } from './ranking.js'
import { type Amounts, capacityOf, nothing, type Shortfall, type StarvedResource, shortfalls, takenBy } from './thresholds.js'

export interface EvictorHost {
  readonly ctx: ClientContext
  readonly recorder: Recorder
  readonly runtimes: Runtimes
  readonly facts: NodeFacts
  readonly pressure: NodePressure
  readonly workers: () => readonly PodWorker[]
  readonly usage: () => Flow<NodeUsage>
  /** Called when the node's status needs to be updated. */
  readonly changed: () => void
}

const lookMs = 10_000 // This matches upstream's eviction monitoring period.
const cleanUpMs = 30_000 // How long to wait for an evicted pod to terminate before checking the thresholds again.
const cleanUpLookMs = 1_000
const graceSeconds = 1 // Upstream uses the same grace period for a hard eviction.
const ownProcesses = 100 // The number of processes on the node that belong to no pod.

export class Evictor {
  readonly #host: EvictorHost
  readonly #capacity: Amounts
  #taken = nothing
  #tending: Running | undefined

  constructor(host: EvictorHost) {
    this.#host = host
    this.#capacity = capacityOf(host.facts.capacity)
  }

  /** The resources that a simulated program outside of any pod consumes. See `exhaust`. */
  get taken(): Amounts {
    return this.#taken
  }

  start(): void {
    this.#tending ??= this.#host.ctx.run(this.#tend())
  }

  /** Simulates another program that consumes the remainder of the named resources. Resources that are no longer named are released. */
  *exhaust(names: readonly StarvedResource[]): Flow<void> {
    const kept: Record<StarvedResource, number> = { ...nothing }
    for (const name of names) kept[name] = this.#taken[name]
    this.#taken = kept
    const fresh = names.filter(name => kept[name] === 0)
    if (fresh.length === 0) return
    const { used } = yield* this.#measure(true)
    for (const name of fresh) kept[name] = takenBy(name, this.#capacity, used)
    this.#taken = kept
    yield* this.#look()
    this.start()
  }

  *#tend(): Flow<void> {
    for (;;) {
      yield* sleep('cluster', lookMs)
      for (let evicted = yield* this.#look(); evicted !== undefined; evicted = yield* this.#look()) yield* this.#cleanedUp(evicted)
    }
  }

  *#cleanedUp({ uid }: PodWorker): Flow<void> {
    for (let waitedMs = 0; waitedMs < cleanUpMs; waitedMs += cleanUpLookMs) {
      yield* sleep('cluster', cleanUpLookMs)
      const worker = this.#host.workers().find(one => one.uid === uid)
      if (worker === undefined || isOver(worker.pod)) return
    }
  }

  /** Checks limits and thresholds once. Returns the pod that was evicted because of node pressure, if any. */
  *#look(): Flow<PodWorker | undefined> {
    const { ctx, pressure, workers, recorder, facts, changed } = this.#host
    const { pods, used, bytes } = yield* this.#measure(false)
    const short = shortfalls(this.#capacity, used)
    const pressures = short.map(({ of }) => of.pressure)
    if (pressure.saw(pressures, ctx.clusterMs)) changed()
    if (this.#evictLarge(pods, bytes)) return undefined
    const [first] = short
    if (first === undefined) return undefined
    const node = { kind: 'Node', name: facts.name, uid: facts.name }
    recorder.event(node, 'Warning', 'EvictionThresholdMet', `Attempting to reclaim ${first.of.resource}`)
    for (const consumption of ranked(pods, first.of)) {
      const worker = workers().find(({ uid }) => uid === consumption.pod.metadata.uid)
      if (worker !== undefined && this.#evict(worker, consumption, first)) return worker
    }
    return undefined
  }

  #evict(worker: PodWorker, consumption: PodConsumption, short: Shortfall): boolean {
    if (isUntouchable(worker.pod)) return false
    const message = evictionText(consumption, short)
    return worker.evict({ reason: 'Evicted', message, disruption: message, graceSeconds })
  }

  /** Evicts the pods that exceed their local storage limits, and returns whether there were any. */
  #evictLarge(pods: readonly PodConsumption[], bytes: Readonly<Record<string, number>>): boolean {
    const containersOf = new Map(pods.map(({ pod, containers }) => [pod.metadata.uid, containers]))
    let isEvicted = false
    for (const worker of this.#host.workers()) {
      const message = isUntouchable(worker.pod) ? undefined : storageExcess(worker.pod, bytes, containersOf.get(worker.uid))
      if (message !== undefined) isEvicted = worker.evict({ reason: 'Evicted', message, graceSeconds }) || isEvicted
    }
    return isEvicted
  }

  /** Measures usage. Volumes without a limit are counted only if `isWhole` is set or the disk has been exhausted with `exhaust`. */
  *#measure(isWhole: boolean): Flow<{
    readonly pods: readonly PodConsumption[]
    readonly used: Amounts
    readonly bytes: Readonly<Record<string, number>>
  }> {
    const { workers, runtimes, usage } = this.#host
    const all = workers().filter(({ pod }) => !isOver(pod))
    const bytes = yield* runtimes.measure(all, ({ pod }) => (isWhole || this.#taken.disk > 0 ? storedVolumes(pod) : limitedVolumes(pod)))
    const now = all.length === 0 && this.#taken === nothing ? undefined : yield* usage()
    const pods = (now?.pods ?? []).flatMap(({ uid, containers }): PodConsumption[] => {
      const worker = all.find(one => one.uid === uid)
      if (worker === undefined) return []
      const memory = containers.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0)
      const own = containers.map(({ name, memoryBytes, written }) => {
        return [name, { memory: memoryBytes, disk: written.rootBytes + written.logBytes }] as const
      })
      const written = own.reduce((sum, [, { disk }]) => sum + disk, 0)
      const disk = storedVolumes(worker.pod).reduce((sum, name) => sum + (bytes[name] ?? 0), written)
      const used = { memory, disk, pids: containers.length }
      return [{ pod: worker.pod, used, containers: new Map(own) }]
    })
    const sum = (name: StarvedResource): number => pods.reduce((total, { used }) => total + used[name], this.#taken[name])
    const used = { memory: now?.memoryBytes ?? 0, disk: sum('disk'), pids: sum('pids') + ownProcesses }
    return { pods, used, bytes }
  }
}

const isOver = ({ status }: Pod): boolean => status?.phase === 'Failed' || status?.phase === 'Succeeded'
