// A link is a direct connection between two threads. It carries batches of envelopes, encoded with msgpackr.
//
// Envelopes arrive in the order in which they were sent, unless the link closes. The sender may be up to `batchesMax`
// batches or `bytesMax` bytes ahead of the receiver. Beyond that, `tell`, `ask` and `open` are rejected. The receiver's
// progress is kept in shared memory, so no acknowledgements are sent.
//
// A body that cannot be encoded, such as a function or a cycle, leaves the encoder in an unknown state. Both ends then
// reset their codecs and keep using the same port, so that no other envelope is lost or reordered.

import type { MessagePort } from 'node:worker_threads'
import type { Envelope } from '../../actor/index.js'
import { Codec, type EncodedBatch } from './codec.js'

/**
 * Batches are kept small so that the sender and receiver can work in parallel. In measurements, 16 envelopes achieved
 * that at the lowest cost.
 */
const envelopesPerBatch = 16
/** The number of envelopes that a thread buffers before sending while it is behind (see `flush-policy.ts`). */
const bufferedEnvelopesMax = 128
const batchesMax = 4096
const bytesMax = 64 << 20

/** A large batch counts as several, so that the flow control window allows the same number of envelopes. */
const batchesOf = (envelopes: readonly Envelope[]): number => Math.ceil(envelopes.length / envelopesPerBatch)

/**
 * The size of a link's shared state. It holds the batches and bytes consumed in each direction, followed by the batches
 * posted in each direction. All counters wrap at 2^32.
 */
export const linkStateBytes = 24
const postedCountersOffset = 16

export interface LinkSide {
  readonly port: MessagePort
  readonly state: SharedArrayBuffer
  readonly side: 0 | 1
}

/** Returns whether the link with this shared state holds a batch that `side` has not consumed yet. */
export const hasUnconsumedBatch = (state: Int32Array, side: 0 | 1): boolean =>
  Atomics.load(state, postedCountersOffset / 4 + 1 - side) !== Atomics.load(state, (1 - side) * 2)

const isRejectable = ({ kind }: Envelope): boolean => kind === 'tell' || kind === 'ask' || kind === 'open'

export interface LinkEvents {
  readonly flushPolicy: { readonly isBehind: boolean }
  received(envelopes: Envelope[], link: Link): void
  /** Called when there are envelopes to flush. */
  pending(): void
  /** Called for an envelope that was dropped because it cannot be encoded. */
  unsendable(envelope: Envelope, error: unknown): void
  closed(link: Link): void
}

const resetCodecMessage = null // This message notifies the peer that the following batches use a new codec.

export class Link {
  /** The thread at the other end. */
  readonly peer: number
  posts = 0
  readonly #port: MessagePort
  #outgoing = new Codec()
  #incoming = new Codec()
  readonly #consumedByPeer: Int32Array // The counts of our batches and bytes that the peer has consumed.
  readonly #consumedHere: Int32Array // The counts of the peer's batches and bytes that we have consumed.
  readonly #posted: Int32Array // The number of batches that each side has posted.
  readonly #state: Int32Array
  readonly #side: 0 | 1
  readonly #events: LinkEvents
  #outbox: Envelope[] = []
  #sentBatches = 0
  #sentBytes = 0
  #closed = false

  constructor(peer: number, { port, state, side }: LinkSide, events: LinkEvents) {
    this.peer = peer
    this.#port = port
    this.#events = events
    this.#side = side
    this.#state = new Int32Array(state)
    this.#posted = new Int32Array(state, postedCountersOffset, 2)
    this.#consumedByPeer = new Int32Array(state, side * 8, 2)
    this.#consumedHere = new Int32Array(state, (1 - side) * 8, 2)
    port.on('message', (packed: EncodedBatch | typeof resetCodecMessage) => this.#receive(packed))
    port.on('close', () => this.close())
  }

  /**
   * Queues an envelope. Returns false if the link is closed, or if the envelope was rejected because the receiver is
   * too far behind.
   */
  send(envelope: Envelope): boolean {
    if (this.#closed || (isRejectable(envelope) && this.#isFull())) return false
    this.#outbox.push(envelope)
    const { length } = this.#outbox
    if (length === 1) this.#events.pending()
    else if (length % envelopesPerBatch === 0 && (length >= bufferedEnvelopesMax || !this.#events.flushPolicy.isBehind))
      this.flush()
    return true
  }

  flush(): void {
    if (this.#outbox.length === 0 || this.#closed) return
    const out = this.#outbox
    this.#outbox = []
    let packed: EncodedBatch
    try {
      packed = this.#outgoing.pack(out)
    } catch {
      return this.#recoverFromEncodeError(out)
    }
    this.posts++
    this.#sentBatches = (this.#sentBatches + batchesOf(out)) | 0
    this.#sentBytes = (this.#sentBytes + packed.length) | 0
    if (typeof packed === 'string') this.#port.postMessage(packed)
    else this.#port.postMessage(packed, [packed.buffer])
    Atomics.add(this.#posted, this.#side, batchesOf(out))
  }

  /** Whether the peer has posted a batch that this thread has not consumed yet. */
  get hasIncoming(): boolean {
    return hasUnconsumedBatch(this.#state, this.#side)
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#port.close()
    this.#events.closed(this)
  }

  #recoverFromEncodeError(out: readonly Envelope[]): void {
    this.#outgoing = new Codec()
    this.#port.postMessage(resetCodecMessage)
    for (const envelope of out) {
      try {
        new Codec().pack([envelope])
        this.#outbox.push(envelope)
      } catch (error) {
        this.#events.unsendable(envelope, error)
      }
    }
    this.flush()
  }

  #isFull(): boolean {
    const batches = (this.#sentBatches - Atomics.load(this.#consumedByPeer, 0)) | 0
    return batches >= batchesMax || ((this.#sentBytes - Atomics.load(this.#consumedByPeer, 1)) | 0) >= bytesMax
  }

  #receive(packed: EncodedBatch | typeof resetCodecMessage): void {
    if (packed === resetCodecMessage) {
      this.#incoming = new Codec()
      return
    }
    const envelopes = this.#incoming.unpack(packed)
    this.#events.received(envelopes, this)
    Atomics.add(this.#consumedHere, 0, batchesOf(envelopes))
    Atomics.add(this.#consumedHere, 1, packed.length)
  }
}
