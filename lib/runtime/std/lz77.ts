// Compresses data that is large, long-lived and rarely read. Repetitive text, such as schemas, shrinks to about a
// tenth.
//
// The format is based on LZ77. A match can refer back any distance, because the versions of one schema can be a
// megabyte apart. The data starts with the uncompressed length. These fields then repeat until that length is reached:
// the literal count, the literal bytes, the match length and the match distance.
//
// Numbers are varints with seven bits per byte. `lzDecompress` throws a `RangeError` on malformed input.

const matchMin = 8 // A shorter match takes as many bytes to encode as it saves.
const slots = 1 << 16
const skipShift = 6 // Controls how quickly the search step grows in data that has no matches.

/**
 * Maps the hash of eight bytes to the offset where they last occurred. All calls share this table, because it is large
 * and calls never overlap.
 */
const lastOffsets = new Int32Array(slots)

export function lzCompress(bytes: Uint8Array): Uint8Array {
  const out = new Output(bytes.length)
  lastOffsets.fill(-1)
  const view = viewOf(bytes)
  out.writeVarint(bytes.length)
  let literalStart = 0
  let misses = 0
  for (let at = 0; at + matchMin <= bytes.length;) {
    const word = view.getInt32(at, true)
    const slot = (Math.imul(word, 0x9e3779b1) ^ Math.imul(view.getInt32(at + 4, true), 0x85ebca6b)) >>> 16
    const matchOffset = lastOffsets[slot] as number
    lastOffsets[slot] = at
    const length = matchOffset < 0 ? 0 : commonLength(view, matchOffset, at)
    if (length < matchMin) {
      at += 1 + (misses++ >> skipShift)
      continue
    }
    out.writeLiterals(bytes, literalStart, at)
    out.writeVarint(length)
    out.writeVarint(at - matchOffset)
    at += length
    literalStart = at
    misses = 0
  }
  if (literalStart < bytes.length) out.writeLiterals(bytes, literalStart, bytes.length)
  return out.toBytes()
}

/** Returns the uncompressed length without decompressing the data. */
export const lzDecompressedLength = (compressed: Uint8Array, from = 0): number =>
  new Input(compressed, from).readVarint()

/**
 * Decompresses the data that starts at offset `from`. The output stops after `bytesMax` bytes, and follows `spareBytes`
 * zeros.
 */
export function lzDecompress(
  compressed: Uint8Array,
  from = 0,
  bytesMax: number = Number.POSITIVE_INFINITY,
  spareBytes = 0
): Uint8Array {
  const input = new Input(compressed, from)
  const totalLength = input.readVarint()
  const bytes = new Uint8Array(spareBytes + Math.min(totalLength, bytesMax))
  const source = viewOf(compressed)
  const target = viewOf(bytes)
  const end = bytes.length
  const sourceEnd = compressed.length
  for (let at = spareBytes; at < end;) {
    const literals = input.readVarint()
    const start = input.skip(literals)
    if (fitsWords(literals, Math.min(end - at, sourceEnd - start))) copyWords(source, start, target, at, literals)
    else bytes.set(compressed.subarray(start, start + Math.min(literals, end - at)), at)
    at += literals
    if (at >= end) break
    const length = Math.min(input.readVarint(), end - at)
    const distance = input.readVarint()
    if (distance < 1 || distance > at - spareBytes || length < 1)
      throw new RangeError('compact bytes copy what is not there')
    if (distance >= wordBytes && fitsWords(length, end - at)) copyWords(target, at - distance, target, at, length)
    else repeat(bytes, at, distance, length)
    at += length
  }
  return bytes
}

const wordBytes = 4
/** Up to this many bytes, a loop copies faster than the engine's built-in methods. */
const loopCopyBytesMax = 128

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

const fitsWords = (length: number, room: number): boolean => length <= loopCopyBytesMax && length + wordBytes <= room

/** Copies whole words, so it may write up to three bytes too many. Later output replaces them. */
function copyWords(source: DataView, from: number, target: DataView, at: number, length: number): void {
  for (let done = 0; done < length; done += wordBytes)
    target.setInt32(at + done, source.getInt32(from + done, true), true)
}

/** Copies a match that may overlap its own output. Each step doubles what the next one can copy. */
function repeat(bytes: Uint8Array, at: number, distance: number, length: number): void {
  const from = at - distance
  for (let done = 0; done < length;) {
    const step = Math.min(distance + done, length - done)
    bytes.copyWithin(at + done, from, from + step)
    done += step
  }
}

class Input {
  readonly #bytes: Uint8Array
  #at: number

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes
    this.#at = at
  }

  readVarint(): number {
    const first = this.#bytes[this.#at] as number
    if (first < 128) {
      this.#at++
      return first
    }
    return this.#readLongVarint()
  }

  #readLongVarint(): number {
    let value = 0
    for (let factor = 1; factor < 2 ** 35; factor *= 128) {
      const byte = this.#bytes[this.#at++]
      if (byte === undefined) break
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    throw new RangeError('compact bytes end too early')
  }

  /** Skips `count` bytes and returns the offset at which they start. */
  skip(count: number): number {
    const at = this.#at
    this.#at += count
    if (this.#at > this.#bytes.length) throw new RangeError('compact bytes end too early')
    return at
  }
}

function commonLength(view: DataView, matchOffset: number, at: number): number {
  const lengthMax = view.byteLength - at
  let length = 0
  while (
    length + wordBytes <= lengthMax &&
    view.getInt32(matchOffset + length, true) === view.getInt32(at + length, true)
  )
    length += wordBytes
  while (length < lengthMax && view.getUint8(matchOffset + length) === view.getUint8(at + length)) length++
  return length
}

class Output {
  #bytes: Uint8Array
  #length = 0

  constructor(bytes: number) {
    this.#bytes = new Uint8Array((bytes >> 3) + 64)
  }

  writeVarint(value: number): void {
    this.#reserve(5)
    let rest = value
    for (; rest > 127; rest >>>= 7) this.#bytes[this.#length++] = (rest & 127) | 128
    this.#bytes[this.#length++] = rest
  }

  writeLiterals(bytes: Uint8Array, from: number, to: number): void {
    this.writeVarint(to - from)
    this.#reserve(to - from)
    if (to - from > loopCopyBytesMax) this.#bytes.set(bytes.subarray(from, to), this.#length)
    else for (let index = from; index < to; index++) this.#bytes[this.#length + index - from] = bytes[index] as number
    this.#length += to - from
  }

  toBytes(): Uint8Array {
    return this.#bytes.slice(0, this.#length)
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes <= this.#bytes.length) return
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, this.#length + bytes))
    grown.set(this.#bytes.subarray(0, this.#length))
    this.#bytes = grown
  }
}
