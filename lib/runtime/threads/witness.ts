// Witness: somebody in a worker thread who is told at once what its actors do, before any other thread can hear of it. The main thread is told
// later, and of each thread by another way: so it cannot say what happened first.

import { Thread } from './thread.js'
import type { ThreadOptions } from './thread-options.js'

export interface Witness {
  started(address: string): void
  ended(address: string, reason: string): void
  /** True: it was meant for the witness alone, and stands in no log. */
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
