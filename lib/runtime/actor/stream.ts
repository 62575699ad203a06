// Holds the state of the two ends of a stream. This is only bookkeeping, and the cells send the resulting envelopes.
//
// The consumer receives the producer's items in order and exactly once, or else the stream fails. A lost envelope
// leaves a gap, which fails the stream. The producer is at most `window` items ahead of what the consumer has read.

import type { Failure, Rejection, Sink } from './actor-definition.js'
import type { Effect } from './envelope.js'

/** The part of a cell that a sink uses. */
export interface SinkOwner {
  readonly address: string
  record(effect: Effect): void
  onSinkChanged(sink: SinkState): void // Registers the sink to be committed or rolled back when the turn ends.
  onSinkEnded(sink: SinkState): void
}

export class SinkState implements Sink<unknown> {
  readonly id: number
  readonly to: string
  readonly incarnation: number // The consumer's incarnation number.
  open = true
  credit: number
  readonly #window: number
  readonly #owner: SinkOwner
  #sent = 0
  #pending: unknown[] = []
  #isDirty = false
  #creditBefore = 0 // The credit before the current turn, saved for a rollback.
  #sentBefore = 0

  constructor(owner: SinkOwner, to: string, incarnation: number, id: number, window: number) {
    this.#owner = owner
    this.to = to
    this.incarnation = incarnation
    this.id = id
    this.credit = window
    this.#window = window
  }

  push(item: unknown): boolean {
    if (!this.open || this.credit <= 0) return false
    if (!this.#isDirty) this.#markDirty()
    this.credit--
    if (this.#pending.length === 0)
      this.#pending = [item] // A turn usually pushes one item, so allocate room for just one.
    else this.#pending.push(item)
    return true
  }

  end(reason?: Rejection): void {
    if (!this.open) return
    if (!this.#isDirty) this.#markDirty()
    this.#flush()
    this.open = false
    const error: Failure | undefined = reason && { code: reason.code, definite: false, detail: reason.detail }
    this.#send(error === undefined ? 'end' : 'failure', error, this.#sent)
    this.#owner.onSinkEnded(this)
  }

  /** Sends the items that the turn pushed, in one envelope. It is called when the turn succeeds. */
  commit(): void {
    this.#isDirty = false
    this.#flush()
  }

  /** Undoes the calls of `push` and `end` that a failed turn made. */
  rollback(): void {
    this.#isDirty = false
    this.#pending = []
    this.credit = this.#creditBefore
    this.#sent = this.#sentBefore
    this.open = true
  }

  /**
   * Returns true if the credit has increased. `taken` is the total number of items read, so a lost or duplicated credit
   * message does no harm.
   */
  updateCredit(taken: number): boolean {
    const credit = taken + this.#window - this.#sent - this.#pending.length
    if (credit <= this.credit) return false
    this.credit = credit
    return true
  }

  /**
   * Called when the consumer has timed out waiting for items. If items were sent that it has not read, an empty batch
   * lets it detect the gap without waiting for the next item.
   */
  handleConsumerIdle(taken: number): void {
    if (taken < this.#sent) this.#send('items', [], this.#sent)
  }

  #markDirty(): void {
    this.#isDirty = true
    this.#creditBefore = this.credit
    this.#sentBefore = this.#sent
    this.#owner.onSinkChanged(this)
  }

  #flush(): void {
    if (this.#pending.length === 0) return
    const items = this.#pending
    this.#pending = []
    this.#send('items', items, this.#sent)
    this.#sent += items.length
  }

  #send(kind: 'items' | 'end' | 'failure', body: unknown, count: number): void {
    this.#owner.record({
      kind,
      from: this.#owner.address,
      to: this.to,
      incarnation: this.incarnation,
      id: this.id,
      type: '',
      body,
      count,
      stamp: 0
    })
  }
}

/** The consumer's end of a stream, which buffers the items that have arrived but have not been read. */
export class ReceiveBuffer {
  readonly producer: string
  readonly window: number
  ended: { readonly kind: 'end' } | { readonly kind: 'failed'; readonly error: Failure } | undefined
  taken = 0 // The number of items passed to the reader.
  #reported = 0 // The value of `taken` that was last reported to the producer.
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
  append(items: readonly unknown[], sentBefore: number): boolean {
    if (sentBefore > this.#received) return false
    const duplicates = this.#received - sentBefore // A duplicate delivery repeats items that were already received.
    if (this.#buffer.length === 0) this.#buffer = items.slice(duplicates)
    else for (let i = duplicates; i < items.length; i++) this.#buffer.push(items[i])
    if (items.length > duplicates) this.#received += items.length - duplicates
    return true
  }

  /** Returns whether all items that the producer sent have arrived. */
  hasReceivedAll(sent: number): boolean {
    return this.#received >= sent
  }

  take(): readonly unknown[] {
    const items = this.#buffer
    this.#buffer = []
    this.taken += items.length
    return items
  }

  /**
   * Whether to send credit to the producer. This is done once per half window, to avoid a credit message for every
   * item.
   */
  get creditDue(): boolean {
    return this.taken - this.#reported >= Math.max(1, this.window >> 1)
  }

  markReported(): number {
    this.#reported = this.taken
    return this.taken
  }
}
