// Simulates the disk of a machine. Each actor has its own volume, and disk faults affect all volumes of the machine.
//
// Only `corrupt`, `corruptJournal` and `loseFiles` damage synced data. After a power loss, any part of the unsynced
// data may survive. Whole sectors in the middle of it may be lost and read as zeros.

import { corruptByte, type DiskCondition, type JournalMark, type JournalSegment, sectorBytes } from '../actor/index.js'
import { concatBytes, integerBelow, type Random } from '../std/index.js'

export interface DiskOptions {
  /** The typical duration of a sync. Each sync takes 0.5 to 1.5 times this long, and occasionally 20 times. */
  readonly syncUs: number
  readonly capacityBytes: number
  /** The fraction of power losses that are certain to tear the write in progress. The others do so only sometimes. */
  readonly tearShare?: number
}

export const diskDefaults: DiskOptions = { syncUs: 200, capacityBytes: 1 << 30 }

const slowSyncShare = 0.005

/**
 * The ways in which files can be lost externally: the whole folder is deleted, or one file is deleted, truncated or
 * emptied.
 */
export const fileLossKinds = ['folder', 'missing', 'cut', 'emptied'] as const
export type FileLossKind = (typeof fileLossKinds)[number]

export class MachineDisk {
  readonly #options: DiskOptions
  readonly #random: Random
  readonly #volumes = new Map<string, SimVolume>()
  #usedBytes = 0
  delayMs = 0 // This is added to the duration of a sync.
  full = false
  failShare = 0 // The fraction of syncs that fail.

  constructor(options: DiskOptions, random: Random) {
    this.#options = options
    this.#random = random
  }

  volume(owner: string): SimVolume {
    return this.#volumes.getOrInsertComputed(
      owner,
      () =>
        new SimVolume(this.#random, bytes => {
          this.#usedBytes += bytes
        })
    )
  }

  /** Interrupts the writes of an actor that has died while its machine keeps running. */
  handleActorExit(owner: string): void {
    this.#volumes.get(owner)?.crash(false, false)
  }

  owners(): IterableIterator<string> {
    return this.#volumes.keys()
  }

  syncUs(): number {
    const roll = this.#random()
    const factor = roll > 1 - slowSyncShare ? 20 : 0.5 + roll
    return 1 + Math.floor(this.#options.syncUs * factor) + Math.floor(this.delayMs * 1000)
  }

  fits(bytes: number): boolean {
    if (this.full) return false
    return this.#usedBytes + bytes <= this.#options.capacityBytes
  }

  shouldFailSync(): boolean {
    return this.failShare > 0 && this.#random() < this.failShare
  }

  /**
   * Simulates a machine crash. Unless power is lost, the page cache survives and only a write in progress may be
   * truncated.
   */
  crash(isPowerLoss: boolean): void {
    const { tearShare = 0 } = this.#options
    const isTorn = isPowerLoss && tearShare > 0 && this.#random() < tearShare
    for (const volume of this.#volumes.values()) volume.crash(isPowerLoss, isTorn)
  }

  setCondition({ delayMs = 0, isFull = false, failShare = 0 }: DiskCondition = {}): void {
    this.delayMs = delayMs
    this.full = isFull
    this.failShare = failShare
  }
}

interface SegmentBuffer {
  readonly sequence: number
  bytes: Uint8Array // The first `length` bytes are the segment, and the rest is spare capacity.
  length: number
}

interface FileUndoRecord {
  readonly name: string
  readonly before: Uint8Array | undefined
}

export class SimVolume {
  usedBytes = 0
  reservedBytes = 0 // The space reserved for future appends. It already counts as used.
  mark: JournalMark | undefined
  readonly #onUsageChange: (bytes: number) => void
  readonly #random: Random
  #segments: SegmentBuffer[] = []
  readonly #files = new Map<string, Uint8Array>()
  readonly #partialFiles = new Map<string, { parts: Uint8Array[]; length: number }>()
  #pendingAppend: { readonly segment: SegmentBuffer; readonly from: number } | undefined
  #unsyncedOperations: FileUndoRecord[] = [] // The file operations that are not durable yet, oldest first.

  constructor(random: Random, onUsageChange: (bytes: number) => void) {
    this.#random = random
    this.#onUsageChange = onUsageChange
  }

  /**
   * Appends to the journal. Calling the returned function makes the write durable. That function returns false if a
   * crash came first.
   */
  append(bytes: Uint8Array, segment: number): () => boolean {
    const last = this.#segments.at(-1)
    const journal = last === undefined || segment > last.sequence ? this.#addSegment(Math.max(1, segment)) : last
    if (journal.length + bytes.length > journal.bytes.length) {
      const grown = new Uint8Array(Math.max(4096, 2 * (journal.length + bytes.length)))
      grown.set(journal.bytes.subarray(0, journal.length))
      journal.bytes = grown
    }
    const writing = { segment: journal, from: journal.length }
    journal.bytes.set(bytes, journal.length)
    journal.length += bytes.length
    const reserved = Math.min(this.reservedBytes, bytes.length)
    this.reservedBytes -= reserved
    this.#addUsage(bytes.length - reserved)
    this.#pendingAppend = writing
    return () => {
      if (this.#pendingAppend !== writing) return false
      this.#pendingAppend = undefined
      this.mark = { sequence: journal.sequence, length: journal.length }
      return true
    }
  }

  reserve(bytes: number): void {
    if (bytes <= this.reservedBytes) return
    this.#addUsage(bytes - this.reservedBytes)
    this.reservedBytes = bytes
  }

  /** Interrupts all writes in progress. A random part of the unsynced data survives. */
  crash(isPowerLoss: boolean, torn: boolean): void {
    for (const name of [...this.#partialFiles.keys()]) this.abandon(name)
    this.#crashJournal(isPowerLoss, torn)
    const survivingCount = isPowerLoss
      ? integerBelow(this.#random, this.#unsyncedOperations.length + 1)
      : this.#unsyncedOperations.length
    for (const { name, before } of this.#unsyncedOperations.splice(0).slice(survivingCount).reverse())
      this.#put(name, before)
  }

  #crashJournal(isPowerLoss: boolean, torn: boolean): void {
    const writing = this.#pendingAppend
    if (writing === undefined) return
    this.#pendingAppend = undefined
    const { segment, from } = writing
    const written = segment.length - from
    const roll = this.#random()
    if (torn || (isPowerLoss && roll < 0.25)) return this.#loseSectors(segment, from)
    let survivingBytes = integerBelow(this.#random, written + 1)
    if (roll < 0.5) survivingBytes = isPowerLoss ? 0 : written
    segment.bytes.fill(0, from + survivingBytes, segment.length)
    segment.length = from + survivingBytes
    this.#addUsage(-(written - survivingBytes))
  }

  // Sectors reach the disk in any order, so each may be lost. Synced bytes that share a sector with new bytes survive,
  // because a sector is overwritten atomically.
  #loseSectors(segment: SegmentBuffer, from: number): void {
    for (let sector = Math.floor(from / sectorBytes) * sectorBytes; sector < segment.length; sector += sectorBytes) {
      if (this.#random() < 0.5)
        segment.bytes.fill(0, Math.max(sector, from), Math.min(sector + sectorBytes, segment.length))
    }
  }

  /** Flips a bit in the journal or in a file. Returns false if there is no data. */
  corrupt(): boolean {
    const journals = this.#segments
      .filter(journal => journal.length > 0)
      .map(({ bytes, length }) => bytes.subarray(0, length))
    const files = [...this.#files].filter(([, bytes]) => bytes.length > 0)
    const targetIndex = integerBelow(this.#random, journals.length + files.length)
    const bytes = journals[targetIndex] ?? this.#unshareFile(files[targetIndex - journals.length]?.[0])
    if (bytes === undefined) return false
    const offset = integerBelow(this.#random, bytes.length)
    bytes[offset] = (bytes[offset] as number) ^ (1 << integerBelow(this.#random, 8))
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
    journal.bytes[length >> 1] = corruptByte(journal.bytes[length >> 1] as number)
    return true
  }

  /** Deletes or truncates files, but keeps the journal mark. The volume's owner must not be running. */
  loseFiles(loss: FileLossKind): void {
    const targetIndex = integerBelow(this.#random, this.#segments.length + this.#files.size)
    const isAffected = (index: number): boolean => loss === 'folder' || index === targetIndex
    const remainingLength = (length: number): number => (loss === 'cut' ? integerBelow(this.#random, length) : 0)
    const isDeleted = loss === 'folder' || loss === 'missing'
    for (const [index, [name, bytes]] of [...this.#files].entries())
      if (isAffected(this.#segments.length + index))
        this.#put(name, isDeleted ? undefined : bytes.slice(0, remainingLength(bytes.length)))
    for (const journal of this.#segments.filter((_, index) => isAffected(index)))
      this.#truncate(journal, remainingLength(journal.length))
    if (isDeleted) this.#segments = this.#segments.filter((_, index) => !isAffected(index))
  }

  #truncate(journal: SegmentBuffer, length: number): void {
    this.#addUsage(length - journal.length)
    journal.bytes.fill(0, length, journal.length)
    journal.length = length
  }

  /**
   * Replaces a file's bytes with a copy before they are corrupted, because the sender may still hold the original
   * array.
   */
  #unshareFile(name: string | undefined): Uint8Array | undefined {
    const copy = name === undefined ? undefined : this.#files.get(name)?.slice()
    if (name !== undefined && copy !== undefined) this.#files.set(name, copy)
    return copy
  }

  recover(): JournalSegment[] {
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
    this.#truncate(journal, length)
    if (length > 0) this.mark = { sequence, length }
    return true
  }

  rotate(): number {
    return this.#addSegment(Math.max(this.#segments.at(-1)?.sequence ?? 0, this.mark?.sequence ?? 0) + 1).sequence
  }

  release(before: number): void {
    while (this.#segments.length > 1 && (this.#segments[0] as SegmentBuffer).sequence < before) {
      this.#addUsage(-(this.#segments.shift() as SegmentBuffer).length)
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
    this.#partialFiles.set(name, { parts: [], length: 0 })
  }

  /** Returns the size so far of a file that is being written in chunks, or undefined if there is no such file. */
  partialFileBytes(name: string): number | undefined {
    return this.#partialFiles.get(name)?.length
  }

  appendTo(name: string, bytes: Uint8Array): void {
    const file = this.#partialFiles.get(name)
    if (file === undefined) return
    file.parts.push(bytes.slice())
    file.length += bytes.length
    this.#addUsage(bytes.length)
  }

  abandon(name: string): void {
    const file = this.#partialFiles.get(name)
    if (file === undefined) return
    this.#addUsage(-file.length)
    this.#partialFiles.delete(name)
  }

  /** Completes a file that was written in chunks. Calling the returned function makes it durable. */
  commit(name: string): () => void {
    const { parts = [] } = this.#partialFiles.get(name) ?? {}
    this.abandon(name)
    return this.write(name, concatBytes(parts))
  }

  /** Replaces a file, or removes it if `bytes` is undefined. Calling the returned function makes the change durable. */
  write(name: string, bytes: Uint8Array | undefined): () => void {
    const undo = { name, before: this.#files.get(name) }
    this.#unsyncedOperations.push(undo)
    this.#put(name, bytes)
    return () => {
      // Operations are synced in order, so all earlier ones are durable too.
      this.#unsyncedOperations.splice(0, this.#unsyncedOperations.indexOf(undo) + 1)
    }
  }

  #put(name: string, bytes: Uint8Array | undefined): void {
    this.#addUsage((bytes?.length ?? 0) - (this.#files.get(name)?.length ?? 0))
    if (bytes === undefined) this.#files.delete(name)
    else this.#files.set(name, bytes)
  }

  #addUsage(bytes: number): void {
    this.usedBytes += bytes
    this.#onUsageChange(bytes)
  }

  #addSegment(sequence: number): SegmentBuffer {
    const journal = { sequence, bytes: new Uint8Array(0), length: 0 }
    this.#segments.push(journal)
    return journal
  }
}
