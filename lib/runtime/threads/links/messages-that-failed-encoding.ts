// Collects the messages that could not be encoded. They are reported at the end of the batch, because their sender may
// still be in its turn.

import type { Dispatcher, Envelope } from '../../actor/index.js'

const queuedMax = 1024

export class UnsendableQueue {
  #waiting: { readonly envelope: Envelope; readonly detail: string }[] = []

  add(envelope: Envelope, error: unknown): void {
    if (this.#waiting.length >= queuedMax) return
    this.#waiting.push({ envelope, detail: error instanceof Error ? error.message : String(error) })
  }

  /** Reports the collected messages to the dispatcher. Returns false if there were none. */
  reportTo(dispatcher: Dispatcher): boolean {
    if (this.#waiting.length === 0) return false
    const unsent = this.#waiting
    this.#waiting = []
    for (const { envelope, detail } of unsent) dispatcher.handleUnsendable(envelope, detail)
    return true
  }
}
