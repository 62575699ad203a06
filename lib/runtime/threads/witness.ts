// A thread listener runs in a worker and is notified synchronously of its actors' events, before any other thread can
// see them. The main thread cannot determine the order of such events, because it receives them later and over a
// separate channel for each thread.

import { Thread } from './thread.js'
import type { ThreadOptions } from './thread-options.js'

export interface Witness {
  started(address: string): void
  ended(address: string, reason: string): void
  /** Returns true if the event was meant only for the listener and should not be logged. */
  logged(address: string, event: string, fields: Readonly<Record<string, unknown>>): boolean
}

export class WitnessedThread extends Thread {
  readonly #witness: Witness

  constructor(options: ThreadOptions, witness: Witness) {
    super({
      ...options,
      exit: ending => {
        for (const address of this.dispatcher.addresses()) witness.ended(address, ending)
        options.exit(ending)
      }
    })
    this.#witness = witness
  }

  override started(address: string, actor: string, parent: string | undefined): void {
    this.#witness.started(address)
    super.started(address, actor, parent)
  }

  override ended(address: string, life: number, reason: string): void {
    this.#witness.ended(address, reason)
    super.ended(address, life, reason)
  }

  override log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    if (!this.#witness.logged(address, event, fields)) super.log(address, event, fields)
  }
}
