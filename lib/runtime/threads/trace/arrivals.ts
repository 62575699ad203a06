// Arrivals: the last messages that a thread handled, by their stamp, so that what comes of them finds its cause.
//
// They are in arrays of numbers, as a ring; those whose stamps end alike are a chain, the latest first. So millions come and go without garbage.

const max = 1 << 13 // Two seconds of a thread that does nothing but talk.
const chains = 1 << 11

export class Arrivals {
  readonly #stamps = new Int32Array(max)
  readonly #ids = new Float64Array(max)
  readonly #senders = new Int32Array(max)
  /** The one before in its chain. Places count on and on: 0 is none. */
  readonly #before = new Float64Array(max)
  readonly #latest = new Float64Array(chains)
  #count = 0

  /** `from`: the number of its sender. */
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

  /** The id of the latest message with that stamp, if `from` is given of that sender; 0: not known. */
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
