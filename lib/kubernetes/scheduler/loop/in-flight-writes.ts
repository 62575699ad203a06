// Counts the scheduler's unfinished API writes, so that the scheduling loop can pause while the API server is behind.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ClientContext } from '../../client/index.js'

const writesMax = 64

export class InFlightWrites {
  readonly #ctx: ClientContext
  #count = 0

  constructor(ctx: ClientContext) {
    this.#ctx = ctx
  }

  get isFull(): boolean {
    return this.#count >= writesMax
  }

  /** Starts the write at once, even above the limit. The limit only delays further scheduling decisions. */
  start(write: Flow<void>): void {
    this.#count++
    this.#ctx.run(this.#track(write))
  }

  *#track(write: Flow<void>): Flow<void> {
    try {
      yield* write
    } finally {
      this.#count--
    }
  }
}
