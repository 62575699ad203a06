// Recovers a member's state from its log and its snapshot. If they are damaged, truncated or missing, the member gets
// its state from the leader instead (rejoin.ts).

import { disk } from '../../../io/disk/index.js'
import {
  ask,
  type Flow,
  type JournalMark,
  type JournalSegment,
  nonEmptyJournalMark
} from '../../../runtime/actor/index.js'
import { Mvcc } from '../../mvcc/index.js'
import { initialMembership, type SnapshotMeta } from '../../raft/index.js'
import { type WalIdentity, type WalRecovered, WalRecovery, WalWriter } from '../../wal/index.js'
import { diskTimeoutMs, type MemberConfig, walOptionsOf } from '../config.js'
import type { MemberContext } from '../context.js'
import { DiskReserve } from '../disk/disk-reserve.js'
import { placeMembers } from '../membership/member-actor-placement.js'
import { removedReason, tombstoneFileName } from '../membership/removal.js'
import { isSnapshotError, type SnapshotError, type SnapshotHeader } from '../snapshots/file-format.js'
import { loadSnapshot, removeSnapshotsBefore } from '../snapshots/file-io.js'
import { createRecoveredState, describeLogDamage, type RecoveredState } from './recovered-state.js'
import { rejoin } from './rejoin.js'

/**
 * Returns the recovered state, or the reason why the member cannot start. If the member has to rejoin, `onDataLoss` is
 * called first. `contacts` holds the peers that have sent a message since the actor started.
 */
export function* recoverMember(
  ctx: MemberContext,
  config: MemberConfig,
  contacts: ReadonlySet<string>,
  onDataLoss: () => void
): Flow<RecoveredState | string> {
  const found = yield* ask(ctx.port(disk), diskTimeoutMs, 'recover')
  if (!found.ok) return `the disk cannot be read: ${found.error.detail}`
  const {
    segments,
    files,
    mark = config.knownMembers?.includes(ctx.self) === true ? nonEmptyJournalMark : undefined
  } = found.value
  if (files.some(({ name }) => name === tombstoneFileName)) return removedReason
  const identity: WalIdentity = { clusterId: config.clusterId, memberId: ctx.self }
  const rejoinAfter = (loss: string): Flow<RecoveredState | string> => {
    onDataLoss()
    // Only the founders start with the cluster. If they have all lost their data, they need the other members to run.
    placeMembers(ctx, config, initialMembership(config.knownMembers ?? []))
    return rejoin(ctx, config, identity, contacts, loss)
  }
  const log = yield* readLog(ctx, segments, identity, mark)
  if (typeof log === 'string') return log
  if (log.verdict === 'foreign')
    return `log segment ${log.sequence} does not belong to this member: ${log.reason}. Nothing was changed: start it with its own cluster.json, and with the kabuki that wrote it or a later one`
  if (log.verdict === 'damaged') {
    const { sequence, offset, reason } = log
    ctx.log('log damaged', { segment: sequence, offset, reason, next: 'rejoins from the other members' })
    ctx.record({ type: 'component', component: ctx.self, event: 'log damaged' })
    return yield* rejoinAfter(describeLogDamage(log))
  }
  if (log.verdict === 'torn') ctx.log('torn tail cut', { segment: log.tail.sequence, length: log.tail.length })
  const state = yield* restoreFromLog(ctx, config, identity, segments, log)
  if (typeof state === 'string') return state
  if ('loss' in state) return yield* rejoinAfter(state.loss)
  if (state.raft.membership.removed.includes(ctx.self)) return removedReason
  yield* removeSnapshotsBefore(ctx, files, state.stateMachine.appliedIndex)
  return state
}

/** Reads the log with only one segment in memory at a time. */
function* readLog(
  ctx: MemberContext,
  segments: readonly JournalSegment[],
  identity: WalIdentity,
  mark: JournalMark | undefined
): Flow<ReturnType<WalRecovery['finish']> | string> {
  const recovery = new WalRecovery(identity)
  for (const { sequence } of segments) {
    const read = yield* ask(ctx.port(disk), diskTimeoutMs, 'readSegment', { sequence })
    if (!read.ok) return `the log cannot be read: ${read.error.detail}`
    if (read.value !== null) recovery.add({ sequence, bytes: read.value })
  }
  return recovery.finish(mark)
}

function* restoreFromLog(
  ctx: MemberContext,
  config: MemberConfig,
  identity: WalIdentity,
  segments: readonly JournalSegment[],
  log: WalRecovered
): Flow<RecoveredState | { readonly loss: string } | string> {
  if (segments.length > 0) {
    const repaired = yield* ask(ctx.port(disk), diskTimeoutMs, 'repair', {
      sequence: log.tail.sequence,
      length: log.tail.length
    })
    if (!repaired.ok) return `the log cannot be repaired: ${repaired.error.detail}`
  }
  let mvcc = new Mvcc()
  let snapshotMeta: SnapshotMeta | null = null
  if (log.snapshot !== undefined) {
    const read = yield* loadSnapshot(ctx, log.snapshot.fileName, loadedBytes =>
      ctx.show({ role: 'recovering', term: 0, leader: '', loadedBytes })
    )
    if (!read.ok) return `the snapshot cannot be read: ${read.error.detail}`
    const content = read.value
    const error = isSnapshotError(content)
      ? content
      : checkSnapshotHeader(content.header, config.clusterId, log.snapshot)
    if (error?.problem === 'newer') return `the snapshot cannot be read: ${error.reason}`
    if (error !== undefined) {
      ctx.log('snapshot damaged', {
        file: log.snapshot.fileName,
        reason: error.reason,
        next: 'rejoins from the other members'
      })
      return { loss: `${log.snapshot.fileName} is damaged (${error.reason})` }
    }
    if (!isSnapshotError(content)) {
      mvcc = content.mvcc
      snapshotMeta = { index: log.snapshot.index, term: log.snapshot.term, membership: content.header.membership }
    }
  }
  const reserve = new DiskReserve(config.roomBytes)
  yield* reserve.refill(ctx)
  const hardState = log.hardState ?? { term: 0, vote: null, commit: log.snapshot?.index ?? 0 }
  const isNewMember = log.hardState === undefined && log.snapshot === undefined && log.entries.length === 0
  return createRecoveredState(ctx, config, {
    recovered: isNewMember ? null : { hardState, entries: log.entries, snapshot: snapshotMeta },
    mvcc,
    wal: new WalWriter(walOptionsOf(config, identity), log.tail, {
      hardState: log.hardState,
      snapshot: log.snapshot,
      entries: log.entries
    }),
    segments: log.segments,
    reserve
  })
}

/** Checks that an intact snapshot file is the one that the log's marker names. */
function checkSnapshotHeader(
  header: SnapshotHeader,
  clusterId: string,
  marker: { readonly index: number; readonly term: number }
): SnapshotError | undefined {
  if (header.clusterId !== clusterId)
    return { problem: 'damaged', reason: `the file is of cluster ${header.clusterId}` }
  if (header.index === marker.index && header.term === marker.term) return undefined
  return { problem: 'damaged', reason: `the file is of entry ${header.index} of term ${header.term}` }
}
