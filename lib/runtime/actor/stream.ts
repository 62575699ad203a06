// Holds the state of the two ends of a stream. This is only bookkeeping, and the cells send the resulting envelopes.
//
// The consumer receives the producer's items in order and exactly once, or else the stream fails. A lost envelope
// leaves a gap, which fails the stream. The producer is at most `window` items ahead of what the consumer has read.

import type { Failure, Refusal, Sink } from './contract.js'
import type { Effect } from './envelope.js'

/** The part of a cell that a sink uses. */
export interface SinkOwner {
  readonly address: string
  record(effect: Effect): void
  touched(sink: SinkState): void // Registers the sink to be committed or rolled back when the turn ends.
  ended(sink: SinkState): void
}

export class SinkState implements Sink<unknown> {
  readonly id: number
  readonly to: string
  readonly life: number // The consumer's incarnation number.
  open = true
  credit: number
  readonly #window: number
  readonly #owner: SinkOwner
  #sent = 0
  #pending: unknown[] = []
  #touched = false
  #creditBefore = 0 // The credit before the current turn, saved for a rollback.
  #sentBefore = 0

  constructor(owner: SinkOwner, to: string, life: number, id: number, window: number) {
    this.#owner = owner
    this.to = to
    this.life = life
    this.id = id
    this.credit = window
    this.#window = window
  }

  push(item: unknown): boolean {
    if (!this.open || this.credit <= 0) return false
    if (!this.#touched) this.#touch()
    this.credit--
    if (this.#pending.length === 0)
      this.#pending = [item] // A turn usually pushes one item, so allocate room for just one.
    else this.#pending.push(item)
    return true
  }

  end(reason?: Refusal): void {
    if (!this.open) return
    if (!this.#touched) this.#touch()
    this.#flush()
    this.open = false
    const error: Failure | undefined = reason && { code: reason.code, definite: false, detail: reason.detail }
    this.#send(error === undefined ? 'end' : 'failure', error, this.#sent)
    this.#owner.ended(this)
  }

  /** Sends the items that the turn pushed, in one envelope. It is called when the turn succeeds. */
  keep(): void {
    this.#touched = false
    this.#flush()
  }

  /** Undoes the calls of `push` and `end` that a failed turn made. */
  discard(): void {
    this.#touched = false
    this.#pending = []
    this.credit = this.#creditBefore
    this.#sent = this.#sentBefore
    this.open = true
  }

  /**
   * Returns true if the credit has increased. `taken` is the total number of items read, so a lost or duplicated credit
   * message does no harm.
   */
  took(taken: number): boolean {
    const credit = taken + this.#window - this.#sent - this.#pending.length
    if (credit <= this.credit) return false
    this.credit = credit
    return true
  }

  /**
   * Called when the consumer has timed out waiting for items. If items were sent that it has not read, an empty batch
   * lets it detect the gap without waiting for the next item.
   */
  consumerIdled(taken: number): void {
    if (taken < this.#sent) this.#send('items', [], this.#sent)
  }

  #touch(): void {
    this.#touched = true
    this.#creditBefore = this.credit
    this.#sentBefore = this.#sent
    this.#owner.touched(this)
  }

  #flush(): void {
    if (this.#pending.length === 0) return
    const items = this.#pending
    this.#pending = []
    this.#send('items', items, this.#sent)
    this.#sent += items.length
  }

  #send(kind: 'items' | 'end' | 'failure', body: unknown, count: number): void {
    this.#owner.record({ kind, from: this.#owner.address, to: this.to, life: this.life, id: this.id, type: '', body, count, stamp: 0 })
  }
}

/** The consumer's end of a stream, which buffers the items that have arrived but have not been read. */
export class Arrivals {
  readonly producer: string
  readonly window: number
  ended: { readonly kind: 'end' } | { readonly kind: 'failed'; readonly error: Failure } | undefined
  taken = 0 // The number of items passed to the reader.
  #told = 0 // The value of `taken` that was last reported to the producer.
  #received = 0
  #buffer: unknown[] = []

  constructor(producer: string, window: number) {
    this.producer = producer
    this.window = window
  }

  get empty(): boolean {
    return this.#buffer.length === 0
  }

  /** Buffers a batch of items. Returns false if earlier items were lost, which leaves a gap in the stream. */
  arrived(items: readonly unknown[], before: number): boolean {
    if (before > this.#received) return false
    const known = this.#received - before // A duplicate delivery repeats items that were already received.
    if (this.#buffer.length === 0) this.#buffer = items.slice(known)
    else for (let i = known; i < items.length; i++) this.#buffer.push(items[i])
    if (items.length > known) this.#received += items.length - known
    return true
  }

  /** Returns whether all items that the producer sent have arrived. */
  whole(sent: number): boolean {
    return this.#received >= sent
  }

  take(): readonly unknown[] {
    const items = this.#buffer
    this.#buffer = []
    this.taken += items.length
    return items
  }

  /** Whether to send credit to the producer. This is done once per half window, to avoid a credit message for every item. */
  get creditDue(): boolean {
    return this.taken - this.#told >= Math.max(1, this.window >> 1)
  }

  told(): number {
    this.#told = this.taken
    return this.taken
  }
}
