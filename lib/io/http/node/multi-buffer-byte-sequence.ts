// Treats several buffers as one byte sequence without copying them. Concatenating a list response of several megabytes
// would take longer than sending it.

/**
 * The size limit for one socket write. The socket concatenates the chunks of a write, and from 128 KB on, malloc maps
 * new pages for that every time. That would be a third of the cost of a large list.
 */
export const socketWriteBytesMax = 112 << 10

export type BodyBytes = Uint8Array | ChunkedBytes

export class ChunkedBytes {
  readonly length: number
  readonly #chunks: readonly Uint8Array[]
  // The index and start offset of the last visited chunk. They are remembered because chunks are visited in order.
  #index = 0
  #start = 0

  constructor(chunks: readonly Uint8Array[]) {
    this.#chunks = chunks
    let length = 0
    for (const chunk of chunks) length += chunk.length
    this.length = length
  }

  visit(from: number, to: number, visit: (chunk: Uint8Array) => void): void {
    if (from < this.#start) [this.#index, this.#start] = [0, 0]
    while (this.#start < to && this.#index < this.#chunks.length) {
      const chunk = this.#chunks[this.#index] as Uint8Array
      const end = this.#start + chunk.length
      if (end > from)
        visit(
          from <= this.#start && end <= to ? chunk : chunk.subarray(Math.max(0, from - this.#start), to - this.#start)
        )
      if (end > to) return
      this.#index++
      this.#start = end
    }
  }

  subarray(from: number): ChunkedBytes {
    const remaining: Uint8Array[] = []
    this.visit(from, this.length, chunk => void remaining.push(chunk))
    return new ChunkedBytes(remaining)
  }
}

export const bytesOf = (body: Uint8Array | readonly Uint8Array[]): BodyBytes =>
  body instanceof Uint8Array ? body : new ChunkedBytes(body)
