// Executes runs in parallel, each on its own cluster, most urgent first. Clusters are started on demand.
//
// A run that fails because of kabuki is repeated on a new cluster, and fewer run in parallel if the machine is
// overloaded.

import { availableParallelism } from 'node:os'
import { detectOverload } from '../../../runtime/platform/index.js'
import { ResourcePool } from '../../../runtime/pool/index.js'
import { sustainedLoadOptions } from '../../../runtime/threads/index.js'
import { ClusterProcess } from '../../index.js'
import { type PermissionReport, PermissionTracker, type RecordedRun } from '../analysis/index.js'
import { ExploreError } from './explore-error.js'
import { internalFailureError, isCausedByLoad, rootCauseOf } from './internal-failures.js'
import { ExploreWorker, type RunResult } from './operator-test-cluster.js'
import type { SearchOptions } from './options-progress-and-result.js'
import type { RunSpec } from './run-recorder.js'

export type JobPriority = 'first' | 'in-turn' | 'last'

/**
 * Returns undefined if a job cannot begin where this run ended. Otherwise, the job with the lowest cost continues the
 * run.
 */
export type ContinuationCost = (run: RecordedRun) => number | undefined

interface Job {
  /** Called when the job starts, so that the spec reflects everything learned by then. */
  spec(): RunSpec
  readonly signal: AbortSignal
  readonly costAfter: ContinuationCost | undefined
  failures: number
  resolve(result: RunResult): void
  reject(error: unknown): void
}

const failuresMax = 4
/** A run's record grows with each plan that continues it. */
const plansPerRunMax = 20
const longWaitMs = 10_000
/**
 * Runs that skip their waits are CPU-bound, so fewer of them share a core. Each extra cluster also costs a start and a
 * warm-up.
 */
const clockJobsPerCore = 2
const clustersPerProcessMax = 4

/**
 * Clusters share a process, because V8 then optimizes their code only once. They take about half of the CPU time, so
 * one thread can serve the jobs of two cores.
 */
export const clustersPerProcess = (jobs: number, cores: number): number =>
  Math.min(clustersPerProcessMax, Math.ceil((2 * jobs) / cores))

export class ClusterPool {
  size: number
  /**
   * The number of extra runs allowed while most runs are waiting for the operator's timers. A new cluster starts
   * slowly, so it only pays off during such long waits.
   */
  spare: number
  /** Whether two copies of the operator are known to conflict. */
  isSerial = false
  notice: (text: string) => void = () => undefined
  #options: SearchOptions
  readonly #queues: Record<JobPriority, Job[]> = { first: [], 'in-turn': [], last: [] }
  readonly #workers = new ResourcePool<ExploreWorker>()
  readonly #working = new Set<Promise<void>>()
  readonly #permissions = new PermissionTracker()
  #processes: ClusterProcess[] = []
  #hasRun = false
  #retries = 0
  #longWaitingRuns = 0
  #roles: ExploreWorker['operator']['roles']

  constructor(options: SearchOptions, size: number, spare = 0) {
    this.#options = options
    this.size = size
    this.spare = spare
  }

  /** Undefined if the operator runs as an administrator. */
  get rights(): PermissionReport | undefined {
    return this.#roles && this.#permissions.report(this.#roles)
  }

  /**
   * Queues a run. If the signal is aborted while the run is queued, the promise rejects only when the run leaves the
   * queue.
   */
  run(
    spec: () => RunSpec,
    priority: JobPriority,
    signal: AbortSignal,
    costAfter?: ContinuationCost
  ): Promise<RunResult> {
    return new Promise((resolve, reject) => {
      this.#queues[priority].push({ spec, signal, costAfter, failures: 0, resolve, reject })
      this.#startNextJob()
    })
  }

  runSerially(reason: string): void {
    this.isSerial = true
    this.size = 1
    this.spare = 0
    this.notice(
      `${reason}, so runs cannot overlap. To run them in parallel, replace the port number in its command with {port}.`
    )
  }

  /** Call this only after all runs have finished or been aborted. */
  async stop(): Promise<void> {
    while (this.#working.size > 0) await Promise.all(this.#working)
    await this.#workers.stop()
  }

  get inCluster(): boolean {
    return this.#options.program?.inCluster === true
  }

  /**
   * Switches between in-cluster login and kubeconfig login, and replaces the clusters if the mode changes. As with
   * `stop`, no run may be active.
   */
  async setInClusterLogin(inCluster: boolean): Promise<void> {
    if (inCluster === this.inCluster) return
    await this.stop()
    this.#options = { ...this.#options, program: { ...this.#options.program, inCluster } }
    this.#hasRun = false
  }

  get #freeSlots(): number {
    return this.size + Math.min(this.spare, Math.max(0, this.#longWaitingRuns - (this.size >> 1))) - this.#working.size
  }

  #startNextJob(): void {
    const job = this.#freeSlots > 0 ? this.#next() : undefined
    if (job === undefined) return
    const working: Promise<void> = this.#work(job, () => this.#working.delete(working))
    this.#working.add(working)
  }

  async #work(first: Job, onExit: () => void): Promise<void> {
    for (let job: Job | undefined = first; job !== undefined; job = this.#freeSlots < 0 ? undefined : this.#next()) {
      await Promise.resolve() // Yield, so that `#startNextJob` adds this task to `#working` before the task can finish.
      let worker: ExploreWorker | undefined
      try {
        job.signal.throwIfAborted()
        worker = await this.#workers.take(() => this.#startWorker())
        await this.#runChain(worker, job)
      } catch (error) {
        this.#handleFailure(job, error)
      }
      if (worker !== undefined) await this.#workers.release(worker, { isReusable: !worker.needsReplacement })
    }
    onExit()
  }

  #startWorker(): Promise<ExploreWorker> {
    const limit = this.#options.usesMainThread ? clustersPerProcess(this.size, availableParallelism()) : 1
    this.#processes = this.#processes.filter(({ isRetired }) => !isRetired)
    const chosen = this.#processes.find(({ clusters }) => clusters < limit) ?? new ClusterProcess(sustainedLoadOptions)
    if (chosen.clusters === 0) this.#processes.push(chosen)
    if (this.#options.usesMainThread) chosen.killWhenHung()
    return ExploreWorker.start(this.#options, chosen).catch(error => Promise.reject(chosen.failure ?? error))
  }

  /** Runs the job, and then the queued jobs that can continue its run. */
  async #runChain(worker: ExploreWorker, job: Job, length = 1): Promise<void> {
    let next: Job | undefined
    try {
      const result = await this.#runOn(worker, job)
      if (length < plansPerRunMax && !worker.needsReplacement) next = this.#takeContinuation(job.signal, result.run)
      if (next === undefined) await worker.endRun()
      job.resolve(result)
    } catch (error) {
      await worker.endRun()
      // After an internal failure, the cluster's state is unknown.
      if (!job.signal.aborted) worker.needsReplacement = true
      this.#handleFailure(job, worker.process.failure ?? error)
    }
    if (next !== undefined) await this.#runChain(worker, next, length + 1)
  }

  /** A continuation is cheap, so it goes ahead of a few urgent jobs. */
  #takeContinuation(signal: AbortSignal, run: RecordedRun): Job | undefined {
    if (signal.aborted || this.#freeSlots < 0 || this.#queues.first.length > this.size) return undefined
    const queue = this.#queues['in-turn']
    const costs = queue.map(
      job => (job.signal === signal ? job.costAfter?.(run) : undefined) ?? Number.POSITIVE_INFINITY
    )
    const lowest = costs.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY)
    return Number.isFinite(lowest) ? queue.splice(costs.indexOf(lowest), 1)[0] : undefined
  }

  /**
   * Retries or rejects a failed job. An unrecognized error is blamed on the input only if no run with that input has
   * succeeded yet.
   */
  #handleFailure(job: Job, error: unknown): void {
    const isFinal = job.signal.aborted || error instanceof ExploreError
    const isInternal = !isFinal && isCausedByLoad(error)
    if (isFinal || !(isInternal || this.#hasRun)) job.reject(error)
    else if (++job.failures >= failuresMax) job.reject(isInternal ? internalFailureError(error, job.failures) : error)
    else {
      const overload = detectOverload()
      if (overload !== undefined) {
        this.size = Math.ceil(this.size * 0.75)
        this.spare = 0
      }
      if (isInternal && this.#retries++ === 0)
        this.notice(
          `A run is repeated because kabuki's own cluster failed: ${(rootCauseOf(error) as Error).message}. ${overload ?? ''}`.trim()
        )
      this.#queues.first.push(job)
    }
  }

  async #runOn(worker: ExploreWorker, job: Job): Promise<RunResult> {
    const spec = job.spec()
    const longWaits = spec.patienceMs >= longWaitMs && (spec.plan ?? spec.route) !== undefined ? 1 : 0
    this.#longWaitingRuns += longWaits
    this.#startNextJob()
    const result = await worker.run(spec, job.signal).finally(() => {
      this.#longWaitingRuns -= longWaits
    })
    this.#hasRun = true
    if (result.run.followsClock && this.#options.jobs === undefined) {
      this.size = Math.min(this.size, clockJobsPerCore * availableParallelism())
      this.spare = 0
    }
    this.#roles = worker.operator.roles
    if (this.#roles !== undefined)
      this.#permissions.add(result.operatorRequests, result.run.fired && result.run.plan?.id)
    return result
  }

  #next(): Job | undefined {
    return this.#queues.first.shift() ?? this.#queues['in-turn'].shift() ?? this.#queues.last.shift()
  }
}
