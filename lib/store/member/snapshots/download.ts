// Downloads another member's snapshot. Each chunk is decoded into a new state and appended to a local file. A lost
// chunk is requested again. The file is only committed if all its checksums are correct.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { MemberContext, MemberRef } from '../context.js'
import type { SnapshotChunk } from '../protocol.js'
import { isSnapshotError, type SnapshotContent, SnapshotReader } from './file-format.js'
import { AtomicFileWriter, snapshotFileName } from './file-io.js'

export interface DownloadedSnapshot extends SnapshotContent {
  readonly fileName: string
}

export interface DownloadFailure {
  readonly failure: 'unreachable' | 'not written' | 'damaged'
  /** The snapshot's log index. */
  readonly index: number
  readonly detail: string
  /** Whether the other member reported that it does not have the requested snapshot. */
  readonly isMissing?: boolean
}

const chunkTimeoutMs = 2_000
const chunkRetryMs = 100
const chunkAttemptsMax = 5

/** Downloads the latest snapshot of the member `from`, which must be at `indexMin` or later. */
export function* downloadSnapshot(
  ctx: MemberContext,
  from: MemberRef,
  indexMin: number,
  clusterId: string
): Flow<DownloadedSnapshot | DownloadFailure> {
  const first = yield* fetchChunk(from, indexMin, 0)
  if ('failure' in first) return first
  const { index, fileBytes } = first
  const fail = (failure: DownloadFailure['failure'], detail: string): DownloadFailure => ({ failure, index, detail })
  const reader = new SnapshotReader()
  const fileName = snapshotFileName(index)
  const file = new AtomicFileWriter(ctx, fileName)
  const openFailure = yield* file.open()
  if (openFailure !== undefined) return fail('not written', openFailure.detail)
  let chunk = first
  for (let offset = 0; ;) {
    const error =
      chunk.fileBytes === fileBytes ? reader.add(chunk.bytes) : ({ reason: 'the file has changed its length' } as const)
    if (error !== undefined) {
      yield* file.abandon()
      return fail('damaged', error.reason)
    }
    const writeFailure = yield* file.append(chunk.bytes)
    if (writeFailure !== undefined) return fail('not written', writeFailure.detail)
    offset += chunk.bytes.length
    if (offset >= fileBytes || chunk.bytes.length === 0) break
    const next = yield* fetchChunk(from, index, offset)
    if ('failure' in next) {
      yield* file.abandon()
      return next
    }
    chunk = next
  }
  const content = reader.finish()
  const problem = isSnapshotError(content) ? content.reason : checkHeader(content, index, clusterId)
  if (problem !== undefined || isSnapshotError(content)) {
    yield* file.abandon()
    return fail('damaged', problem ?? '')
  }
  const writeFailure = yield* file.commit()
  return writeFailure === undefined ? { ...content, fileName } : fail('not written', writeFailure.detail)
}

function checkHeader({ header }: SnapshotContent, index: number, clusterId: string): string | undefined {
  if (header.clusterId !== clusterId) return `the file is of cluster ${header.clusterId}`
  return header.index === index ? undefined : `the file is of entry ${header.index}`
}

function* fetchChunk(from: MemberRef, index: number, offset: number): Flow<SnapshotChunk | DownloadFailure> {
  for (let attempt = 1; ; attempt++) {
    const chunk = yield* ask(from, chunkTimeoutMs, 'snapshotPart', { index, offset })
    if (chunk.ok) return chunk.value
    const { code, detail } = chunk.error
    const isMissing = code === 'no snapshot'
    if (isMissing || attempt >= chunkAttemptsMax)
      return { failure: 'unreachable', index, detail: `${code}: ${detail}`, isMissing }
    yield* sleep('monotonic', chunkRetryMs)
  }
}
