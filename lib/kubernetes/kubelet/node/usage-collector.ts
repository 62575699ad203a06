// Collects the resource usage of a node from its container runtimes, and adds the simulated usage from
// `Evictor.exhaust`.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ClientContext, NodeUsage } from '../../client/index.js'
import { containersOf } from '../container-state-snapshot.js'
import type { Evictor } from '../eviction/evictor.js'
import type { PodWorker } from '../pods/worker.js'
import type { PodWorkers } from '../pods/workers.js'
import { UsageMeter } from './container-resource-usage.js'
import type { NodeRuntimes } from './runtime-selection.js'

interface UsageCollectorDependencies {
  readonly ctx: ClientContext
  readonly workers: PodWorkers
  readonly runtimes: NodeRuntimes
  readonly evictor: Evictor
}

export class UsageCollector {
  readonly #dependencies: UsageCollectorDependencies
  readonly #meter = new UsageMeter()

  constructor(dependencies: UsageCollectorDependencies) {
    this.#dependencies = dependencies
  }

  *collect(): Flow<NodeUsage> {
    const { ctx, workers, runtimes, evictor } = this.#dependencies
    const pods = [...workers.values()]
    const containerStats = yield* runtimes.gather(pods, containerIdsOf, (runtime, ids) => runtime.measureUsage(ids))
    const usage = this.#meter.sample(pods, containerStats, ctx.clusterMs)
    const { memory, disk } = evictor.externalUsage
    return { ...usage, memoryBytes: usage.memoryBytes + memory, otherDiskBytes: disk }
  }
}

const containerIdsOf = (worker: PodWorker): readonly string[] =>
  containersOf(worker.pod).flatMap(({ name }) => worker.view(name)?.run?.id ?? [])
