// Early: envelopes to actors whose code is being loaded. They wait for them.

import type { Envelope } from '../actor/index.js'

const envelopesMax = 4096 // To each.

export class Early {
  readonly #waiting = new Map<string, Envelope[]>()

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  expect(address: string): void {
    this.#waiting.set(address, [])
  }

  /** False: nobody of that address is expected, or too many wait. */
  keep(envelope: Envelope): boolean {
    const waiting = this.#waiting.get(envelope.to)
    if (waiting === undefined || waiting.length >= envelopesMax) return false
    waiting.push(envelope)
    return true
  }

  /** What came for it until now; it is no longer expected. */
  take(address: string): readonly Envelope[] {
    const waiting = this.#waiting.get(address) ?? []
    this.#waiting.delete(address)
    return waiting
  }
}
