// Reads a byte stream in chunks whose sizes the caller chooses.

export type Chunks = AsyncIterable<Uint8Array>

export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>
  #held: Buffer = Buffer.alloc(0)

  constructor(chunks: Chunks) {
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  /** Returns the next `count` bytes without consuming them. It returns fewer only at the end of the stream. */
  async peek(count: number): Promise<Buffer> {
    while (this.#held.length < count) {
      const { done, value } = await this.#chunks.next()
      if (done) break
      const chunk = Buffer.from(value.buffer, value.byteOffset, value.length)
      this.#held = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk])
    }
    return this.#held.subarray(0, count)
  }

  /** Reads the bytes that are available, up to `most`. The result is empty only at the end of the stream. */
  async some(most = Infinity): Promise<Buffer> {
    if (this.#held.length === 0) await this.peek(1)
    const bytes = this.#held.subarray(0, most)
    this.#held = this.#held.subarray(bytes.length)
    return bytes
  }

  async exactly(count: number): Promise<Buffer> {
    if (this.#held.length < count && (await this.peek(count)).length < count) throw new Error('unexpected EOF')
    const bytes = this.#held.subarray(0, count)
    this.#held = this.#held.subarray(count)
    return bytes
  }

  /** Skips `count` bytes, and returns how many were missing because the stream ended. */
  async skip(count: number): Promise<number> {
    let left = count
    for (let length = 1; left > 0 && length > 0; left -= length) length = (await this.some(left)).length
    return left
  }

  async *rest(): AsyncGenerator<Buffer> {
    for (let bytes = await this.some(); bytes.length > 0; bytes = await this.some()) yield bytes
  }
}
