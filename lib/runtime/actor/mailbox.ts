// A mailbox is the bounded queue of envelopes that wait for one actor. It also stores when each arrived.
//
// The order is first in, first out, except that a stop request overtakes other messages. A full mailbox still accepts
// replies and stream messages, because the actor's own requests limit their number.

import type { Envelope } from './envelope.js'

export const mailboxMaxDefault = 4096
// A shorter wait is not subtracted from a request's timeout, because that requires copying the envelope.
const waitedMsMin = 1
const retainedSlotsMax = 1024 // The most array slots that an empty mailbox keeps allocated.

export class Mailbox {
  #items: (Envelope | undefined)[] = []
  #arrivedMs: number[] = []
  #head = 0
  #tail = 0
  #urgent: Envelope[] = []
  readonly max: number

  constructor(max: number = mailboxMaxDefault) {
    this.max = max
  }

  get size(): number {
    return this.#tail - this.#head + this.#urgent.length
  }

  get full(): boolean {
    return this.#tail - this.#head >= this.max
  }

  hasRequestFrom(senders: readonly string[]): boolean {
    for (let at = this.#head; at < this.#tail; at++) {
      const { kind, from } = this.#items[at] as Envelope
      if ((kind === 'ask' || kind === 'open') && senders.includes(from)) return true
    }
    return false
  }

  push(envelope: Envelope, nowMs: number): void {
    this.#items[this.#tail] = envelope
    this.#arrivedMs[this.#tail++] = nowMs
  }

  /** Queues an envelope ahead of all user messages. */
  pushUrgent(envelope: Envelope): void {
    this.#urgent.push(envelope)
  }

  /**
   * Removes and returns the next envelope to handle. Requests that have timed out by `nowMs` are skipped and passed to
   * `onExpired`.
   */
  shift(nowMs: number, onExpired: (envelope: Envelope) => void): Envelope | undefined {
    if (this.#urgent.length > 0) return this.#urgent.shift()
    while (this.#head < this.#tail) {
      const arrivedMs = this.#arrivedMs[this.#head] as number
      const envelope = this.#take()
      if ((envelope.kind !== 'ask' && envelope.kind !== 'open') || envelope.count === 0) return envelope
      const waitedMs = nowMs - arrivedMs
      if (waitedMs < waitedMsMin) return envelope
      if (waitedMs < envelope.count) return { ...envelope, count: envelope.count - waitedMs }
      onExpired(envelope)
    }
    return undefined
  }

  /** Empties the mailbox and returns the unhandled envelopes. */
  drain(): Envelope[] {
    const unhandled = [...this.#urgent, ...(this.#items.slice(this.#head, this.#tail) as Envelope[])]
    this.#items = []
    this.#arrivedMs = []
    this.#head = this.#tail = 0
    this.#urgent = []
    return unhandled
  }

  #take(): Envelope {
    const envelope = this.#items[this.#head] as Envelope
    this.#items[this.#head++] = undefined // The slot stays allocated for reuse.
    if (this.#head === this.#tail) this.#rewind()
    else if (this.#head >= retainedSlotsMax && this.#head * 2 > this.#tail) this.#compact()
    return envelope
  }

  #rewind(): void {
    this.#head = this.#tail = 0
    if (this.#items.length <= retainedSlotsMax) return
    this.#items = []
    this.#arrivedMs = []
  }

  #compact(): void {
    this.#items = this.#items.slice(this.#head, this.#tail)
    this.#arrivedMs = this.#arrivedMs.slice(this.#head, this.#tail)
    this.#tail -= this.#head
    this.#head = 0
  }
}
