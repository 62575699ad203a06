// Looks at the first bytes of a stream without consuming them.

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

  async *rest(): AsyncGenerator<Uint8Array> {
    yield this.#buffer
    yield* { [Symbol.asyncIterator]: () => ({ next: () => this.#chunks.next() }) }
  }
}
