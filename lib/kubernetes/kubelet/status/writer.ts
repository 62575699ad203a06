// StatusWriter: brings a pod's status to the API: one write at a time, only what changed, until it is there.
//
// Level-triggered: it asks for the status when it writes, so that states in between cost nothing.

import { type Flow, type Running, sleep } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Pod, PodStatus } from '../../kinds/index.js'
import type { PodHost } from '../pod-host.js'
import { statusPatch } from './patch.js'

const retryMs = 1_000 // Real: the API may be away.
const replacementMs = 1_000

export class StatusWriter {
  readonly #host: PodHost
  readonly #status: () => PodStatus | undefined
  #pod: Pod
  #running: Running | undefined
  #gone = false
  #stale = false // The status may have changed since it was last asked for.
  #held: Running | undefined
  writes = 0

  /** `status`: what it should be now; undefined: leave it as it is. */
  constructor(host: PodHost, pod: Pod, status: () => PodStatus | undefined) {
    this.#host = host
    this.#pod = pod
    this.#status = status
  }

  /** The newest state of the object: what was watched, or what was written since. */
  get pod(): Pod {
    return this.#pod
  }

  saw(pod: Pod): void {
    const known = Number(this.#pod.metadata.resourceVersion ?? 0)
    if (Number(pod.metadata.resourceVersion ?? 0) >= known) this.#pod = pod
  }

  get idle(): boolean {
    return this.#held === undefined && (this.#running === undefined || this.#running.done)
  }

  /** The status may have changed. */
  changed(): void {
    this.#stale = true
    if (!this.idle || this.#gone) return
    const run = this.#host.ctx.run(this.#write())
    this.#running = run.done ? undefined : run
  }

  /** A container was stopped to start anew. It is told as missing only if that takes a second: upstream's kubelet looks for changes that often. */
  hold(): void {
    this.#held?.cancel()
    this.#held = this.#host.ctx.run(this.#wait())
  }

  *#wait(): Flow<void> {
    yield* sleep('real', replacementMs)
    this.#held = undefined
    this.changed()
  }

  goOn(): void {
    if (this.#held === undefined) return
    this.#held.cancel()
    this.#held = undefined
    this.changed()
  }

  stop(): void {
    this.#gone = true
    this.#held?.cancel()
    this.#running?.cancel()
  }

  *#write(): Flow<void> {
    while (this.#stale && !this.#gone && this.#held === undefined) {
      this.#stale = false
      const status = this.#status()
      const changes = status && statusPatch(this.#pod.status ?? {}, status)
      if (status === undefined || changes === undefined) return
      const { namespace, name, uid } = this.#pod.metadata
      const patch = { metadata: { uid }, status: changes }
      const result = yield* this.#host.client.patch(resources.pods, { namespace, name }, patch, {
        type: 'strategic',
        subresource: 'status',
        members: []
      })
      this.writes++
      if (result.ok) {
        this.#wrote(result.value.metadata.resourceVersion, status)
        continue
      }
      const { reason, code, message } = result.error
      // The pod is gone, or another of its name has taken its place.
      if (reason === 'NotFound' || reason === 'Conflict') return
      if (!result.error.retryable) {
        this.#host.ctx.log('status refused', { pod: `${namespace}/${name}`, code, message })
        continue // A newer status may be valid, as when an init container that ran again has completed.
      }
      this.#stale = true
      yield* sleep('real', retryMs)
    }
  }

  /** Until the watch shows that revision, with what others wrote meanwhile, the status is taken to be what was written. */
  #wrote(resourceVersion = '0', status: PodStatus): void {
    const { apiVersion, kind, metadata, spec } = this.#pod
    if (Number(resourceVersion) <= Number(metadata.resourceVersion ?? 0)) return
    this.#pod = { apiVersion, kind, metadata: { ...metadata, resourceVersion }, spec, status }
  }
}
