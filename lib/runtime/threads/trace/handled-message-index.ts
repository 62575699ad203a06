// Indexes the messages that a thread handled recently by their stamp, so that later messages can be linked to their
// cause.
//
// The entries are stored in a ring of typed arrays, so millions can pass through without creating garbage. Entries
// whose stamps have the same low bits form a hash chain, newest first.

const capacity = 1 << 13 // This covers two seconds of a thread that only exchanges messages.
const bucketCount = 1 << 11

export class HandledMessageIndex {
  readonly #stamps = new Int32Array(capacity)
  readonly #ids = new Float64Array(capacity)
  readonly #senders = new Int32Array(capacity)
  /**
   * The position of the previous entry in the same bucket, or 0 for none. Positions keep increasing when the ring
   * wraps.
   */
  readonly #previousInBucket = new Float64Array(capacity)
  readonly #bucketHeads = new Float64Array(bucketCount)
  #count = 0

  /** Adds a message. `from` is the numeric ID of its sender. */
  add(stamp: number, id: number, from: number): void {
    const position = ++this.#count
    const index = position & (capacity - 1)
    const bucket = stamp & (bucketCount - 1)
    this.#stamps[index] = stamp
    this.#ids[index] = id
    this.#senders[index] = from
    this.#previousInBucket[index] = this.#bucketHeads[bucket] as number
    this.#bucketHeads[bucket] = position
  }

  /**
   * Returns the ID of the latest message with this stamp, or 0 if there is none. If `from` is given, the sender must
   * match too.
   */
  findId(stamp: number, from?: number): number {
    const oldest = Math.max(0, this.#count - capacity)
    for (
      let position = this.#bucketHeads[stamp & (bucketCount - 1)] as number;
      position > oldest;
      position = this.#previousInBucket[position & (capacity - 1)] as number
    ) {
      const index = position & (capacity - 1)
      const isMatch = this.#stamps[index] === stamp && (from === undefined || this.#senders[index] === from)
      if (isMatch) return this.#ids[index] as number
    }
    return 0
  }

  clear(): void {
    this.#bucketHeads.fill(0)
  }
}
