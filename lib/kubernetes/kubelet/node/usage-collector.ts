// Collects the resource usage of a node from its container runtimes, and adds the simulated usage from
// `Evictor.exhaust`.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ClientContext, type NodeUsage, usageWindowMs } from '../../client/index.js'
import type { UsagePeriod, UsageQuery } from '../container-runtime-interface.js'
import { type ContainerRun, containersOf } from '../container-state-snapshot.js'
import type { Evictor } from '../eviction/evictor.js'
import type { PodWorker } from '../pods/worker.js'
import type { PodWorkers } from '../pods/workers.js'
import { UsageMeter } from './container-resource-usage.js'
import type { NodeRuntimes } from './runtime-selection.js'
import { UsageSamples } from './usage-samples.js'

interface UsageCollectorDependencies {
  readonly ctx: ClientContext
  readonly workers: PodWorkers
  readonly runtimes: NodeRuntimes
  readonly evictor: Evictor
  /** How often the metrics server scrapes. With 0, it has the present usage. */
  readonly resolutionMs: number
}

export class UsageCollector {
  readonly #dependencies: UsageCollectorDependencies
  readonly #meter = new UsageMeter()
  readonly #samples = new WeakMap<ContainerRun, UsageSamples>()
  /** With a fixed phase, an autoscaler that is created at the start would always read a fresh scrape. */
  #phaseMs: number | undefined

  constructor(dependencies: UsageCollectorDependencies) {
    this.#dependencies = dependencies
  }

  /** Leaves out the CPU time of calls, which evictions do not depend on. */
  collectMemoryAndDisk(): Flow<NodeUsage> {
    return this.#collect(new UsageMeter(), undefined)
  }

  collect(): Flow<NodeUsage> {
    return this.#collect(this.#meter, { period: periodUntil(this.#dependencies.ctx.clusterMs), periodsById: {} })
  }

  /** Returns what a metrics server would have from its last scrape. Real containers have no past to read. */
  *collectScraped(): Flow<NodeUsage> {
    const { ctx, resolutionMs, runtimes, workers } = this.#dependencies
    if (resolutionMs === 0 || runtimes.defaultRuntime.cpu === undefined) return yield* this.collect()
    this.#phaseMs ??= 1000 * Math.floor((ctx.random() * resolutionMs) / 1000)
    const scrapedMs = ctx.clusterMs - ((ctx.clusterMs - this.#phaseMs) % resolutionMs)
    const periodsById: Record<string, UsagePeriod> = {}
    const periodsByPod = new Map<string | undefined, UsagePeriod | undefined>()
    for (const worker of workers.values()) {
      const periods = runsOf(worker)
        .filter(({ phase }) => phase === 'running')
        .map(run => {
          const samples = this.#samples.getOrInsertComputed(run, () => new UsageSamples(run.startedAtMs, ctx.random))
          const period = samples.periodAt(scrapedMs, resolutionMs)
          if (period !== undefined) periodsById[run.id] = period
          return period
        })
      periodsByPod.set(worker.pod.metadata.uid, oldestOf(periods))
    }
    const usage = yield* this.#collect(this.#meter, { period: periodUntil(scrapedMs), periodsById })
    const pods = usage.pods.flatMap(pod => {
      const period = periodsByPod.get(pod.uid)
      return period === undefined ? [] : { ...pod, atMs: period.untilMs, windowMs: period.untilMs - period.fromMs }
    })
    return { ...usage, atMs: scrapedMs, pods }
  }

  *#collect(meter: UsageMeter, query: UsageQuery | undefined): Flow<NodeUsage> {
    const { ctx, workers, runtimes, evictor } = this.#dependencies
    const pods = [...workers.values()]
    const idsOf = (worker: PodWorker): string[] => runsOf(worker).map(({ id }) => id)
    const programs = yield* runtimes.gather(pods, idsOf, (runtime, ids) => runtime.measureUsage(ids))
    const cores = pods.find(({ runtime }) => runtime.cpu !== undefined)?.runtime.cpu
    const cpu = query && cores && (yield* cores.measure(query))
    const usage = meter.sample(pods, { programs, cpu }, ctx.clusterMs)
    const { memory, disk } = evictor.externalUsage
    return { ...usage, memoryBytes: usage.memoryBytes + memory, otherDiskBytes: disk }
  }
}

const periodUntil = (untilMs: number): UsagePeriod => ({ fromMs: untilMs - usageWindowMs, untilMs })

/** A pod has metrics only if all of its containers do. */
function oldestOf(periods: readonly (UsagePeriod | undefined)[]): UsagePeriod | undefined {
  const known = periods.filter(period => period !== undefined)
  return known.length < periods.length ? undefined : known.sort((a, b) => a.untilMs - b.untilMs)[0]
}

const runsOf = (worker: PodWorker): ContainerRun[] =>
  containersOf(worker.pod).flatMap(({ name }) => worker.view(name)?.run ?? [])
