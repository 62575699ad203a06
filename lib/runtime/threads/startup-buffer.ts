// Buffers the envelopes for actors whose code is still loading, until those actors have started.

import type { Envelope } from '../actor/index.js'

const envelopesMax = 4096 // The limit applies per actor.

export class StartupBuffer {
  readonly #waiting = new Map<string, Envelope[]>()

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  expect(address: string): void {
    this.#waiting.set(address, [])
  }

  /** Buffers an envelope. Returns false if the recipient is not starting or its buffer is full. */
  tryBuffer(envelope: Envelope): boolean {
    const waiting = this.#waiting.get(envelope.to)
    if (waiting === undefined || waiting.length >= envelopesMax) return false
    waiting.push(envelope)
    return true
  }

  /** Returns the buffered envelopes for an actor and stops buffering for it. */
  take(address: string): readonly Envelope[] {
    const waiting = this.#waiting.get(address) ?? []
    this.#waiting.delete(address)
    return waiting
  }
}
