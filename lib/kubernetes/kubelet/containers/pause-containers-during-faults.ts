// Keeps the running containers of one pod paused while a fault requires it.
//
// Guarantee: at most one request for each container is in progress, and it is repeated until the runtime confirms it.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import type { ContainerView } from '../container-state-snapshot.js'
import type { PodHost } from '../pod-worker-dependencies.js'

interface Owner {
  readonly pod: Pod
  view(name: string): ContainerView | undefined
}

const retryMs = 200

export class ContainerPauses {
  readonly #host: PodHost
  readonly #owner: Owner
  /** The state of each container by its ID. A container that is absent is not paused. */
  readonly #states = new Map<string, 'paused' | 'changing' | 'unknown'>()

  constructor(host: PodHost, owner: Owner) {
    this.#host = host
    this.#owner = owner
  }

  /** Takes over a container that was paused before the kubelet restarted. */
  adopt(id: string): void {
    this.#states.set(id, 'unknown')
  }

  forget(id: string): void {
    this.#states.delete(id)
  }

  isPaused(id: string): boolean {
    return this.#states.get(id) === 'paused'
  }

  sync(container: Container): void {
    const run = this.#owner.view(container.name)?.run
    if (run?.phase !== 'running') return
    const state = this.#states.get(run.id)
    if (state === 'changing' || state === (this.#shouldPause(container) ? 'paused' : undefined)) return
    this.#states.set(run.id, 'changing')
    this.#host.ctx.run(this.#change(container, run.id))
  }

  #shouldPause(container: Container): boolean {
    return this.#host.faults.pauses(this.#owner.pod, container)
  }

  *#change(container: Container, id: string): Flow<void> {
    while (this.#states.has(id)) {
      const isPaused = this.#shouldPause(container)
      const { ok } = yield* this.#host.runtime.setPaused(id, isPaused)
      if (!ok) yield* sleep('monotonic', retryMs)
      if (!ok || isPaused !== this.#shouldPause(container)) continue
      if (isPaused && this.#states.has(id)) this.#states.set(id, 'paused')
      else this.#states.delete(id)
      return
    }
  }
}
