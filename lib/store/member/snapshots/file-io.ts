// Names, writes, reads and deletes the snapshot files on a member's disk. Files are transferred in chunks, so that no
// turn takes long.

import { disk } from '../../../io/disk/index.js'
import { ask, type Failure, type Flow, type Outcome, sleep } from '../../../runtime/actor/index.js'
import { concatBytes } from '../../../runtime/std/index.js'
import { diskTimeoutMs } from '../config.js'
import type { MemberContext } from '../context.js'
import { type SnapshotContent, type SnapshotError, SnapshotReader } from './file-format.js'

export const fileChunkBytes = 1 << 20
const noSuchFile: SnapshotError = { problem: 'damaged', reason: 'there is no such file' }

const namePattern = /^snapshot-(\d{16})$/

export const snapshotFileName = (index: number): string => `snapshot-${String(index).padStart(16, '0')}`

/** Returns the log index in a snapshot's file name, or Infinity for any other file. */
export const snapshotIndexOf = (name: string): number => Number(namePattern.exec(name)?.[1] ?? Number.POSITIVE_INFINITY)

export function* removeSnapshotsBefore(
  ctx: MemberContext,
  files: readonly { readonly name: string }[],
  index: number
): Flow<void> {
  for (const { name } of files)
    if (snapshotIndexOf(name) < index) yield* ask(ctx.port(disk), diskTimeoutMs, 'removeFile', { name })
}

/**
 * Writes a file that only becomes visible once all of it is durable. A failed write leaves nothing behind. The methods
 * return the failure, or undefined if they succeed.
 */
export class AtomicFileWriter {
  readonly #ctx: MemberContext
  readonly #name: string
  #offset = 0

  constructor(ctx: MemberContext, name: string) {
    this.#ctx = ctx
    this.#name = name
  }

  *open(): Flow<Failure | undefined> {
    return failureOf(yield* ask(this.#ctx.port(disk), diskTimeoutMs, 'beginFile', { name: this.#name }))
  }

  *append(bytes: Uint8Array): Flow<Failure | undefined> {
    const chunk = { name: this.#name, offset: this.#offset, bytes }
    this.#offset += bytes.length
    const failure = failureOf(yield* ask(this.#ctx.port(disk), diskTimeoutMs, 'appendFile', chunk))
    if (failure !== undefined) yield* this.abandon()
    return failure
  }

  *commit(): Flow<Failure | undefined> {
    const file = { name: this.#name, length: this.#offset }
    return failureOf(yield* ask(this.#ctx.port(disk), diskTimeoutMs, 'commitFile', file))
  }

  *abandon(): Flow<void> {
    yield* ask(this.#ctx.port(disk), diskTimeoutMs, 'abandonFile', { name: this.#name })
  }
}

/**
 * Writes a whole file, and returns the failure if there is one. It yields between chunks even if the disk replies at
 * once, because a leader that is silent for tenths of a second is deposed.
 */
export function* writeInChunks(
  ctx: MemberContext,
  name: string,
  pieces: Iterable<Uint8Array>
): Flow<Failure | undefined> {
  const file = new AtomicFileWriter(ctx, name)
  const openFailure = yield* file.open()
  if (openFailure !== undefined) return openFailure
  let chunkCount = 0
  for (const chunk of toChunks(pieces)) {
    if (chunkCount++ > 0) yield* sleep('monotonic', 0)
    const failure = yield* file.append(chunk)
    if (failure !== undefined) return failure
  }
  return yield* file.commit()
}

/**
 * Reads a snapshot from this member's disk. `onProgress` gets the number of bytes read, after each chunk but the last.
 */
export function* loadSnapshot(
  ctx: MemberContext,
  name: string,
  onProgress?: (bytes: number) => void
): Flow<Outcome<SnapshotContent | SnapshotError>> {
  const reader = new SnapshotReader()
  for (let offset = 0; ;) {
    const read = yield* ask(ctx.port(disk), diskTimeoutMs, 'readPart', { name, offset, length: fileChunkBytes })
    if (!read.ok) return read
    if (read.value === null) return { ok: true, value: noSuchFile }
    const { bytes, fileBytes } = read.value
    const error = reader.add(bytes)
    if (error !== undefined) return { ok: true, value: error }
    offset += bytes.length
    if (offset >= fileBytes || bytes.length === 0) return { ok: true, value: reader.finish() }
    onProgress?.(offset)
  }
}

/**
 * Regroups the pieces into chunks of about `fileChunkBytes`. Large pieces are not copied, because that would create
 * megabytes of garbage.
 */
function* toChunks(pieces: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  let buffered: Uint8Array[] = []
  let bufferedBytes = 0
  for (const piece of pieces) {
    const isLarge = piece.length >= fileChunkBytes / 2
    if (bufferedBytes > 0 && (isLarge || bufferedBytes + piece.length > fileChunkBytes)) {
      yield concatBytes(buffered)
      buffered = []
      bufferedBytes = 0
    }
    if (isLarge)
      for (let at = 0; at < piece.length; at += 2 * fileChunkBytes) yield piece.subarray(at, at + 2 * fileChunkBytes)
    else {
      buffered.push(piece)
      bufferedBytes += piece.length
    }
  }
  if (bufferedBytes > 0) yield concatBytes(buffered)
}

const failureOf = (outcome: Outcome<unknown>): Failure | undefined => (outcome.ok ? undefined : outcome.error)
