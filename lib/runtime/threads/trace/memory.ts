// Memory: the place in shared memory where one thread notes what happens in it. The main thread makes it and keeps it, so that it outlives
// the thread.
//
// One writes, any number read. The writer never waits and does not know who reads: a reader copies, looks how far the writer is by then, and
// drops what may have been written over meanwhile. Who watches says how far it will read: beyond that the writer notes nothing but votes, and how
// much there was.

import { TextRing, textRingHeaderWords } from './text-ring.js'

/** One for each thing that happens. A thread with little to do fills them in minutes, one that does nothing but talk in half a minute. */
export const slotsMax = 1 << 14
/** Its time, who to whom, what, and a word more: see `Scribe`. */
export const slotWords = 4
const bookBytes = 32 << 10 // The size of each of the two name tables.
const notesBytes = 32 << 10
const textsBytes = 32 << 10

/** Words of the header. */
export const headAt = 0 // Slots written, modulo 2^32.
export const handledAt = 1 // Messages handled, modulo 2^32.
export const watchedAt = 2 // Until when somebody watches, in `watchUnitUs`.
export const overAt = 3 // 1: its thread has ended.
export const generationAt = 4 // How often the name table has been reset.
export const bookEndsAt = 5 // Two, for even and odd generations: how many bytes of names there are.
export const bookSlotsAt = 7 // Two: the slot with which the generation began.
const notesAt = 9 // Two.
const textsAt = notesAt + textRingHeaderWords // Two.
export const untilAt = 13 // The slot up to which somebody reads, while somebody watches.
export const holdsAt = 14 // 1: what was handled last was not noted.
const headerBytes = 64

export const watchUnitUs = 1 << 20

const slotsOffset = headerBytes
const booksOffset = slotsOffset + slotsMax * slotWords * 4
const notesOffset = booksOffset + 2 * bookBytes
const textsOffset = notesOffset + notesBytes
export const memoryBytes = textsOffset + textsBytes

export interface Memory {
  readonly header: Int32Array
  readonly slots: Int32Array
  /** For even and odd generations. */
  readonly books: readonly [Buffer, Buffer]
  /** What actors log, and what the thread says of itself. */
  readonly notes: TextRing
  /** What messages say. */
  readonly texts: TextRing
}

export const memoryIn = (shared: SharedArrayBuffer): Memory => ({
  header: new Int32Array(shared, 0, headerBytes / 4),
  slots: new Int32Array(shared, slotsOffset, slotsMax * slotWords),
  books: [Buffer.from(shared, booksOffset, bookBytes), Buffer.from(shared, booksOffset + bookBytes, bookBytes)],
  notes: new TextRing(shared, notesAt * 4, notesOffset, notesBytes),
  texts: new TextRing(shared, textsAt * 4, textsOffset, textsBytes)
})
