// Collects the resource usage of a node from its container runtimes, and adds the simulated usage from
// `Evictor.exhaust`.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ClientContext, type NodeUsage, usageWindowMs } from '../../client/index.js'
import type { UsagePeriod } from '../container-runtime-interface.js'
import { containersOf } from '../container-state-snapshot.js'
import type { Evictor } from '../eviction/evictor.js'
import type { PodWorker } from '../pods/worker.js'
import type { PodWorkers } from '../pods/workers.js'
import { ageMsMin, UsageMeter } from './container-resource-usage.js'
import type { NodeRuntimes } from './runtime-selection.js'

interface UsageCollectorDependencies {
  readonly ctx: ClientContext
  readonly workers: PodWorkers
  readonly runtimes: NodeRuntimes
  readonly evictor: Evictor
  /** How often the metrics server scrapes. With 0, it has the present usage. */
  readonly resolutionMs: number
}

/**
 * cAdvisor samples a container every 10 to 20 s, and some scrapes find no new sample. With this age, a step of load and
 * a new pod show about as late as they do upstream (`npm run compare -- load --only calibration`).
 */
const sampleAgeMs = 10_000

export class UsageCollector {
  readonly #dependencies: UsageCollectorDependencies
  readonly #meter = new UsageMeter()
  /** The nodes' samples are not taken at the same time. */
  readonly #phaseMs: number

  constructor(dependencies: UsageCollectorDependencies) {
    this.#dependencies = dependencies
    this.#phaseMs = dependencies.ctx.clusterMs
  }

  /** Leaves out the CPU time of calls, which evictions do not depend on. */
  collectMemoryAndDisk(): Flow<NodeUsage> {
    return this.#collect(new UsageMeter(), periodUntil(this.#dependencies.ctx.clusterMs), false)
  }

  collect(): Flow<NodeUsage> {
    return this.#collect(this.#meter, periodUntil(this.#dependencies.ctx.clusterMs), true)
  }

  /** Returns what a metrics server would have from its last scrape. Real containers have no past to read. */
  *collectScraped(): Flow<NodeUsage> {
    const { ctx, resolutionMs, runtimes } = this.#dependencies
    if (resolutionMs === 0 || runtimes.defaultRuntime.cpu === undefined) return yield* this.collect()
    const scrapedMs = this.#phaseMs + Math.floor((ctx.clusterMs - this.#phaseMs) / resolutionMs) * resolutionMs
    const sampledMs = Math.floor((scrapedMs - sampleAgeMs) / 1000) * 1000
    const usage = yield* this.#collect(this.#meter, periodUntil(sampledMs), true)
    const isMeasured = ({ startedAtMs }: { readonly startedAtMs: number }): boolean =>
      startedAtMs + ageMsMin <= sampledMs
    return { ...usage, pods: usage.pods.filter(({ containers }) => containers.every(isMeasured)) }
  }

  *#collect(meter: UsageMeter, period: UsagePeriod, hasCalls: boolean): Flow<NodeUsage> {
    const { ctx, workers, runtimes, evictor } = this.#dependencies
    const pods = [...workers.values()]
    const programs = yield* runtimes.gather(pods, containerIdsOf, (runtime, ids) => runtime.measureUsage(ids))
    const cores = hasCalls ? pods.find(({ runtime }) => runtime.cpu !== undefined)?.runtime.cpu : undefined
    const cpu = cores && (yield* cores.measure(period))
    const usage = meter.sample(pods, { programs, cpu, period }, ctx.clusterMs)
    const { memory, disk } = evictor.externalUsage
    return { ...usage, memoryBytes: usage.memoryBytes + memory, otherDiskBytes: disk }
  }
}

const periodUntil = (untilMs: number): UsagePeriod => ({ fromMs: untilMs - usageWindowMs, untilMs })

const containerIdsOf = (worker: PodWorker): readonly string[] =>
  containersOf(worker.pod).flatMap(({ name }) => worker.view(name)?.run?.id ?? [])
