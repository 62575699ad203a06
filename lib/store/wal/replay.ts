// Replays the records of the write-ahead log in order, to rebuild the hard state, the latest snapshot marker and the
// entries.

import { allocateReleasable, decodeUtf8 } from '../../runtime/std/index.js'
import {
  getU64,
  recordHeaderBytes,
  recordType,
  viewOf,
  type WalEntry,
  type WalHardState,
  type WalSnapshot
} from './format.js'

/** A larger entry gets its own buffer, which the store can keep as a value without another copy. */
const sharedEntryBytesMax = 16 << 10

export class Replay {
  hardState: WalHardState | undefined
  snapshot: WalSnapshot | undefined
  entries: WalEntry[] = []
  /** Entries up to this index were not in the segments; a snapshot must cover them. */
  #missingUpTo = 0

  /**
   * Applies the records of a batch, and returns an error message if they are invalid. The checksum has already been
   * verified, so an error means a bug in the writer.
   */
  applyBatch(bytes: Uint8Array, start: number, end: number, records: number): string | undefined {
    const view = viewOf(bytes)
    let at = start
    let count = 0
    while (at < end) {
      if (at + recordHeaderBytes + 16 > end) return 'a record is incomplete'
      const next = at + recordHeaderBytes + view.getUint32(at, true)
      if (next > end || next < at + recordHeaderBytes + 16) return 'a record has an impossible length'
      const first = getU64(view, at + 5)
      const second = getU64(view, at + 13)
      const error = this.#applyRecord(bytes[at + 4] as number, first, second, bytes, at + 21, next)
      if (error !== undefined) return error
      at = next
      count++
    }
    return count === records ? undefined : `the batch has ${count} records and claims ${records}`
  }

  /**
   * Copies the entries that are still views of this segment, so that the segment can be freed. Small entries share one
   * buffer. Thousands of small buffers would permanently enlarge the thread's malloc arena, and a restarted member may
   * get another arena each time.
   */
  detach(segment: Uint8Array): void {
    const isShared = ({ data }: WalEntry): boolean =>
      data.buffer === segment.buffer && data.length <= sharedEntryBytesMax
    const shared = allocateReleasable(this.entries.filter(isShared).reduce((sum, { data }) => sum + data.length, 0))
    let end = 0
    this.entries = this.entries.map(entry => {
      const { index, term, kind, data } = entry
      if (data.buffer !== segment.buffer) return entry
      if (!isShared(entry)) return { index, term, kind, data: data.slice() }
      shared.set(data, end)
      end += data.length
      return { index, term, kind, data: shared.subarray(end - data.length, end) }
    })
  }

  /** Call this after the last batch. It returns an error message if entries are missing. */
  finish(): string | undefined {
    const base = this.snapshot?.index ?? 0
    const last = this.entries.at(-1)?.index ?? base
    if (this.#missingUpTo > base) return `entries up to ${this.#missingUpTo} are missing and no snapshot covers them`
    if ((this.hardState?.commit ?? 0) > last)
      return `the log ends at entry ${last}, before the committed entry ${this.hardState?.commit}`
    return undefined
  }

  #applyRecord(
    type: number,
    first: number,
    second: number,
    bytes: Uint8Array,
    dataStart: number,
    end: number
  ): string | undefined {
    switch (type) {
      case recordType.normal:
      case recordType.config:
        return this.#applyEntry({
          index: first,
          term: second,
          kind: type === recordType.config ? 'config' : 'normal',
          data: bytes.subarray(dataStart, end)
        })
      case recordType.hardState:
        if (dataStart >= end) return 'a hard state is incomplete'
        this.hardState = {
          term: first,
          vote: bytes[dataStart] === 1 ? decodeUtf8(bytes.subarray(dataStart + 1, end)) : null,
          commit: second
        }
        return undefined
      case recordType.snapshot:
        this.#applySnapshotMarker({ index: first, term: second, fileName: decodeUtf8(bytes.subarray(dataStart, end)) })
        return undefined
      default:
        return `unknown record type ${type}`
    }
  }

  /** An entry replaces the entry with the same index and all that follow it (Raft §5.3). */
  #applyEntry(entry: WalEntry): string | undefined {
    const base = this.snapshot?.index ?? 0
    if (entry.index <= base) return `entry ${entry.index} is written after a snapshot that covers it`
    const first = this.entries[0]?.index ?? base + 1
    const last = first + this.entries.length - 1
    if (entry.index > last + 1) {
      // The earlier segments were removed. The marker of the snapshot that covers them comes later in the log.
      this.entries = [entry]
      this.#missingUpTo = entry.index - 1
    } else if (entry.index < first) {
      // This entry overwrites one from a removed segment, and with it everything read so far. Only the entries before
      // it are still missing.
      this.entries = [entry]
      this.#missingUpTo = entry.index - 1
    } else {
      if (entry.index <= last) this.entries.length = entry.index - first
      this.entries.push(entry)
    }
    return undefined
  }

  /**
   * Discards the entries that the snapshot covers. Later entries are retained unless the log conflicts with the
   * snapshot (Raft §7).
   */
  #applySnapshotMarker(snapshot: WalSnapshot): void {
    if (this.snapshot !== undefined && snapshot.index < this.snapshot.index) return
    this.snapshot = snapshot
    const first = this.entries[0]
    if (first === undefined || snapshot.index < first.index) return
    const covered = this.entries[snapshot.index - first.index]
    if (covered === undefined || covered.term !== snapshot.term) this.entries = []
    else this.entries.splice(0, snapshot.index - first.index + 1)
  }
}
