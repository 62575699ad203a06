// Indexes the messages that a thread handled recently by their stamp, so that later messages can be linked to their
// cause.
//
// The entries are stored in a ring of typed arrays, so millions can pass through without creating garbage. Entries
// whose stamps have the same low bits form a hash chain, newest first.

const max = 1 << 13 // This covers two seconds of a thread that only exchanges messages.
const chains = 1 << 11

export class Arrivals {
  readonly #stamps = new Int32Array(max)
  readonly #ids = new Float64Array(max)
  readonly #senders = new Int32Array(max)
  /** The position of the previous entry in the same bucket, or 0 for none. Positions keep increasing when the ring wraps. */
  readonly #before = new Float64Array(max)
  readonly #latest = new Float64Array(chains)
  #count = 0

  /** Adds a message. `from` is the numeric ID of its sender. */
  add(stamp: number, id: number, from: number): void {
    const at = ++this.#count
    const place = at & (max - 1)
    const chain = stamp & (chains - 1)
    this.#stamps[place] = stamp
    this.#ids[place] = id
    this.#senders[place] = from
    this.#before[place] = this.#latest[chain] as number
    this.#latest[chain] = at
  }

  /** Returns the ID of the latest message with this stamp, or 0 if there is none. If `from` is given, the sender must match too. */
  id(stamp: number, from?: number): number {
    const oldest = Math.max(0, this.#count - max)
    for (let at = this.#latest[stamp & (chains - 1)] as number; at > oldest; at = this.#before[at & (max - 1)] as number) {
      const place = at & (max - 1)
      const isIt = this.#stamps[place] === stamp && (from === undefined || this.#senders[place] === from)
      if (isIt) return this.#ids[place] as number
    }
    return 0
  }

  clear(): void {
    this.#latest.fill(0)
  }
}
