// The temporary clusters of the standard scenarios. A cluster of stand-ins is reset and used again, because a new one
// takes seconds of CPU time from the calls that are being measured. Real containers can leave files on their nodes, so
// they always get a new cluster.

import { ResourcePool } from '../../../runtime/pool/index.js'
import type { Experiment } from '../experiment/index.js'
import type { TargetCluster } from './target-cluster.js'

export interface PoolOptions {
  readonly signal: AbortSignal
  startCluster(experiment: Experiment, signal: AbortSignal): Promise<TargetCluster>
}

export class ClusterPool {
  readonly #options: PoolOptions
  readonly #clusters = new ResourcePool<TargetCluster>()
  #kept: TargetCluster | undefined

  constructor(options: PoolOptions) {
    this.#options = options
  }

  /** Leaves the cluster as it is, if the user asked for that and it is the first. */
  offerToKeep(target: TargetCluster): void {
    if (target.keep !== undefined) this.#kept ??= target
  }

  /** Starts a cluster for each experiment ahead of time. */
  async fill(experiments: readonly Experiment[]): Promise<void> {
    const results = await Promise.allSettled(experiments.map(experiment => this.#take(experiment)))
    for (const result of results)
      if (result.status === 'fulfilled') await this.#clusters.release(result.value, { isReusable: true })
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async use<R>(experiment: Experiment, work: (target: TargetCluster) => Promise<R>): Promise<R> {
    const target = await this.#take(experiment)
    try {
      return await work(target)
    } finally {
      const isReset =
        target !== this.#kept && isReusable(experiment) && !this.#options.signal.aborted && (await reset(target))
      if (target !== this.#kept) await this.#clusters.release(target, { isReusable: isReset })
    }
  }

  async stop(): Promise<void> {
    await this.#clusters.stop()
    await (this.#options.signal.aborted ? this.#kept?.stop() : this.#kept?.keep?.())
  }

  #take(experiment: Experiment): Promise<TargetCluster> {
    return this.#clusters.take(() => this.#start(experiment), JSON.stringify(experiment.cluster))
  }

  async #start(experiment: Experiment): Promise<TargetCluster> {
    // Each cluster listens to its signal, and Node warns about more than ten listeners.
    const target = await this.#options.startCluster(experiment, AbortSignal.any([this.#options.signal]))
    if (isReusable(experiment))
      await target.call({ method: 'remember', params: {} }).catch(async error => {
        await target.stop()
        throw error
      })
    return target
  }
}

const isReusable = ({ cluster }: Experiment): boolean => cluster?.runtime !== 'runc'
const reset = (target: TargetCluster): Promise<boolean> =>
  target.call({ method: 'reset', params: { faults: true } }).then(
    () => true,
    () => false
  )
