// Codec: batches of envelopes as bytes. It belongs to one link and one direction: records, and the numbers that stand
// for names, refer to what was sent before.
//
// Measured: an envelope's addresses and type as numbers, not strings, halve what a small ask costs on its way: they
// are neither written nor read, and the receiver's maps find strings whose hash they know.
//
// What streams to several actors of a thread say at once is written once: the API server sends a change to everybody who watches, and those of
// one thread are handed the same bytes, so that it is read once for all of them (lib/kubernetes/client/watch-lines.ts).
//
// Guarantee: texts and keys arrive as they were. msgpackr drops the byte order mark at the start of a long text, and renames the key `__proto__`: the
// rare batch whose bytes hold either is written by V8's serializer instead.

import * as v8 from 'node:v8'
// Not 'msgpackr' itself, which also loads node:stream, in every thread.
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
const namesMax = 8192 // Then both ends forget them all, and begin anew.
const forget = 0

// Measured: a port takes a short string in a third of the time of a short buffer; over some thousand bytes it is the reverse.
const textBytesMax = 2048

/** Where strings become bytes again, to be read at once: what is kept of them is copied. */
const scratch = Buffer.alloc(textBytesMax)

/** Bytes in their own ArrayBuffer, so that they can be transferred. Short data is a string with one character per byte. */
export type Packed = Uint8Array<ArrayBuffer> | string

// Only this pair of msgpackr settings works for records sent in sequence. `toJSON` is treated as an ordinary key.
const newPackr = (): Packr => new Packr({ sequential: true, useToJSON: false })
const newUnpackr = (): Unpackr => new Unpackr({ sequential: true, structures: [] })

const [markText, protoText] = ['\xef\xbb\xbf', '__proto__']
const [markBytes, protoBytes] = [Buffer.from(markText, 'latin1'), Buffer.from(protoText)]
/** The first byte of what V8 writes. No batch of msgpackr's begins with it: each is an array. */
const serializedByV8 = 0xff

export class Codec {
  #packr = newPackr()
  #unpackr = newUnpackr()
  readonly #numbers = new Map<string, number>() // The number of each name sent so far.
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
    const packed = this.#packr.pack(flat, RESET_BUFFER_MODE) // The next is written over it.
    if (packed.length > textBytesMax)
      return packed.includes(markBytes) || packed.includes(protoBytes) ? this.#serialize(flat) : new Uint8Array(packed)
    const text = packed.latin1Slice(0, packed.length)
    return text.includes(markText) || text.includes(protoText) ? this.#serialize(flat) : text
  }

  /** The records that msgpackr has just defined never arrive: both ends begin anew. */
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

/** Which envelope of the batch has the same items. */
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
