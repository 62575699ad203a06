// Collects the garbage that large request bodies leave behind. V8 collects while the heap grows, so it retains tens of
// megabytes after the requests stop. A thread that has received many large bodies therefore forces a collection once it
// is idle, which takes about 50 ms.

import { collectGarbage } from '../../../runtime/threads/index.js'

/** The amount of garbage that justifies a collection. */
const thresholdBytes = 32 << 20

export class IdleGc {
  readonly #collect: () => void
  #bytes = 0
  #hasRecentActivity = false

  constructor(collect = collectGarbage) {
    this.#collect = collect
  }

  add(bytes: number): void {
    this.#bytes += bytes
    this.#hasRecentActivity = true
  }

  /** Call this every few seconds. The thread counts as idle if no large body has arrived since the previous call. */
  collectIfIdle(): void {
    const isIdle = !this.#hasRecentActivity
    this.#hasRecentActivity = false
    if (!isIdle || this.#bytes < thresholdBytes) return
    this.#bytes = 0
    this.#collect()
  }
}
