// Executes runs in parallel, each on its own cluster, most urgent first. Clusters are started on demand.
//
// A run that fails because of kabuki is repeated on a new cluster, and fewer run in parallel if the machine is overloaded.

import { availableParallelism } from 'node:os'
import { Rights, type RightsReport } from '../analysis/index.js'
import { ExploreError } from './explore-error.js'
import type { SearchOptions } from './options.js'
import { isCausedByLoad, overloadText, ownFailure } from './overload.js'
import type { RunSpec } from './run-record.js'
import { type RunResult, Worker } from './worker.js'

export type Urgency = 'first' | 'in-turn' | 'last'

interface Job {
  /** Called when the job starts, so that the spec reflects everything learned by then. */
  spec(): RunSpec
  readonly signal: AbortSignal
  failures: number
  resolve(result: RunResult): void
  reject(error: unknown): void
}

const failuresMax = 4
const longWaitMs = 10_000
/** Runs that skip their waits are CPU-bound, so fewer of them share a core. Each extra cluster also costs a start and a warm-up. */
const clockJobsPerCore = 2

export class Pool {
  size: number
  /**
   * The number of extra runs allowed while most runs are waiting for the operator's timers. A new cluster starts
   * slowly, so it only pays off during such long waits.
   */
  spare: number
  notice: (text: string) => void = () => undefined
  #options: SearchOptions
  readonly #queues: Record<Urgency, Job[]> = { first: [], 'in-turn': [], last: [] }
  readonly #idle: Worker[] = []
  readonly #working = new Set<Promise<void>>()
  readonly #rights = new Rights()
  #hasRun = false
  #retries = 0
  #patient = 0
  #roles: Worker['operator']['roles']

  constructor(options: SearchOptions, size: number, spare = 0) {
    this.#options = options
    this.size = size
    this.spare = spare
  }

  /** Undefined if the operator runs as an administrator. */
  get rights(): RightsReport | undefined {
    return this.#roles && this.#rights.report(this.#roles)
  }

  /** If the signal is aborted, this rejects only when the job's turn comes. */
  run(spec: () => RunSpec, urgency: Urgency, signal: AbortSignal): Promise<RunResult> {
    return new Promise((resolve, reject) => {
      this.#queues[urgency].push({ spec, signal, failures: 0, resolve, reject })
      this.#hire()
    })
  }

  /** Call this only after all runs have finished or been aborted. */
  async stop(): Promise<void> {
    while (this.#working.size > 0) await Promise.all(this.#working)
    await Promise.all(this.#idle.splice(0).map(worker => worker.stop()))
  }

  get inCluster(): boolean {
    return this.#options.program?.inCluster === true
  }

  /**
   * Switches between in-cluster login and kubeconfig login, and replaces the clusters if the mode changes. As with
   * `stop`, no run may be active.
   */
  async logIn(inCluster: boolean): Promise<void> {
    if (inCluster === this.inCluster) return
    await this.stop()
    this.#options = { ...this.#options, program: { ...this.#options.program, inCluster } }
    this.#hasRun = false
  }

  get #vacancies(): number {
    return this.size + Math.min(this.spare, Math.max(0, this.#patient - (this.size >> 1))) - this.#working.size
  }

  #hire(): void {
    const job = this.#vacancies > 0 ? this.#next() : undefined
    if (job === undefined) return
    const working: Promise<void> = this.#work(job, () => this.#working.delete(working))
    this.#working.add(working)
  }

  async #work(first: Job, leave: () => void): Promise<void> {
    let worker = this.#idle.pop()
    for (let job: Job | undefined = first; job !== undefined; job = this.#vacancies < 0 ? undefined : this.#next()) {
      await Promise.resolve() // Yield, so that `#hire` adds this task to `#working` before the task can finish.
      try {
        job.signal.throwIfAborted()
        worker ??= await Worker.start(this.#options)
        job.resolve(await this.#runOn(worker, job))
      } catch (error) {
        // After an internal failure, the cluster's state is unknown.
        if (worker !== undefined && !job.signal.aborted) worker.isSpent = true
        this.#failed(job, error)
      }
      if (worker?.isSpent !== true) continue
      await worker.stop()
      worker = undefined
    }
    if (worker !== undefined) this.#idle.push(worker)
    leave()
  }

  /** Retries or rejects a failed job. An unrecognized error is blamed on the input only if no run with that input has succeeded yet. */
  #failed(job: Job, error: unknown): void {
    const isFinal = job.signal.aborted || error instanceof ExploreError
    const isOwn = !isFinal && isCausedByLoad(error)
    if (isFinal || !(isOwn || this.#hasRun)) job.reject(error)
    else if (++job.failures >= failuresMax) job.reject(isOwn ? ownFailure(error, job.failures) : error)
    else {
      const overload = overloadText()
      if (overload !== undefined) {
        this.size = Math.ceil(this.size * 0.75)
        this.spare = 0
      }
      if (isOwn && this.#retries++ === 0) this.notice(`A run is repeated because kabuki's own cluster failed. ${overload ?? ''}`.trim())
      this.#queues.first.push(job)
    }
  }

  async #runOn(worker: Worker, job: Job): Promise<RunResult> {
    const spec = job.spec()
    const patient = spec.patienceMs >= longWaitMs && (spec.plan ?? spec.route) !== undefined ? 1 : 0
    this.#patient += patient
    this.#hire()
    const result = await worker.run(spec, job.signal).finally(() => {
      this.#patient -= patient
    })
    this.#hasRun = true
    if (result.run.followsClock && this.#options.jobs === undefined) {
      this.size = Math.min(this.size, clockJobsPerCore * availableParallelism())
      this.spare = 0
    }
    this.#roles = worker.operator.roles
    if (this.#roles !== undefined) this.#rights.add(result.asked, result.run.fired && result.run.plan?.id)
    return result
  }

  #next(): Job | undefined {
    return this.#queues.first.shift() ?? this.#queues['in-turn'].shift() ?? this.#queues.last.shift()
  }
}
