// Defines the on-disk format of the write-ahead log. Integers are little-endian, and every u64 is a safe integer.
//
// A segment has a 192-byte header, then batches, then zeros, because segments are zero-filled in advance. The header's
// position, checksum and IDs are the same in every format version. The header contains:
// - u64 magic, u32 version, u32 zero, u64 sequence, u64 first index, u64 first batch number, u32 chain
// - the cluster ID and the member ID, each as a u8 length and 64 bytes of UTF-8
// - zero padding, u32 CRC-32C, three zero bytes and the end mark
//
// A batch is the data of one save, and starts at a multiple of 8 bytes. It contains:
// - u32 magic, u32 length of the records, u64 batch number, u32 chain, u32 CRC-32C of the body, u32 record count
// - u32 CRC-32C of those 28 bytes, seeded with the segment's sequence and the batch's offset
// - the body, which is the records, zero padding and the end mark, and ends at a multiple of 8 bytes
//
// A record has a u32 payload length, a u8 type and one of these payloads:
// - entry: u64 index, u64 term, data
// - hard state: u64 term, u64 commit, u8 flag for whether the member voted, vote (UTF-8)
// - snapshot: u64 index, u64 term, file name (UTF-8)
//
// Seeding the checksum makes a batch header invalid at any other position, such as inside a value that holds a copy of
// a log. The end mark is never zero, so truncation at any byte is detectable. The chain is the body checksum of the
// previous batch, and reveals a replaced batch or a segment that lost its last batch.

import { crc32c, decodeUtf8 } from '../../runtime/std/index.js'

/**
 * Version 2 allows packed values in commands (lib/runtime/std/compressed-value.ts). An older program would return them
 * without unpacking them.
 */
export const formatVersion = 2
export const sectorBytes = 512
export const segmentHeaderBytes = 192
export const batchHeaderBytes = 32
export const recordHeaderBytes = 5
export const idBytesMax = 64
export const batchBytesMax = 256 << 20
/** A new segment is started once the current one reaches this size. A batch never spans two segments. */
export const segmentBytesMax = 64 << 20

export const segmentMagic = [0x4c425761, 0x314c4157] as const
export const batchMagic = 0x9d57b6e3
export const endMark = 0xa5

export const recordType = { normal: 1, config: 2, hardState: 3, snapshot: 4 } as const

export interface WalIdentity {
  readonly clusterId: string
  readonly memberId: string
}
export interface WalEntry {
  readonly index: number
  readonly term: number
  readonly kind: 'normal' | 'config'
  readonly data: Uint8Array
}
export interface WalHardState {
  readonly term: number
  readonly vote: string | null
  readonly commit: number
}
/** A marker which records that a snapshot of all entries up to `index` is durable in a separate file. */
export interface WalSnapshot {
  readonly index: number
  readonly term: number
  readonly fileName: string
}
export interface SegmentHeader extends WalIdentity {
  /** If this is greater than `formatVersion`, only the cluster and member IDs can be interpreted. */
  readonly version: number
  readonly sequence: number
  /** The index of the next entry at the time when the segment was started. */
  readonly firstIndex: number
  readonly firstBatch: number
  readonly chain: number
}
export interface BatchHeader {
  readonly length: number
  readonly number: number
  readonly chain: number
  readonly bodyChecksum: number
  readonly records: number
}

export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

export function setU64(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value >>> 0, true)
  view.setUint32(offset + 4, Math.floor(value / 4294967296), true)
}

/** Returns Infinity for a value beyond the safe integer range, so that it fails validation. */
export function getU64(view: DataView, offset: number): number {
  const high = view.getUint32(offset + 4, true)
  return high > 0x1fffff ? Number.POSITIVE_INFINITY : high * 4294967296 + view.getUint32(offset, true)
}

/** Returns the total size of a batch, including its header, padding and end mark. */
export const batchBytes = (recordsLength: number): number => (batchHeaderBytes + recordsLength + 8) & ~7

export const checksumSeed = (sequence: number, offset: number): number =>
  (Math.imul(sequence, 0x9e3779b1) ^ offset) >>> 0

export function writeSegmentHeader(bytes: Uint8Array, header: Omit<SegmentHeader, 'version'>): void {
  const view = viewOf(bytes)
  view.setUint32(0, segmentMagic[0], true)
  view.setUint32(4, segmentMagic[1], true)
  view.setUint32(8, formatVersion, true)
  setU64(view, 16, header.sequence)
  setU64(view, 24, header.firstIndex)
  setU64(view, 32, header.firstBatch)
  view.setUint32(40, header.chain, true)
  writeId(bytes, 44, header.clusterId)
  writeId(bytes, 44 + 1 + idBytesMax, header.memberId)
  view.setUint32(segmentHeaderBytes - 8, crc32c(bytes, 0, segmentHeaderBytes - 8), true)
  bytes[segmentHeaderBytes - 1] = endMark
}

/** Returns the header, or an error message if it is invalid. */
export function readSegmentHeader(bytes: Uint8Array): SegmentHeader | string {
  if (bytes.length < segmentHeaderBytes) return 'the segment header is incomplete'
  const view = viewOf(bytes)
  if (view.getUint32(0, true) !== segmentMagic[0] || view.getUint32(4, true) !== segmentMagic[1])
    return 'not a segment of a log'
  if (view.getUint32(segmentHeaderBytes - 8, true) !== crc32c(bytes, 0, segmentHeaderBytes - 8))
    return 'the segment header has a bad checksum'
  if (view.getUint32(segmentHeaderBytes - 4, true) >>> 0 !== endMark * 0x1000000)
    return 'the segment header has no end mark'
  return {
    version: view.getUint32(8, true),
    sequence: getU64(view, 16),
    firstIndex: getU64(view, 24),
    firstBatch: getU64(view, 32),
    chain: view.getUint32(40, true),
    clusterId: readId(bytes, 44),
    memberId: readId(bytes, 44 + 1 + idBytesMax)
  }
}

/** Reads the cluster ID from the first bytes of a segment. Returns undefined if they are not a valid header. */
export function clusterIdOf(head: Uint8Array): string | undefined {
  const header = readSegmentHeader(head)
  return typeof header === 'string' ? undefined : header.clusterId
}

export function writeBatchHeader(
  view: DataView,
  bytes: Uint8Array,
  offset: number,
  header: BatchHeader,
  seed: number
): void {
  view.setUint32(offset, batchMagic, true)
  view.setUint32(offset + 4, header.length, true)
  setU64(view, offset + 8, header.number)
  view.setUint32(offset + 16, header.chain, true)
  view.setUint32(offset + 20, header.bodyChecksum, true)
  view.setUint32(offset + 24, header.records, true)
  view.setUint32(offset + 28, crc32c(bytes, offset, offset + 28, seed), true)
}

/** Returns undefined unless the bytes are a valid batch header for this segment and offset. */
export function readBatchHeader(
  view: DataView,
  bytes: Uint8Array,
  offset: number,
  sequence: number
): BatchHeader | undefined {
  if (offset + batchHeaderBytes > bytes.length || view.getUint32(offset, true) !== batchMagic) return undefined
  if (view.getUint32(offset + 28, true) !== crc32c(bytes, offset, offset + 28, checksumSeed(sequence, offset)))
    return undefined
  return {
    length: view.getUint32(offset + 4, true),
    number: getU64(view, offset + 8),
    chain: view.getUint32(offset + 16, true),
    bodyChecksum: view.getUint32(offset + 20, true),
    records: view.getUint32(offset + 24, true)
  }
}

const encoder = new TextEncoder()

function writeId(bytes: Uint8Array, offset: number, id: string): void {
  const encoded = encoder.encode(id)
  if (encoded.length > idBytesMax) throw new RangeError(`an id of ${encoded.length} bytes is longer than ${idBytesMax}`)
  bytes[offset] = encoded.length
  bytes.set(encoded, offset + 1)
}

function readId(bytes: Uint8Array, offset: number): string {
  return decodeUtf8(bytes.subarray(offset + 1, offset + 1 + (bytes[offset] as number)))
}
