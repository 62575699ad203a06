// Decides what a power loss takes from a volume. Writes go straight to the files, so nothing else can lose them. For
// each file with unsynced changes, this records how to undo them. Making a file durable just drops that record.
//
// The rules follow ext4 with its default options. Where they differ, they keep more:
// - A file is durable when it is synced, 30 s after its first unsynced change, or when memory runs short.
// - Names, and the size of a file that was extended without writing, are durable at once.
// - A truncated file is durable at the next commit of the journal: after 5 s, any sync, or any change of a name.

import type { EarlySave } from './protocol.js'

export const pageBytes = 4096
export const writebackMs = 30_000 // The default of vm.dirty_expire_centisecs.
const journalCommitMs = 5_000 // The default of ext4's `commit` option.
const savedPagesMax = (64 << 20) / pageBytes

/** To undo a file's changes, write the `pages`, truncate it to `dataSize`, and extend it to `size`. */
export interface Rollback {
  /** The durable content of the pages that have changed, by offset. */
  readonly pages: Map<number, Uint8Array>
  readonly dataSize: number
  size: number
  /** The total length of the writes that are undone. */
  writtenBytes: number
}

interface DirtyFile extends Rollback {
  durableAtMs: number
}

export class UnsyncedData<File extends { readonly size: number }> {
  readonly #readPage: (file: File, offset: number) => Uint8Array
  readonly #pagesMax: number
  /** The files are in the order of their first unsynced change. */
  readonly #dirty = new Map<File, DirtyFile>()
  readonly #journal = new Set<File>()
  #savedPages = 0
  #earlySave: { readonly cause: EarlySave['cause']; readonly atMs: number; readonly dueMs: number } | undefined

  constructor(readPage: (file: File, offset: number) => Uint8Array, pagesMax = savedPagesMax) {
    this.#readPage = readPage
    this.#pagesMax = pagesMax
  }

  get isEmpty(): boolean {
    return this.#dirty.size === 0
  }

  beforeWrite(file: File, offset: number, length: number, nowMs: number): void {
    this.#save(file, offset, offset + length, nowMs).writtenBytes += length
  }

  /** Call this before a range is cut off or turned into a hole. */
  beforeDiscard(file: File, offset: number, length: number, nowMs: number): void {
    this.#save(file, offset, offset + length, nowMs)
    this.addToJournal(file, nowMs)
  }

  /** Call this after a file was extended with zeros. */
  afterExtend(file: File): void {
    const dirty = this.#dirty.get(file)
    if (dirty !== undefined && !this.#journal.has(file)) dirty.size = file.size
  }

  /** Makes the file durable at the next commit of the journal. */
  addToJournal(file: File, nowMs: number): void {
    const dirty = this.#dirty.get(file)
    if (dirty === undefined) return
    dirty.durableAtMs = Math.min(dirty.durableAtMs, nowMs + journalCommitMs)
    this.#journal.add(file)
  }

  commitJournal(): void {
    for (const file of this.#journal) this.writeBack(file)
  }

  writeBack(file: File): void {
    this.#savedPages -= this.#dirty.get(file)?.pages.size ?? 0
    this.#dirty.delete(file)
    this.#journal.delete(file)
  }

  syncAll(nowMs: number): void {
    for (const file of this.#dirty.keys()) this.#writeBackEarly(file, 'sync', nowMs)
  }

  recentEarlySave(nowMs: number): EarlySave | undefined {
    const save = this.#earlySave
    return save !== undefined && save.dueMs > nowMs ? { cause: save.cause, agoMs: nowMs - save.atMs } : undefined
  }

  /** Returns what a power loss at this time undoes, and forgets it. */
  takeRollbacks(nowMs: number): ReadonlyMap<File, Rollback> {
    const rollbacks = new Map([...this.#dirty].filter(([, { durableAtMs }]) => durableAtMs > nowMs))
    for (const file of this.#dirty.keys()) this.writeBack(file)
    return rollbacks
  }

  #save(file: File, from: number, to: number, nowMs: number): Rollback {
    const dirty = this.#markDirty(file, nowMs)
    const end = from < dirty.dataSize ? Math.min(to, dirty.dataSize) : 0
    if (end - from > this.#pagesMax * pageBytes) this.#writeBackEarly(file, 'memory', nowMs)
    for (let at = from - (from % pageBytes); at < end && this.#dirty.has(file); at += pageBytes) {
      if (dirty.pages.has(at)) continue
      dirty.pages.set(at, this.#readPage(file, at))
      if (++this.#savedPages > this.#pagesMax) this.#writeBackOldest(nowMs)
    }
    return dirty
  }

  #markDirty(file: File, nowMs: number): DirtyFile {
    const existing = this.#dirty.get(file)
    if (existing !== undefined && existing.durableAtMs > nowMs) return existing
    this.writeBack(file)
    const dirty = { pages: new Map(), dataSize: file.size, size: file.size, writtenBytes: 0, durableAtMs: nowMs + writebackMs }
    this.#dirty.set(file, dirty)
    return dirty
  }

  #writeBackEarly(file: File, cause: EarlySave['cause'], nowMs: number): void {
    const dueMs = this.#dirty.get(file)?.durableAtMs ?? 0
    if (dueMs > (this.#earlySave?.dueMs ?? 0)) this.#earlySave = { cause, atMs: nowMs, dueMs }
    this.writeBack(file)
  }

  #writeBackOldest(nowMs: number): void {
    for (const file of this.#dirty.keys()) {
      if (this.#savedPages <= this.#pagesMax) return
      this.#writeBackEarly(file, 'memory', nowMs)
    }
  }
}
