// Holds the listeners that the nodes' rules ask for. Most nodes ask for the same ones, so each is kept once, with a
// count. A change therefore costs the same however many nodes there are.

import type { ServiceListener } from '../proxy/index.js'

export class ReportedListeners {
  readonly #entries = new Map<string, { readonly listener: ServiceListener; count: number }>()

  list(): ServiceListener[] {
    return Array.from(this.#entries.values(), ({ listener }) => listener)
  }

  /** Returns whether the result of `list` has changed. */
  replace(removed: readonly ServiceListener[], added: readonly ServiceListener[]): boolean {
    let hasChanged = false
    for (const listener of added) hasChanged = this.#count(listener, 1) || hasChanged
    for (const listener of removed) hasChanged = this.#count(listener, -1) || hasChanged
    return hasChanged
  }

  #count(listener: ServiceListener, by: 1 | -1): boolean {
    const key = JSON.stringify(listener)
    const entry = this.#entries.get(key)
    if (entry === undefined) {
      this.#entries.set(key, { listener, count: 1 })
      return true
    }
    entry.count += by
    return entry.count === 0 && this.#entries.delete(key)
  }
}
