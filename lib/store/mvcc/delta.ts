// Delta: a value as its difference from a similar one, its base. Deltas exist in memory only.
//
// Guarantee: `applyDelta` gives back the value that `deltaOf` was given.
// delta    again and again: count of literals, the literals, then, unless it ends there, where in the base a copy begins and its length
// A number takes two characters. A delta is a binary string: unlike a Uint8Array it has no buffer to allocate and free.

import { keyOfBytes } from './key.js'

/** Size limit for both a value and its base. */
export const deltaValueBytesMax = 32 << 10

const wordBytes = 8 // The shortest copy.
const numberBytes = 2
const slotBits = 12

/** The same for every call, since each is done before the next. A copy takes less than it saves, so no delta is longer than this. */
const output = new Uint8Array(deltaValueBytesMax + numberBytes)

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
const slotOf = (view: DataView, at: number): number =>
  (Math.imul(view.getInt32(at, true), 0x9e3779b1) ^ Math.imul(view.getInt32(at + 4, true), 0x85ebca6b)) >>> (32 - slotBits)

/** A base, with an index of its words. */
export class DeltaBase {
  readonly bytes: Uint8Array
  readonly #view: DataView
  /** By hash, the first place of such a word. */
  readonly #places = new Uint16Array(1 << slotBits)

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.#view = viewOf(bytes)
    for (let at = bytes.length - wordBytes; at >= 0; at--) this.#places[slotOf(this.#view, at)] = at
  }

  /** Undefined: it would take more than `bytesMax`. */
  deltaOf(value: Uint8Array, bytesMax: number): string | undefined {
    const view = viewOf(value)
    let written = 0
    let literal = 0
    let shift = 0 // From the value to the base, at the last copy. What differs is mostly as long as what it replaces.
    for (let at = 0; at + wordBytes <= value.length; ) {
      let from = at + shift
      let length = this.#commonLength(from, view, at, value.length)
      if (length === 0) {
        from = this.#places[slotOf(view, at)] as number
        length = this.#commonLength(from, view, at, value.length)
      }
      if (length === 0) {
        if (written + ++at - literal > bytesMax) return undefined
        continue
      }
      written = writeNumber(writeNumber(writeLiterals(written, value, literal, at), from), length)
      shift = from - at
      at += length
      literal = at
    }
    written = writeLiterals(written, value, literal, value.length)
    return written > bytesMax ? undefined : keyOfBytes(output, 0, written)
  }

  /** 0: less than a word. */
  #commonLength(from: number, value: DataView, at: number, end: number): number {
    const base = this.#view
    const most = Math.min(this.bytes.length - from, end - at)
    let length = 0
    // Eight bytes in one comparison. Equal floats have equal bytes, but for 0 and -0.
    for (; length + wordBytes <= most; length += wordBytes) {
      const word = value.getFloat64(at + length, true)
      if (word !== base.getFloat64(from + length, true) || word === 0) break
    }
    if (length === 0) return 0
    while (length < most && base.getUint8(from + length) === value.getUint8(at + length)) length++
    return length
  }
}

/** The delta that needs no base. */
export const literalDeltaOf = (value: Uint8Array): string => keyOfBytes(output, 0, writeLiterals(0, value, 0, value.length))

/** Fills `value`, which has the length of the one that the delta was made of. */
export function applyDelta(base: Uint8Array, delta: string, value: Uint8Array): void {
  for (let read = 0, at = 0; ; read += 2 * numberBytes) {
    const end = at + numberAt(delta, read)
    read += numberBytes
    while (at < end) value[at++] = delta.charCodeAt(read++)
    if (read === delta.length) return
    const from = numberAt(delta, read)
    const length = numberAt(delta, read + numberBytes)
    value.set(base.subarray(from, from + length), at)
    at += length
  }
}

const numberAt = (delta: string, at: number): number => delta.charCodeAt(at) | (delta.charCodeAt(at + 1) << 8)

/** Each gives how much is written then. */
function writeNumber(written: number, number: number): number {
  output[written] = number & 255
  output[written + 1] = number >> 8
  return written + numberBytes
}

function writeLiterals(written: number, value: Uint8Array, from: number, to: number): number {
  let end = writeNumber(written, to - from)
  for (let at = from; at < to; at++) output[end++] = value[at] as number
  return end
}
