// Reads, merges and writes the files that a Go program built with `-cover` leaves in GOCOVERDIR. Go's
// internal/coverage/defs.go defines them.
//
// A file that is damaged or has an unknown version causes an error, and never a wrong figure.

export interface GoFunction {
  /** The indexes of its package and of itself, by which counters refer to it. */
  readonly key: string
  readonly name: string
  readonly module: string
  /** The package's import path and the file's name, or the path of a file that `go build` was given directly. */
  readonly file: string
  readonly line: number
  /** The number of statements in each block. */
  readonly blocks: readonly number[]
}

export interface GoMetadata {
  readonly hash: Uint8Array
  /** 1 if the counters only say whether a block ran. */
  readonly countMax: number
  readonly functions: readonly GoFunction[]
}

/** How often each block ran, by the key of its function. */
export type GoCounters = ReadonlyMap<string, readonly number[]>

const metadataMagic = 0x6d766300
const countersMagic = 0x6d776300
const version = 1
const setMode = 1
const perBlock = 1
const varintFlavor = 2
const hashBytes = 16
const footerBytes = 16

class Reader {
  at = 0
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array, magic: number) {
    this.#bytes = bytes
    if (this.integer(4) !== magic || this.integer(4) !== version) throw new Error('its format is not known')
  }

  take(length: number): Uint8Array {
    this.#require(length)
    this.at += length
    return this.#bytes.subarray(this.at - length, this.at)
  }

  integer(length: number): number {
    return this.take(length).reduceRight((value, byte) => value * 256 + byte, 0)
  }

  varint(): number {
    for (let value = 0, factor = 1; ; factor *= 128) {
      this.#require(1)
      const byte = this.#bytes[this.at++] as number
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
  }

  list<T>(length: number, read: () => T): T[] {
    this.#require(length)
    return Array.from({ length }, read)
  }

  #require(length: number): void {
    if (!(this.at + length <= this.#bytes.length)) throw new Error('it is incomplete')
  }
}

export function parseGoMetadata(bytes: Uint8Array): GoMetadata {
  const reader = new Reader(bytes, metadataMagic)
  if (reader.integer(8) !== bytes.length) throw new Error('it is incomplete')
  const [packages, hash] = [reader.integer(8), reader.take(hashBytes)]
  reader.take(8) // The position of a string table that functions do not use.
  const [mode, granularity] = reader.take(8)
  if (granularity !== perBlock) throw new Error('its format is not known')
  const functions = reader
    .list(packages, () => reader.integer(8))
    .flatMap((start, index) => readPackage(reader, start, index))
  return { hash, countMax: mode === setMode ? 1 : 2 ** 32 - 1, functions }
}

function readPackage(reader: Reader, start: number, packageIndex: number): GoFunction[] {
  reader.at = start + 12 // After its length, name and path.
  const moduleIndex = reader.integer(4)
  reader.take(hashBytes + 8) // Its hash, padding and number of files.
  const offsets = reader.list(reader.integer(4), () => reader.integer(4))
  const decoder = new TextDecoder()
  const strings = reader.list(reader.varint(), () => decoder.decode(reader.take(reader.varint())))
  return offsets.map((offset, index) => {
    reader.at = start + offset
    const [count, name = '', file = ''] = [reader.varint(), strings[reader.varint()], strings[reader.varint()]]
    // A block has a line and a column for its start and its end, and then its number of statements.
    const blocks = reader.list(count, () => reader.list(5, () => reader.varint()))
    const [key, module = '', line = 0] = [`${packageIndex} ${index}`, strings[moduleIndex], blocks[0]?.[0]]
    return { key, name, module, file, line, blocks: blocks.map(block => block[4] ?? 0) }
  })
}

/** Returns the sum of `earlier` and a file's counters. */
export function addGoCounters(earlier: GoCounters, bytes: Uint8Array, { countMax }: GoMetadata): GoCounters {
  const reader = new Reader(bytes, countersMagic)
  reader.take(hashBytes)
  if (reader.take(8)[0] !== varintFlavor) throw new Error('its format is not known')
  const functions = reader.integer(8)
  reader.take(reader.integer(4) + reader.integer(4)) // The program's arguments.
  reader.take(-reader.at & 3)
  const sum = new Map(earlier)
  for (let index = 0; index < functions; index++) {
    const [count, key] = [reader.varint(), `${reader.varint()} ${reader.varint()}`]
    const counts = reader
      .list(count, () => reader.varint())
      .map((value, at) => Math.min(countMax, value + (sum.get(key)?.[at] ?? 0)))
    sum.set(key, counts)
  }
  reader.take(footerBytes)
  if (reader.at !== bytes.length) throw new Error('its format is not known')
  return sum
}

const wordsOf = (...values: number[]): number[] =>
  values.flatMap(value => [0, 8, 16, 24].map(shift => (value >>> shift) & 255))
const varintOf = (value: number): number[] => (value < 128 ? [value] : [(value & 127) | 128, ...varintOf(value >>> 7)])

/** The file omits the program's arguments, which may contain secrets. */
export function encodeGoCounters(counters: GoCounters, { hash }: GoMetadata): Uint8Array {
  const header = [...wordsOf(countersMagic, version), ...hash, ...wordsOf(varintFlavor, 0)]
  // The string table takes one byte and the arguments three, all of which are zero.
  const segment = wordsOf(counters.size, 0, 1, 3, 0)
  const values = [...counters].flatMap(([key, counts]) => [counts.length, ...key.split(' ').map(Number), ...counts])
  return Uint8Array.from([...header, ...segment, ...values.flatMap(varintOf), ...wordsOf(countersMagic, 0, 1, 0)])
}
