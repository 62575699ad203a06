// A worker is one cluster with the operator installed, and executes one run at a time. Between runs the order is kill,
// reset, start, because an operator that survives a reset keeps creating children.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import {
  type ClusterProcess,
  type Program,
  type RunningCluster,
  type StartOptions,
  startClusterIn
} from '../../index.js'
import { type RecordedRun, secondStorageClass } from '../analysis/index.js'
import { type Baseline, ClusterRecorder, fetchBaseline } from './cluster-recorder.js'
import { type CoverageCollector, coverageEnv } from './coverage/coverage-collector.js'
import { faultRunners } from './inject-planned-faults.js'
import type { SearchOptions } from './options-progress-and-result.js'
import type { RunSpec } from './run-recorder.js'
import { type RunEnvironment, StepRunner } from './single-run-driver.js'

export interface WorkerOptions extends SearchOptions {
  readonly coverage?: CoverageCollector
}

export interface RunResult {
  readonly run: RecordedRun
  /** All of the operator's requests, including reads. */
  readonly operatorRequests: readonly HistoryEntry[]
  readonly lateWrites: number
  /**
   * The TCP ports that the operator listened on at the end, and that a second process could not use. It is empty for a
   * run with a plan.
   */
  readonly fixedPorts: readonly number[]
}

/** Pods take a moment to start and to end, as real ones do. That costs no real time, since `settled()` skips it. */
const clusterDefaults: StartOptions = {
  runtime: 'simulated',
  loopbackPods: true,
  threads: 'one',
  nodeThreads: 'one',
  podDelayMs: 2_000
}

/** The simulated runtime would not run the user's images. */
const defaultsWithImages: StartOptions = { ...clusterDefaults, runtime: 'stand-in', unknownImages: 'simulate' }

/** A user's function may kill or pause a component, and other cluster options may rely on worker threads. */
export const canUseMainThread = ({
  setup,
  steps,
  cluster = {}
}: Pick<SearchOptions, 'setup' | 'steps' | 'cluster'>): boolean =>
  setup === undefined &&
  steps.every(step => 'objects' in step) &&
  Object.keys(cluster).every(name => ['nodes', 'kubernetesVersion'].includes(name))

/** A user who names a runtime, or wants unknown images to fail, gets the behaviour of any other cluster. */
export const hasMocks = ({ cluster = {} }: Pick<SearchOptions, 'cluster'>): boolean =>
  Boolean(cluster.images?.length) && cluster.runtime === undefined && cluster.unknownImages !== 'fail'

export class ExploreWorker implements RunEnvironment {
  readonly cluster: RunningCluster
  readonly process: ClusterProcess
  readonly operator: Program
  readonly options: WorkerOptions
  /** Set if the cluster must not be reused, because a user's step is still running or the run failed. */
  needsReplacement = false
  readonly #baseline: Baseline
  #runner: StepRunner | undefined
  #standby: Program | undefined
  #oldVersion: Program | undefined

  private constructor(
    cluster: RunningCluster,
    process: ClusterProcess,
    operator: Program,
    options: WorkerOptions,
    baseline: Baseline
  ) {
    this.cluster = cluster
    this.process = process
    this.operator = operator
    this.options = options
    this.#baseline = baseline
  }

  static async start(options: WorkerOptions, process: ClusterProcess): Promise<ExploreWorker> {
    const hasImages = Boolean(options.cluster?.images?.length)
    const runsMocks = hasMocks(options)
    const startOptions = { ...(hasImages ? defaultsWithImages : clusterDefaults), ...options.cluster }
    const cluster = await startClusterIn(process, startOptions, {
      usesMainThread: options.usesMainThread === true,
      runsMocks
    })
    try {
      // Real containers can run the commands, so they need no canned responses.
      if (options.cluster?.runtime !== 'runc') await cluster.answerExec([{}])
      await relaxClusterLimits(cluster, (options.cluster?.nodes ?? options.cluster?.pools) === undefined)
      await addSecondStorageClass(cluster)
      const operator: Program = await cluster.run(options.command, {
        ...options.program,
        ...clockOptions(options),
        env: { ...options.program?.env, ...coverageEnv },
        onExit: () => options.coverage?.collect(operator.dir),
        start: false
      })
      await options.setup?.(cluster)
      await cluster.settled()
      await cluster.remember()
      return new ExploreWorker(cluster, process, operator, options, await fetchBaseline(cluster))
    } catch (error) {
      await cluster.stop()
      throw error
    }
  }

  async standby(): Promise<Program> {
    this.#standby ??= await this.operator.replica({
      start: false,
      onExit: () => this.#standby && this.options.coverage?.collect(this.#standby.dir)
    })
    return this.#standby
  }

  async oldVersion(): Promise<Program> {
    this.#oldVersion ??= await this.operator.replica({
      start: false,
      command: this.options.upgradeFrom as readonly string[]
    })
    return this.#oldVersion
  }

  /** Continues the previous run, unless `endRun` has been called since. */
  async run(spec: RunSpec, signal: AbortSignal): Promise<RunResult> {
    await this.#runner?.continueWith(spec)
    const runner = this.#runner ?? (await this.#beginRun(spec, signal))
    this.#runner = runner
    await runSteps(runner, spec).finally(() => {
      this.needsReplacement = runner.record.isApplying
    })
    const fixedPorts = (spec.plan ?? spec.route) === undefined ? this.operator.fixedPorts() : []
    const operatorRequests = runner.recorder.takeRequests().filter(({ user }) => user !== this.#oldVersion?.user)
    return { run: runner.run, operatorRequests, lateWrites: runner.lateWrites, fixedPorts }
  }

  async endRun(): Promise<void> {
    this.#runner = undefined
    // The old version is other code, so it is not measured.
    await Promise.all([this.operator, this.#standby].map(program => program && this.options.coverage?.stop(program)))
    await Promise.all([this.operator.kill(), this.#standby?.kill(), this.#oldVersion?.kill()])
  }

  async #beginRun(spec: RunSpec, signal: AbortSignal): Promise<StepRunner> {
    const since = await this.cluster.reset({ clock: true, faults: true })
    const recorder = new ClusterRecorder(this.cluster, this.operator.group, this.#baseline, since, this.options.always)
    const runner = new StepRunner(this, recorder, spec, signal)
    await runner.delayWriteResponses()
    return runner
  }

  stop(): Promise<void> {
    return this.cluster.stop()
  }
}

/** Real containers keep real time, so skipping time would use up their probes and grace periods. */
function clockOptions({ cluster, program }: SearchOptions): { readonly clock?: false } {
  if (cluster?.runtime !== 'runc') return {}
  if (program?.clock)
    throw new Error("real containers cannot follow the cluster's clock: omit --clock or --runtime runc")
  return { clock: false }
}

/** Samples are written for real clusters, so their volumes must be expandable and their pods must fit. */
async function relaxClusterLimits(cluster: RunningCluster, mayReplaceNode: boolean): Promise<void> {
  await cluster.client.patch({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'standard' },
    allowVolumeExpansion: true
  })
  if (!mayReplaceNode) return
  await cluster.nodes.add({ capacity: { cpu: '1000', memory: '4Ti', pods: 250 } })
  await cluster.nodes.remove('worker-1')
}

async function addSecondStorageClass({ client }: RunningCluster): Promise<void> {
  const standard = await client.read({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'standard' }
  })
  await client.create({ ...standard, metadata: { name: secondStorageClass } })
}

async function runSteps(runner: StepRunner, { plan }: RunSpec): Promise<void> {
  // An upgrade runs the earlier steps itself.
  while (plan?.kind !== 'upgrade' && runner.next !== undefined && runner.next !== plan?.step) await runner.runStep()
  if (plan === undefined || runner.next === undefined) return
  await faultRunners[plan.kind](runner, plan)
  if (runner.record.fired === undefined || plan.lastStep === undefined) return
  while (runner.next !== undefined && !runner.revisions.has(plan.lastStep)) await runner.runStep()
}
