// Writes a pod's status to the API. It sends one patch at a time, includes only the changes, and retries until the
// write succeeds.
//
// The writer is level-triggered. It computes the status just before each write, so intermediate states cost nothing.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Pod, PodStatus } from '../../kinds/index.js'
import type { PodHistory } from '../pod-history.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { statusPatch } from './patch.js'

const retryMs = 1_000
/** When to repeat a write that admission has denied. Upstream's status manager syncs all pods this often. */
export const deniedRetryMs = 10_000
const holdMs = 1_000

export class StatusWriter {
  readonly #host: PodHost
  readonly #status: () => PodStatus | undefined
  readonly #history: PodHistory
  #pod: Pod
  #writeFlow: FlowHandle | undefined
  #isStopped = false
  #isStale = false // True if the status may have changed since it was last computed.
  #holdFlow: FlowHandle | undefined
  #deniedRetryFlow: FlowHandle | undefined
  writes = 0

  /** `status` returns the desired status, or undefined if the status should be left unchanged. */
  constructor(host: PodHost, pod: Pod, status: () => PodStatus | undefined, history: PodHistory) {
    this.#history = history
    this.#host = host
    this.#pod = pod
    this.#status = status
  }

  /** The newest known version of the pod, from the watch or from this writer's last write. */
  get pod(): Pod {
    return this.#pod
  }

  observe(pod: Pod): void {
    const knownVersion = Number(this.#pod.metadata.resourceVersion ?? 0)
    if (Number(pod.metadata.resourceVersion ?? 0) >= knownVersion) this.#pod = pod
  }

  get idle(): boolean {
    return this.#holdFlow === undefined && (this.#writeFlow === undefined || this.#writeFlow.done)
  }

  /** Writes the status if it has changed. */
  requestWrite(): void {
    this.#isStale = true
    if (!this.idle || this.#isStopped) return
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
    this.#deniedRetryFlow?.cancel()
  }

  /** The policy or webhook that denied the status may be gone by then. */
  *#retryDenied(): Flow<void> {
    yield* sleep('cluster', deniedRetryMs)
    this.#deniedRetryFlow = undefined
    this.requestWrite()
  }

  *#write(): Flow<void> {
    while (this.#isStale && !this.#isStopped && this.#holdFlow === undefined) {
      this.#isStale = false
      const status = this.#status()
      const changes = status && statusPatch(this.#pod.status ?? {}, status)
      if (status === undefined || changes === undefined) return
      const { namespace, name, uid } = this.#pod.metadata
      const patch = { metadata: { uid }, status: changes }
      this.#host.ctx.attribution = this.#history.attributeStatus(this.#pod, status)
      const result = yield* this.#host.client.patch(resources.pods, { namespace, name }, patch, {
        type: 'strategic',
        subresource: 'status',
        responseFields: []
      })
      this.writes++
      if (result.ok) {
        this.#history.statusWritten(this.#host.ctx.attribution, status)
        this.#recordWrite(result.value.metadata.resourceVersion, status)
        continue
      }
      const { reason, code, message } = result.error
      // The pod was deleted, or was replaced by another pod with the same name.
      if (reason === 'NotFound' || reason === 'Conflict') return
      if (!result.error.retryable) {
        this.#host.ctx.log('status refused', { pod: `${namespace}/${name}`, code, message })
        this.#deniedRetryFlow ??= this.#host.ctx.run(this.#retryDenied())
        continue // A later status may be valid again, for example once a rerun init container has completed.
      }
      this.#isStale = true
      yield* sleep('monotonic', retryMs)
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
