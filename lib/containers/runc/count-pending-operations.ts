// Counts the runtime's slow operations in progress, such as image pulls and the setup and teardown of sandboxes. The
// count is published as the fact `working`, which tests read when they wait for the cluster to settle.

import type { Context, Flow } from '../../runtime/actor/index.js'

export class PendingOperations {
  readonly #ctx: Context<unknown>
  #count = 0
  #publishedCount = 0

  constructor(ctx: Context<unknown>) {
    this.#ctx = ctx
  }

  /** Runs an operation, and counts it until it finishes or is cancelled. */
  *track<V>(operation: Flow<V>): Flow<V> {
    this.#count++
    try {
      return yield* operation
    } finally {
      this.#count--
    }
  }

  /** Publishes the number of tracked operations plus starting containers, if that sum has changed. */
  publish(startingContainers: number): void {
    const working = this.#count + startingContainers
    if (working !== this.#publishedCount) this.#ctx.show({ working })
    this.#publishedCount = working
  }
}
