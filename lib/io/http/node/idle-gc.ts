// IdleGc: collects the garbage that large bodies leave. V8 collects while a heap grows; once nothing comes any more, it keeps what the last ones left, tens of
// megabytes. So a thread that has received many collects once it is calm again. That takes it some 50 ms.

import { collectGarbage } from '../../../runtime/threads/index.js'

/** So much garbage is worth it. */
const worthBytes = 32 << 20

export class IdleGc {
  readonly #collect: () => void
  #bytes = 0
  #isFresh = false

  constructor(collect = collectGarbage) {
    this.#collect = collect
  }

  add(bytes: number): void {
    this.#bytes += bytes
    this.#isFresh = true
  }

  /** Asked every few seconds. The thread is calm if nothing came since it was last asked. */
  look(): void {
    const isCalm = !this.#isFresh
    this.#isFresh = false
    if (!isCalm || this.#bytes < worthBytes) return
    this.#bytes = 0
    this.#collect()
  }
}
