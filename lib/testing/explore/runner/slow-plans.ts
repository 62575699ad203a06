// Keeps the plans that skip hours from using up `--for`. They take seconds for most operators, but minutes for one that
// polls.

import type { PlanKind } from '../analysis/index.js'

const shareOfLimit = 0.05
const sliceMsMin = 10_000

export class SlowPlans {
  readonly #sliceMs: number
  readonly #overruns = new Map<PlanKind, AbortController>()

  constructor(forMs = Number.POSITIVE_INFINITY, minimumMs = sliceMsMin) {
    this.#sliceMs = Math.max(minimumMs, shareOfLimit * forMs)
    if (this.#sliceMs < 2 ** 31)
      for (const kind of ['rest', 'silent'] as const) this.#overruns.set(kind, new AbortController())
  }

  /**
   * Resolves to undefined if a plan of this kind has taken too long. `work` must call `onStart` when it leaves the
   * queue.
   */
  async tryQuickly<V>(
    kind: PlanKind,
    work: (onStart: () => void, overrun?: AbortSignal) => Promise<V>
  ): Promise<V | undefined> {
    const overrun = this.#overruns.get(kind)
    let timer: NodeJS.Timeout | undefined
    const onStart = (): void => {
      timer ??= overrun && setTimeout(() => overrun.abort(), this.#sliceMs)
    }
    return work(onStart, overrun?.signal)
      .catch(error => (overrun?.signal.aborted ? undefined : Promise.reject(error)))
      .finally(() => clearTimeout(timer))
  }
}
