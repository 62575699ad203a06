// Defines the layout of the shared memory in which one thread records its trace. The main thread allocates and holds
// the memory, so that it outlives the thread.
//
// There is one writer and any number of readers. The writer never waits for them. A reader copies the data, checks how
// far the writer has advanced, and discards anything that may have been overwritten meanwhile. A reader that is
// watching sets a limit on how far it will read. Beyond that limit, the writer records only Raft election messages and
// a count of the others.

import { TextRing, textRingHeaderWords } from './text-ring.js'

/**
 * The size of the ring, in which each event takes one slot. A mostly idle thread fills it in minutes, and a very busy
 * one in half a minute.
 */
export const slotsMax = 1 << 14
/** A slot holds the time, the two actors, the event type and one extra word. See `TraceWriter` for details. */
export const slotWords = 4
const nameTableBytes = 32 << 10 // The size of each of the two name tables.
const notesBytes = 32 << 10
const textsBytes = 32 << 10

/** The following constants are the indexes of the header's 32-bit words. */
export const headWord = 0 // The number of slots written, modulo 2^32.
export const handledCountWord = 1 // The number of messages handled, modulo 2^32.
export const watchedUntilWord = 2 // The time until which a reader is watching, in units of `watchUnitUs`.
export const exitedWord = 3 // This word is 1 once the thread has exited.
export const generationWord = 4 // How often the name table has been reset.
export const nameTableLengthWords = 5 // Two words hold the used bytes of the name tables for even and odd generations.
export const nameTableStartWords = 7 // Two words hold the first slot of the even and the odd generation.
const notesHeaderWords = 9 // Two words hold the tail and head of the `notes` ring.
const textsHeaderWords = notesHeaderWords + textRingHeaderWords // Two words hold the tail and head of the `texts` ring.
export const writeLimitWord = 13 // The slot up to which a watching reader will read.
export const throttledWord = 14 // This word is 1 while the writer is skipping events.
const headerBytes = 64

export const watchUnitUs = 1 << 20

const slotsOffset = headerBytes
const nameTablesOffset = slotsOffset + slotsMax * slotWords * 4
const notesOffset = nameTablesOffset + 2 * nameTableBytes
const textsOffset = notesOffset + notesBytes
export const traceMemoryBytes = textsOffset + textsBytes

export interface TraceMemory {
  readonly header: Int32Array
  readonly slots: Int32Array
  /** The name tables for even and odd generations. */
  readonly nameTables: readonly [Buffer, Buffer]
  /** The actors' log lines and the thread's load reports. */
  readonly notes: TextRing
  /** Summaries of message bodies. */
  readonly texts: TextRing
}

export const viewTraceMemory = (shared: SharedArrayBuffer): TraceMemory => ({
  header: new Int32Array(shared, 0, headerBytes / 4),
  slots: new Int32Array(shared, slotsOffset, slotsMax * slotWords),
  nameTables: [
    Buffer.from(shared, nameTablesOffset, nameTableBytes),
    Buffer.from(shared, nameTablesOffset + nameTableBytes, nameTableBytes)
  ],
  notes: new TextRing(shared, notesHeaderWords * 4, notesOffset, notesBytes),
  texts: new TextRing(shared, textsHeaderWords * 4, textsOffset, textsBytes)
})
