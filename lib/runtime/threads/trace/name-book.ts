// NameBook: addresses and types as small numbers, and where a reader looks them up.
//
// The names of a generation are in one of two books. When it is full all are forgotten, and the next generation writes over the one before the
// last. A number says nothing of its generation: the slot in which it stands does.

import { bookEndsAt, bookSlotsAt, generationAt, type Memory } from './memory.js'

const nameBytesMax = 1024
const lengthBytes = 2

/** The writer's: only its thread uses it. */
export class NameBook {
  generation = 0
  readonly #numbers = new Map([['', 0]])
  readonly #memory: Memory

  constructor(memory: Memory) {
    this.#memory = memory
  }

  /** `slot`: where it will stand. If `generation` changes, numbers had before are void. */
  number(name: string, slot: number): number {
    return this.#numbers.get(name) ?? this.#enter(name, slot)
  }

  /**
   * Slots before that one are gone: so that a generation which lasts for days is not taken for one that is yet to come. Of the generation
   * before, none is left then: who copied some earlier does not look them up there.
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
  read: number // Bytes.
  values: V[]
}

const triesMax = 4

/** A reader's: `V` is what it knows by a name. */
export class NameReader<V> {
  readonly #memory: Memory
  readonly #of: (name: string) => V
  readonly #known: [Known<V>, Known<V>]
  #generation = 0
  #since: readonly [number, number] = [0, 0] // With which slot each began.

  constructor(memory: Memory, of: (name: string) => V) {
    this.#memory = memory
    this.#of = of
    this.#known = [this.#blank(0), this.#blank(-1)]
  }

  /** Learns what was entered since. To be called after slots were copied, and before their names are asked for. */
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

  /** Undefined: forgotten. */
  at(slot: number, number: number): V | undefined {
    const isIn = (generation: number): boolean => ((slot - (this.#since[generation & 1] as number)) | 0) >= 0
    const generation = isIn(this.#generation) ? this.#generation : this.#generation - 1
    return generation >= 0 && isIn(generation) ? this.#known[generation & 1]?.values[number] : undefined
  }

  /** All that was known by names is void. */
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
