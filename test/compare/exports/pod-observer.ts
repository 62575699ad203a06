// Follows the pods of a cluster, the same way on upstream and in kabuki.

import { isDeepStrictEqual } from 'node:util'

export interface Outcome {
  /** The number of each workload's Ready pods, before the fault and at the end. */
  readonly before: Record<string, number>
  readonly after: Record<string, number>
  /** The workloads whose Ready pods have not stayed the same ones. */
  readonly changed: string[]
  /** The time from the fault until a pod last became Ready or stopped being so. */
  readonly lastChangeS: number
}

/** A loss is watched for this long. It covers the node's grace period, the pods' tolerations and their starts. */
export const lossWatchS = 540
/** The drain of each node may take this long, and the cluster is watched for a while after the last. */
export const drainTimeoutS = 60
export const afterDrainS = 90

export const isServing = ({ metadata, status }): boolean =>
  metadata.deletionTimestamp === undefined &&
  status.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True') === true

type ReadyPods = Map<string, Set<string>>

function readyPodsOf(pods: readonly any[]): ReadyPods {
  const byWorkload = Map.groupBy(pods.filter(isServing), ({ metadata }) => metadata.labels.app)
  return new Map([...byWorkload].map(([name, own]) => [name, new Set(own.map(({ metadata }) => metadata.uid))]))
}

const countsOf = (ready: ReadyPods): Record<string, number> =>
  Object.fromEntries([...ready.keys()].sort().map(name => [name, ready.get(name).size]))

export class PodObserver {
  readonly #before: ReadyPods
  readonly #changed = new Set<string>()
  #latest: ReadyPods
  #lastChangeS = 0

  constructor(pods: readonly any[]) {
    this.#before = readyPodsOf(pods)
    this.#latest = this.#before
  }

  observe(pods: readonly any[], sinceFaultS: number): void {
    const ready = readyPodsOf(pods)
    for (const name of new Set([...ready.keys(), ...this.#latest.keys()])) {
      if (isDeepStrictEqual(ready.get(name), this.#latest.get(name))) continue
      this.#changed.add(name)
      this.#lastChangeS = Math.round(sinceFaultS)
    }
    this.#latest = ready
  }

  get outcome(): Outcome {
    return {
      before: countsOf(this.#before),
      after: countsOf(this.#latest),
      changed: [...this.#changed].sort(),
      lastChangeS: this.#lastChangeS
    }
  }
}
