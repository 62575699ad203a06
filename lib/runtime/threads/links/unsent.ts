// Collects the messages that could not be encoded. They are reported at the end of the batch, because their sender may
// still be in its turn.

import type { Dispatcher, Envelope } from '../../actor/index.js'

const unsentMax = 1024

export class Unsent {
  #waiting: { readonly envelope: Envelope; readonly detail: string }[] = []

  keep(envelope: Envelope, error: unknown): void {
    if (this.#waiting.length >= unsentMax) return
    this.#waiting.push({ envelope, detail: error instanceof Error ? error.message : String(error) })
  }

  /** Reports the collected messages to the dispatcher. Returns false if there were none. */
  tell(dispatcher: Dispatcher): boolean {
    if (this.#waiting.length === 0) return false
    const unsent = this.#waiting
    this.#waiting = []
    for (const { envelope, detail } of unsent) dispatcher.unsendable(envelope, detail)
    return true
  }
}
