// Treats several buffers as one byte sequence without copying them. Concatenating a list response of several megabytes
// would take longer than sending it.

/**
 * The size limit for one socket write. The socket concatenates the chunks of a write, and from 128 KB on, malloc maps
 * new pages for that every time. That would be a third of the cost of a large list.
 */
export const pieceBytesMax = 112 << 10

export type Bytes = Uint8Array | Parts

export class Parts {
  readonly length: number
  readonly #parts: readonly Uint8Array[]
  // The index and start offset of the last visited chunk. They are remembered because chunks are visited in order.
  #index = 0
  #start = 0

  constructor(parts: readonly Uint8Array[]) {
    this.#parts = parts
    let length = 0
    for (const part of parts) length += part.length
    this.length = length
  }

  visit(from: number, to: number, visit: (part: Uint8Array) => void): void {
    if (from < this.#start) [this.#index, this.#start] = [0, 0]
    while (this.#start < to && this.#index < this.#parts.length) {
      const part = this.#parts[this.#index] as Uint8Array
      const end = this.#start + part.length
      if (end > from) visit(from <= this.#start && end <= to ? part : part.subarray(Math.max(0, from - this.#start), to - this.#start))
      if (end > to) return
      this.#index++
      this.#start = end
    }
  }

  subarray(from: number): Parts {
    const left: Uint8Array[] = []
    this.visit(from, this.length, part => void left.push(part))
    return new Parts(left)
  }
}

export const bytesOf = (body: Uint8Array | readonly Uint8Array[]): Bytes => (body instanceof Uint8Array ? body : new Parts(body))
