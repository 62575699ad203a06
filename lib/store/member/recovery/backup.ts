// Reads a store's state from the disks of stopped members.
//
// The log of a single member may be behind. So the logs of a majority of the voters are compared, and the most
// up-to-date one is used (Raft §5.4.1).

import type { JournalMark } from '../../../runtime/actor/index.js'
import { Mvcc } from '../../mvcc/index.js'
import {
  decodeChange,
  initialMembership,
  majority,
  membershipAfter,
  validateMembershipChange
} from '../../raft/index.js'
import { WalRecovery, type WalSegment } from '../../wal/index.js'
import { isSnapshotError, type SnapshotContent, SnapshotReader } from '../snapshots/file-format.js'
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
  /** The highest term that a readable member has seen. */
  readonly term: number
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
  let term = 0
  for (const [member, disk] of disks) {
    const state = readStoppedMember(clusterId, founders, member, disk)
    term = Math.max(term, state.term)
    if (state.loss === undefined) intact.add(member)
    else losses.set(member, state.loss)
    if (state.content === undefined || (content !== undefined && !isLater(state.content, content))) continue
    content = state.content
    voterSets = state.voterSets
  }
  const withoutMajority = voterSets.find(
    voters => voters.filter(voter => intact.has(voter)).length < majority(voters.length)
  )
  if (withoutMajority === undefined) return { content, term }
  const causes = withoutMajority
    .filter(voter => !intact.has(voter))
    .map(voter => `${voter}: ${losses.get(voter) ?? 'its files are missing'}`)
  return {
    content,
    term,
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
  const unreadable = (loss: string): StoppedMember => ({ content: undefined, loss, term: 0, voterSets: [] })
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
  const header = { clusterId, index, term, membership }
  return { content: { header, mvcc: content.mvcc }, term: log.hardState?.term ?? term, voterSets, ...loss }
}

export function readSnapshotChunks(chunks: Iterable<Uint8Array>): ReturnType<SnapshotReader['finish']> {
  const reader = new SnapshotReader()
  for (const chunk of chunks) {
    const error = reader.add(chunk)
    if (error !== undefined) return error
  }
  return reader.finish()
}
