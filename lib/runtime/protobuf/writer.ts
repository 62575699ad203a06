// Writes the protobuf wire format from back to front, so that a message's length is known by the time its length prefix
// is written.
//
// The buffer is reused for the next message, up to a size limit. `take` returns a copy.

const initialBytes = 16 << 10
const retainedBytesMax = 4 << 20
const cachedBigintsMax = 100
const loopedCharactersMax = 64
const encoder = new TextEncoder()

export class ProtobufWriter {
  #bytes = new Uint8Array(initialBytes)
  /** The offset at which the written data starts. It decreases with each write. */
  #offset = initialBytes
  /** Encoding a bigint is slow, and most of them are IDs that appear in every message. */
  readonly #bigintCache = new Map<bigint, Uint8Array>()

  /** Bytes written so far. */
  get length(): number {
    return this.#bytes.length - this.#offset
  }

  /** Returns a copy of the written data, preceded by `reserve` free bytes, and resets the writer. */
  take(reserve: number): Uint8Array {
    const result = new Uint8Array(reserve + this.length)
    result.set(this.#offset === 0 ? this.#bytes : this.#bytes.subarray(this.#offset), reserve)
    this.reset()
    return result
  }

  reset(): void {
    if (this.#bytes.length > retainedBytesMax) this.#bytes = new Uint8Array(initialBytes)
    this.#offset = this.#bytes.length
  }

  varint(value: number): void {
    if (value < 0x80 && value >= 0) {
      this.#ensureCapacity(1)
      this.#bytes[--this.#offset] = value
      return
    }
    if (value < 0 || value > Number.MAX_SAFE_INTEGER) return this.bigint(BigInt(value))
    let size = 1
    for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 128)) size++
    this.#ensureCapacity(size)
    this.#offset -= size
    let rest = value
    for (let i = 0; i < size - 1; i++) {
      this.#bytes[this.#offset + i] = (rest % 128) | 0x80
      rest = Math.floor(rest / 128)
    }
    this.#bytes[this.#offset + size - 1] = rest
  }

  /** Writes a bigint as a varint. A negative number takes ten bytes, in two's complement. */
  bigint(value: bigint): void {
    let bytes = this.#bigintCache.get(value)
    if (bytes === undefined) {
      bytes = encodeVarint(value)
      if (this.#bigintCache.size >= cachedBigintsMax) this.#bigintCache.clear()
      this.#bigintCache.set(value, bytes)
    }
    this.raw(bytes)
  }

  double(value: number): void {
    const bytes = new Uint8Array(8)
    new DataView(bytes.buffer).setFloat64(0, value, true)
    this.raw(bytes)
  }

  raw(bytes: Uint8Array): void {
    this.#ensureCapacity(bytes.length)
    this.#offset -= bytes.length
    this.#bytes.set(bytes, this.#offset)
  }

  text(text: string): void {
    if (text.length > loopedCharactersMax || !this.#tryWriteAscii(text)) this.raw(encoder.encode(text))
  }

  /**
   * Writes an ASCII string in a loop, which is faster than `TextEncoder` for typical short names. Returns false and
   * adds nothing if the string is not ASCII.
   */
  #tryWriteAscii(text: string): boolean {
    const { length } = text
    this.#ensureCapacity(length)
    const bytes = this.#bytes
    const start = this.#offset - length
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i)
      if (code >= 0x80) return false
      bytes[start + i] = code
    }
    this.#offset = start
    return true
  }

  /** Writes one byte per character. It is used for keys. */
  binary(text: string): void {
    const { length } = text
    this.#ensureCapacity(length)
    this.#offset -= length
    const bytes = this.#bytes
    for (let i = 0, at = this.#offset; i < length; i++, at++) bytes[at] = text.charCodeAt(i)
  }

  #ensureCapacity(count: number): void {
    if (this.#offset >= count) return
    const { length } = this
    const grown = new Uint8Array(2 * (this.#bytes.length + count))
    grown.set(this.#bytes.subarray(this.#offset), grown.length - length)
    this.#bytes = grown
    this.#offset = grown.length - length
  }
}

function encodeVarint(value: bigint): Uint8Array {
  const parts: number[] = []
  let rest = BigInt.asUintN(64, value)
  for (; rest >= 0x80n; rest >>= 7n) parts.push(Number(rest & 0x7fn) | 0x80)
  parts.push(Number(rest))
  return Uint8Array.from(parts)
}
