// Backup: a store's state out of the disk of a member that does not run, and the disk of a member that begins with a state.
//
// Guarantee: what is written for a restored member makes its first life one of a new cluster, in term 1, whose revisions go on
// where the state's end. Nothing is read of who the members were.
// The log of one stopped member may be behind. So the logs of a majority of the voters are compared, and the one that could have led is
// taken (Raft §5.4.1).

import type { Mark } from '../../../runtime/actor/index.js'
import { Mvcc } from '../../mvcc/index.js'
import { changedBy, decodeChange, foundedBy, majority, misfitOfChange } from '../../raft/index.js'
import { Recovery, type WalSave, type WalSegment, WalWriter } from '../../wal/index.js'
import { lossOf } from '../config.js'
import { isSnapshotFault, type SnapshotContent, SnapshotReader, snapshotFile } from '../snapshots/file-format.js'
import { snapshotFileName } from '../snapshots/snapshotter.js'

export interface StoppedDisk {
  readonly segments: Iterable<WalSegment>
  readonly mark: Mark | undefined
  /** In parts; undefined if there is no such file. */
  readonly readFile: (name: string) => Iterable<Uint8Array> | undefined
}

export interface StoppedStore {
  /** The latest state that can be read, if any can. */
  readonly content: SnapshotContent | undefined
  /** Why acknowledged writes may be missing in it. Absent: none are. */
  readonly loss?: string
}

/** One member at a time is read, and at most two states are in memory. */
export function stateOfStopped(
  clusterId: string,
  founders: readonly string[],
  disks: Iterable<readonly [string, StoppedDisk]>
): StoppedStore {
  const losses = new Map<string, string>()
  const whole = new Set<string>()
  let content: SnapshotContent | undefined
  let counted = [founders]
  for (const [member, disk] of disks) {
    const state = stateOfMember(clusterId, founders, member, disk)
    if (state.loss === undefined) whole.add(member)
    else losses.set(member, state.loss)
    if (state.content === undefined || (content !== undefined && !isLater(state.content, content))) continue
    content = state.content
    counted = state.counted
  }
  const lacking = counted.find(voters => voters.filter(voter => whole.has(voter)).length < majority(voters.length))
  if (lacking === undefined) return { content }
  const causes = lacking.filter(voter => !whole.has(voter)).map(voter => `${voter}: ${losses.get(voter) ?? 'its files are missing'}`)
  return { content, loss: `only ${lacking.length - causes.length} of ${lacking.length} members are fully readable (${causes.join('; ')})` }
}

const isLater = ({ header: a }: SnapshotContent, { header: b }: SnapshotContent): boolean =>
  a.term > b.term || (a.term === b.term && a.index > b.index)

interface StoppedMember extends StoppedStore {
  /** The sets of voters of which a majority may have acknowledged the latest writes: a change at the log's end may be decided or not. */
  readonly counted: (readonly string[])[]
}

/** All entries of the log are in the state, as if this member had led. Of a log that was cut, what is left is read. */
function stateOfMember(clusterId: string, founders: readonly string[], memberId: string, disk: StoppedDisk): StoppedMember {
  const unreadable = (loss: string): StoppedMember => ({ content: undefined, loss, counted: [] })
  const recovery = new Recovery({ clusterId, memberId })
  for (const segment of disk.segments) recovery.add(segment)
  const [log, checked] = [recovery.finish(), recovery.finish(disk.mark)]
  if (log.verdict === 'foreign') return unreadable(`segment ${log.sequence} does not belong to this member: ${log.reason}`)
  if (log.verdict === 'damaged') return unreadable(lossOf(log))
  const { snapshot, entries } = log
  const loss = checked.verdict === 'damaged' ? { loss: lossOf(checked) } : {}
  if (loss.loss !== undefined && snapshot === undefined && entries.length === 0) return unreadable(loss.loss)
  let content: SnapshotContent = { header: { clusterId, index: 0, term: 0, membership: foundedBy(founders) }, mvcc: new Mvcc() }
  if (snapshot !== undefined) {
    const parts = disk.readFile(snapshot.fileName)
    if (parts === undefined) return unreadable(`${snapshot.fileName} is missing`)
    const read = readParts(parts)
    if (isSnapshotFault(read)) return unreadable(`${snapshot.fileName}: ${read.reason}`)
    content = read
  }
  let { membership } = content.header
  let decided = membership
  for (const { index, kind, data } of entries) {
    if (kind === 'normal' && data.length > 0) content.mvcc.applyEntry(data)
    const change = kind === 'config' ? decodeChange(data).change : undefined
    if (change !== undefined && misfitOfChange(membership, change) === undefined) membership = changedBy(membership, change)
    if (index <= (log.hardState?.commit ?? 0)) decided = membership
  }
  const { index, term } = entries.at(-1) ?? content.header
  const counted = [membership.voters, decided.voters, decided.outgoing ?? []].filter(voters => voters.length > 0)
  return { content: { header: { clusterId, index, term, membership }, mvcc: content.mvcc }, counted, ...loss }
}

export function readParts(parts: Iterable<Uint8Array>): ReturnType<SnapshotReader['finish']> {
  const reader = new SnapshotReader()
  for (const part of parts) {
    const fault = reader.add(part)
    if (fault !== undefined) return fault
  }
  return reader.finish()
}

export interface RestoredMember {
  readonly fileName: string
  readonly pieces: Iterable<Uint8Array>
  readonly log: WalSave
}

/** The state is the first entry of the log, as every member of the new cluster agrees without being asked. */
const first = { index: 1, term: 1 } as const

export function restoredMember(clusterId: string, members: readonly string[], memberId: string, mvcc: Mvcc): RestoredMember {
  const fileName = snapshotFileName(first.index)
  const header = { clusterId, ...first, membership: { voters: members, learners: [], removed: [] } }
  const log = new WalWriter({ clusterId, memberId }).encode({
    snapshot: { ...first, fileName },
    hardState: { term: first.term, vote: null, commit: first.index }
  })
  return { fileName, pieces: snapshotFile(header, mvcc), log }
}
