// KeptRuns: runs of a pod's containers whose logs are still to be had: the latest of each, and the one before it.

import type { ContainerView } from '../containers/view.js'
import type { ContainerRuntime } from '../runtime.js'

export class KeptRuns {
  readonly #runtime: Pick<ContainerRuntime, 'remove'>
  #ids: readonly string[] = []

  constructor(runtime: Pick<ContainerRuntime, 'remove'>) {
    this.#runtime = runtime
  }

  /** What a container shows stays. */
  add(id: string, previous: string | undefined, containers: Iterable<ContainerView>): void {
    const shown = new Set([previous, ...[...containers].map(({ run }) => run?.id)])
    const stays = (old: string): boolean => shown.has(old)
    for (const old of this.#ids) if (!stays(old)) this.#runtime.remove(old)
    this.#ids = [...this.#ids.filter(stays), id]
  }

  adopt(id: string): void {
    this.#ids = [...this.#ids, id]
  }

  removeAll(): void {
    for (const id of this.#ids) this.#runtime.remove(id)
  }
}
