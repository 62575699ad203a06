// Simulates the disk of a machine. Each actor has its own volume, and disk faults affect all volumes of the machine.
//
// Synced data never changes unless `corrupt` or `lose` is called. After a power loss, any part of the unsynced data may
// survive. Whole sectors in the middle of it may be lost and read as zeros.

import { type DiskCondition, decayed, type Mark, type Segment, sectorBytes } from '../actor/index.js'
import { concatBytes, integerBelow, type Random } from '../std/index.js'

export interface DiskOptions {
  /** The typical duration of a sync. Each sync takes 0.5 to 1.5 times this long, and occasionally 20 times. */
  readonly syncUs: number
  readonly capacityBytes: number
}

/**
 * Healing a slow disk does not speed up a sync that has already started. This limit keeps such a sync from outlasting
 * the fault-free phase of a run.
 */
const syncUsMax = 2_000_000

export const diskDefaults: DiskOptions = { syncUs: 200, capacityBytes: 1 << 30 }

const tailShare = 0.005

/** The ways in which files can be lost externally: the whole folder is deleted, or one file is deleted, truncated or emptied. */
export const losses = ['folder', 'missing', 'cut', 'emptied'] as const
export type Loss = (typeof losses)[number]

export class Disk {
  readonly #options: DiskOptions
  readonly #random: Random
  readonly #volumes = new Map<string, Volume>()
  #usedBytes = 0
  slow = 1 // Multiplies the duration of a sync.
  delayMs = 0 // This is added to the duration of a sync.
  full = false
  failing = 0 // The fraction of syncs that fail.
  torn = false // If set, the next power loss tears the write in progress instead of losing all of it.

  constructor(options: DiskOptions, random: Random) {
    this.#options = options
    this.#random = random
  }

  volume(owner: string): Volume {
    let volume = this.#volumes.get(owner)
    if (volume === undefined) {
      volume = new Volume(this.#random, bytes => {
        this.#usedBytes += bytes
      })
      this.#volumes.set(owner, volume)
    }
    return volume
  }

  /** Interrupts the writes of an actor that has died while its machine keeps running. */
  abandon(owner: string): void {
    this.#volumes.get(owner)?.crash(false, false)
  }

  owners(): IterableIterator<string> {
    return this.#volumes.keys()
  }

  syncUs(): number {
    const chance = this.#random()
    const times = chance > 1 - tailShare ? 20 : 0.5 + chance
    return 1 + Math.min(syncUsMax, Math.floor(this.#options.syncUs * times * this.slow)) + Math.floor(this.delayMs * 1000)
  }

  fits(bytes: number): boolean {
    if (this.full) return false
    return this.#usedBytes + bytes <= this.#options.capacityBytes
  }

  fails(): boolean {
    return this.failing > 0 && this.#random() < this.failing
  }

  /** Simulates a machine crash. Unless power is lost, the page cache survives and only a write in progress may be truncated. */
  crash(power: boolean): void {
    for (const volume of this.#volumes.values()) volume.crash(power, this.torn)
    if (power) this.torn = false
  }

  /** Flips a bit in the journal or a file of `owner`, or of a random volume if no owner is given. Returns false if there is no data. */
  corrupt(owner?: string): boolean {
    return this.#drawVolume(owner)?.corrupt() ?? false
  }

  /** Deletes or truncates files of a volume, but keeps its journal mark. The volume's owner must not be running. */
  lose(loss: Loss, owner?: string): void {
    this.#drawVolume(owner)?.lose(loss)
  }

  #drawVolume(owner: string | undefined): Volume | undefined {
    const volumes = owner === undefined ? [...this.#volumes.values()].filter(volume => volume.usedBytes > 0) : [this.volume(owner)]
    return volumes[integerBelow(this.#random, volumes.length)]
  }

  setCondition({ delayMs = 0, isFull = false, failShare = 0 }: DiskCondition = {}): void {
    this.delayMs = delayMs
    this.full = isFull
    this.failing = failShare
  }

  mend(): void {
    this.setCondition()
    this.slow = 1
    this.torn = false
  }
}

interface Journal {
  readonly sequence: number
  bytes: Uint8Array // The first `length` bytes are the segment, and the rest is spare capacity.
  length: number
}

interface Undo {
  readonly name: string
  readonly before: Uint8Array | undefined
}

export class Volume {
  usedBytes = 0
  reservedBytes = 0 // The space reserved for future appends. It already counts as used.
  mark: Mark | undefined
  readonly #used: (bytes: number) => void
  readonly #random: Random
  #segments: Journal[] = []
  readonly #files = new Map<string, Uint8Array>()
  readonly #begun = new Map<string, { parts: Uint8Array[]; length: number }>()
  #writing: { readonly at: Journal; readonly from: number } | undefined
  #unanswered: Undo[] = [] // The file operations that are not durable yet, oldest first.

  constructor(random: Random, used: (bytes: number) => void) {
    this.#random = random
    this.#used = used
  }

  /**
   * Appends to the journal. Calling the returned function makes the write durable. That function returns false if a
   * crash came first.
   */
  append(bytes: Uint8Array, segment: number): () => boolean {
    const last = this.#segments.at(-1)
    const journal = last === undefined || segment > last.sequence ? this.#add(Math.max(1, segment)) : last
    if (journal.length + bytes.length > journal.bytes.length) {
      const grown = new Uint8Array(Math.max(4096, 2 * (journal.length + bytes.length)))
      grown.set(journal.bytes.subarray(0, journal.length))
      journal.bytes = grown
    }
    const writing = { at: journal, from: journal.length }
    journal.bytes.set(bytes, journal.length)
    journal.length += bytes.length
    const reserved = Math.min(this.reservedBytes, bytes.length)
    this.reservedBytes -= reserved
    this.#use(bytes.length - reserved)
    this.#writing = writing
    return () => {
      if (this.#writing !== writing) return false
      this.#writing = undefined
      this.mark = { sequence: journal.sequence, length: journal.length }
      return true
    }
  }

  reserve(bytes: number): void {
    if (bytes <= this.reservedBytes) return
    this.#use(bytes - this.reservedBytes)
    this.reservedBytes = bytes
  }

  /** Interrupts all writes in progress. A random part of the unsynced data survives. */
  crash(power: boolean, torn: boolean): void {
    for (const name of [...this.#begun.keys()]) this.abandon(name)
    this.#crashJournal(power, torn)
    const kept = power ? integerBelow(this.#random, this.#unanswered.length + 1) : this.#unanswered.length
    for (const { name, before } of this.#unanswered.splice(0).slice(kept).reverse()) this.#put(name, before)
  }

  #crashJournal(power: boolean, torn: boolean): void {
    const writing = this.#writing
    if (writing === undefined) return
    this.#writing = undefined
    const { at, from } = writing
    const written = at.length - from
    const chance = this.#random()
    if (torn || (power && chance < 0.25)) return this.#loseSectors(at, from)
    let kept = integerBelow(this.#random, written + 1)
    if (chance < 0.5) kept = power ? 0 : written
    at.bytes.fill(0, from + kept, at.length)
    at.length = from + kept
    this.#use(-(written - kept))
  }

  // Sectors reach the disk in any order, so each may be lost. Synced bytes that share a sector with new bytes survive,
  // because a sector is overwritten atomically.
  #loseSectors(at: Journal, from: number): void {
    for (let sector = Math.floor(from / sectorBytes) * sectorBytes; sector < at.length; sector += sectorBytes) {
      if (this.#random() < 0.5) at.bytes.fill(0, Math.max(sector, from), Math.min(sector + sectorBytes, at.length))
    }
  }

  corrupt(): boolean {
    const journals = this.#segments.filter(journal => journal.length > 0).map(({ bytes, length }) => bytes.subarray(0, length))
    const files = [...this.#files].filter(([, bytes]) => bytes.length > 0)
    const drawn = integerBelow(this.#random, journals.length + files.length)
    const bytes = journals[drawn] ?? this.#ownFile(files[drawn - journals.length]?.[0])
    if (bytes === undefined) return false
    const at = integerBelow(this.#random, bytes.length)
    bytes[at] = (bytes[at] as number) ^ (1 << integerBelow(this.#random, 8))
    return true
  }

  /**
   * Corrupts a journal byte that the owner is certain to read again, whereas `corrupt` may pick an unused file. Returns
   * false if there is no such byte.
   */
  corruptJournal(): boolean {
    const { sequence, length = 0 } = this.mark ?? {}
    const journal = this.#segments.find(segment => segment.sequence === sequence)
    if (journal === undefined || journal.length < length) return false
    journal.bytes[length >> 1] = decayed(journal.bytes[length >> 1] as number)
    return true
  }

  lose(loss: Loss): void {
    const drawn = integerBelow(this.#random, this.#segments.length + this.#files.size)
    const isHit = (at: number): boolean => loss === 'folder' || at === drawn
    const keptOf = (length: number): number => (loss === 'cut' ? integerBelow(this.#random, length) : 0)
    const isGone = loss === 'folder' || loss === 'missing'
    for (const [at, [name, bytes]] of [...this.#files].entries())
      if (isHit(this.#segments.length + at)) this.#put(name, isGone ? undefined : bytes.slice(0, keptOf(bytes.length)))
    for (const journal of this.#segments.filter((_, at) => isHit(at))) this.#cut(journal, keptOf(journal.length))
    if (isGone) this.#segments = this.#segments.filter((_, at) => !isHit(at))
  }

  #cut(journal: Journal, length: number): void {
    this.#use(length - journal.length)
    journal.bytes.fill(0, length, journal.length)
    journal.length = length
  }

  /** Replaces a file's bytes with a copy before they are corrupted, because the sender may still hold the original array. */
  #ownFile(name: string | undefined): Uint8Array | undefined {
    const own = name === undefined ? undefined : this.#files.get(name)?.slice()
    if (name !== undefined && own !== undefined) this.#files.set(name, own)
    return own
  }

  recover(): Segment[] {
    return this.#segments.map(({ sequence, length }) => ({ sequence, length }))
  }

  /** Returns a copy of a segment. The last segment is sometimes followed by zeros, to simulate preallocated space. */
  segment(sequence: number): Uint8Array | null {
    const journal = this.#segments.find(segment => segment.sequence === sequence)
    if (journal === undefined) return null
    const zeros = journal === this.#segments.at(-1) && this.#random() < 0.5 ? sectorBytes : 0
    const copy = new Uint8Array(journal.length + zeros)
    copy.set(journal.bytes.subarray(0, journal.length))
    return copy
  }

  /** Truncates the last segment. Returns false if `sequence` is not the last segment or `length` is out of range. */
  repair(sequence: number, length: number): boolean {
    const journal = this.#segments.at(-1)
    if (journal?.sequence !== sequence || length < 0 || length > journal.length) return false
    this.#cut(journal, length)
    if (length > 0) this.mark = { sequence, length }
    return true
  }

  rotate(): number {
    return this.#add(Math.max(this.#segments.at(-1)?.sequence ?? 0, this.mark?.sequence ?? 0) + 1).sequence
  }

  release(before: number): void {
    while (this.#segments.length > 1 && (this.#segments[0] as Journal).sequence < before) {
      this.#use(-(this.#segments.shift() as Journal).length)
    }
  }

  files(): { name: string }[] {
    return [...this.#files.keys()].sort().map(name => ({ name }))
  }

  file(name: string): Uint8Array | null {
    return this.#files.get(name)?.slice() ?? null
  }

  begin(name: string): void {
    this.abandon(name)
    this.#begun.set(name, { parts: [], length: 0 })
  }

  /** Returns the size so far of a file that is being written in chunks, or undefined if there is no such file. */
  begunBytes(name: string): number | undefined {
    return this.#begun.get(name)?.length
  }

  appendTo(name: string, bytes: Uint8Array): void {
    const file = this.#begun.get(name)
    if (file === undefined) return
    file.parts.push(bytes.slice())
    file.length += bytes.length
    this.#use(bytes.length)
  }

  abandon(name: string): void {
    const file = this.#begun.get(name)
    if (file === undefined) return
    this.#use(-file.length)
    this.#begun.delete(name)
  }

  /** Completes a file that was written in chunks. Calling the returned function makes it durable. */
  commit(name: string): () => void {
    const { parts = [] } = this.#begun.get(name) ?? {}
    this.abandon(name)
    return this.write(name, concatBytes(parts))
  }

  /** Replaces a file, or removes it if `bytes` is undefined. Calling the returned function makes the change durable. */
  write(name: string, bytes: Uint8Array | undefined): () => void {
    const undo = { name, before: this.#files.get(name) }
    this.#unanswered.push(undo)
    this.#put(name, bytes)
    return () => {
      // Operations are synced in order, so all earlier ones are durable too.
      this.#unanswered.splice(0, this.#unanswered.indexOf(undo) + 1)
    }
  }

  #put(name: string, bytes: Uint8Array | undefined): void {
    this.#use((bytes?.length ?? 0) - (this.#files.get(name)?.length ?? 0))
    if (bytes === undefined) this.#files.delete(name)
    else this.#files.set(name, bytes)
  }

  #use(bytes: number): void {
    this.usedBytes += bytes
    this.#used(bytes)
  }

  #add(sequence: number): Journal {
    const journal = { sequence, bytes: new Uint8Array(0), length: 0 }
    this.#segments.push(journal)
    return journal
  }
}
