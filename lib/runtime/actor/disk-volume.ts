// A volume is the real or simulated disk storage of one actor. It holds a segmented journal, which `ctx.save` appends
// to, and a few files.

export interface JournalSegment {
  readonly sequence: number // Segments are numbered upwards from 1.
  readonly length: number // This includes the zero-filled preallocated space.
}

/** Where the journal ended when it was last known to be durable. */
export interface JournalMark {
  readonly sequence: number
  readonly length: number
}

/** The mark to use when the journal is known to hold data, but its length is unknown. */
export const nonEmptyJournalMark: JournalMark = { sequence: 1, length: 1 }

export interface FileChunk {
  readonly bytes: Uint8Array // This is shorter than requested only at the end of the file.
  readonly fileBytes: number // The size of the whole file.
}

/** Faults of a machine's disk, which affect all its volumes. */
export interface DiskCondition {
  /** Delays each save and each response of the disk port. */
  readonly delayMs?: number
  /** No more space can be reserved or written. Space that was already reserved can still be used. */
  readonly isFull?: boolean
  /** The fraction of syncs that fail, from 0 to 1. */
  readonly failShare?: number
}

/**
 * Returns the corrupted value of a byte. It is never zero, which could look like the end of a torn write. Corrupting a
 * byte twice does not restore it.
 */
export const corruptByte = (byte: number): number => (byte % 255) + 1

/**
 * The most file data that one message carries. A 100 MB/s disk needs 40 ms for this, whereas a whole file could make
 * its owner unresponsive.
 */
export const fileChunkBytesMax = 4 << 20

/** The unit that a disk writes atomically. In a power cut, each sector is either kept or lost as a whole. */
export const sectorBytes = 512

/**
 * Returns whether a name is allowed for a file in a volume. It must not escape the directory, or clash with a segment
 * or a temporary file.
 */
export const isFileName = (name: string): boolean =>
  /^[a-z0-9][a-z0-9.-]{0,100}$/.test(name) && !name.startsWith('segment-') && !name.endsWith('.tmp')
