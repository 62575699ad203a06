// Reads a byte stream in chunks whose sizes the caller chooses.

export type ByteChunks = AsyncIterable<Uint8Array>

export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>
  #buffer: Buffer = Buffer.alloc(0)

  constructor(chunks: ByteChunks) {
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  /** Returns the next `count` bytes without consuming them. It returns fewer only at the end of the stream. */
  async peek(count: number): Promise<Buffer> {
    while (this.#buffer.length < count) {
      const { done, value } = await this.#chunks.next()
      if (done) break
      const chunk = Buffer.from(value.buffer, value.byteOffset, value.length)
      this.#buffer = this.#buffer.length === 0 ? chunk : Buffer.concat([this.#buffer, chunk])
    }
    return this.#buffer.subarray(0, count)
  }

  /** Reads the bytes that are available, up to `countMax`. The result is empty only at the end of the stream. */
  async readUpTo(countMax = Infinity): Promise<Buffer> {
    if (this.#buffer.length === 0) await this.peek(1)
    const bytes = this.#buffer.subarray(0, countMax)
    this.#buffer = this.#buffer.subarray(bytes.length)
    return bytes
  }

  async readExactly(count: number): Promise<Buffer> {
    if (this.#buffer.length < count && (await this.peek(count)).length < count) throw new Error('unexpected EOF')
    const bytes = this.#buffer.subarray(0, count)
    this.#buffer = this.#buffer.subarray(count)
    return bytes
  }

  /** Skips `count` bytes, and returns how many were missing because the stream ended. */
  async skip(count: number): Promise<number> {
    let remaining = count
    for (let length = 1; remaining > 0 && length > 0; remaining -= length)
      length = (await this.readUpTo(remaining)).length
    return remaining
  }

  async *rest(): AsyncGenerator<Buffer> {
    for (let bytes = await this.readUpTo(); bytes.length > 0; bytes = await this.readUpTo()) yield bytes
  }
}
