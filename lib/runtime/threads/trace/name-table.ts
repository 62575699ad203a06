// Maps the addresses and message types in a trace to small numeric IDs, using name tables in shared memory.
//
// There are two tables, which generations use alternately. When the current table is full, a new generation starts with
// no names and overwrites the other table. An ID does not encode its generation. Readers derive that from the position
// of the slot that contains the ID.

import { generationWord, nameTableLengthWords, nameTableStartWords, type TraceMemory } from './memory-layout.js'

const nameBytesMax = 1024
const lengthBytes = 2

/** Assigns IDs to names. Only the traced thread uses it. */
export class NameTableWriter {
  generation = 0
  readonly #ids = new Map([['', 0]])
  readonly #memory: TraceMemory

  constructor(memory: TraceMemory) {
    this.#memory = memory
  }

  /** Returns the ID of a name for use in `slot`. If the call changes `generation`, all earlier IDs are invalid. */
  intern(name: string, slot: number): number {
    return this.#ids.get(name) ?? this.#add(name, slot)
  }

  /**
   * Moves the start of the generation up to `slot`, because earlier slots have been overwritten. Slot numbers wrap, so
   * a generation that lasts for days would otherwise appear to start in the future. The previous generation becomes
   * empty, so that a reader with older slots does not look them up in the wrong table.
   */
  forgetBefore(slot: number): void {
    const at = nameTableStartWords + (this.generation & 1)
    const { header } = this.#memory
    if (((slot - (header[at] as number)) | 0) <= 0) return
    Atomics.store(header, nameTableStartWords + ((this.generation + 1) & 1), slot)
    Atomics.store(header, at, slot)
  }

  #add(name: string, slot: number): number {
    const { header, nameTables } = this.#memory
    const bytes = Buffer.from(name).subarray(0, nameBytesMax)
    let parity = this.generation & 1
    if ((header[nameTableLengthWords + parity] as number) + lengthBytes + bytes.length > nameTables[0].length) {
      this.#ids.clear()
      this.#ids.set('', 0)
      parity = ++this.generation & 1
      header[nameTableStartWords + parity] = slot
      header[nameTableLengthWords + parity] = 0
      Atomics.store(header, generationWord, this.generation)
    }
    const end = header[nameTableLengthWords + parity] as number
    nameTables[parity as 0 | 1].writeUInt16LE(bytes.length, end)
    nameTables[parity as 0 | 1].set(bytes, end + lengthBytes)
    Atomics.store(header, nameTableLengthWords + parity, end + lengthBytes + bytes.length)
    const number = this.#ids.size
    this.#ids.set(name, number)
    return number
  }
}

interface CachedTable<V> {
  generation: number
  bytesRead: number
  values: V[]
}

const triesMax = 4

/** Resolves the IDs in trace slots. `V` is the value that the reader associates with each name. */
export class NameTableReader<V> {
  readonly #memory: TraceMemory
  readonly #resolveName: (name: string) => V
  readonly #tables: [CachedTable<V>, CachedTable<V>]
  #generation = 0
  #startSlots: readonly [number, number] = [0, 0] // The first slot of the even and the odd generation.

  constructor(memory: TraceMemory, resolveName: (name: string) => V) {
    this.#memory = memory
    this.#resolveName = resolveName
    this.#tables = [this.#emptyTable(0), this.#emptyTable(-1)]
  }

  /** Reads the names added since the last call. Call it after copying slots and before looking up their names. */
  refresh(): void {
    const { header } = this.#memory
    for (let tries = 0; tries < triesMax; tries++) {
      this.#generation = Atomics.load(header, generationWord)
      if (this.#generation > 0) this.#read(this.#generation - 1)
      this.#read(this.#generation)
      this.#startSlots = [Atomics.load(header, nameTableStartWords), Atomics.load(header, nameTableStartWords + 1)]
      if (Atomics.load(header, generationWord) === this.#generation) return
    }
  }

  /** Returns the value for an ID in a slot, or undefined if that slot's name table has been overwritten. */
  lookup(slot: number, number: number): V | undefined {
    const isIn = (generation: number): boolean => ((slot - (this.#startSlots[generation & 1] as number)) | 0) >= 0
    const generation = isIn(this.#generation) ? this.#generation : this.#generation - 1
    return generation >= 0 && isIn(generation) ? this.#tables[generation & 1]?.values[number] : undefined
  }

  /** Discards all cached values. */
  reset(): void {
    this.#tables[0] = this.#emptyTable(-1)
    this.#tables[1] = this.#emptyTable(-1)
  }

  #emptyTable(generation: number): CachedTable<V> {
    return { generation, bytesRead: 0, values: [this.#resolveName('')] }
  }

  #read(generation: number): void {
    const { header, nameTables } = this.#memory
    const parity = (generation & 1) as 0 | 1
    if (this.#tables[parity].generation !== generation) this.#tables[parity] = this.#emptyTable(generation)
    const cached = this.#tables[parity]
    const end = Atomics.load(header, nameTableLengthWords + parity)
    const table = nameTables[parity]
    while (cached.bytesRead < end) {
      const begin = cached.bytesRead + lengthBytes
      cached.bytesRead = begin + table.readUInt16LE(cached.bytesRead)
      cached.values.push(this.#resolveName(table.toString('utf8', begin, cached.bytesRead)))
    }
  }
}
