// Decides what a power loss takes from a volume, by the rules of ext4 with its default options (`data=ordered`,
// `delalloc` and `auto_da_alloc`). Changes go straight to the files, so nothing else can lose them. This records how to
// undo them.
//
// - Changes of names, sizes, owners and modes enter one journal in order. A commit makes all of them durable.
// - Written data is separate. It is durable once it was written back and the journal has committed its new blocks.
// - Linux may commit or write back at any time. So a power loss keeps a prefix of the journal, and some unsynced
//   blocks.

import { integerBelow, type Random } from '../../runtime/std/index.js'
import { DirtyFile, pageBytes, type Rollback } from './dirty-file.js'
import type { EarlySave } from './protocol.js'

export const writebackMs = 30_000 // The default of vm.dirty_expire_centisecs.
const commitMs = 5_000 // The default of ext4's `commit` option.
const defaultLimits = { savedPagesMax: (64 << 20) / pageBytes, recordsMax: 16_384 }
/** The share of power losses that find no early commit, and so undo the whole journal. */
const wholeLossShare = 0.5

/** `Change` is the caller's description of how to undo a change of names or attributes. */
export interface JournalStorage<File, Change> {
  readPage(file: File, offset: number): Uint8Array
  /** A file must stay reachable from each `retain` until its `release`. */
  retain(file: File): void
  release(file: File): void
  onCommitted(change: Change): void
}

export interface PowerLoss<File, Change> {
  /** The changes to undo, newest first. */
  readonly changes: readonly Change[]
  readonly rollbacks: ReadonlyMap<File, Rollback>
  readonly earlySave: EarlySave | undefined
}

interface JournalRecord<File, Change> {
  /** The first file is the subject of the change. */
  readonly files: readonly [File, ...File[]]
  readonly change?: Change
  readonly commit?: () => void
}

export class Journal<File extends { readonly size: number }, Change> {
  readonly #storage: JournalStorage<File, Change>
  readonly #limits: typeof defaultLimits
  readonly #memory = { savedPages: 0 }
  readonly #records: JournalRecord<File, Change>[] = []
  readonly #dirty = new Map<File, DirtyFile>()
  /** When each file is due for writeback, earliest first. */
  readonly #writebackAtMs = new Map<File, number>()
  /** The files whose inodes changed since the last commit. The value is true if fdatasync(2) needs that change. */
  readonly #touched = new Map<File, boolean>()
  /** The files that were truncated to nothing. ext4 writes such a file back when it is closed. */
  readonly #rewritten = new WeakSet<File>()
  #committedCount = 0
  #commitAtMs = 0
  #nowMs = 0
  #earlySave: { readonly cause: EarlySave['cause']; readonly atMs: number; readonly dueMs: number } | undefined

  constructor(storage: JournalStorage<File, Change>, limits = defaultLimits) {
    this.#storage = storage
    this.#limits = limits
  }

  get isEmpty(): boolean {
    return this.#dirty.size === 0 && this.#records.length === 0
  }

  /** Saves what is due or exceeds a limit. Call this before each operation, which then happens at this time. */
  advanceTo(nowMs: number): void {
    for (const [file, dueMs] of this.#writebackAtMs) {
      if (dueMs > nowMs) break
      this.#setTime(dueMs)
      this.writeBack(file)
    }
    this.#setTime(nowMs)
    if (this.#records.length >= this.#limits.recordsMax) this.#saveEarly('memory')
    while (this.#memory.savedPages > this.#limits.savedPagesMax)
      this.#saveEarly('memory', this.#dirty.keys().next().value)
  }

  /** Here and below, `perform` changes the file. If it throws, nothing is recorded. */
  write(file: File, offset: number, length: number, perform: () => void): void {
    const dirty = this.#changeRange(file, offset, offset + length, perform)
    if (dirty === undefined) return
    dirty.addWrite(offset, offset + length)
    dirty.writePosition = this.#committedCount + this.#records.length
    this.#writebackAtMs.getOrInsertComputed(file, () => this.#nowMs + writebackMs)
    this.touch(file)
  }

  truncate(file: File, size: number, perform: () => void): void {
    const before = file.size
    const dirty = this.#changeRange(file, size, before, perform)
    if (size === 0) this.#rewritten.add(file)
    this.touch(file, true)
    if (dirty === undefined || (size === before && dirty.unsyncedBytes === 0)) this.#forgetIfClean(file)
    else if (size === 0) this.#addVersion(file, dirty)
    else this.#addLayoutRecord(file, dirty, () => dirty.commitSize(size))
  }

  /** Records fallocate(2), which may extend the file, and may turn a range into zeros. */
  allocate(file: File, offset: number, zeroedBytes: number, perform: () => void): void {
    const before = file.size
    const dirty = this.#changeRange(file, offset, offset + zeroedBytes, perform)
    const { size } = file
    this.touch(file, true)
    if (dirty === undefined || (size === before && zeroedBytes === 0)) return this.#forgetIfClean(file)
    this.#addLayoutRecord(file, dirty, () => {
      dirty.commitHole(offset, offset + zeroedBytes)
      if (size > before) dirty.commitSize(size)
    })
  }

  /**
   * Records a change of names or attributes. `files` are all the inodes that it involves, starting with its subject.
   */
  add(change: Change, files: readonly [File, ...File[]]): void {
    this.#addRecord({ change, files })
  }

  /** Notes a change of an inode, after which fsync(2) of that file commits the journal. */
  touch(file: File, isNeededForData = false): void {
    this.#touched.set(file, isNeededForData || this.#touched.get(file) === true)
  }

  /**
   * Call this before recording that a file has replaced another. Its data then commits with its name (`auto_da_alloc`).
   */
  allocateBlocks(file: File): void {
    if (this.#dirty.get(file)?.needsBlocks === true) this.writeBack(file)
  }

  close(file: File): void {
    if (this.#rewritten.delete(file)) this.allocateBlocks(file)
  }

  /** Sends a file's data to the disk, without a commit. */
  writeBack(file: File): void {
    const dirty = this.#dirty.get(file)
    if (dirty !== undefined && (dirty.layoutPosition > this.#committedCount || dirty.needsBlocks))
      this.#addVersion(file, dirty)
    else this.#markClean(file)
  }

  /** Syncs a regular file. That commits the journal only if the file depends on it (`ext4_sync_file`). */
  sync(file: File, isDataOnly: boolean): void {
    const isTouched = isDataOnly ? this.#touched.get(file) === true : this.#touched.has(file)
    if (isTouched || (this.#records.length > 0 && this.#dirty.get(file)?.needsBlocks === true)) this.commit()
    this.#markClean(file)
  }

  syncAll(): void {
    this.#saveEarly('sync')
    for (const file of this.#dirty.keys()) this.#saveEarly('sync', file)
  }

  /** This is also the whole effect of syncing any directory. */
  commit(): void {
    for (const { change, files } of this.#commitFirst(this.#records.length)) {
      if (change !== undefined) this.#storage.onCommitted(change)
      for (const file of files) this.#storage.release(file)
    }
  }

  /** Drops a file that is no longer retained. Linux writes an inode back before it evicts it. */
  evict(file: File, isDeleted: boolean): void {
    if (!isDeleted && this.#dirty.has(file)) this.sync(file, true)
    this.#markClean(file)
    this.#touched.delete(file)
  }

  /** Returns what a power loss undoes. The journal must not be used afterwards. */
  cutPower(random: Random): PowerLoss<File, Change> {
    this.#commitFirst(random() < wholeLossShare ? 0 : integerBelow(random, this.#survivorsMax() + 1))
    const save = this.#earlySave
    return {
      changes: this.#records.flatMap(({ change }) => (change === undefined ? [] : [change])).reverse(),
      rollbacks: new Map(
        [...this.#dirty].map(([file, dirty]) => [file, dirty.rollBack(file.size, this.#committedCount, random)])
      ),
      earlySave:
        save !== undefined && save.dueMs > this.#nowMs
          ? { cause: save.cause, agoMs: this.#nowMs - save.atMs }
          : undefined
    }
  }

  /**
   * A power loss that keeps everything tests nothing. So the last record survives only if its file loses data instead.
   */
  #survivorsMax(): number {
    const last = this.#records.at(-1)
    if (last === undefined) return 0
    const losesData = this.#writebackAtMs.has(last.files[0]) && this.#touched.get(last.files[0]) === true
    return this.#records.length - (losesData ? 0 : 1)
  }

  #setTime(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#records.length > 0 && this.#commitAtMs <= nowMs) this.commit()
  }

  #commitFirst(count: number): JournalRecord<File, Change>[] {
    const records = this.#records.splice(0, count)
    this.#committedCount += count
    this.#touched.clear()
    for (const { commit } of records) commit?.()
    for (const { files } of records) this.#forgetIfClean(files[0])
    return records
  }

  /** Returns undefined if the change is too large to undo, and has become durable. */
  #changeRange(file: File, from: number, to: number, perform: () => void): DirtyFile | undefined {
    const dirty = this.#dirty.getOrInsertComputed(file, () => new DirtyFile(file.size, this.#memory))
    if (dirty.bytesToSave(from, to) > this.#limits.savedPagesMax * pageBytes) this.#saveEarly('memory', file)
    else dirty.save(from, to, offset => this.#storage.readPage(file, offset))
    perform()
    return this.#dirty.get(file)
  }

  #addVersion(file: File, dirty: DirtyFile): void {
    this.#writebackAtMs.delete(file)
    dirty.addVersion(file.size)
    this.#addLayoutRecord(file, dirty, () => dirty.dropOldestVersion())
  }

  #addLayoutRecord(file: File, dirty: DirtyFile, commit: () => void): void {
    this.#addRecord({ files: [file], commit })
    this.touch(file, true)
    dirty.layoutPosition = this.#committedCount + this.#records.length
  }

  #addRecord(record: JournalRecord<File, Change>): void {
    if (this.#records.push(record) === 1) this.#commitAtMs = this.#nowMs + commitMs
    for (const file of record.files) {
      this.#storage.retain(file)
      this.touch(file)
    }
  }

  #forgetIfClean(file: File): void {
    const dirty = this.#dirty.get(file)
    if (dirty?.unsyncedBytes === 0 && dirty.layoutPosition <= this.#committedCount) this.#markClean(file)
  }

  /** The file's changes of layout must have been committed, so that it has only one version. */
  #markClean(file: File): void {
    this.#dirty.get(file)?.dropOldestVersion()
    this.#dirty.delete(file)
    this.#writebackAtMs.delete(file)
  }

  #saveEarly(cause: EarlySave['cause'], file?: File): void {
    const journalDueMs = this.#records.length > 0 ? this.#commitAtMs : 0
    const dueMs = file === undefined ? journalDueMs : (this.#writebackAtMs.get(file) ?? this.#nowMs + commitMs)
    if (dueMs > (this.#earlySave?.dueMs ?? 0)) this.#earlySave = { cause, atMs: this.#nowMs, dueMs }
    this.commit()
    if (file !== undefined) this.#markClean(file)
  }
}
