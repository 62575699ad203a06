// Writes a pod's status to the API. It sends one patch at a time, includes only the changes, and retries until the
// write succeeds.
//
// The writer is level-triggered. It computes the status just before each write, so intermediate states cost nothing.
//
// As upstream's status manager, it sends a new status at once. A write that has failed waits for the next periodic
// pass, and so does a Ready condition that somebody else has overwritten.

import { delay, type Flow, type FlowHandle, sleep, sleepBeforeRetry } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Pod, PodStatus } from '../../kinds/index.js'
import { type Condition, findCondition } from '../../object/index.js'
import type { PodHistory } from '../pod-history.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { statusPatch } from './patch.js'

/** Upstream's status manager syncs all pods this often. */
export const passPeriodMs = 10_000
/** A pass leaves the kubelet this long to notice the containers that have exited while it was away. */
const passDelayMsMin = 1_500
const holdMs = 1_000

export class StatusWriter {
  readonly #host: PodHost
  readonly #status: (pod: Pod) => PodStatus | undefined
  readonly #history: PodHistory
  #pod: Pod
  #writeFlow: FlowHandle | undefined
  #isStopped = false
  #isStale = false // True if the status may have changed since it was last computed.
  #holdFlow: FlowHandle | undefined
  #passFlow: FlowHandle | undefined
  #isPassDue = false
  #hasFailed = false // True if the API could not take the last write.
  #ready: Condition | undefined // The Ready condition that the kubelet has last computed.
  writes = 0

  /** `status` returns the desired status, or undefined if the status should be left unchanged. */
  constructor(host: PodHost, pod: Pod, status: (pod: Pod) => PodStatus | undefined, history: PodHistory) {
    this.#history = history
    this.#host = host
    this.#pod = pod
    this.#status = status
  }

  observe(pod: Pod): void {
    const knownVersion = Number(this.#pod.metadata.resourceVersion ?? 0)
    if (Number(pod.metadata.resourceVersion ?? 0) >= knownVersion) this.#pod = pod
  }

  /** Whether the API has the last status, or has refused it. */
  get isWritten(): boolean {
    return this.#isIdle && !this.#hasFailed
  }

  get #isIdle(): boolean {
    return this.#holdFlow === undefined && (this.#writeFlow === undefined || this.#writeFlow.done)
  }

  /** Writes the status if it has changed. */
  requestWrite(): void {
    this.#isStale = true
    if (!this.#isIdle || this.#isStopped) return
    const flow = this.#host.ctx.run(this.#write())
    this.#writeFlow = flow.done ? undefined : flow
  }

  /**
   * Pauses writes while a stopped container restarts. The gap is reported only if it lasts a second, which is how often
   * upstream's kubelet polls for container changes.
   */
  hold(): void {
    this.#holdFlow?.cancel()
    this.#holdFlow = this.#host.ctx.run(this.#resumeLater())
  }

  /** Lets a pause last until the relist that shows the restart. */
  prolongHold(): void {
    if (this.#holdFlow !== undefined) this.hold()
  }

  *#resumeLater(): Flow<void> {
    yield* sleep('monotonic', holdMs)
    this.#holdFlow = undefined
    this.requestWrite()
  }

  releaseHold(): void {
    if (this.#holdFlow === undefined) return
    this.#holdFlow.cancel()
    this.#holdFlow = undefined
    this.requestWrite()
  }

  stop(): void {
    this.#isStopped = true
    this.#holdFlow?.cancel()
    this.#writeFlow?.cancel()
    this.#passFlow?.cancel()
  }

  #schedulePass(wait: (delayMs: number) => Flow<void>): void {
    this.#passFlow ??= this.#host.ctx.run(this.#pass(wait))
  }

  *#pass(wait: (delayMs: number) => Flow<void>): Flow<void> {
    const earliestMs = this.#host.ctx.clusterMs + passDelayMsMin
    yield* wait(passDelayMsMin + passPeriodMs - (earliestMs % passPeriodMs))
    this.#passFlow = undefined
    this.#isPassDue = true
    this.requestWrite()
  }

  /** Returns the status to write now, if any. */
  #nextStatus(): PodStatus | undefined {
    const isPass = this.#isPassDue
    this.#isPassDue = false
    const own = withReady(this.#pod, this.#ready)
    const status = this.#status(own)
    this.#ready = findCondition(status?.conditions, 'Ready')
    if (status === undefined || isPass || own === this.#pod) return status
    if (statusPatch(own.status ?? {}, status) !== undefined) return status
    this.#schedulePass(delay)
    return undefined
  }

  *#write(): Flow<void> {
    while (this.#isStale && !this.#isStopped && this.#holdFlow === undefined) {
      this.#isStale = false
      const status = this.#nextStatus()
      const changes = status && statusPatch(this.#pod.status ?? {}, status)
      if (this.#passFlow === undefined) this.#hasFailed = false
      if (status === undefined || changes === undefined) return
      const { namespace, name, uid } = this.#pod.metadata
      const patch = { metadata: { uid }, status: changes }
      this.#host.ctx.attribution = this.#history.attributeStatus(this.#pod, status)
      const result = yield* this.#host.client.patch(resources.pods, { namespace, name }, patch, {
        type: 'strategic',
        subresource: 'status',
        responseFields: [],
        failsFast: true
      })
      this.writes++
      this.#hasFailed = !result.ok && result.error.retryable
      if (result.ok) {
        this.#history.statusWritten(this.#host.ctx.attribution, status)
        this.#recordWrite(result.value.metadata.resourceVersion, status)
        continue
      }
      const { reason, code, message } = result.error
      // The pod was deleted, or was replaced by another pod with the same name.
      if (reason === 'NotFound' || reason === 'Conflict') return
      if (!this.#hasFailed) this.#host.ctx.log('status refused', { pod: `${namespace}/${name}`, code, message })
      // A denial may last for ever, so no test waits for its end.
      this.#schedulePass(this.#hasFailed ? sleepBeforeRetry : delayMs => sleep('cluster', delayMs))
    }
  }

  /**
   * Assumes that the pod has the written status until the watch delivers that revision, which also includes changes by
   * other writers.
   */
  #recordWrite(resourceVersion = '0', status: PodStatus): void {
    const { apiVersion, kind, metadata, spec } = this.#pod
    if (Number(resourceVersion) <= Number(metadata.resourceVersion ?? 0)) return
    this.#pod = { apiVersion, kind, metadata: { ...metadata, resourceVersion }, spec, status }
  }
}

/** Returns the pod with the kubelet's own Ready condition, which keeps the time of its last transition. */
function withReady(pod: Pod, ready: Condition | undefined): Pod {
  const stored = findCondition(pod.status?.conditions, 'Ready')
  if (ready === undefined || stored === undefined) return pod
  if (stored.status === ready.status && stored.lastTransitionTime === ready.lastTransitionTime) return pod
  const conditions = pod.status?.conditions?.map(condition => (condition === stored ? ready : condition)) ?? []
  return { ...pod, status: { ...pod.status, conditions } }
}
