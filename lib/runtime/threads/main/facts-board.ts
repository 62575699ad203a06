// Stores the facts that actors publish, and notifies listeners of changes. It is in the main thread, so that
// `kabuki status` can show the facts even of a paused thread.

import type { Facts } from '../../actor/index.js'

export class FactsBoard {
  readonly #facts = new Map<string, Facts>()
  readonly #roles = new Map<string, Facts[string]>() // The last roles of actors that have exited.
  readonly #listeners = new Set<(address: string, facts: Facts) => void>()
  readonly #endListeners = new Set<(address: string, reason: string) => void>()

  show(address: string, facts: Facts): void {
    this.#facts.set(address, facts)
    for (const listener of this.#listeners) listener(address, facts)
  }

  of(address: string): Facts | undefined {
    return this.#facts.get(address)
  }

  /** Returns the role that a store member had when it exited. It is needed so that a learner that is down is not counted as a voter. */
  lastRoleOf(address: string): Facts[string] | undefined {
    return this.#roles.get(address)
  }

  /** Records that the actor exited or failed to start. */
  forget(address: string, reason: string): void {
    const role = this.#facts.get(address)?.role
    if (role !== undefined) this.#roles.set(address, role)
    this.#facts.delete(address)
    for (const listener of this.#endListeners) listener(address, reason)
  }

  /** Calls `listener` whenever an actor exits. Returns a function that unsubscribes. */
  listenToEnds(listener: (address: string, reason: string) => void): () => void {
    this.#endListeners.add(listener)
    return () => this.#endListeners.delete(listener)
  }

  /** Calls `listener` on every change. Returns a function that unsubscribes. */
  listen(listener: (address: string, facts: Facts) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}
