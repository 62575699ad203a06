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
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  out.writeVarint(bytes.length)
  let literalStart = 0
  let misses = 0
  for (let at = 0; at + matchMin <= bytes.length;) {
    const word = view.getInt32(at, true)
    const slot = (Math.imul(word, 0x9e3779b1) ^ Math.imul(view.getInt32(at + 4, true), 0x85ebca6b)) >>> 16
    const matchOffset = lastOffsets[slot] as number
    lastOffsets[slot] = at
    const length = matchOffset < 0 ? 0 : commonLength(bytes, matchOffset, at)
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

/** Decompresses the data that starts at offset `from`. The output stops after `bytesMax` bytes. */
export function lzDecompress(
  compressed: Uint8Array,
  from = 0,
  bytesMax: number = Number.POSITIVE_INFINITY
): Uint8Array {
  const input = new Input(compressed, from)
  const totalLength = input.readVarint()
  const bytes = new Uint8Array(Math.min(totalLength, bytesMax))
  const end = bytes.length
  for (let at = 0; at < end;) {
    const literals = input.readVarint()
    const start = input.skip(literals)
    copy(compressed, start, start + Math.min(literals, end - at), bytes, at)
    at += literals
    if (at >= end) break
    const length = Math.min(input.readVarint(), end - at)
    const distance = input.readVarint()
    if (distance < 1 || distance > at || length < 1) throw new RangeError('compact bytes copy what is not there')
    if (distance >= length && length > loopCopyBytesMax) bytes.copyWithin(at, at - distance, at - distance + length)
    // Copy byte by byte, because the match may overlap its own output.
    else for (let to = at; to < at + length; to++) bytes[to] = bytes[to - distance] as number
    at += length
  }
  return bytes
}

/** Up to this many bytes, a loop copies faster than the engine's built-in methods. */
const loopCopyBytesMax = 48

function copy(source: Uint8Array, from: number, to: number, target: Uint8Array, at: number): void {
  if (to - from > loopCopyBytesMax) target.set(source.subarray(from, to), at)
  else for (let index = from; index < to; index++) target[at + index - from] = source[index] as number
}

class Input {
  readonly #bytes: Uint8Array
  #at: number

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes
    this.#at = at
  }

  readVarint(): number {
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

function commonLength(bytes: Uint8Array, matchOffset: number, at: number): number {
  let length = 0
  while (at + length < bytes.length && bytes[matchOffset + length] === bytes[at + length]) length++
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
    copy(bytes, from, to, this.#bytes, this.#length)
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
