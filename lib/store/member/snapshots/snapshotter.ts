// Snapshotting: a file of the whole state, so that the log before it can go, and so that a member far behind can catch up.
//
// Order of what is durable: first the file, then the mark in the log, then the log before it is released. A crash
// between any two leaves a log that recovers without loss.

import { disk } from '../../../io/disk/index.js'
import { ask, type Context, type Flow, type Refusal, refuse, sleep } from '../../../runtime/actor/index.js'
import { removableSegments } from '../../wal/index.js'
import { type Replica, saveBatch } from '../member.js'
import type { StoreMemberProtocol } from '../protocol.js'
import { type SnapshotHeader, snapshotFile } from './file-format.js'
import { fileTimeoutMs, writeInParts } from './file-io.js'
import { isBeingSent } from './sender.js'

/** Limits on what is applied between two snapshots while the state is small. */
export interface SnapshotLimits {
  readonly entriesMax: number
  readonly bytesMax: number
}

export const snapshotLimits: SnapshotLimits = { entriesMax: 20_000, bytesMax: 32 << 20 }

/** Above this size, the limits grow with the state: a snapshot is worth writing once it is half the size of the log it replaces. */
const smallStateBytes = 16 << 20
/** At most: a start reads all that follows the last snapshot, and until the next one it takes room on the disk. */
const timesMax = 8

const retryMs = 1000 // After a file could not be written.
const underWayMs = 10
const namePattern = /^snapshot-(\d{16})$/

export const snapshotFileName = (index: number): string => `snapshot-${String(index).padStart(16, '0')}`

export function snapshotDue(
  { applied, snapshotting, mvcc }: Pick<Replica, 'applied' | 'snapshotting' | 'mvcc'>,
  { entriesMax, bytesMax }: SnapshotLimits
): boolean {
  if (snapshotting) return false
  const times = Math.min(timesMax, Math.max(1, mvcc.keyspace.bytes / smallStateBytes))
  return applied.index - applied.snapshotIndex >= times * entriesMax || applied.bytesSinceSnapshot >= times * bytesMax
}

/** Saves the state as of this call, over several turns if it is large: a leader that is silent for tenths of a second is deposed. */
export function* takeSnapshot(ctx: Context<StoreMemberProtocol, any>, replica: Replica): Flow<void> {
  replica.snapshotting = true
  const meta = replica.raft.snapshotMeta(replica.applied.index)
  const header: SnapshotHeader = { clusterId: replica.clusterId, ...meta }
  const { index, term } = meta
  const fileName = snapshotFileName(index)
  const { revision } = replica.mvcc
  const failure = yield* writeInParts(ctx, fileName, snapshotFile(header, replica.mvcc))
  if (failure !== undefined) {
    ctx.log('snapshot not written', { ...failure })
    yield* sleep('real', retryMs) // A full disk stays full for a while.
  }
  replica.snapshotting = false
  if (failure !== undefined) return
  if (index <= replica.applied.snapshotIndex) return // The leader's was newer.
  saveBatch(ctx, replica, { snapshot: { index, term, fileName } })
  replica.raft.compact(meta)
  replica.applied = { ...replica.applied, snapshotIndex: index, bytesSinceSnapshot: 0 }
  yield* releaseBefore(ctx, replica, index)
  ctx.log('snapshot taken', { index, revision })
}

/** The newest snapshot, once it has all that is applied at the call. */
export function* freshSnapshot(ctx: Context<StoreMemberProtocol, any>, replica: Replica): Flow<{ readonly index: number } | Refusal> {
  const { index } = replica.applied
  while (replica.snapshotting) yield* sleep('real', underWayMs)
  if (replica.applied.snapshotIndex < index) yield* takeSnapshot(ctx, replica)
  const { snapshotIndex } = replica.applied
  return snapshotIndex >= index ? { index: snapshotIndex } : refuse('no snapshot', 'the snapshot could not be written')
}

/** Deletes segments and snapshots that nothing needs any more. */
function* releaseBefore(ctx: Context<StoreMemberProtocol, any>, replica: Replica, index: number): Flow<void> {
  const removable = new Set(removableSegments(replica.segments, index))
  const kept = replica.segments.filter(({ sequence }) => !removable.has(sequence))
  replica.segments.splice(0, replica.segments.length, ...kept)
  const before = kept[0]?.sequence
  if (before !== undefined && removable.size > 0) yield* ask(ctx.port(disk), fileTimeoutMs, 'release', { before })
  const found = yield* ask(ctx.port(disk), fileTimeoutMs, 'files')
  if (!found.ok) return
  const needless = found.value.files.filter(({ name }) => !isBeingSent(replica, indexOf(name), ctx.nowMs))
  yield* removeOldFiles(ctx, needless, index)
}

export function* removeOldFiles(
  ctx: Context<StoreMemberProtocol, any>,
  files: readonly { readonly name: string }[],
  keepIndex: number
): Flow<void> {
  for (const { name } of files) if (indexOf(name) < keepIndex) yield* ask(ctx.port(disk), fileTimeoutMs, 'removeFile', { name })
}

/** Infinity: no snapshot. */
const indexOf = (name: string): number => Number(namePattern.exec(name)?.[1] ?? Number.POSITIVE_INFINITY)
