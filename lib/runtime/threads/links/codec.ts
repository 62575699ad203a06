// Encodes batches of envelopes as bytes. The encoding is stateful for each link and direction, because msgpackr's
// record definitions and the numeric IDs of names refer to earlier batches.
//
// Sending addresses and message types as IDs was measured to halve the transport cost of a small request. The strings
// need no encoding or decoding, and the receiver reuses strings whose hash is already computed.
//
// Stream items that go to several actors in one batch are encoded once. When the API server sends a change to all its
// watchers, those in the same thread get the same bytes, which are then parsed only once
// (lib/kubernetes/client/watch-decoder.ts).
//
// Strings and keys arrive unchanged. msgpackr drops a byte order mark at the start of a long string and renames the key
// `__proto__`, so the rare batch that contains either is encoded with V8's serializer instead.

import * as v8 from 'node:v8'
// Avoid msgpackr's main entry point, which would also load node:stream in every thread.
import { Packr, RESET_BUFFER_MODE } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import type { Envelope, EnvelopeKind } from '../../actor/index.js'

const kinds: readonly EnvelopeKind[] = [
  'tell',
  'ask',
  'open',
  'answer',
  'failure',
  'cancel',
  'opened',
  'items',
  'end',
  'credit',
  'stop',
  'monitor',
  'demonitor',
  'down'
]
const codes = new Map(kinds.map((kind, code) => [kind, code]))
const fieldsPerEnvelope = 9
const namesMax = 8192 // Beyond this many names, both ends clear their name tables.
const resetNamesMarker = 0

// A `MessagePort` was measured to send a short string three times as fast as a short buffer. Above a few thousand
// bytes, buffers are faster.
const textBytesMax = 2048

/** A reusable buffer for decoding batches that arrive as strings. Decoded byte arrays are copied out of it. */
const scratch = Buffer.alloc(textBytesMax)

/**
 * Bytes in their own ArrayBuffer, so that they can be transferred. Short data is a string with one character per byte.
 */
export type EncodedBatch = Uint8Array<ArrayBuffer> | string

// Only this pair of msgpackr settings works for records sent in sequence. `toJSON` is treated as an ordinary key.
const newPackr = (): Packr => new Packr({ sequential: true, useToJSON: false })
const newUnpackr = (): Unpackr => new Unpackr({ sequential: true, structures: [] })

const [bomText, protoText] = ['\xef\xbb\xbf', '__proto__']
const [bomBytes, protoBytes] = [Buffer.from(bomText, 'latin1'), Buffer.from(protoText)]
/** The first byte of V8's serialization format. A msgpackr batch is an array, so it never starts with this byte. */
const v8HeaderByte = 0xff

export class Codec {
  #packr = newPackr()
  #unpackr = newUnpackr()
  readonly #nameIds = new Map<string, number>() // The ID of each name sent so far.
  readonly #names: string[] = [] // The names received so far.
  #newNames: (string | typeof resetNamesMarker)[] = []
  #stampSent = 0
  #stampReceived = 0

  pack(envelopes: readonly Envelope[]): EncodedBatch {
    if (this.#nameIds.size > namesMax) {
      this.#nameIds.clear()
      this.#newNames.push(resetNamesMarker)
    }
    const flat: unknown[] = [0]
    for (let at = 0; at < envelopes.length; at++) {
      const { kind, from, to, incarnation, id, type, body, count, stamp = 0 } = envelopes[at] as Envelope
      const stampDelta = stamp === 0 ? 0 : stamp - this.#stampSent
      if (stamp !== 0) this.#stampSent = stamp
      flat.push(
        codes.get(kind),
        this.#internName(from),
        this.#internName(to),
        incarnation,
        id,
        this.#internName(type),
        kind === 'items' ? (findSameItems(envelopes, at) ?? body) : body,
        count,
        stampDelta
      )
    }
    if (this.#newNames.length > 0) {
      flat[0] = this.#newNames
      this.#newNames = []
    }
    const packed = this.#packr.pack(flat, RESET_BUFFER_MODE) // The next call overwrites this buffer.
    if (packed.length > textBytesMax)
      return packed.includes(bomBytes) || packed.includes(protoBytes)
        ? this.#serializeWithV8(flat)
        : new Uint8Array(packed)
    const text = packed.latin1Slice(0, packed.length)
    return text.includes(bomText) || text.includes(protoText) ? this.#serializeWithV8(flat) : text
  }

  /**
   * Encodes a batch with V8's serializer. The record definitions in the discarded msgpackr output are never sent, so
   * both ends reset msgpackr.
   */
  #serializeWithV8(flat: readonly unknown[]): EncodedBatch {
    this.#packr = newPackr()
    return new Uint8Array(v8.serialize(flat))
  }

  unpack(packed: EncodedBatch): Envelope[] {
    const flat = this.#read(packed) as unknown[]
    if (flat[0] !== 0) this.#registerNames(flat[0] as readonly (string | typeof resetNamesMarker)[])
    const names = this.#names
    const envelopes: Envelope[] = []
    for (let i = 1; i < flat.length; i += fieldsPerEnvelope) {
      const stampDelta = flat[i + 8] as number
      if (stampDelta !== 0) this.#stampReceived += stampDelta
      const kind = kinds[flat[i] as number] as EnvelopeKind
      const body = flat[i + 6]
      envelopes.push({
        kind,
        from: names[flat[i + 1] as number] as string,
        to: names[flat[i + 2] as number] as string,
        incarnation: flat[i + 3] as number,
        id: flat[i + 4] as number,
        type: names[flat[i + 5] as number] as string,
        body: kind === 'items' && typeof body === 'number' ? envelopes[body]?.body : body,
        count: flat[i + 7] as number,
        stamp: stampDelta === 0 ? 0 : this.#stampReceived
      })
    }
    return envelopes
  }

  #read(packed: EncodedBatch): unknown {
    const isText = typeof packed === 'string'
    if (!isText && packed[0] === v8HeaderByte) {
      this.#unpackr = newUnpackr()
      return v8.deserialize(packed)
    }
    const unpackr = this.#unpackr
    unpackr.copyBuffers = isText
    return isText ? unpackr.unpack(scratch, scratch.write(packed, 'latin1')) : unpackr.unpack(packed)
  }

  #internName(name: string): number {
    const existing = this.#nameIds.get(name)
    if (existing !== undefined) return existing
    const number = this.#nameIds.size
    this.#nameIds.set(name, number)
    this.#newNames.push(name)
    return number
  }

  #registerNames(newNames: readonly (string | typeof resetNamesMarker)[]): void {
    for (const name of newNames) {
      if (name === resetNamesMarker) this.#names.length = 0
      else this.#names.push(name)
    }
  }
}

/** Returns the index of an earlier envelope in the batch that has the same stream items, if there is one. */
function findSameItems(envelopes: readonly Envelope[], at: number): number | undefined {
  const items = envelopes[at]?.body as readonly unknown[]
  for (let before = at - 1; before >= 0; before--) {
    const { kind, body } = envelopes[before] as Envelope
    if (kind !== 'items' || (body as readonly unknown[])[0] !== items[0]) continue
    const others = body as readonly unknown[]
    if (others.length === items.length && items.every((item, index) => item === others[index])) return before
  }
  return undefined
}
