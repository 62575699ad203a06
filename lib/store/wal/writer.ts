// Encodes the state that Raft needs saved, and tracks the segment and offset where the bytes belong. It performs no
// I/O.
//
// Each call to `encode` produces one batch, which recovery returns completely or not at all. Every segment starts with
// the hard state and the latest snapshot marker, so that older segments can be removed.
//
// These guarantees hold only if each save is durable before the next starts, and no save follows a failed one.

import { assert, crc32c } from '../../runtime/std/index.js'
import {
  batchBytes,
  batchBytesMax,
  batchHeaderBytes,
  checksumSeed,
  endMark,
  recordHeaderBytes,
  recordType,
  segmentBytesMax,
  segmentHeaderBytes,
  setU64,
  viewOf,
  type WalEntry,
  type WalHardState,
  type WalIdentity,
  type WalSnapshot,
  writeBatchHeader,
  writeSegmentHeader
} from './format.js'

/**
 * The contents of one save. A commit index must not be saved in an earlier batch than the entries or snapshot that it
 * covers. Recovery checks this.
 */
export interface WalBatch {
  readonly entries?: readonly WalEntry[]
  readonly hardState?: WalHardState | undefined
  readonly snapshot?: WalSnapshot | undefined
}
/**
 * The bytes to append to segment `sequence`, in one write and one sync. `offset` is the segment's current length, which
 * is 0 for a new segment.
 */
export interface WalSave {
  readonly sequence: number
  readonly offset: number
  readonly bytes: Uint8Array
}
/** The end of a log, with the state that a writer needs to continue from there. Recovery returns it. */
export interface WalTail {
  readonly sequence: number
  readonly length: number
  readonly nextBatch: number
  readonly chain: number
}
export interface WalWriterOptions extends WalIdentity {
  readonly segmentBytesMax?: number
}

export const emptyTail: WalTail = { sequence: 1, length: 0, nextBatch: 1, chain: 0 }

const encoder = new TextEncoder()
const emptyBytes: Uint8Array = new Uint8Array(0)
const entryHeaderBytes = recordHeaderBytes + 16

export class WalWriter {
  readonly #options: WalWriterOptions
  #tail: WalTail
  #lastIndex: number
  #hardState: WalHardState | undefined
  #snapshot: WalSnapshot | undefined
  #vote = { text: '', bytes: emptyBytes }

  /** For a new log, omit `tail` and `state`. Otherwise pass the results of recovery. */
  constructor(options: WalWriterOptions, tail: WalTail = emptyTail, state: WalBatch = {}) {
    this.#options = options
    this.#tail = tail
    this.#hardState = state.hardState
    this.#snapshot = state.snapshot
    this.#lastIndex = state.entries?.at(-1)?.index ?? state.snapshot?.index ?? 0
  }

  get tail(): WalTail {
    return this.#tail
  }

  encode(batch: WalBatch): WalSave {
    const full = this.#tail.length >= (this.#options.segmentBytesMax ?? segmentBytesMax)
    if (full) this.#tail = { ...this.#tail, sequence: this.#tail.sequence + 1, length: 0 }
    const { sequence, length: offset, nextBatch, chain } = this.#tail
    const startsSegment = offset === 0
    const written = startsSegment
      ? { ...batch, hardState: batch.hardState ?? this.#hardState, snapshot: batch.snapshot ?? this.#snapshot }
      : batch
    const start = startsSegment ? segmentHeaderBytes : 0

    const vote = this.#voteBytes(written.hardState?.vote ?? '')
    const fileName = written.snapshot === undefined ? emptyBytes : encoder.encode(written.snapshot.fileName)
    const recordsLength = recordsLengthOf(written, vote, fileName)
    const end = start + batchBytes(recordsLength)
    assert(end <= batchBytesMax, 'a batch is too long', { bytes: end })
    const bytes = new Uint8Array(end)
    const view = viewOf(bytes)
    if (startsSegment)
      writeSegmentHeader(bytes, {
        ...this.#options,
        sequence,
        firstIndex: this.#lastIndex + 1,
        firstBatch: nextBatch,
        chain
      })
    const records = writeRecords(view, bytes, start + batchHeaderBytes, written, vote, fileName)
    bytes[end - 1] = endMark
    const bodyChecksum = crc32c(bytes, start + batchHeaderBytes, end)
    const header = { length: recordsLength, number: nextBatch, chain, bodyChecksum, records }
    writeBatchHeader(view, bytes, start, header, checksumSeed(sequence, offset + start))

    this.#tail = { sequence, length: offset + end, nextBatch: nextBatch + 1, chain: bodyChecksum }
    this.#updateState(batch)
    return { sequence, offset, bytes }
  }

  /** Caches the encoding of the last vote, because nearly every save repeats it. */
  #voteBytes(vote: string): Uint8Array {
    if (vote !== this.#vote.text) this.#vote = { text: vote, bytes: encoder.encode(vote) }
    return this.#vote.bytes
  }

  #updateState(batch: WalBatch): void {
    this.#hardState = batch.hardState ?? this.#hardState
    this.#snapshot = batch.snapshot ?? this.#snapshot
    if (batch.snapshot !== undefined && batch.snapshot.index > this.#lastIndex) this.#lastIndex = batch.snapshot.index
    const last = batch.entries?.at(-1)
    if (last !== undefined) this.#lastIndex = last.index
  }
}

/**
 * Returns the segments that can be deleted once a snapshot at `snapshotIndex` is durable and its marker is saved.
 * `segments` must be in sequence order.
 */
export function removableSegments(
  segments: readonly { sequence: number; firstIndex: number }[],
  snapshotIndex: number
): number[] {
  let firstNeeded = segments.length - 1
  while (firstNeeded > 0 && (segments[firstNeeded] as { firstIndex: number }).firstIndex > snapshotIndex + 1)
    firstNeeded--
  return segments.slice(0, Math.max(0, firstNeeded)).map(segment => segment.sequence)
}

function recordsLengthOf(batch: WalBatch, vote: Uint8Array, fileName: Uint8Array): number {
  let length = 0
  const entries = batch.entries
  if (entries !== undefined) for (const entry of entries) length += entryHeaderBytes + entry.data.length
  if (batch.hardState !== undefined) length += recordHeaderBytes + 17 + vote.length
  if (batch.snapshot !== undefined) length += recordHeaderBytes + 16 + fileName.length
  return length
}

/**
 * The snapshot marker is written first, because a follower can receive a snapshot and the entries after it in the same
 * batch (Raft §7).
 */
function writeRecords(
  view: DataView,
  bytes: Uint8Array,
  start: number,
  batch: WalBatch,
  vote: Uint8Array,
  fileName: Uint8Array
): number {
  let at = start
  let records = 0
  const writeRecord = (type: number, first: number, second: number, rest: Uint8Array, extra = 0): void => {
    view.setUint32(at, 16 + extra + rest.length, true)
    bytes[at + 4] = type
    setU64(view, at + 5, first)
    setU64(view, at + 13, second)
    bytes.set(rest, at + 21 + extra)
    at += entryHeaderBytes + extra + rest.length
    records++
  }
  const { snapshot, hardState, entries } = batch
  if (snapshot !== undefined) writeRecord(recordType.snapshot, snapshot.index, snapshot.term, fileName)
  if (entries !== undefined)
    for (const entry of entries) writeRecord(recordType[entry.kind], entry.index, entry.term, entry.data)
  if (hardState !== undefined) {
    bytes[at + 21] = hardState.vote === null ? 0 : 1
    writeRecord(recordType.hardState, hardState.term, hardState.commit, vote, 1)
  }
  return records
}
