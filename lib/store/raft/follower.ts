// Handles the messages that a follower receives from its leader (Raft §5.3, §7).
//
// A follower acknowledges only entries that match the leader's log, and only after they are on disk. It never discards
// a committed entry.

import { assert } from '../../runtime/std/index.js'
import type { Append, Heartbeat, InstallSnapshot, ReadIndexResponse } from './message.js'
import type { RaftCore } from './state-and-role-transitions.js'

/** Called for a message from the leader of the current term. It ends any campaign and resets the election timer. */
export function recordLeaderContact(core: RaftCore, leader: string): void {
  assert(core.role !== 'leader', 'a term has one leader', { term: core.term, leader })
  if (core.role !== 'follower' || core.leader !== leader) core.becomeFollower(core.term, leader)
  core.electionElapsed = 0
}

export function handleAppend(core: RaftCore, append: Append): void {
  const { log } = core
  if (append.prevIndex < log.commit) {
    acknowledge(core, append.from, log.commit)
    return
  }
  const last = log.maybeAppend({ index: append.prevIndex, term: append.prevTerm }, append.entries)
  if (last === undefined) {
    // The hint lets the leader skip a whole term of conflicting entries at a time (the optimization at the end of Raft
    // §5.3).
    const hint = log.findConflictByTerm(append.prevIndex, append.prevTerm)
    core.send({
      type: 'appendResponse',
      from: core.id,
      to: append.from,
      term: core.term,
      index: append.prevIndex,
      rejected: true,
      hintIndex: hint.index,
      hintTerm: hint.term
    })
    return
  }
  log.commitTo(Math.min(append.commit, last))
  core.fullyReplicatedIndex = Math.max(core.fullyReplicatedIndex, append.held ?? 0)
  acknowledge(core, append.from, last)
}

export function handleHeartbeat(core: RaftCore, heartbeat: Heartbeat): void {
  core.log.commitTo(heartbeat.commit)
  if (heartbeat.round > 0)
    core.send({ type: 'heartbeatResponse', from: core.id, to: heartbeat.from, term: core.term, round: heartbeat.round })
}

export function handleSnapshot(core: RaftCore, { from, snapshot }: InstallSnapshot): void {
  const { log } = core
  const { meta } = snapshot
  if (meta.index > log.commit) {
    // If the log already contains the snapshot's last entry, keep the log and only advance the commit index (Raft §7).
    if (log.termAt(meta.index) === meta.term) log.commitTo(meta.index)
    else {
      log.restore(meta)
      // The snapshot's membership takes effect with the next `Ready`, after any changes that are still being applied.
      core.snapshotMeta = meta
      core.pendingSnapshot = snapshot
    }
  }
  acknowledge(core, from, log.commit)
}

export function handleReadIndexResponse(core: RaftCore, { batch, index }: ReadIndexResponse): void {
  const contexts = core.forwardedReads.complete(batch)
  if (contexts.length > 0) core.readStates.push({ index, contexts })
}

export const hasReadsToForward = (core: RaftCore): boolean =>
  core.forwardedReads.hasWaiting && core.leader !== null && core.role === 'follower'

/** Sends all reads since the last `Ready` to the leader as one request. */
export function forwardReads(core: RaftCore): void {
  if (!hasReadsToForward(core) || core.leader === null) return
  const batch = core.forwardedReads.send(core.ticks + core.settings.electionTicks)
  core.send({ type: 'readIndex', from: core.id, to: core.leader, term: core.term, batch })
}

export function acknowledge(core: RaftCore, to: string, index: number): void {
  core.send({
    type: 'appendResponse',
    from: core.id,
    to,
    term: core.term,
    index,
    rejected: false,
    hintIndex: 0,
    hintTerm: 0
  })
}
