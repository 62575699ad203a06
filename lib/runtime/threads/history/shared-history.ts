// Keeps a cluster's history in shared memory. The main thread owns the memory, so the history outlives every component.
// Recording an entry sends no message and wakes no thread.
//
// Each tier is a ring of blocks. A thread claims a block, appends to it alone, and publishes the length after each
// entry. So a thread that is killed leaves no partial entry. When a ring is full, its oldest block is reused. Memory
// that has never been written takes no space.

import type { HistoryEntry, HistoryRecord, HistoryTier } from '../../trace/index.js'

const blockBytes = 32 << 10
const blockCounts: Readonly<Record<HistoryTier, number>> = { faults: 16, changes: 512, routine: 64 }
const tiers = Object.keys(blockCounts) as HistoryTier[]
const blockCount = tiers.reduce((sum, tier) => sum + blockCounts[tier], 0)
const firstBlockOf = (tier: HistoryTier): number =>
  tiers.slice(0, tiers.indexOf(tier)).reduce((sum, earlier) => sum + blockCounts[earlier], 0)

// The header has the number of entries, then the number of claims in each tier, then two words for each block.
const entryCountWord = 0
const claimCountWords = 1
const blockWords = claimCountWords + tiers.length
const headerWords = blockWords + 2 * blockCount
const claimWordOf = (block: number): number => blockWords + 2 * block
const lengthWordOf = (block: number): number => blockWords + 2 * block + 1
const offsetOf = (block: number): number => 4 * headerWords + block * blockBytes
const utf8BytesPerUnitMax = 3

export const historyMemoryBytes = offsetOf(blockCount)

/** An entry as it is stored: its number, its two times, the actor that recorded it, and the entry. */
type StoredEntry = readonly [sequence: number, atUs: number, clusterMs: number, address: string, entry: HistoryEntry]

/** One thread's position in one tier. */
class TierWriter {
  readonly #header: Int32Array
  readonly #bytes: Buffer
  readonly #claimCountWord: number
  readonly #firstBlock: number
  readonly #blockCount: number
  #claim = 0
  #block = 0
  #length = blockBytes

  constructor(memory: SharedArrayBuffer, tier: HistoryTier) {
    const index = tiers.indexOf(tier)
    this.#header = new Int32Array(memory, 0, headerWords)
    this.#bytes = Buffer.from(memory)
    this.#claimCountWord = claimCountWords + index
    this.#firstBlock = firstBlockOf(tier)
    this.#blockCount = blockCounts[tier]
  }

  /** An entry that is larger than a block is dropped. */
  append(text: string): void {
    const fitsSurely = this.#length + text.length * utf8BytesPerUnitMax <= blockBytes
    const bytes = fitsSurely ? 0 : Buffer.byteLength(text)
    if (bytes > blockBytes) return
    // A block in the older half of the ring is given up, long before another thread can claim it.
    const isOld = Atomics.load(this.#header, this.#claimCountWord) - this.#claim > this.#blockCount / 2
    if (isOld || this.#length + bytes > blockBytes) this.#claimBlock()
    this.#length += this.#bytes.write(text, offsetOf(this.#block) + this.#length)
    Atomics.store(this.#header, lengthWordOf(this.#block), this.#length)
  }

  #claimBlock(): void {
    this.#claim = Atomics.add(this.#header, this.#claimCountWord, 1) + 1
    this.#block = this.#firstBlock + ((this.#claim - 1) % this.#blockCount)
    this.#length = 0
    Atomics.store(this.#header, lengthWordOf(this.#block), 0)
    Atomics.store(this.#header, claimWordOf(this.#block), this.#claim)
  }
}

export class HistoryWriter {
  readonly #memory: SharedArrayBuffer
  readonly #header: Int32Array
  readonly #tiers = new Map<HistoryTier, TierWriter>()

  constructor(memory: SharedArrayBuffer) {
    this.#memory = memory
    this.#header = new Int32Array(memory, 0, headerWords)
  }

  append(tier: HistoryTier, atUs: number, clusterMs: number, address: string, entry: HistoryEntry): void {
    let writer = this.#tiers.get(tier)
    if (writer === undefined) {
      writer = new TierWriter(this.#memory, tier)
      this.#tiers.set(tier, writer)
    }
    const stored: StoredEntry = [
      Atomics.add(this.#header, entryCountWord, 1),
      atUs,
      Math.floor(clusterMs),
      address,
      entry
    ]
    writer.append(`${JSON.stringify(stored)},`)
  }
}

/** Reads the history from any thread, without making a writer wait. */
export class HistoryReader {
  readonly #header: Int32Array
  readonly #bytes: Buffer
  /** For each block, the claim and the length that have been read. */
  readonly #positions = new Int32Array(headerWords)
  #count = 0

  constructor(memory: SharedArrayBuffer) {
    this.#header = new Int32Array(memory, 0, headerWords)
    this.#bytes = Buffer.from(memory)
  }

  /** The number of entries that had been recorded up to the last one that `read` has returned. */
  get count(): number {
    return this.#count
  }

  /**
   * Returns the records that this reader has not returned before, in the order in which they were recorded. With
   * `count`, which another reader has reached, later records are left out. With `tier`, only that tier is read.
   */
  read(count?: number, tier?: HistoryTier): HistoryRecord[] {
    const firstBlock = tier === undefined ? 0 : firstBlockOf(tier)
    const endBlock = tier === undefined ? blockCount : firstBlock + blockCounts[tier]
    let entries: StoredEntry[] = []
    for (let block = firstBlock; block < endBlock; block++)
      for (const stored of this.#readBlock(block)) entries.push(stored)
    if (count !== undefined) entries = entries.filter(([sequence]) => ((sequence - count) | 0) < 0)
    entries.sort((a, b) => (a[0] - b[0]) | 0) // The numbers wrap around.
    const last = entries.at(-1)
    if (last !== undefined && ((last[0] - this.#count) | 0) >= 0) this.#count = last[0] + 1
    return entries.map(([, atUs, clusterMs, address, entry]) => ({ what: 'history', atUs, clusterMs, address, entry }))
  }

  #readBlock(block: number): readonly StoredEntry[] {
    const claim = Atomics.load(this.#header, claimWordOf(block))
    const length = Atomics.load(this.#header, lengthWordOf(block))
    const start = this.#positions[claimWordOf(block)] === claim ? (this.#positions[lengthWordOf(block)] as number) : 0
    if (length <= start) return []
    const text = this.#bytes.toString('utf8', offsetOf(block) + start, offsetOf(block) + length - 1)
    const isReused =
      Atomics.load(this.#header, claimWordOf(block)) !== claim ||
      Atomics.load(this.#header, lengthWordOf(block)) < length
    if (isReused) return []
    this.#positions[claimWordOf(block)] = claim
    this.#positions[lengthWordOf(block)] = length
    try {
      return JSON.parse(`[${text}]`) as StoredEntry[]
    } catch {
      return [] // A writer stalled in the middle of an entry while half of the ring was rewritten.
    }
  }
}
