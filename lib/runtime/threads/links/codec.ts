// Encodes batches of envelopes as bytes. The encoding is stateful for each link and direction, because msgpackr's
// record definitions and the numeric IDs of names refer to earlier batches.
//
// Sending addresses and message types as IDs was measured to halve the transport cost of a small request. The strings
// need no encoding or decoding, and the receiver reuses strings whose hash is already computed.
//
// Stream items that go to several actors in one batch are encoded once. When the API server sends a change to all its
// watchers, those in the same thread get the same bytes, which are then parsed only once
// (lib/kubernetes/client/watch-lines.ts).
//
// Strings and keys arrive unchanged. msgpackr drops a byte order mark at the start of a long string and renames the key
// `__proto__`, so the rare batch that contains either is encoded with V8's serializer instead.

import * as v8 from 'node:v8'
// Avoid msgpackr's main entry point, which would also load node:stream in every thread.
import { Packr, RESET_BUFFER_MODE } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import type { Envelope, Kind } from '../../actor/index.js'

const kinds: readonly Kind[] = [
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
const fields = 9
const namesMax = 8192 // Beyond this many names, both ends clear their name tables.
const forget = 0

// A `MessagePort` was measured to send a short string three times as fast as a short buffer. Above a few thousand
// bytes, buffers are faster.
const textBytesMax = 2048

/** A reusable buffer for decoding batches that arrive as strings. Decoded byte arrays are copied out of it. */
const scratch = Buffer.alloc(textBytesMax)

/** Bytes in their own ArrayBuffer, so that they can be transferred. Short data is a string with one character per byte. */
export type Packed = Uint8Array<ArrayBuffer> | string

// Only this pair of msgpackr settings works for records sent in sequence. `toJSON` is treated as an ordinary key.
const newPackr = (): Packr => new Packr({ sequential: true, useToJSON: false })
const newUnpackr = (): Unpackr => new Unpackr({ sequential: true, structures: [] })

const [markText, protoText] = ['\xef\xbb\xbf', '__proto__']
const [markBytes, protoBytes] = [Buffer.from(markText, 'latin1'), Buffer.from(protoText)]
/** The first byte of V8's serialization format. A msgpackr batch is an array, so it never starts with this byte. */
const serializedByV8 = 0xff

export class Codec {
  #packr = newPackr()
  #unpackr = newUnpackr()
  readonly #numbers = new Map<string, number>() // The ID of each name sent so far.
  readonly #names: string[] = [] // The names received so far.
  #fresh: (string | typeof forget)[] = []
  #stampSent = 0
  #stampReceived = 0

  pack(envelopes: readonly Envelope[]): Packed {
    if (this.#numbers.size > namesMax) {
      this.#numbers.clear()
      this.#fresh.push(forget)
    }
    const flat: unknown[] = [0]
    for (let at = 0; at < envelopes.length; at++) {
      const { kind, from, to, life, id, type, body, count, stamp = 0 } = envelopes[at] as Envelope
      const later = stamp === 0 ? 0 : stamp - this.#stampSent
      if (stamp !== 0) this.#stampSent = stamp
      flat.push(
        codes.get(kind),
        this.#number(from),
        this.#number(to),
        life,
        id,
        this.#number(type),
        kind === 'items' ? (saidBefore(envelopes, at) ?? body) : body,
        count,
        later
      )
    }
    if (this.#fresh.length > 0) {
      flat[0] = this.#fresh
      this.#fresh = []
    }
    const packed = this.#packr.pack(flat, RESET_BUFFER_MODE) // The next call overwrites this buffer.
    if (packed.length > textBytesMax)
      return packed.includes(markBytes) || packed.includes(protoBytes) ? this.#serialize(flat) : new Uint8Array(packed)
    const text = packed.latin1Slice(0, packed.length)
    return text.includes(markText) || text.includes(protoText) ? this.#serialize(flat) : text
  }

  /**
   * Encodes a batch with V8's serializer. The record definitions in the discarded msgpackr output are never sent, so
   * both ends reset msgpackr.
   */
  #serialize(flat: readonly unknown[]): Packed {
    this.#packr = newPackr()
    return new Uint8Array(v8.serialize(flat))
  }

  unpack(packed: Packed): Envelope[] {
    const flat = this.#read(packed) as unknown[]
    if (flat[0] !== 0) this.#learn(flat[0] as readonly (string | typeof forget)[])
    const names = this.#names
    const envelopes: Envelope[] = []
    for (let i = 1; i < flat.length; i += fields) {
      const later = flat[i + 8] as number
      if (later !== 0) this.#stampReceived += later
      const kind = kinds[flat[i] as number] as Kind
      const body = flat[i + 6]
      envelopes.push({
        kind,
        from: names[flat[i + 1] as number] as string,
        to: names[flat[i + 2] as number] as string,
        life: flat[i + 3] as number,
        id: flat[i + 4] as number,
        type: names[flat[i + 5] as number] as string,
        body: kind === 'items' && typeof body === 'number' ? envelopes[body]?.body : body,
        count: flat[i + 7] as number,
        stamp: later === 0 ? 0 : this.#stampReceived
      })
    }
    return envelopes
  }

  #read(packed: Packed): unknown {
    const isText = typeof packed === 'string'
    if (!isText && packed[0] === serializedByV8) {
      this.#unpackr = newUnpackr()
      return v8.deserialize(packed)
    }
    const unpackr = this.#unpackr
    unpackr.copyBuffers = isText
    return isText ? unpackr.unpack(scratch, scratch.write(packed, 'latin1')) : unpackr.unpack(packed)
  }

  #number(name: string): number {
    const known = this.#numbers.get(name)
    if (known !== undefined) return known
    const number = this.#numbers.size
    this.#numbers.set(name, number)
    this.#fresh.push(name)
    return number
  }

  #learn(fresh: readonly (string | typeof forget)[]): void {
    for (const name of fresh) {
      if (name === forget) this.#names.length = 0
      else this.#names.push(name)
    }
  }
}

/** Returns the index of an earlier envelope in the batch that has the same stream items, if there is one. */
function saidBefore(envelopes: readonly Envelope[], at: number): number | undefined {
  const items = envelopes[at]?.body as readonly unknown[]
  for (let before = at - 1; before >= 0; before--) {
    const { kind, body } = envelopes[before] as Envelope
    if (kind !== 'items' || (body as readonly unknown[])[0] !== items[0]) continue
    const others = body as readonly unknown[]
    if (others.length === items.length && items.every((item, index) => item === others[index])) return before
  }
  return undefined
}
