// Defines the disk port, an actor's persistent storage. Each actor has its own volume, with a journal that `ctx.save`
// appends to and a few files. This port reads and trims the journal, and manages the files.
//
// Completed saves and acknowledged requests survive every crash, including power loss. A write that was in progress may
// survive fully, partly or not at all. A file always survives whole, in its old or its new version. The port does not
// detect corruption, which is left to the owner's checksums. It does not detect data loss either, but it stores a mark
// of the journal's end outside the volume. The mark lets the owner notice that the journal was truncated or deleted.
//
// Each incarnation of an owner that uses the journal must call `recover` first. The last segment may end in incomplete
// data, such as preallocated zeros, lost sectors or a torn record. The owner finds the end of the valid data, passes it
// to `repair`, and only then saves. A failed save kills the actor, so the same sequence also follows a failure.

import type { FileChunk, JournalMark, JournalSegment, PortKind } from '../../runtime/actor/index.js'

export interface DiskProtocol {
  /**
   * Returns the journal's segments (oldest first), its end mark, and the names of the files. Before the first save
   * there are no segments and no mark. Every save and repair updates the mark. Uncommitted files are discarded.
   */
  recover(): {
    readonly segments: readonly JournalSegment[]
    readonly files: readonly { readonly name: string }[]
    readonly mark?: JournalMark
  }
  /** Returns null if the segment does not exist. */
  readSegment(request: { readonly sequence: number }): Uint8Array | null
  /**
   * Truncates the last segment to `length`, where later saves will append. Rejects with `invalid` for any other
   * segment, or if `length` is beyond the end.
   */
  repair(position: { readonly sequence: number; readonly length: number }): void
  /**
   * Starts a new segment for all saves that follow the reply, and returns its sequence number. The number is greater
   * than the mark's, even if segments were lost.
   */
  rotate(): { readonly sequence: number }
  /** Deletes the segments with a sequence number below `before`. The last segment is always retained. */
  release(request: { readonly before: number }): void
  /**
   * Reserves space, so that the next `bytes` bytes of saves succeed even if something else fills the disk. Those saves
   * may start one new segment. The reservation survives crashes. Returns the reserved size, which is less than
   * requested if the disk is full.
   */
  reserve(request: { readonly bytes: number }): { readonly bytes: number }
  /**
   * Replaces a file atomically, by writing, syncing and renaming a temporary file. Rejects with `invalid` unless the
   * name is a plain file name.
   */
  writeFile(file: { readonly name: string; readonly bytes: Uint8Array }): void
  /**
   * Starts writing a file in chunks, so that a large file does not block other requests. The content is invisible until
   * it is committed. Starting again discards the uncommitted content.
   */
  beginFile(file: { readonly name: string }): void
  /**
   * Appends a chunk, which is durable when the reply arrives. Rejects with `invalid` if the file was not started, if
   * `offset` is not its current length, or if the chunk exceeds `fileChunkBytesMax`.
   */
  appendFile(chunk: { readonly name: string; readonly offset: number; readonly bytes: Uint8Array }): void
  /**
   * Atomically replaces the file with the appended chunks. Rejects with `invalid` if they do not add up to `length`
   * bytes.
   */
  commitFile(file: { readonly name: string; readonly length: number }): void
  /** Discards the uncommitted content of the file, if there is any. */
  abandonFile(file: { readonly name: string }): void
  /** Takes as long as a sync, and changes nothing. */
  sync(): void
  files(): { readonly files: readonly { readonly name: string }[] }
  readFile(file: { readonly name: string }): Uint8Array | null
  /** Reads a range of a file. Rejects with `invalid` if `length` exceeds `fileChunkBytesMax`. */
  readPart(chunk: { readonly name: string; readonly offset: number; readonly length: number }): FileChunk | null
  /** Does nothing if the file does not exist. */
  removeFile(file: { readonly name: string }): void
}

export const disk: PortKind<DiskProtocol> = { name: 'disk' }

/** These are the port's rejection codes. A failed `save` fails the actor with the same codes. */
export const noSpace = 'no space'
export const ioError = 'io'
export const invalid = 'invalid'
