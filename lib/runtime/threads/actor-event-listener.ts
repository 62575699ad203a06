// A thread listener runs in a worker and is notified synchronously of its actors' events, before any other thread can
// see them. The main thread cannot determine the order of such events, because it receives them later and over a
// separate channel for each thread.

import { Thread } from './thread.js'
import type { ThreadOptions } from './thread-options.js'

export interface ThreadListener {
  started(address: string): void
  ended(address: string, reason: string): void
  /** Returns true if the event was meant only for the listener and should not be logged. */
  logged(address: string, event: string, fields: Readonly<Record<string, unknown>>): boolean
}

export class ThreadWithListener extends Thread {
  readonly #listener: ThreadListener

  constructor(options: ThreadOptions, listener: ThreadListener) {
    super({
      ...options,
      exit: reason => {
        for (const address of this.dispatcher.addresses()) listener.ended(address, reason)
        options.exit(reason)
      }
    })
    this.#listener = listener
  }

  override onActorStarted(address: string, actor: string, parent: string | undefined): void {
    this.#listener.started(address)
    super.onActorStarted(address, actor, parent)
  }

  override onActorExited(address: string, incarnation: number, reason: string): void {
    this.#listener.ended(address, reason)
    super.onActorExited(address, incarnation, reason)
  }

  override log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    if (!this.#listener.logged(address, event, fields)) super.log(address, event, fields)
  }
}
