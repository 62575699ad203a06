// A journal stores the durable data of one actor on a real disk, as numbered append-only segments and atomically
// written files.
//
// Once `append` returns, the bytes survive a process crash, and also a power loss if the disk honors syncs. Segments
// are preallocated with zeros, so syncing an append does not also have to update the file's length. The synced position
// is kept in shared memory, and a simulated power cut erases the data beyond it (see `undoUnsynced`).

import * as fs from 'node:fs'
import * as path from 'node:path'
import {
  corruptByte,
  type DiskCondition,
  type FileChunk,
  fileChunkBytesMax,
  isFileName,
  type JournalMark,
  type JournalSegment
} from '../../actor/index.js'
import { needsSync, openFile, replaceFile, syncPathBlocking } from '../../platform/index.js'
import { throwIfFailing, throwIfFull } from './disk-faults.js'
import { JournalMarkFile, readMark } from './journal-synced-position-file.js'
import { readLargeFile } from './read-large-file.js'

const preallocateBytes = 1 << 20
const zeros = new Uint8Array(preallocateBytes)
const segmentName = (sequence: number): string => `segment-${String(sequence).padStart(8, '0')}`
const segmentPattern = /^segment-(\d{8})$/
/** A zero-filled file that `reserve` preallocates. It becomes the next segment if the disk is full. */
const spareName = 'segment-spare'
/** A segment shorter than this will not be rotated soon. See `segmentBytesMax` in lib/store/wal. */
const newSegmentBytesMax = 32 << 20
const temporaryOf = (file: string): string => `${file}.tmp`

/** The size of the shared sync state, which holds two 32-bit numbers: the current segment and its synced length. */
export const syncedBytes = 8

export class Journal {
  readonly directory: string
  /** The faults that currently affect the journal's disk. */
  readonly condition: () => DiskCondition | undefined
  readonly #synced: Int32Array
  readonly #mark: JournalMarkFile | undefined
  readonly #needsSync: boolean
  #descriptor = -1
  #sequence = 0
  #position = 0
  #allocated = 0
  #spareBytes = -1 // The size of the spare file, or -1 if it has not been read yet.
  #reservedBytes = 0 // The bytes that `reserve` has granted and that are still unused.
  readonly #partialFiles = new Map<string, { readonly descriptor: number; length: number }>()

  constructor(
    directory: string,
    synced: SharedArrayBuffer,
    markFile?: string,
    condition: Journal['condition'] = () => undefined
  ) {
    this.directory = directory
    this.condition = condition
    this.#needsSync = needsSync(directory)
    this.#mark = markFile === undefined ? undefined : new JournalMarkFile(markFile)
    this.#synced = new Int32Array(synced)
    fs.mkdirSync(directory, { recursive: true, mode: 0o700 })
  }

  recover(): { segments: JournalSegment[]; files: { name: string }[]; mark?: JournalMark } {
    this.#closePartialFiles()
    const names = fs.readdirSync(this.directory)
    for (const name of names) if (name.endsWith('.tmp')) fs.rmSync(path.join(this.directory, name), { force: true })
    const sequences = names.flatMap(name => segmentPattern.exec(name)?.[1] ?? []).map(Number)
    const segments = sequences
      .sort((a, b) => a - b)
      .map(sequence => ({ sequence, length: fs.statSync(this.#pathOf(sequence)).size }))
    const last = segments.at(-1)
    if (last !== undefined && this.#descriptor < 0) this.#openSegment(last.sequence, last.length)
    const mark = this.#mark?.read()
    return { segments, files: this.files(), ...(mark && { mark }) }
  }

  readSegment(sequence: number): Uint8Array | null {
    const file = this.#pathOf(sequence)
    return fs.existsSync(file) ? readLargeFile(file) : null
  }

  files(): { name: string }[] {
    const names = fs.readdirSync(this.directory).filter(name => !name.startsWith('segment-') && !name.endsWith('.tmp'))
    return names.sort().map(name => ({ name }))
  }

  /**
   * Truncates the last segment at `length` by zeroing in place, as the disk may be full. False if the segment or offset
   * is wrong.
   */
  repair(sequence: number, length: number): boolean {
    if (this.#descriptor < 0) this.recover()
    if (
      this.#descriptor < 0 ||
      sequence !== this.#sequence ||
      length < 0 ||
      length > fs.fstatSync(this.#descriptor).size
    )
      return false
    this.#zero(length, this.#allocated)
    this.#position = length
    this.#sync()
    this.#updateMark()
    return true
  }

  /** Appends to the last segment. A `segment` number above the last one starts that segment. */
  append(bytes: Uint8Array, segment = 0): void {
    if (this.#descriptor < 0) this.recover()
    if (segment > this.#sequence || this.#descriptor < 0) this.#createSegment(Math.max(1, segment))
    if (this.#position + bytes.length > this.#allocated) this.#allocate(bytes.length)
    writeAll(this.#descriptor, bytes, this.#position)
    this.#position += bytes.length
    this.#reservedBytes = Math.max(0, this.#reservedBytes - bytes.length)
    this.#sync()
    this.#updateMark()
  }

  rotate(): number {
    if (this.#descriptor < 0) this.recover()
    this.#createSegment(Math.max(this.#sequence, this.#mark?.read()?.sequence ?? 0) + 1)
    return this.#sequence
  }

  /** Deletes the segments before this one. The last segment is always kept. */
  release(before: number): void {
    this.#removeSegments(sequence => sequence < before && sequence !== this.#sequence)
  }

  /**
   * Reserves space for future saves and returns the number of bytes granted (see the disk port). A segment is larger
   * than any reservation, so those saves start at most one new segment, which the spare file covers. If the spare has
   * just become the current segment, no rotation is near, so only that segment's preallocated space counts.
   */
  reserve(bytes: number): number {
    if (this.#descriptor < 0) this.recover()
    if (this.#spareBytes < 0) this.#spareBytes = sizeOf(path.join(this.directory, spareName))
    const preallocatedBytes = (): number => (this.#descriptor < 0 ? bytes : this.#allocated - this.#position)
    try {
      if (preallocatedBytes() < bytes) this.#allocate(bytes)
      if (this.#spareBytes < bytes) this.#growSpare(bytes)
    } catch (error) {
      if (!isDiskFullError(error)) throw error
    }
    const next = this.#spareBytes === 0 && this.#position < newSegmentBytesMax ? preallocatedBytes() : this.#spareBytes
    // During a disk-full fault, grant less than requested. Otherwise the preallocated space would hide the fault for a
    // megabyte of saves.
    this.#reservedBytes = Math.min(this.condition()?.isFull === true ? bytes - 1 : bytes, preallocatedBytes(), next)
    return this.#reservedBytes
  }

  beginFile(name: string): void {
    const target = this.#fileOf(name)
    this.abandonFile(name)
    this.#partialFiles.set(name, { descriptor: fs.openSync(temporaryOf(target), 'w', 0o600), length: 0 })
  }

  /** Appends a chunk to a file and syncs it, because syncing a large file all at once would block for too long. */
  appendFile(name: string, offset: number, bytes: Uint8Array): void {
    const file = this.#partialFiles.get(name)
    if (file === undefined || file.length !== offset)
      throw new Error(`${name} was not begun, or does not end at ${offset}`)
    checkChunkSize(bytes.length)
    throwIfFull(this.condition())
    writeAll(file.descriptor, bytes, offset)
    throwIfFailing(this.condition())
    if (this.#needsSync) fs.fdatasyncSync(file.descriptor)
    file.length += bytes.length
  }

  commitFile(name: string, length: number): void {
    const file = this.#partialFiles.get(name)
    if (file === undefined || file.length !== length)
      throw new Error(`${name} was not begun, or is not of ${length} bytes`)
    const target = this.#fileOf(name)
    throwIfFailing(this.condition())
    if (this.#needsSync) fs.fsyncSync(file.descriptor)
    replaceFile(temporaryOf(target), target)
    this.#partialFiles.delete(name)
    fs.closeSync(file.descriptor)
    this.#syncDirectory()
  }

  abandonFile(name: string): void {
    const file = this.#partialFiles.get(name)
    if (file === undefined) return
    this.#partialFiles.delete(name)
    fs.closeSync(file.descriptor)
    fs.rmSync(temporaryOf(this.#fileOf(name)), { force: true })
  }

  readPart(name: string, offset: number, length: number): FileChunk | null {
    checkChunkSize(length)
    const file = this.#fileOf(name)
    if (!fs.existsSync(file)) return null
    using opened = openFile(file, 'r')
    const fileBytes = fs.fstatSync(opened.fd).size
    const bytes = new Uint8Array(Math.max(0, Math.min(length, fileBytes - offset)))
    let read = 0
    while (read < bytes.length) {
      const count = fs.readSync(opened.fd, bytes, read, bytes.length - read, offset + read)
      if (count === 0) throw new Error(`${name} became shorter while it was read`)
      read += count
    }
    return { bytes, fileBytes }
  }

  /** Writes atomically: after a crash, the file is either complete or as it was before. */
  writeFile(name: string, bytes: Uint8Array): void {
    const target = this.#fileOf(name)
    const temporary = temporaryOf(target)
    const descriptor = fs.openSync(temporary, 'w', 0o600)
    try {
      throwIfFull(this.condition())
      fs.writeFileSync(descriptor, bytes)
      throwIfFailing(this.condition())
      if (this.#needsSync) fs.fsyncSync(descriptor)
    } finally {
      fs.closeSync(descriptor)
    }
    replaceFile(temporary, target)
    this.#syncDirectory()
  }

  readFile(name: string): Uint8Array | null {
    const file = this.#fileOf(name)
    return fs.existsSync(file) ? new Uint8Array(fs.readFileSync(file)) : null
  }

  removeFile(name: string): void {
    fs.rmSync(this.#fileOf(name), { force: true })
  }

  close(): void {
    this.#closePartialFiles()
    this.#closeSegment()
    this.#mark?.close()
  }

  #updateMark(): void {
    try {
      if (this.#position > 0) this.#mark?.write(this.#sequence, this.#position)
    } catch (error) {
      // A save into reserved space must not fail because the disk is full. The next save retries writing the mark.
      if (!isDiskFullError(error)) throw error
    }
  }

  #closeSegment(): void {
    if (this.#descriptor >= 0) fs.closeSync(this.#descriptor)
    this.#descriptor = -1
  }

  #closePartialFiles(): void {
    for (const { descriptor } of this.#partialFiles.values()) fs.closeSync(descriptor)
    this.#partialFiles.clear()
  }

  #removeSegments(shouldRemove: (sequence: number) => boolean): void {
    for (const name of fs.readdirSync(this.directory)) {
      const sequence = segmentPattern.exec(name)?.[1]
      if (sequence !== undefined && shouldRemove(Number(sequence))) fs.unlinkSync(path.join(this.directory, name))
    }
    this.#syncDirectory()
  }

  /** Creates a segment, using the spare file if the disk is full. */
  #createSegment(sequence: number): void {
    const file = this.#pathOf(sequence)
    const descriptor = fs.openSync(file, 'wx+', 0o600)
    this.#closeSegment()
    this.#useSegment(descriptor, sequence, 0)
    try {
      this.#allocate(this.#reservedBytes)
    } catch (error) {
      this.#closeSegment()
      fs.rmSync(file)
      const spareBytes = sizeOf(path.join(this.directory, spareName))
      if (!isDiskFullError(error) || spareBytes === 0) throw error
      replaceFile(path.join(this.directory, spareName), file)
      this.#spareBytes = 0
      this.#useSegment(fs.openSync(file, 'r+'), sequence, spareBytes)
    }
    this.#sync()
    this.#syncDirectory()
  }

  #useSegment(descriptor: number, sequence: number, allocated: number): void {
    this.#descriptor = descriptor
    this.#sequence = sequence
    this.#position = 0
    this.#allocated = allocated
  }

  #openSegment(sequence: number, length: number): void {
    this.#closeSegment()
    this.#descriptor = fs.openSync(this.#pathOf(sequence), 'r+')
    this.#sequence = sequence
    this.#position = length
    this.#allocated = length
    this.#publishSyncState()
  }

  #allocate(needed: number): void {
    throwIfFull(this.condition())
    const until = Math.max(this.#allocated + preallocateBytes, this.#position + needed)
    while (this.#allocated < until) {
      const size = Math.min(preallocateBytes, until - this.#allocated)
      this.#allocated += fs.writeSync(this.#descriptor, zeros, 0, size, this.#allocated)
    }
    if (this.#needsSync) fs.fsyncSync(this.#descriptor)
  }

  #growSpare(bytes: number): void {
    throwIfFull(this.condition())
    const descriptor = fs.openSync(path.join(this.directory, spareName), 'a', 0o600)
    try {
      let length = this.#spareBytes
      while (length < bytes) length += fs.writeSync(descriptor, zeros, 0, Math.min(preallocateBytes, bytes - length))
      if (this.#needsSync) fs.fsyncSync(descriptor)
      this.#spareBytes = length
    } finally {
      fs.closeSync(descriptor)
    }
    this.#syncDirectory()
  }

  #zero(from: number, to: number): void {
    for (let at = from; at < to;)
      at += fs.writeSync(this.#descriptor, zeros, 0, Math.min(preallocateBytes, to - at), at)
  }

  #sync(): void {
    throwIfFailing(this.condition())
    if (this.#needsSync) fs.fdatasyncSync(this.#descriptor)
    this.#publishSyncState()
  }

  #publishSyncState(): void {
    Atomics.store(this.#synced, 1, this.#position)
    Atomics.store(this.#synced, 0, this.#sequence)
  }

  #syncDirectory(): void {
    syncPathBlocking(fs.realpathSync(this.directory))
  }

  #pathOf(sequence: number): string {
    return path.join(this.directory, segmentName(sequence))
  }

  #fileOf(name: string): string {
    if (!isFileName(name) || segmentPattern.test(name))
      throw new Error(`${JSON.stringify(name)} is not the name of a file`)
    return path.join(this.directory, name)
  }
}

function writeAll(descriptor: number, bytes: Uint8Array, at: number): void {
  let written = 0
  while (written < bytes.length)
    written += fs.writeSync(descriptor, bytes, written, bytes.length - written, at + written)
}

const sizeOf = (file: string): number => fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0

export const isDiskFullError = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '')

function checkChunkSize(bytes: number): void {
  if (bytes > fileChunkBytesMax) throw new Error(`a part of ${bytes} bytes is larger than ${fileChunkBytesMax}`)
}

/**
 * Simulates a power loss by undoing the writes that a dead journal owner had not synced. Returns the number of bytes
 * undone.
 */
export function undoUnsynced(directory: string, synced: SharedArrayBuffer): number {
  const [sequence = 0, length = 0] = new Int32Array(synced)
  const file = path.join(directory, segmentName(sequence))
  if (sequence === 0 || !fs.existsSync(file)) return 0
  const bytes = readLargeFile(file)
  const lost = bytes.subarray(length).findLastIndex(byte => byte !== 0) + 1
  if (lost > 0) {
    const descriptor = fs.openSync(file, 'r+')
    fs.writeSync(descriptor, new Uint8Array(lost), 0, lost, length)
    if (needsSync(file)) fs.fsyncSync(descriptor)
    fs.closeSync(descriptor)
  }
  for (const name of fs.readdirSync(directory)) if (name.endsWith('.tmp')) fs.unlinkSync(path.join(directory, name))
  return lost
}

/**
 * Corrupts one byte in the middle of the last segment's synced data. Returns false if nothing was synced or the segment
 * is missing.
 */
export function corruptJournal(directory: string, markFile: string): boolean {
  const mark = readMark(markFile)
  const file = mark && path.join(directory, segmentName(mark.sequence))
  if (mark === undefined || file === undefined || sizeOf(file) < mark.length) return false
  const descriptor = fs.openSync(file, 'r+')
  try {
    const byte = new Uint8Array(1)
    fs.readSync(descriptor, byte, 0, 1, mark.length >> 1)
    writeAll(descriptor, byte.map(corruptByte), mark.length >> 1)
    return true
  } finally {
    fs.closeSync(descriptor)
  }
}
