// Writes a backup of a running or stopped cluster's store. Unless `acceptLoss` is set, the backup contains every write
// that was acknowledged before it began. A running cluster's snapshot is verified as it arrives. The file gets its
// final name only after it has been fully written and synced.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { callControl, controlSocketPath, NotRunning } from '../../../io/control/node/index.js'
import { replaceFile, restrictToOwner } from '../../../runtime/platform/index.js'
import { encodeSnapshot, isSnapshotError, type SnapshotContent, SnapshotReader } from '../../../store/member/index.js'
import type { FreshSnapshot } from '../../../store/operations/index.js'
import { readMembers } from './member-files.js'
import { summarizeSnapshot } from './snapshot-file.js'

export interface SnapshotChunkReply {
  readonly index: number
  readonly fileBytes: number
  readonly base64: string
}

interface SaveOptions {
  readonly dataDir: string
  /** If set, a stopped cluster that has lost files is backed up from the remaining ones. */
  readonly acceptLoss?: boolean
  /** Sends a control request to the running cluster. */
  ask<R>(method: string, params: unknown, timeoutMs?: number): Promise<R>
  onProgress(text: string): void
}

interface SavedSnapshot {
  readonly content: SnapshotContent
  readonly loss?: string | undefined
}

const freshTimeoutMs = 70_000
const pingTimeoutMs = 2_000
const progressEveryBytes = 16 << 20

/** In the result, `loss` explains why acknowledged writes may be missing, if that is the case. */
export async function saveBackup(file: string, options: SaveOptions) {
  const { content, loss } = await writeBackup<SavedSnapshot>(file, async descriptor =>
    (await isRunning(options.dataDir))
      ? { content: await saveRunning(descriptor, options) }
      : saveStopped(descriptor, options)
  )
  return { file: path.resolve(file), bytes: fs.statSync(file).size, ...summarizeSnapshot(content), loss }
}

export function saveContent(file: string, content: SnapshotContent): Promise<void> {
  return writeBackup(file, async descriptor => writeContent(descriptor, content))
}

async function writeBackup<T>(file: string, write: (descriptor: number) => Promise<T>): Promise<T> {
  const temporary = `${file}.part`
  const descriptor = fs.openSync(temporary, 'w', 0o600)
  let result: T
  try {
    const reason = restrictToOwner(temporary)
    if (reason !== undefined)
      throw new Error(`other users could read the Secrets in ${file} (${reason}): choose another path`)
    result = await write(descriptor)
    fs.fsyncSync(descriptor)
  } catch (error) {
    fs.rmSync(temporary, { force: true })
    throw error
  } finally {
    fs.closeSync(descriptor)
  }
  replaceFile(temporary, file)
  return result
}

function isRunning(dataDir: string): Promise<boolean> {
  return callControl(controlSocketPath(dataDir), { method: 'ping', params: {} }, pingTimeoutMs).then(
    () => true,
    error => {
      if (error instanceof NotRunning) return false
      throw error
    }
  )
}

async function saveRunning(descriptor: number, { ask, onProgress }: SaveOptions): Promise<SnapshotContent> {
  const fresh = await ask<FreshSnapshot>('freshSnapshot', {}, freshTimeoutMs)
  const reader = new SnapshotReader()
  let { index } = fresh
  let reportedBytes = 0
  for (let offset = 0; ;) {
    const chunk = await ask<SnapshotChunkReply>('snapshotPart', { member: fresh.member, index, offset })
    index = chunk.index
    const bytes = Buffer.from(chunk.base64, 'base64')
    const problem = reader.add(bytes)
    if (problem !== undefined) throw new Error(`the snapshot arrived damaged: ${problem.reason}`)
    fs.writeFileSync(descriptor, bytes) // `writeSync` would not report that a full disk took only a part.
    offset += bytes.length
    if (offset - reportedBytes >= progressEveryBytes) {
      reportedBytes = offset
      onProgress(`${offset} of ${chunk.fileBytes} bytes`)
    }
    if (offset >= chunk.fileBytes) break
    if (bytes.length === 0) throw new Error('the snapshot ends too early')
  }
  const outcome = reader.finish()
  if (isSnapshotError(outcome)) throw new Error(`the snapshot is incomplete: ${outcome.reason}`)
  return outcome
}

function saveStopped(descriptor: number, { dataDir, acceptLoss, onProgress }: SaveOptions): SavedSnapshot {
  const { content, loss } = readMembers(dataDir, member => onProgress(`read ${member}`))
  if (content === undefined)
    throw new Error(`nothing can be saved: ${loss}. Put the files back, or restore an earlier backup`)
  if (loss !== undefined && acceptLoss !== true)
    throw new Error(
      `${loss}: acknowledged writes may be missing. Put the files back, or save what is left with --accept-loss`
    )
  writeContent(descriptor, content)
  return { content, loss }
}

function writeContent(descriptor: number, { header, mvcc }: SnapshotContent): void {
  for (const piece of encodeSnapshot(header, mvcc)) fs.writeFileSync(descriptor, piece)
}
