// Counts the scheduler's unfinished API writes, so that the scheduling loop can wait for them.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ClientContext } from '../../client/index.js'

export class InFlightWrites {
  readonly #ctx: ClientContext
  readonly #writesMax: number
  readonly #counts = { background: 0, blocking: 0 }

  constructor(ctx: ClientContext, writesMax: number) {
    this.#ctx = ctx
    this.#writesMax = writesMax
  }

  get isFull(): boolean {
    return this.#counts.blocking > 0 || this.#counts.background >= this.#writesMax
  }

  /** Starts the write at once, even above the limit. The limit only delays further scheduling decisions. */
  start(write: Flow<void>): void {
    this.#counts.background++
    this.#ctx.run(this.#track(write, 'background'))
  }

  /** Starts a write that upstream makes within the scheduling cycle, so that the next pod waits for it. */
  startBlocking(write: Flow<void>): void {
    this.#counts.blocking++
    this.#ctx.run(this.#track(write, 'blocking'))
  }

  *#track(write: Flow<void>, kind: 'background' | 'blocking'): Flow<void> {
    try {
      yield* write
    } finally {
      this.#counts[kind]--
    }
  }
}
