// A fixed-size ring buffer of strings in shared memory. One thread writes it, and any thread can read it.
//
// Readers never see a partial entry, because entries that were overwritten during a copy are omitted. An entry has a
// header of four words (length, kind, and two for the time), followed by the text. Entries never wrap around the end of
// the buffer. Positions count bytes, modulo 2^32.

export const textRingHeaderWords = 2
const tailWord = 0 // This word holds the position of the oldest entry.
const headWord = 1 // This word holds the position of the next entry to write.
const entryHeaderBytes = 16
const wrapMarker = -1 // Stored in place of a length, this means that the next entry is at the start of the buffer.
const entryShareMax = 1 / 4

export interface TextEntry {
  readonly kind: number
  readonly atUs: number
  readonly text: string
}

export class TextRing {
  readonly #header: Int32Array
  readonly #words: Int32Array
  readonly #bytes: Buffer
  readonly #size: number

  /** `size` must be a power of 2. */
  constructor(shared: SharedArrayBuffer, headerOffset: number, offset: number, size: number) {
    this.#header = new Int32Array(shared, headerOffset, textRingHeaderWords)
    this.#words = new Int32Array(shared, offset, size / 4)
    this.#bytes = Buffer.from(shared, offset, size)
    this.#size = size
  }

  /** The position at which the next entry will be written. */
  get head(): number {
    return Atomics.load(this.#header, headWord)
  }

  /**
   * Appends an entry and returns its position, which is always even. Returns -1 without writing if the text is too
   * long.
   */
  write(kind: number, atUs: number, text: string): number {
    const length = Buffer.byteLength(text)
    const bytes = entryHeaderBytes + ((length + 3) & ~3)
    if (bytes > this.#size * entryShareMax) return -1
    let at = this.#header[headWord] as number
    const bytesToEnd = this.#size - (at & (this.#size - 1))
    if (bytes > bytesToEnd) {
      this.#evictFor(at, bytesToEnd)
      this.#words[(at & (this.#size - 1)) >> 2] = wrapMarker
      at = (at + bytesToEnd) | 0
    }
    this.#evictFor(at, bytes)
    const byteOffset = at & (this.#size - 1)
    const words = this.#words
    const word = byteOffset >> 2
    words[word] = length
    words[word + 1] = kind
    words[word + 2] = Math.floor(atUs / 2 ** 32)
    words[word + 3] = atUs | 0
    this.#bytes.write(text, byteOffset + entryHeaderBytes, length)
    Atomics.store(this.#header, headWord, (at + bytes) | 0)
    return at
  }

  // Advance the tail before overwriting entries, so that a reader can detect which ones it must discard.
  #evictFor(at: number, bytes: number): void {
    let tail = this.#header[tailWord] as number
    while (((at + bytes - tail) | 0) > this.#size)
      tail = (tail + entryBytesAt(this.#words, tail & (this.#size - 1), this.#size)) | 0
    Atomics.store(this.#header, tailWord, tail)
  }

  /** Returns a copy of the ring's current contents. */
  snapshot(): TextRingSnapshot {
    const head = this.head
    const bytes = Buffer.allocUnsafeSlow(this.#size)
    bytes.set(this.#bytes)
    return new TextRingSnapshot(bytes, Atomics.load(this.#header, tailWord), head)
  }
}

const entryBytesAt = (words: Int32Array, byteOffset: number, size: number): number => {
  const length = words[byteOffset >> 2] as number
  return length === wrapMarker ? size - byteOffset : entryHeaderBytes + ((length + 3) & ~3)
}

export class TextRingSnapshot {
  readonly head: number
  readonly #bytes: Buffer
  readonly #words: Int32Array
  readonly #tail: number

  constructor(bytes: Buffer, tail: number, head: number) {
    this.#bytes = bytes
    this.#words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length / 4)
    this.#tail = tail
    this.head = head
  }

  /** Yields the entries written since `position`, oldest first. */
  *since(position: number): Generator<TextEntry> {
    const size = this.#bytes.length
    let at = ((position - this.#tail) | 0) > 0 ? position : this.#tail
    while (((this.head - at) | 0) > 0) {
      const byteOffset = at & (size - 1)
      if (this.#words[byteOffset >> 2] !== wrapMarker) yield this.#entry(byteOffset)
      at = (at + entryBytesAt(this.#words, byteOffset, size)) | 0
    }
  }

  /** Returns the text at a position, or an empty string if it has been overwritten. */
  at(position: number): string {
    const isRetained = ((position - this.#tail) | 0) >= 0 && ((this.head - position) | 0) > 0
    return isRetained ? this.#entry(position & (this.#bytes.length - 1)).text : ''
  }

  #entry(byteOffset: number): TextEntry {
    const [length, kind, high, low] = this.#words.subarray(byteOffset >> 2, (byteOffset >> 2) + 4) as unknown as [
      number,
      number,
      number,
      number
    ]
    const begin = byteOffset + entryHeaderBytes
    return { kind, atUs: high * 2 ** 32 + (low >>> 0), text: this.#bytes.toString('utf8', begin, begin + length) }
  }
}
