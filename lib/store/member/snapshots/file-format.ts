// The format of a snapshot file, which holds the store's whole state. Members store it beside their log and send it to
// peers that are far behind. A backup is such a file too.
//
// The reader returns the state that was written, or an error. It detects changed, missing or reordered bytes, chunks
// from another file, an early end, and a newer format. The caller must check that the header names the expected cluster
// and log entry.
//
// A file starts with a preamble of 16 bytes, which has the same layout in every version: 8 magic bytes, the u32 format
// version, and the u32 CRC-32C of those 12 bytes. Chunks follow. Each has a frame (the u32 length and the u32 CRC-32C
// of its body) and a body that starts with a u8 kind:
//
//   header  The index, the term, the cluster ID, and the lists of voters, learners, removed and returning members.
//           Version 2 adds the outgoing voters and the next learners of a joint membership.
//   state   The chunks of lib/store/mvcc. From version 3 on, their values may be packed.
//   end     The number of earlier chunks, the CRC-32C of their frames, and zeros up to a multiple of 512 bytes.
//           etcd's client relies on that size to tell a database file from the SHA-256 that follows it.
//
// Integers in frames are little-endian. Numbers and strings in bodies use the encoding of lib/store/mvcc.

import { assert, concatBytes, crc32c, decodeUtf8 } from '../../../runtime/std/index.js'
import { ByteReader, ByteWriter, type Mvcc, SnapshotRestorer, snapshot } from '../../mvcc/index.js'
import type { Membership } from '../../raft/index.js'

/** `index` and `term` identify the last log entry that the state contains. */
export interface SnapshotHeader {
  readonly clusterId: string
  readonly index: number
  readonly term: number
  readonly membership: Membership
}

/** A `newer` file was written by a later release and may be intact. A `damaged` file cannot be read by any release. */
export interface SnapshotError {
  readonly problem: 'damaged' | 'newer'
  readonly reason: string
}

export interface SnapshotContent {
  readonly header: SnapshotHeader
  readonly mvcc: Mvcc
}

export const snapshotFormatVersion = 3
const jointVersion = 2
const magic = [0x6b, 0x61, 0x62, 0x75, 0x6b, 0x69, 0x53, 0x4e] as const // These bytes spell "kabukiSN".
const preambleBytes = 16
const frameBytes = 8
const paddedTo = 512
/** Real chunks are far smaller than this, so a greater length means that the file is damaged. */
const chunkBytesMax = 256 << 20
const kind = { header: 200, end: 201 } as const

const encoder = new TextEncoder()

/** Encodes the state as of this call, in pieces of about 1 MiB. The caller may consume them over many turns. */
export function encodeSnapshot(header: SnapshotHeader, mvcc: Mvcc): Generator<Uint8Array, void, undefined> {
  return encodePieces(header, snapshot(mvcc))
}

function* encodePieces(header: SnapshotHeader, state: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  const first = encodeHeader(header)
  let length = preambleBytes + first.length
  let chunks = 1
  let framesCrc = crc32c(first, 0, frameBytes)
  yield encodePreamble()
  yield first
  for (const chunk of state) {
    assert(chunk.length <= chunkBytesMax, 'a chunk of a snapshot is bounded', { bytes: chunk.length })
    framesCrc = crc32c(chunk, 0, frameBytes, framesCrc)
    length += chunk.length
    chunks++
    yield chunk
  }
  yield encodeEnd(length, chunks, framesCrc)
}

function encodePreamble(): Uint8Array {
  const bytes = new Uint8Array(preambleBytes)
  const view = new DataView(bytes.buffer)
  bytes.set(magic)
  view.setUint32(8, snapshotFormatVersion, true)
  view.setUint32(12, crc32c(bytes, 0, 12), true)
  return bytes
}

function encodeHeader({ clusterId, index, term, membership }: SnapshotHeader): Uint8Array {
  const writer = new ByteWriter()
  writer.byte(kind.header)
  writer.number(index)
  writer.number(term)
  writer.value(encoder.encode(clusterId))
  const { voters, learners, removed, returning = [], outgoing = [], learnersNext = [] } = membership
  for (const members of [voters, learners, removed, returning, outgoing, learnersNext]) {
    writer.number(members.length)
    for (const member of members) writer.value(encoder.encode(member))
  }
  return addFrame(writer.view())
}

function encodeEnd(lengthBefore: number, chunks: number, framesCrc: number): Uint8Array {
  const writer = new ByteWriter()
  writer.byte(kind.end)
  writer.number(chunks)
  writer.number(framesCrc)
  while ((lengthBefore + frameBytes + writer.length) % paddedTo !== 0) writer.byte(0)
  return addFrame(writer.view())
}

function addFrame(body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(frameBytes + body.length)
  bytes.set(body, frameBytes)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, body.length, true)
  view.setUint32(4, crc32c(body), true)
  return bytes
}

/** Decodes a file that arrives in pieces of any size. After an error, it ignores further input. */
export class SnapshotReader {
  /** The header is set as soon as the start of the file has been read. */
  header: SnapshotHeader | undefined
  readonly #restoration = new SnapshotRestorer()
  #buffered: Uint8Array[] = [] // The input that does not form a whole chunk yet.
  #bufferedBytes = 0
  #neededBytes = preambleBytes // Decoding continues once this many bytes are buffered.
  #offset = 0 // The file offset of the first buffered byte.
  #version = snapshotFormatVersion
  #chunks = 0
  #framesCrc = 0
  #ended = false
  #error: SnapshotError | undefined

  /** Adds the next piece of the file. Returns an error as soon as one is detected. */
  add(piece: Uint8Array): SnapshotError | undefined {
    if (this.#error !== undefined) return this.#error
    this.#buffered.push(piece)
    this.#bufferedBytes += piece.length
    if (this.#bufferedBytes < this.#neededBytes) return undefined
    const bytes = concatBytes(this.#buffered)
    try {
      const read = this.#read(bytes)
      this.#buffered = [bytes.slice(read)] // Copying lets the decoded bytes be garbage collected.
      this.#bufferedBytes = bytes.length - read
      this.#offset += read
    } catch (error) {
      this.#markDamaged(error instanceof Error ? error.message : String(error))
    }
    return this.#error
  }

  /** Returns the decoded snapshot. Call this after the last piece was added. */
  finish(): SnapshotContent | SnapshotError {
    if (this.#error !== undefined) return this.#error
    if (!this.#ended || this.header === undefined) return this.#markDamaged('the file ends too early')
    try {
      return { header: this.header, mvcc: this.#restoration.finish() }
    } catch (error) {
      return this.#markDamaged(error instanceof Error ? error.message : String(error))
    }
  }

  /** Decodes all complete chunks, and returns the number of bytes that they took. */
  #read(bytes: Uint8Array): number {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    let at = 0
    this.#neededBytes = frameBytes
    if (this.#offset === 0) {
      this.#error = checkPreamble(view, bytes)
      this.#version = view.getUint32(8, true)
      at = preambleBytes
    }
    while (this.#error === undefined && at + frameBytes <= bytes.length) {
      const start = at + frameBytes
      const end = start + view.getUint32(at, true)
      assert(
        !this.#ended && end > start && end - start <= chunkBytesMax,
        'a chunk of a snapshot has a possible length',
        {
          offset: this.#offset + at
        }
      )
      this.#neededBytes = end - at
      if (end > bytes.length) break
      assert(crc32c(bytes, start, end) === view.getUint32(at + 4, true), 'a chunk of a snapshot is whole', {
        offset: this.#offset + at
      })
      this.#decodeChunk(bytes, start, end)
      this.#framesCrc = crc32c(bytes, at, start, this.#framesCrc)
      this.#chunks++
      this.#neededBytes = frameBytes
      at = end
    }
    assert(!this.#ended || at === bytes.length, 'nothing follows the end of a snapshot')
    return at
  }

  #decodeChunk(bytes: Uint8Array, start: number, end: number): void {
    const chunkKind = bytes[start]
    if (this.header === undefined) {
      assert(chunkKind === kind.header, 'a snapshot begins with its header')
      this.header = readHeader(new ByteReader(bytes, [], start + 1, end), this.#version)
    } else if (chunkKind === kind.end) {
      const reader = new ByteReader(bytes, [], start + 1, end)
      assert(
        reader.number() === this.#chunks && reader.number() === this.#framesCrc,
        'a snapshot has all its chunks, in their order'
      )
      this.#ended = true
    } else this.#restoration.add(bytes, start, end)
  }

  #markDamaged(reason: string): SnapshotError {
    this.#error = { problem: 'damaged', reason }
    return this.#error
  }
}

export const isSnapshotError = (outcome: SnapshotContent | SnapshotError): outcome is SnapshotError =>
  'problem' in outcome

function checkPreamble(view: DataView, bytes: Uint8Array): SnapshotError | undefined {
  if (!magic.every((byte, at) => bytes[at] === byte)) return { problem: 'damaged', reason: 'not a snapshot of a store' }
  if (view.getUint32(12, true) !== crc32c(bytes, 0, 12))
    return { problem: 'damaged', reason: 'the preamble has a bad checksum' }
  const version = view.getUint32(8, true)
  if (version <= snapshotFormatVersion) return undefined
  return { problem: 'newer', reason: formatNewerVersionError('the snapshot', version, snapshotFormatVersion) }
}

/** Formats the error message for a file that a later release wrote. */
export const formatNewerVersionError = (subject: string, version: number, supported: number): string =>
  `${subject} has format version ${version}, this program reads versions up to ${supported}: use the kabuki that wrote it, or a later one`

function readHeader(reader: ByteReader, version: number): SnapshotHeader {
  const index = reader.number()
  const term = reader.number()
  const clusterId = decodeUtf8(reader.value())
  const members = (): string[] => Array.from({ length: reader.number() }, () => decodeUtf8(reader.value()))
  const [voters, learners, removed, returning] = [members(), members(), members(), members()]
  const [outgoing, learnersNext] = version < jointVersion ? [[], []] : [members(), members()]
  const membership = {
    voters,
    learners,
    removed,
    ...(returning.length === 0 ? {} : { returning }),
    ...(outgoing.length === 0 ? {} : { outgoing }),
    ...(learnersNext.length === 0 ? {} : { learnersNext })
  }
  return { clusterId, index, term, membership }
}

/** Decodes a file that is completely in memory. */
export function readSnapshot(bytes: Uint8Array): SnapshotContent | SnapshotError {
  const reader = new SnapshotReader()
  return reader.add(bytes) ?? reader.finish()
}
