// Reads a store's state from the disks of stopped members, and creates the files of a member that is restored from a
// backup.
//
// The log of a single member may be behind. So the logs of a majority of the voters are compared, and the most
// up-to-date one is used (Raft §5.4.1).
//
// A restored member starts a new cluster in term 1, whose revisions continue from the backup. The old membership is
// ignored.

import type { JournalMark } from '../../../runtime/actor/index.js'
import { Mvcc } from '../../mvcc/index.js'
import {
  decodeChange,
  initialMembership,
  majority,
  membershipAfter,
  validateMembershipChange
} from '../../raft/index.js'
import { WalRecovery, type WalSave, type WalSegment, WalWriter } from '../../wal/index.js'
import { encodeSnapshot, isSnapshotError, type SnapshotContent, SnapshotReader } from '../snapshots/file-format.js'
import { snapshotFileName } from '../snapshots/file-io.js'
import { describeLogDamage } from './recovered-state.js'

export interface StoppedDisk {
  readonly segments: Iterable<WalSegment>
  readonly mark: JournalMark | undefined
  /** Returns the file's content in chunks, or undefined if there is no such file. */
  readonly readFile: (name: string) => Iterable<Uint8Array> | undefined
}

export interface StoppedStore {
  /** The latest state that can be read, or undefined if no state is readable. */
  readonly content: SnapshotContent | undefined
  /** The reason why `content` may lack acknowledged writes. This is absent if it has them all. */
  readonly loss?: string
}

/** Reads one member at a time, so that at most two states are in memory. */
export function readStoppedStore(
  clusterId: string,
  founders: readonly string[],
  disks: Iterable<readonly [string, StoppedDisk]>
): StoppedStore {
  const losses = new Map<string, string>()
  const intact = new Set<string>()
  let content: SnapshotContent | undefined
  let voterSets = [founders]
  for (const [member, disk] of disks) {
    const state = readStoppedMember(clusterId, founders, member, disk)
    if (state.loss === undefined) intact.add(member)
    else losses.set(member, state.loss)
    if (state.content === undefined || (content !== undefined && !isLater(state.content, content))) continue
    content = state.content
    voterSets = state.voterSets
  }
  const withoutMajority = voterSets.find(
    voters => voters.filter(voter => intact.has(voter)).length < majority(voters.length)
  )
  if (withoutMajority === undefined) return { content }
  const causes = withoutMajority
    .filter(voter => !intact.has(voter))
    .map(voter => `${voter}: ${losses.get(voter) ?? 'its files are missing'}`)
  return {
    content,
    loss: `only ${withoutMajority.length - causes.length} of ${withoutMajority.length} members are fully readable (${causes.join('; ')})`
  }
}

const isLater = ({ header: a }: SnapshotContent, { header: b }: SnapshotContent): boolean =>
  a.term > b.term || (a.term === b.term && a.index > b.index)

interface StoppedMember extends StoppedStore {
  /**
   * The sets of voters whose majority may have acknowledged the latest writes. There can be several, because a
   * membership change at the end of the log may or may not be committed.
   */
  readonly voterSets: (readonly string[])[]
}

/**
 * Applies all entries of the log, as if this member had become the leader. A truncated log is read as far as it goes.
 */
function readStoppedMember(
  clusterId: string,
  founders: readonly string[],
  memberId: string,
  disk: StoppedDisk
): StoppedMember {
  const unreadable = (loss: string): StoppedMember => ({ content: undefined, loss, voterSets: [] })
  const recovery = new WalRecovery({ clusterId, memberId })
  for (const segment of disk.segments) recovery.add(segment)
  const [log, checked] = [recovery.finish(), recovery.finish(disk.mark)]
  if (log.verdict === 'foreign')
    return unreadable(`segment ${log.sequence} does not belong to this member: ${log.reason}`)
  if (log.verdict === 'damaged') return unreadable(describeLogDamage(log))
  const { snapshot, entries } = log
  const loss = checked.verdict === 'damaged' ? { loss: describeLogDamage(checked) } : {}
  if (loss.loss !== undefined && snapshot === undefined && entries.length === 0) return unreadable(loss.loss)
  let content: SnapshotContent = {
    header: { clusterId, index: 0, term: 0, membership: initialMembership(founders) },
    mvcc: new Mvcc()
  }
  if (snapshot !== undefined) {
    const chunks = disk.readFile(snapshot.fileName)
    if (chunks === undefined) return unreadable(`${snapshot.fileName} is missing`)
    const read = readSnapshotChunks(chunks)
    if (isSnapshotError(read)) return unreadable(`${snapshot.fileName}: ${read.reason}`)
    content = read
  }
  let { membership } = content.header
  let committed = membership
  for (const { index, kind, data } of entries) {
    if (kind === 'normal' && data.length > 0) content.mvcc.applyEntry(data)
    const change = kind === 'config' ? decodeChange(data).change : undefined
    if (change !== undefined && validateMembershipChange(membership, change) === undefined)
      membership = membershipAfter(membership, change)
    if (index <= (log.hardState?.commit ?? 0)) committed = membership
  }
  const { index, term } = entries.at(-1) ?? content.header
  const voterSets = [membership.voters, committed.voters, committed.outgoing ?? []].filter(voters => voters.length > 0)
  return { content: { header: { clusterId, index, term, membership }, mvcc: content.mvcc }, voterSets, ...loss }
}

export function readSnapshotChunks(chunks: Iterable<Uint8Array>): ReturnType<SnapshotReader['finish']> {
  const reader = new SnapshotReader()
  for (const chunk of chunks) {
    const error = reader.add(chunk)
    if (error !== undefined) return error
  }
  return reader.finish()
}

export interface RestoredMember {
  readonly fileName: string
  readonly pieces: Iterable<Uint8Array>
  readonly log: WalSave
}

/** The restored state counts as the first log entry, which every member of the new cluster treats as committed. */
const firstEntry = { index: 1, term: 1 } as const

export function createRestoredMember(
  clusterId: string,
  members: readonly string[],
  memberId: string,
  mvcc: Mvcc
): RestoredMember {
  const fileName = snapshotFileName(firstEntry.index)
  const header = { clusterId, ...firstEntry, membership: { voters: members, learners: [], removed: [] } }
  const log = new WalWriter({ clusterId, memberId }).encode({
    snapshot: { ...firstEntry, fileName },
    hardState: { term: firstEntry.term, vote: null, commit: firstEntry.index }
  })
  return { fileName, pieces: encodeSnapshot(header, mvcc), log }
}
