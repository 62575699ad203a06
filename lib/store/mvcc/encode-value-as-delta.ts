// Encodes a value as a delta from a similar value, called its base. `applyDelta` restores exactly the value that was
// passed to `deltaOf`. Deltas exist only in memory.
//
// A delta alternates between literals (a count, then the bytes) and copies (an offset in the base, then a length). It
// starts and ends with literals, and each number takes two characters. It is a binary string because, unlike a
// Uint8Array, a string has no separate buffer to allocate and free.

import { keyOfBytes } from './key.js'

/** Size limit for both a value and its base. */
export const deltaValueBytesMax = 32 << 10

const wordBytes = 8 // The minimum length of a copy.
const numberBytes = 2
const slotBits = 12

/**
 * A scratch buffer that all calls share, since they never overlap. A copy instruction is shorter than the bytes that it
 * replaces, so every delta fits.
 */
const output = new Uint8Array(deltaValueBytesMax + numberBytes)

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
const slotOf = (view: DataView, at: number): number =>
  (Math.imul(view.getInt32(at, true), 0x9e3779b1) ^ Math.imul(view.getInt32(at + 4, true), 0x85ebca6b)) >>>
  (32 - slotBits)

/** A base value with a hash index of its 8-byte sequences. */
export class DeltaBase {
  readonly bytes: Uint8Array
  readonly #view: DataView
  /** The offset of the first 8-byte sequence with each hash. */
  readonly #offsetByHash = new Uint16Array(1 << slotBits)

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.#view = viewOf(bytes)
    for (let at = bytes.length - wordBytes; at >= 0; at--) this.#offsetByHash[slotOf(this.#view, at)] = at
  }

  /** Returns undefined if the delta would be longer than `bytesMax`. */
  deltaOf(value: Uint8Array, bytesMax: number): string | undefined {
    const view = viewOf(value)
    let written = 0
    let literalStart = 0
    // The base offset minus the value offset at the last copy. It is tried first, because changed bytes usually have
    // the same length as those they replace.
    let shift = 0
    for (let at = 0; at + wordBytes <= value.length;) {
      let from = at + shift
      let length = this.#commonLength(from, view, at, value.length)
      if (length === 0) {
        from = this.#offsetByHash[slotOf(view, at)] as number
        length = this.#commonLength(from, view, at, value.length)
      }
      if (length === 0) {
        if (written + ++at - literalStart > bytesMax) return undefined
        continue
      }
      written = writeNumber(writeNumber(writeLiterals(written, value, literalStart, at), from), length)
      shift = from - at
      at += length
      literalStart = at
    }
    written = writeLiterals(written, value, literalStart, value.length)
    return written > bytesMax ? undefined : keyOfBytes(output, 0, written)
  }

  /** Returns the length of the match, or 0 if it is shorter than `wordBytes`. */
  #commonLength(from: number, value: DataView, at: number, end: number): number {
    const base = this.#view
    const lengthMax = Math.min(this.bytes.length - from, end - at)
    let length = 0
    // Compare eight bytes at a time. Equal floats have equal bytes, except for 0 and -0.
    for (; length + wordBytes <= lengthMax; length += wordBytes) {
      const word = value.getFloat64(at + length, true)
      if (word !== base.getFloat64(from + length, true) || word === 0) break
    }
    if (length === 0) return 0
    while (length < lengthMax && base.getUint8(from + length) === value.getUint8(at + length)) length++
    return length
  }
}

/** Returns a delta that contains only literals and therefore needs no base. */
export const literalDeltaOf = (value: Uint8Array): string =>
  keyOfBytes(output, 0, writeLiterals(0, value, 0, value.length))

/** Decodes the delta into `value`, which must have the length of the original value. */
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

/** This function and `writeLiterals` return the new length of the output. */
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
