// Reads the write-ahead log after a crash and decides whether it can be trusted. Segments are added one by one, so only
// one is in memory at a time.
//
// Recovery assumes that each save is durable before the next starts, and that new segments are zero-filled. A crash
// during a save may persist any subset of its 512-byte sectors, or any prefix of its bytes. There are four verdicts:
// - `clean`: every batch is returned, complete and unchanged.
// - `torn`: the last save was interrupted, so it is dropped. It was never reported as durable. All earlier batches are
//   returned, complete and unchanged.
// - `foreign`: a valid segment belongs to another cluster or member, or has a newer format. This overrides all other
//   verdicts, and the member must not truncate or replace anything.
// - `damaged`: durable data has changed, or the log ends before the position that is known to have been durable.
//
// Corruption is detected in every batch that is followed by another batch or segment. It is also detected in the last
// batch, unless it looks like a torn write, with zeros at the batch's end or throughout its part of a sector.
//
// Data loss beyond the known durable position can go undetected, because in any format zeros there look like a shorter
// log. Checksums have 32 bits, so about one in 4 billion corruptions passes by chance.

import { crc32c } from '../../runtime/std/index.js'
import {
  type BatchHeader,
  batchBytes,
  batchHeaderBytes,
  formatVersion,
  readBatchHeader,
  readSegmentHeader,
  type SegmentHeader,
  sectorBytes,
  segmentHeaderBytes,
  viewOf,
  type WalEntry,
  type WalHardState,
  type WalIdentity,
  type WalSnapshot
} from './format.js'
import { Replay } from './replay.js'
import type { WalTail } from './writer.js'

export interface WalSegment {
  readonly sequence: number
  readonly bytes: Uint8Array
}
export interface WalPosition {
  readonly sequence: number
  readonly length: number
}
export interface WalRecovered {
  /**
   * If the log is `torn`, the caller must repair it before appending. It truncates segment `tail.sequence` to
   * `tail.length`, zero-fills it again, and removes later segments.
   */
  readonly verdict: 'clean' | 'torn'
  readonly hardState: WalHardState | undefined
  readonly snapshot: WalSnapshot | undefined
  /** The entries after the snapshot, without gaps. */
  readonly entries: readonly WalEntry[]
  readonly tail: WalTail
  readonly segments: readonly { readonly sequence: number; readonly firstIndex: number }[]
}
export interface WalDamaged {
  readonly verdict: 'damaged'
  readonly sequence: number
  readonly offset: number
  readonly reason: string
}

export interface WalIncompatible {
  readonly verdict: 'foreign'
  readonly sequence: number
  readonly reason: string
}

interface ScanState {
  readonly replay: Replay
  readonly segments: { sequence: number; firstIndex: number }[]
  tail: WalTail
  /** The end of the last complete batch. The tail may be further on, in an empty segment. */
  lastBatchEnd?: WalPosition
}
/**
 * Describes how the log ends. `otherwise` returns the damage to report if a later segment turns out not to be empty.
 */
interface LogEnd {
  readonly verdict: 'clean' | 'torn'
  readonly otherwise: (later: number) => WalDamaged
}

export class WalRecovery {
  readonly #identity: WalIdentity | undefined
  readonly #scan: ScanState = {
    replay: new Replay(),
    segments: [],
    tail: { sequence: 1, length: 0, nextBatch: 1, chain: 0 }
  }
  #nextSequence = 0 // The expected sequence number of the next segment, or 0 before the first one.
  #end: LogEnd | undefined
  #failure: WalDamaged | WalIncompatible | undefined

  constructor(identity?: WalIdentity) {
    this.#identity = identity
  }

  /** Segments must be added in sequence order. No reference to `bytes` is retained. */
  add({ sequence, bytes }: WalSegment): void {
    const header = readSegmentHeader(bytes)
    const incompatibility = typeof header === 'string' ? undefined : findIncompatibility(header, this.#identity)
    if (incompatibility !== undefined && this.#failure?.verdict !== 'foreign')
      this.#failure = { verdict: 'foreign', sequence, reason: incompatibility }
    if (this.#failure === undefined) this.#failure = this.#add(sequence, bytes, header)
    this.#scan.replay.detach(bytes)
  }

  /** Returns the verdict. `durable` is a position up to which the log is known to have been synced. */
  finish(durable?: WalPosition): WalRecovered | WalDamaged | WalIncompatible {
    if (this.#failure !== undefined) return this.#failure
    const { replay, tail, lastBatchEnd } = this.#scan
    if (durable !== undefined && isBefore(lastBatchEnd, durable)) return this.#truncationError(durable)
    const error = replay.finish()
    if (error !== undefined) return damaged(tail.sequence, tail.length, error)
    const { hardState, snapshot, entries } = replay
    return { verdict: this.#end?.verdict ?? 'clean', hardState, snapshot, entries, tail, segments: this.#scan.segments }
  }

  #truncationError({ sequence, length }: WalPosition): WalDamaged {
    const { lastBatchEnd } = this.#scan
    if (lastBatchEnd === undefined)
      return damaged(sequence, 0, this.#nextSequence === 0 ? 'the log is missing' : 'the log was emptied')
    if (lastBatchEnd.sequence < sequence) return damaged(sequence, 0, `segment ${sequence} is missing or empty`)
    return damaged(
      sequence,
      lastBatchEnd.length,
      `segment ${sequence} was cut short, from ${length} bytes to ${lastBatchEnd.length}`
    )
  }

  #add(sequence: number, bytes: Uint8Array, header: SegmentHeader | string): WalDamaged | undefined {
    const scan = this.#scan
    if (this.#nextSequence === 0) scan.tail = { ...scan.tail, sequence }
    else if (sequence !== this.#nextSequence) return damaged(sequence, 0, `segment ${this.#nextSequence} is missing`)
    this.#nextSequence = sequence + 1
    const empty = lastNonZero(bytes, 0) < 0
    if (this.#end !== undefined) return empty ? undefined : this.#end.otherwise(sequence)
    if (empty) {
      // This segment was preallocated, so all later ones must be empty too. Writing continues at its start, because
      // only the last segment can be truncated or appended to.
      scan.tail = { ...scan.tail, sequence, length: 0 }
      const otherwise = (later: number): WalDamaged =>
        damaged(sequence, 0, `the segment is empty and segment ${later} is not`)
      this.#end = { verdict: 'clean', otherwise }
      return undefined
    }
    const outcome = readSegment(scan, sequence, bytes, header)
    if (outcome === undefined || 'otherwise' in outcome) this.#end = outcome
    else return outcome
    return undefined
  }
}

const isBefore = (a: WalPosition | undefined, b: WalPosition): boolean =>
  a === undefined || a.sequence < b.sequence || (a.sequence === b.sequence && a.length < b.length)

const tornEnd = (sequence: number, offset: number, damageReason: string): LogEnd => ({
  verdict: 'torn',
  otherwise: () => damaged(sequence, offset, damageReason)
})

function readSegment(
  scan: ScanState,
  sequence: number,
  bytes: Uint8Array,
  header: SegmentHeader | string
): LogEnd | WalDamaged | undefined {
  if (typeof header === 'string') {
    if (!isTornSegmentHeader(bytes) || hasBatch(bytes, 0, sequence, scan.tail.nextBatch))
      return damaged(sequence, 0, header)
    scan.tail = { ...scan.tail, sequence, length: 0 }
    return tornEnd(sequence, 0, header)
  }
  const error = checkContinuity(scan, header, sequence)
  if (error !== undefined) return damaged(sequence, 0, error)
  scan.segments.push({ sequence, firstIndex: header.firstIndex })
  scan.tail = { sequence, length: segmentHeaderBytes, nextBatch: header.firstBatch, chain: header.chain }

  const view = viewOf(bytes)
  const last = lastNonZero(bytes, segmentHeaderBytes)
  while (last >= scan.tail.length) {
    const stop = readBatch(scan, view, bytes, last)
    if (stop === undefined) continue
    if (stop !== 'torn') return stop
    const end = tornEnd(sequence, scan.tail.length, 'a batch is bad and a later segment is not empty')
    dropHeaderOnlySegment(scan)
    return end
  }
  // A header without any batch is a torn write, because the header and the first batch are saved together.
  const lost = scan.tail.length === segmentHeaderBytes
  dropHeaderOnlySegment(scan)
  return lost ? tornEnd(sequence, segmentHeaderBytes, 'the segment has lost its batches') : undefined
}

/** A segment's header is written with its first batch, so a segment without a batch is rewritten from the start. */
function dropHeaderOnlySegment(scan: ScanState): void {
  if (scan.tail.length !== segmentHeaderBytes) return
  scan.tail = { ...scan.tail, length: 0 }
  scan.segments.pop()
}

function findIncompatibility(header: SegmentHeader, identity: WalIdentity | undefined): string | undefined {
  const { version, clusterId, memberId } = header
  if (version > formatVersion)
    return `it has format version ${version}, this program reads versions up to ${formatVersion}`
  if (identity !== undefined && clusterId !== identity.clusterId)
    return `it belongs to cluster ${clusterId}, not ${identity.clusterId}`
  if (identity !== undefined && memberId !== identity.memberId)
    return `it belongs to member ${memberId}, not ${identity.memberId}`
  return undefined
}

function checkContinuity(scan: ScanState, header: SegmentHeader, sequence: number): string | undefined {
  if (header.sequence !== sequence) return `the segment says that it is segment ${header.sequence}`
  if (scan.segments.length === 0) return undefined
  const { nextBatch, chain } = scan.tail
  if (header.firstBatch !== nextBatch)
    return `batches ${nextBatch} to ${header.firstBatch - 1} are missing at the end of the segment before`
  return header.chain === chain ? undefined : 'the segment does not continue the one before'
}

/**
 * Reads the batch at the tail and advances the tail past it. `last` is the offset of the segment's last non-zero byte.
 */
function readBatch(scan: ScanState, view: DataView, bytes: Uint8Array, last: number): 'torn' | WalDamaged | undefined {
  const { sequence, length: at, nextBatch, chain } = scan.tail
  const header = readBatchHeader(view, bytes, at, sequence)
  if (header === undefined) {
    const isTorn = isTornBatchHeader(bytes, at, last) && !hasBatch(bytes, at + 8, sequence, nextBatch + 1)
    return isTorn ? 'torn' : damaged(sequence, at, `the header of batch ${nextBatch} is bad`)
  }
  if (header.number !== nextBatch)
    return damaged(sequence, at, `batch ${header.number} stands where batch ${nextBatch} belongs`)
  if (header.chain !== chain) return damaged(sequence, at, `batch ${nextBatch} does not continue the one before`)
  const end = at + batchBytes(header.length)
  if (end > bytes.length || crc32c(bytes, at + batchHeaderBytes, end) !== header.bodyChecksum) {
    const isTorn = last < end && isTornBody(bytes, at, end)
    return isTorn ? 'torn' : damaged(sequence, at, `batch ${nextBatch} has a bad checksum`)
  }
  return replayBatch(scan, bytes, at, end, header)
}

function replayBatch(
  scan: ScanState,
  bytes: Uint8Array,
  at: number,
  end: number,
  header: BatchHeader
): WalDamaged | undefined {
  const start = at + batchHeaderBytes
  const error = scan.replay.applyBatch(bytes, start, start + header.length, header.records)
  if (error !== undefined) return damaged(scan.tail.sequence, at, error)
  scan.tail = { sequence: scan.tail.sequence, length: end, nextBatch: header.number + 1, chain: header.bodyChecksum }
  scan.lastBatchEnd = scan.tail
  return undefined
}

/** The header fits in the first sector, so a torn write either left that sector zeroed or stopped inside the header. */
function isTornSegmentHeader(bytes: Uint8Array): boolean {
  return (
    bytes.length < segmentHeaderBytes || lastNonZero(bytes, 0) < segmentHeaderBytes || isZero(bytes, 0, sectorBytes)
  )
}

function isTornBatchHeader(bytes: Uint8Array, at: number, last: number): boolean {
  return last < at + batchHeaderBytes || hasLostSector(bytes, at, at + batchHeaderBytes)
}

function isTornBody(bytes: Uint8Array, at: number, end: number): boolean {
  return end > bytes.length || bytes[end - 1] === 0 || hasLostSector(bytes, at, end)
}

/** Whether any sector that overlaps `[start, end)` is all zeros, ignoring the bytes before `start`. */
function hasLostSector(bytes: Uint8Array, start: number, end: number): boolean {
  for (let from = start; from < end;) {
    const to = (Math.floor(from / sectorBytes) + 1) * sectorBytes
    if (isZero(bytes, from, Math.min(to, bytes.length))) return true
    from = to
  }
  return false
}

/** Whether a batch numbered `atLeast` or higher starts at or after offset `from`. */
function hasBatch(bytes: Uint8Array, from: number, sequence: number, atLeast: number): boolean {
  const view = viewOf(bytes)
  for (let at = from; at + batchHeaderBytes <= bytes.length; at += 8) {
    const header = readBatchHeader(view, bytes, at, sequence)
    if (header !== undefined && header.number >= atLeast) return true
  }
  return false
}

function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at] !== 0) return false
  return true
}

function lastNonZero(bytes: Uint8Array, from: number): number {
  let at = bytes.length - 1
  while (at >= from && bytes[at] === 0) at--
  return at >= from ? at : -1
}

const damaged = (sequence: number, offset: number, reason: string): WalDamaged => ({
  verdict: 'damaged',
  sequence,
  offset,
  reason
})
