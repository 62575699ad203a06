// Stores the facts that actors publish, and notifies listeners of changes. It is in the main thread, so that
// `kabuki status` can show the facts even of a paused thread.

import type { ActorFacts } from '../../actor/index.js'

export class FactsRegistry {
  readonly #facts = new Map<string, ActorFacts>()
  readonly #roles = new Map<string, ActorFacts[string]>() // The last roles of actors that have exited.
  readonly #listeners = new Set<(address: string, facts: ActorFacts) => void>()
  readonly #exitListeners = new Set<(address: string, reason: string) => void>()

  show(address: string, facts: ActorFacts): void {
    this.#facts.set(address, facts)
    for (const listener of this.#listeners) listener(address, facts)
  }

  of(address: string): ActorFacts | undefined {
    return this.#facts.get(address)
  }

  /**
   * Returns the role that a store member had when it exited. It is needed so that a learner that is down is not counted
   * as a voter.
   */
  lastRoleOf(address: string): ActorFacts[string] | undefined {
    return this.#roles.get(address)
  }

  /** Records that the actor exited or failed to start. */
  forget(address: string, reason: string): void {
    const role = this.#facts.get(address)?.role
    if (role !== undefined) this.#roles.set(address, role)
    this.#facts.delete(address)
    for (const listener of this.#exitListeners) listener(address, reason)
  }

  /** Calls `listener` whenever an actor exits. Returns a function that unsubscribes. */
  listenToEnds(listener: (address: string, reason: string) => void): () => void {
    this.#exitListeners.add(listener)
    return () => this.#exitListeners.delete(listener)
  }

  /** Calls `listener` on every change. Returns a function that unsubscribes. */
  listen(listener: (address: string, facts: ActorFacts) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}
