// Computes the status of one pod, and gives it to the status queue if it has changed.
//
// A status builds on the last one of this kubelet, and not on the one in the API. So a condition that another client
// has overwritten keeps the time of its last transition, and is restored only by the queue's periodic sync.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import type { Pod, PodStatus } from '../../kinds/index.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { mergeStatus, statusPatch } from './patch.js'
import { finalStatus } from './phase.js'
import type { StatusOwner } from './status-queue.js'

const holdMs = 1_000

export class StatusReporter {
  readonly #host: PodHost
  readonly #owner: StatusOwner
  readonly #compute: (pod: Pod) => PodStatus
  #status: PodStatus | undefined
  #isStopped = false
  #holdFlow: FlowHandle | undefined

  constructor(host: PodHost, owner: StatusOwner, compute: (pod: Pod) => PodStatus) {
    this.#host = host
    this.#owner = owner
    this.#compute = compute
  }

  /** The pod with the last status of this kubelet. */
  get #pod(): Pod {
    const { pod } = this.#owner
    return this.#status === undefined ? pod : { ...pod, status: mergeStatus(pod.status ?? {}, this.#status) }
  }

  requestWrite(): void {
    if (this.#isStopped || this.#holdFlow !== undefined) return
    const pod = this.#pod
    const status = this.#compute(pod)
    if (this.#status !== undefined && statusPatch(pod.status ?? {}, status) === undefined) return
    this.#status = status
    this.#host.statuses.set(this.#owner, { status, isFinal: false })
  }

  /** Reports the pod's last status, once the node has released all that the pod had. */
  finish(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    const pod = this.#pod
    this.#host.statuses.set(this.#owner, { status: finalStatus(pod, this.#compute(pod)), isFinal: true })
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
    this.#host.statuses.forget(this.#owner)
  }
}
