// Empties a cordoned node at the pace of `kubectl drain --ignore-daemonsets --delete-emptydir-data --force`, which
// handles all pods in parallel (kubectl's pkg/drain/drain.go).
//
// kubectl gives up after an error other than 429, and overlooks pods that arrive meanwhile. This step goes on until the
// node is empty or its time is over, as someone does who repeats the command.

import { type ApiError, TokenBucket } from '../../../kubernetes/client/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { isBeingDeleted, isDrained } from '../../../kubernetes/object/index.js'
import { isOfWorkloads } from '../diagnosis/index.js'
import { describeApiError, type ExperimentApiClient, selectAll } from './api-client.js'
import { type ExperimentHost, runConcurrently, runUntil, sleep, type Task } from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import type { ActionStep } from './experiment.js'

type DrainStep = Extract<ActionStep, { verb: 'drain' }>

/** It lets an observer of the run narrow a drain, end it early, and look at the cluster when it has failed. */
export interface DrainGuard {
  isEvicted(pod: Pod): boolean
  isHopeless(): boolean
  onFailure(): Task<void>
}

/** This is client-go's default. It applies to each API group, so evictions and reads do not share it. */
const rateLimit = { qps: 5, burst: 10 }
const evictionRetryMs = 5_000
const pollMs = 1_000

const retryMsAfter = ({ status }: ApiError): number =>
  1_000 * (status.details?.retryAfterSeconds ?? 0) || evictionRetryMs

export class Drain {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #step: DrainStep
  readonly #guard: DrainGuard | undefined
  readonly #evictions = new TokenBucket(rateLimit)
  readonly #reads = new TokenBucket(rateLimit)
  /** The last error of each pod's eviction, by the pod's UID. */
  readonly #errors = new Map<unknown, string>()

  constructor(host: ExperimentHost, client: ExperimentApiClient, step: DrainStep, guard?: DrainGuard) {
    this.#guard = guard
    this.#host = host
    this.#client = client
    this.#step = step
  }

  *run(isLate: () => boolean): Task<ConditionResult> {
    const result = yield* this.#empty(() => isLate() || this.#guard?.isHopeless() === true)
    if (!result.holds) yield* this.#guard?.onFailure() ?? []
    return result
  }

  *#empty(isOver: () => boolean): Task<ConditionResult> {
    const { node, workloads } = this.#step
    for (;;) {
      const list = yield* this.#client.listPodsOn(node)
      if (!list.ok) {
        if (isOver()) return { holds: false, text: describeApiError(list.error) }
        yield* sleep(this.#host, pollMs)
        continue
      }
      const pods = list.value.items.filter(
        pod => isDrained(pod) && isOfWorkloads(pod, workloads) && this.#guard?.isEvicted(pod) !== false
      )
      if (pods.length === 0) return { holds: true, text: '' }
      if (isOver()) return { holds: false, text: this.#describeObstacle(pods) }
      yield* runUntil(runConcurrently(pods.map(pod => this.#remove(pod))), isOver)
    }
  }

  #describeObstacle(pods: readonly Pod[]): string {
    const kept = pods.findLast(pod => !isBeingDeleted(pod) && this.#errors.has(pod.metadata.uid))
    if (kept !== undefined) return `${kept.metadata.name}: ${this.#errors.get(kept.metadata.uid)}`
    const pod = pods[0] as Pod
    return `${pod.metadata.name} is still ${isBeingDeleted(pod) ? 'terminating' : 'on the node'}`
  }

  *#remove(pod: Pod): Task<boolean> {
    for (;;) {
      yield* this.#awaitToken(this.#evictions)
      const response = yield* this.#client.evict(pod)
      if (response.ok) break
      this.#errors.set(pod.metadata.uid, describeApiError(response.error))
      if (response.error.code !== 429 && (yield* this.#isGone(pod))) return true
      yield* sleep(this.#host, retryMsAfter(response.error))
    }
    for (;;) {
      const nextPollMs = this.#host.nowMs() + pollMs
      if (yield* this.#isGone(pod)) return true
      yield* sleep(this.#host, nextPollMs - this.#host.nowMs())
    }
  }

  *#isGone({ metadata: { name, namespace = 'default', uid } }: Pod): Task<boolean> {
    yield* this.#awaitToken(this.#reads)
    const list = yield* this.#client.list({ ...selectAll('pods'), namespace, name })
    return list.ok && list.value.items.every(({ metadata }) => metadata.uid !== uid)
  }

  #awaitToken(bucket: TokenBucket): Task<void> {
    return sleep(this.#host, bucket.reserve(this.#host.nowMs()))
  }
}
