// Volume: what both hosts keep on disk for one actor: a journal of segments, which `ctx.save` appends to, and a few files.

export interface Segment {
  readonly sequence: number // From 1, ascending.
  readonly length: number // With zeros of the space set aside.
}

/** Where the journal ended when it was last known to be durable. */
export interface Mark {
  readonly sequence: number
  readonly length: number
}

/** Something was saved, and nobody knows how much. */
export const someMark: Mark = { sequence: 1, length: 1 }

export interface FilePart {
  readonly bytes: Uint8Array // As many as were asked for, fewer only at the end of the file.
  readonly fileBytes: number // The size of the whole file.
}

/** Faults of a machine's disk, which affect all its volumes. */
export interface DiskCondition {
  /** Delays each save and each response of the disk port. */
  readonly delayMs?: number
  /** No more space can be reserved or written. Space that was already reserved can still be used. */
  readonly isFull?: boolean
  /** The share of syncs that fail, from 0 to 1. */
  readonly failShare?: number
}

/** What a fault makes of a byte. It is not zero, which may pass for the end of a torn save, and a second fault does not undo it. */
export const decayed = (byte: number): number => (byte % 255) + 1

/** The most that one message carries: a disk of 100 MB/s takes 40 ms for it, while a whole file would make its owner silent. */
export const filePartBytesMax = 4 << 20

export const sectorBytes = 512 // What a disk writes at once: the unit that is lost, or kept, in a power cut.

/** Plain names: none leaves its directory, or is a segment's or a temporary one. */
export const isFileName = (name: string): boolean =>
  /^[a-z0-9][a-z0-9.-]{0,100}$/.test(name) && !name.startsWith('segment-') && !name.endsWith('.tmp')
