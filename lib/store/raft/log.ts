// The in-memory Raft log. It holds the entries after `base`, and tracks indexes that satisfy these invariants:
// - base <= handed out to be applied <= committed <= last
// - base <= saved <= handed out to be saved <= last
//
// Committed entries are never truncated or replaced, and indexes have no gaps. Only conflicts, snapshot restores and
// compactions take time proportional to the log's length. The log knows nothing about roles or members.

import { assert } from '../../runtime/std/index.js'
import type { Entry, SnapshotMeta } from './message.js'

const entryOverheadBytes = 64 // The approximate size of an entry without its data, on the wire and in memory.
export const entryBytes = (entry: Entry): number => entry.data.length + entryOverheadBytes

export interface LogPosition {
  readonly index: number
  readonly term: number
}

const none: readonly never[] = []

export class RaftLog {
  #entries: Entry[] = []
  #base: LogPosition
  #commit: number
  #applied: number // The last index that was handed to the application to be applied.
  #saved: number
  #submitted: number // The last index that was handed to the application to be saved.
  #saving: number // The last index that will be durable when the save in progress completes.
  #bytes = 0

  constructor(base: LogPosition, entries: readonly Entry[], commit: number, applied: number) {
    this.#base = { index: base.index, term: base.term }
    this.#commit = Math.max(commit, base.index)
    this.#applied = applied
    for (const entry of entries) if (entry.index > base.index) this.#push(entry)
    this.#saved = this.#submitted = this.#saving = this.lastIndex
    assert(this.#commit <= this.lastIndex, 'the recovered log holds what was committed', {
      commit,
      last: this.lastIndex
    })
    assert(
      applied >= base.index && applied <= this.#commit,
      'what was applied is committed and no older than the snapshot',
      {
        applied,
        commit
      }
    )
  }

  get base(): LogPosition {
    return this.#base
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#base.term
  }

  get commit(): number {
    return this.#commit
  }

  get applied(): number {
    return this.#applied
  }

  get saved(): number {
    return this.#saved
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Returns undefined for an index before the base or after the last entry. */
  termAt(index: number): number | undefined {
    if (index === this.#base.index) return this.#base.term
    return this.#entries[index - this.#base.index - 1]?.term
  }

  /**
   * Whether a log that ends at `other` is at least as up to date as this one. The later last term wins, and then the
   * longer log (Raft §5.4.1).
   */
  isBehindOrEqual(other: LogPosition): boolean {
    return other.term > this.lastTerm || (other.term === this.lastTerm && other.index >= this.lastIndex)
  }

  append(entry: Entry): void {
    this.#push(entry)
  }

  /**
   * Appends the new entries after `prev`, truncating any that conflict. Returns the last index known to match the
   * leader's log, or undefined if `prev` does not match.
   */
  maybeAppend(prev: LogPosition, entries: readonly Entry[]): number | undefined {
    if (this.termAt(prev.index) !== prev.term) return undefined
    for (const entry of entries) {
      const localTerm = this.termAt(entry.index)
      if (localTerm === entry.term) continue
      if (localTerm !== undefined) this.#truncate(entry.index)
      this.#push(entry)
    }
    return prev.index + entries.length
  }

  commitTo(index: number): void {
    if (index <= this.#commit) return
    assert(index <= this.lastIndex, 'only what is in the log is committed', { index, last: this.lastIndex })
    this.#commit = index
  }

  /**
   * Finds the last entry at or before `index` whose term is at most `term`. This is the latest point at which two logs
   * that conflict at `index` can still match.
   */
  findConflictByTerm(index: number, term: number): LogPosition {
    let at = Math.min(index, this.lastIndex)
    for (; at > this.#base.index; at--) {
      const localTerm = this.termAt(at) as number
      if (localTerm <= term) return { index: at, term: localTerm }
    }
    return { index: at, term: at === this.#base.index ? this.#base.term : 0 }
  }

  /** Whether a membership change is in (after, to]. */
  hasMembershipChange(after: number, to: number): boolean {
    for (let index = Math.max(after, this.#base.index) + 1; index <= to; index++)
      if ((this.#entries[index - this.#base.index - 1] as Entry).kind === 'config') return true
    return false
  }

  /**
   * Returns the entries from `index` to `last`, limited to `bytesMax`. The first entry is included even if it is
   * larger.
   */
  slice(index: number, bytesMax: number, last = this.lastIndex): Entry[] {
    const start = index - this.#base.index - 1
    const end = last - this.#base.index
    let bytes = 0
    let stop = start
    for (; stop < end; stop++) {
      bytes += entryBytes(this.#entries[stop] as Entry)
      if (bytes > bytesMax && stop > start) break
    }
    return this.#entries.slice(start, stop)
  }

  get hasUnsaved(): boolean {
    return this.#submitted < this.lastIndex
  }

  takeUnsaved(): readonly Entry[] {
    const entries = this.#submitted < this.lastIndex ? this.#entries.slice(this.#submitted - this.#base.index) : none
    this.#submitted = this.#saving = this.lastIndex
    return entries
  }

  markSaved(): void {
    this.#saved = Math.max(this.#saved, this.#saving)
  }

  takeCommitted(bytesMax: number): readonly Entry[] {
    if (this.#applied >= this.#commit) return none
    const entries = this.slice(this.#applied + 1, bytesMax, this.#commit)
    this.#applied += entries.length
    return entries
  }

  /** Discards the whole log and restarts it at the snapshot. */
  restore(meta: SnapshotMeta): void {
    assert(meta.index > this.#commit, 'a snapshot only moves forward', { index: meta.index, commit: this.#commit })
    this.#entries = []
    this.#bytes = 0
    this.#base = { index: meta.index, term: meta.term }
    this.#commit = this.#applied = this.#saved = this.#submitted = this.#saving = meta.index
  }

  /** Drops the entries that a snapshot at `index` covers, except for a tail for slow followers. */
  compact(index: number, tailEntriesMax: number, tailBytesMax: number): void {
    assert(index <= this.#applied, 'a snapshot covers what was applied', { index, applied: this.#applied })
    let firstRetained = index + 1
    let bytes = 0
    while (firstRetained - 1 > this.#base.index && index + 1 - firstRetained < tailEntriesMax) {
      bytes += entryBytes(this.#entries[firstRetained - this.#base.index - 2] as Entry)
      if (bytes > tailBytesMax) break
      firstRetained--
    }
    this.dropThrough(firstRetained - 1)
  }

  /** Drops the entries up to and including `index`, which must have been applied. */
  dropThrough(index: number): void {
    const dropped = index - this.#base.index
    if (dropped <= 0) return
    const term = this.termAt(index) as number
    for (const entry of this.#entries.splice(0, dropped)) this.#bytes -= entryBytes(entry)
    this.#base = { index, term }
  }

  #push(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, 'an append leaves no gap', { index: entry.index, last: this.lastIndex })
    assert(entry.term >= this.lastTerm, 'terms never fall along a log', { term: entry.term, last: this.lastTerm })
    this.#entries.push(entry)
    this.#bytes += entryBytes(entry)
  }

  #truncate(index: number): void {
    assert(index > this.#commit, 'what is committed is never truncated', { index, commit: this.#commit })
    for (const entry of this.#entries.splice(index - this.#base.index - 1)) this.#bytes -= entryBytes(entry)
    this.#submitted = Math.min(this.#submitted, index - 1)
    this.#saving = Math.min(this.#saving, index - 1)
    this.#saved = Math.min(this.#saved, index - 1)
  }
}
