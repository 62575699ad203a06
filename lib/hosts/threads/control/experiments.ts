// Runs the experiments that the dashboard starts, one at a time. They run in the main thread, so they finish and heal
// their faults even if the browser tab is closed or the dashboard's server dies.

import { defaultClusterConfig } from '../../../kubernetes/topology/index.js'
import {
  adaptToSharedCluster,
  type ExperimentProgress,
  type ExperimentReport,
  readSubmittedExperiment,
  rejectedReport,
  seedDefault
} from '../../../tools/chaos/experiment/index.js'
import { runOnThreads } from '../../../tools/chaos/runner/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { advanceClockInSteps } from './advance-clock.js'

type Control = (method: string, params: object) => Promise<unknown>

export class ExperimentRunner {
  readonly #cluster: ClusterInfo
  readonly #control: Control
  /** Progress of the running experiment, or of the last one. */
  progress: ExperimentProgress | undefined
  #stopping = new AbortController()

  constructor(cluster: ClusterInfo & { readonly ended: Promise<void> }, control: Control) {
    this.#cluster = cluster
    // Once the cluster is stopping, the experiment fails at its next control request, so that it does not keep the
    // process alive.
    this.#control = (method, params) =>
      cluster.isStopping ? Promise.reject(new Error('the cluster is being stopped')) : control(method, params)
    void cluster.ended.then(() => this.stop())
  }

  /** Throws if the experiment is invalid or cannot run now. */
  start(input: unknown): void {
    const { config, topology } = this.#cluster
    if (this.progress !== undefined && this.progress.report === undefined)
      throw new Error(`${this.progress.file} is still running: wait for its verdict, or stop it`)
    const parsed = readSubmittedExperiment(input)
    if (config.runtime === 'runc')
      throw new Error(
        'a cluster with real containers cannot reach its own API from inside: use `kabuki chaos run FILE`, or the simulator'
      )
    const nodes = topology.machines.filter(({ children }) => children.some(({ actor }) => actor === 'kubelet')).length
    const experiment = adaptToSharedCluster(parsed, { ...config, nodes }, defaultClusterConfig)
    const { file, seed = seedDefault } = experiment
    this.#stopping = new AbortController()
    this.progress = { file, doing: 'preparing', checks: [] }
    const { signal } = this.#stopping
    const control = this.#control
    const end = (report: ExperimentReport): void => {
      this.progress = { file, doing: '', checks: report.checks, report }
    }
    runOnThreads(experiment, {
      ...{ seed, signal, control },
      advanceClock: byMs =>
        advanceClockInSteps(
          params => control('clock', params),
          byMs,
          () => !signal.aborted
        ),
      onProgress: (doing, checks) => {
        this.progress = { file, doing, checks }
      }
    }).then(end, (error: Error) => end(rejectedReport({ file, host: 'threads', seed }, error.message)))
  }

  /** Stops the experiment, which heals its faults and ends without a verdict. */
  stop(): void {
    this.#stopping.abort()
  }
}
