// Maps the addresses and message types in a trace to small numeric IDs, using name tables in shared memory.
//
// There are two tables, which generations use alternately. When the current table is full, a new generation starts with
// no names and overwrites the other table. An ID does not encode its generation. Readers derive that from the position
// of the slot that contains the ID.

import { bookEndsAt, bookSlotsAt, generationAt, type Memory } from './memory.js'

const nameBytesMax = 1024
const lengthBytes = 2

/** Assigns IDs to names. Only the traced thread uses it. */
export class NameBook {
  generation = 0
  readonly #numbers = new Map([['', 0]])
  readonly #memory: Memory

  constructor(memory: Memory) {
    this.#memory = memory
  }

  /** Returns the ID of a name for use in `slot`. If the call changes `generation`, all earlier IDs are invalid. */
  number(name: string, slot: number): number {
    return this.#numbers.get(name) ?? this.#enter(name, slot)
  }

  /**
   * Moves the start of the generation up to `slot`, because earlier slots have been overwritten. Slot numbers wrap, so
   * a generation that lasts for days would otherwise appear to start in the future. The previous generation becomes
   * empty, so that a reader with older slots does not look them up in the wrong table.
   */
  forgetBefore(slot: number): void {
    const at = bookSlotsAt + (this.generation & 1)
    const { header } = this.#memory
    if (((slot - (header[at] as number)) | 0) <= 0) return
    Atomics.store(header, bookSlotsAt + ((this.generation + 1) & 1), slot)
    Atomics.store(header, at, slot)
  }

  #enter(name: string, slot: number): number {
    const { header, books } = this.#memory
    const bytes = Buffer.from(name).subarray(0, nameBytesMax)
    let parity = this.generation & 1
    if ((header[bookEndsAt + parity] as number) + lengthBytes + bytes.length > books[0].length) {
      this.#numbers.clear()
      this.#numbers.set('', 0)
      parity = ++this.generation & 1
      header[bookSlotsAt + parity] = slot
      header[bookEndsAt + parity] = 0
      Atomics.store(header, generationAt, this.generation)
    }
    const end = header[bookEndsAt + parity] as number
    books[parity as 0 | 1].writeUInt16LE(bytes.length, end)
    books[parity as 0 | 1].set(bytes, end + lengthBytes)
    Atomics.store(header, bookEndsAt + parity, end + lengthBytes + bytes.length)
    const number = this.#numbers.size
    this.#numbers.set(name, number)
    return number
  }
}

interface Known<V> {
  generation: number
  read: number
  values: V[]
}

const triesMax = 4

/** Resolves the IDs in trace slots. `V` is the value that the reader associates with each name. */
export class NameReader<V> {
  readonly #memory: Memory
  readonly #of: (name: string) => V
  readonly #known: [Known<V>, Known<V>]
  #generation = 0
  #since: readonly [number, number] = [0, 0] // The first slot of the even and the odd generation.

  constructor(memory: Memory, of: (name: string) => V) {
    this.#memory = memory
    this.#of = of
    this.#known = [this.#blank(0), this.#blank(-1)]
  }

  /** Reads the names added since the last call. Call it after copying slots and before looking up their names. */
  learn(): void {
    const { header } = this.#memory
    for (let tries = 0; tries < triesMax; tries++) {
      this.#generation = Atomics.load(header, generationAt)
      if (this.#generation > 0) this.#read(this.#generation - 1)
      this.#read(this.#generation)
      this.#since = [Atomics.load(header, bookSlotsAt), Atomics.load(header, bookSlotsAt + 1)]
      if (Atomics.load(header, generationAt) === this.#generation) return
    }
  }

  /** Returns the value for an ID in a slot, or undefined if that slot's name table has been overwritten. */
  at(slot: number, number: number): V | undefined {
    const isIn = (generation: number): boolean => ((slot - (this.#since[generation & 1] as number)) | 0) >= 0
    const generation = isIn(this.#generation) ? this.#generation : this.#generation - 1
    return generation >= 0 && isIn(generation) ? this.#known[generation & 1]?.values[number] : undefined
  }

  /** Discards all cached values. */
  reset(): void {
    this.#known[0] = this.#blank(-1)
    this.#known[1] = this.#blank(-1)
  }

  #blank(generation: number): Known<V> {
    return { generation, read: 0, values: [this.#of('')] }
  }

  #read(generation: number): void {
    const { header, books } = this.#memory
    const parity = (generation & 1) as 0 | 1
    if (this.#known[parity].generation !== generation) this.#known[parity] = this.#blank(generation)
    const known = this.#known[parity]
    const end = Atomics.load(header, bookEndsAt + parity)
    const book = books[parity]
    while (known.read < end) {
      const begin = known.read + lengthBytes
      known.read = begin + book.readUInt16LE(known.read)
      known.values.push(this.#of(book.toString('utf8', begin, known.read)))
    }
  }
}
