// Implements the leader's duties, which are replication, commitment, check-quorum and reads (Raft §5.3, §5.4.2, thesis
// §6.4, §10.2.1).
//
// Proposals and acknowledgements send no appends themselves. `flush` sends them once per `Ready`, so that a whole batch
// usually costs each follower one append and at most one heartbeat.
//
// The commit index advances to an entry only if it is from the current term and a majority of the voters have it on
// disk. The leader counts itself only after its own write is done. A joint membership needs a majority of both the
// outgoing and the incoming voters (Raft §6).

import { assert } from '../../runtime/std/index.js'
import { entryBytes } from './log.js'
import type { Append, AppendResponse, HeartbeatResponse, ReadIndexRequest } from './message.js'
import type { Progress } from './progress.js'
import { majority, reachedByMajority, voteResult } from './quorum.js'
import type { ReadRequest } from './read-index.js'
import type { RaftCore } from './state-and-role-transitions.js'

export function tickLeader(core: RaftCore): void {
  const { electionTicks, heartbeatTicks } = core.settings
  for (const progress of core.progress.values()) {
    if (progress.state === 'snapshot' && --progress.snapshotTicks <= 0) progress.becomeProbe()
  }
  if (core.transfer !== null && --core.transfer.ticks <= 0) core.transfer = null
  if (++core.electionElapsed >= electionTicks) {
    core.electionElapsed = 0
    if (!checkQuorum(core)) {
      core.becomeFollower(core.term, null)
      return
    }
  }
  if (++core.heartbeatElapsed < heartbeatTicks) return
  core.heartbeatElapsed = 0
  // Repeating the last round retries reads whose heartbeat was lost.
  broadcastHeartbeat(core, core.reads.round)
}

/** Computes `idleTicks` for a leader. */
export function idleLeaderTicks(core: RaftCore): number {
  const { settings, peers, membership, transfer } = core
  // The leader checks on every tick whether it can leave the joint membership.
  if (membership.outgoing !== undefined) return 0
  if (peers.length === 0) return Number.POSITIVE_INFINITY
  let dueTicks = Math.min(
    settings.electionTicks - core.electionElapsed,
    settings.heartbeatTicks - core.heartbeatElapsed
  )
  if (transfer !== null) dueTicks = Math.min(dueTicks, transfer.ticks)
  for (const progress of core.progress.values())
    if (progress.state === 'snapshot') dueTicks = Math.min(dueTicks, progress.snapshotTicks)
  return Math.max(0, dueTicks - 1)
}

/**
 * A leader that has not heard from a majority for an election timeout steps down, because it may have been replaced
 * without knowing (Raft thesis §6.2).
 */
function checkQuorum(core: RaftCore): boolean {
  const { voters, outgoing } = core.membership
  // In a joint membership, the outgoing voters decide if the incoming ones have a majority.
  const deciding = isMajorityActive(core, voters) ? outgoing : voters
  const hasQuorum = deciding === undefined || isMajorityActive(core, deciding)
  if (!hasQuorum) {
    const active = [core.id, ...core.peers.filter(peer => core.progress.get(peer)?.active === true)]
    core.lostQuorum = { term: core.term, voters: deciding, active }
  }
  for (const progress of core.progress.values()) progress.active = false
  return hasQuorum
}

function isMajorityActive(core: RaftCore, voters: readonly string[]): boolean {
  let active = 0
  for (const voter of voters) if (voter === core.id || core.progress.get(voter)?.active === true) active++
  return active >= majority(voters.length)
}

export function handleAppendResponse(core: RaftCore, response: AppendResponse): void {
  const progress = core.progress.get(response.from)
  if (core.role !== 'leader' || progress === undefined) return
  progress.active = true
  progress.lastContactTick = core.ticks
  if (response.rejected) {
    const { index } = core.log.findConflictByTerm(response.hintIndex, response.hintTerm)
    progress.reject(response.index, index)
    return
  }
  assert(response.index <= core.log.lastIndex, 'a follower acknowledges what its leader has', { index: response.index })
  const hasAdvanced = progress.acknowledge(response.index)
  // A successful probe or snapshot shows that the logs agree up to `match`. While probing, even a repeated
  // acknowledgement of `match` shows this.
  if (progress.state === 'probe' && (hasAdvanced || progress.match === response.index)) progress.becomeReplicate()
  if (progress.state === 'snapshot') {
    if (progress.match >= core.log.base.index) progress.becomeReplicate()
    // The log was compacted past the snapshot while the snapshot was in transit.
    else if (progress.match >= progress.snapshotIndex) progress.becomeProbe()
  }
  if (hasAdvanced) maybeCommit(core)
  maybeSendTimeoutNow(core)
}

export function handleHeartbeatResponse(core: RaftCore, response: HeartbeatResponse): void {
  const progress = core.progress.get(response.from)
  if (core.role !== 'leader' || progress === undefined) return
  progress.active = true
  progress.lastContactTick = core.ticks
  progress.probeSent = false
  // If the follower is behind, an append or its acknowledgement may have been lost.
  progress.needsRecheck = progress.state === 'replicate' && progress.match < core.log.lastIndex
  if (response.round <= progress.round) return
  progress.round = response.round
  confirmReads(core)
}

/**
 * Advances the commit index if a quorum allows it. Only an entry of the current term is committed by counting replicas,
 * and earlier entries are committed with it (Raft §5.4.2).
 */
export function maybeCommit(core: RaftCore): void {
  const index = reachedByQuorum(core, matchOf)
  const { commit } = core.log
  if (index <= commit || core.log.termAt(index) !== core.term) return
  core.commitTo(index)
}

/**
 * Returns the greatest value that a majority of the voters has reached. In a joint membership, a majority of the
 * outgoing voters must have reached it too.
 */
function reachedByQuorum(core: RaftCore, reachedBy: (core: RaftCore, voter: string) => number): number {
  const { voters, outgoing } = core.membership
  const reached = reachedByMajority(voters.map(voter => reachedBy(core, voter)))
  return outgoing === undefined
    ? reached
    : Math.min(reached, reachedByMajority(outgoing.map(voter => reachedBy(core, voter))))
}

const matchOf = (core: RaftCore, voter: string): number => (core.progress.get(voter) as Progress).match
const roundOf = (core: RaftCore, voter: string): number => (core.progress.get(voter) as Progress).round

/** Call this once the leader's own entries have been saved to disk. */
export function handleOwnLogSaved(core: RaftCore): void {
  if (core.role === 'leader' && core.ownProgress.acknowledge(core.log.saved)) maybeCommit(core)
}

export function addRead(core: RaftCore, from: string, token: number): void {
  core.reads.add({ from, token })
}

export function handleReadIndexRequest(core: RaftCore, { from, batch }: ReadIndexRequest): void {
  if (core.role !== 'leader') return
  if (core.hasCommittedInTerm && formsQuorumWith(core, from))
    respondToReads(core, core.log.commit, [{ from, token: batch }])
  else if (core.reads.count < core.settings.readsMax) addRead(core, from, batch)
}

/**
 * Whether the leader and `other` form a quorum by themselves. A follower's read request is as good as a heartbeat
 * response, because it shows that the follower was still in this term after its reads began. If the two form a quorum,
 * no newer leader can have committed a write that those reads must see.
 */
function formsQuorumWith(core: RaftCore, other: string): boolean {
  const { voters, outgoing } = core.membership
  return voteResult(new Map([core.id, other].map(id => [id, true])), voters, outgoing) === 'won'
}

/** Whether `flush` would send anything. */
export function hasMessagesToFlush(core: RaftCore): boolean {
  if (core.role !== 'leader') return false
  if (core.reads.hasWaiting && core.hasCommittedInTerm) return true
  for (const id of core.peers) {
    const progress = core.progress.get(id) as Progress
    if (canSend(core, progress) || needsCommitUpdate(core, progress)) return true
  }
  return false
}

export function flush(core: RaftCore): void {
  if (core.role !== 'leader') return
  const needsRound = core.reads.hasWaiting && core.hasCommittedInTerm
  if (needsRound) core.reads.start(core.log.commit)
  for (const id of core.peers) {
    const progress = core.progress.get(id) as Progress
    while (canSend(core, progress)) sendAppend(core, progress)
    // A heartbeat of round 0 only announces the commit index.
    if (needsRound || needsCommitUpdate(core, progress))
      sendHeartbeat(core, progress, needsRound ? core.reads.round : 0)
  }
  if (needsRound) confirmReads(core)
}

function canSend(core: RaftCore, progress: Progress): boolean {
  const { inflightMessagesMax, inflightBytesMax } = core.settings
  switch (progress.state) {
    case 'snapshot':
      return false
    case 'probe':
      return !progress.probeSent
    case 'replicate':
      return (
        progress.needsRecheck ||
        (progress.next <= core.log.lastIndex && !progress.isFull(inflightMessagesMax, inflightBytesMax))
      )
  }
}

/** Whether the follower has acknowledged entries that it does not yet know to be committed. */
const needsCommitUpdate = (core: RaftCore, progress: Progress): boolean =>
  Math.min(progress.match, core.log.commit) > progress.commitSent

function sendAppend(core: RaftCore, progress: Progress): void {
  const { log, settings } = core
  const prevIndex = progress.next - 1
  const prevTerm = log.termAt(prevIndex)
  if (prevTerm === undefined) {
    sendSnapshot(core, progress)
    return
  }
  const full = progress.isFull(settings.inflightMessagesMax, settings.inflightBytesMax)
  const entries = full ? [] : log.slice(progress.next, settings.appendBytesMax)
  const message: Append = {
    type: 'append',
    from: core.id,
    to: progress.id,
    term: core.term,
    prevIndex,
    prevTerm,
    entries,
    commit: log.commit
  }
  core.send(core.fullyReplicatedIndex === 0 ? message : { held: core.fullyReplicatedIndex, ...message })
  progress.needsRecheck = false
  if (progress.state === 'probe') {
    progress.probeSent = true
    return
  }
  const last = prevIndex + entries.length
  progress.commitSent = Math.max(progress.commitSent, Math.min(log.commit, last))
  if (entries.length > 0) {
    let bytes = 0
    for (const entry of entries) bytes += entryBytes(entry)
    progress.recordSent(last, bytes)
  }
}

function sendSnapshot(core: RaftCore, progress: Progress): void {
  const meta = core.snapshotMeta
  if (!progress.active || meta === null || meta.index < core.log.base.index) {
    // Send no snapshot if the follower may be dead or the application has not written a recent enough one. The follower
    // is probed again after its next heartbeat response.
    core.needsSnapshot ||= progress.active
    progress.becomeProbe()
    progress.probeSent = true
    return
  }
  progress.becomeSnapshot(meta.index, core.settings.snapshotTicksMax)
  core.send({ type: 'snapshot', from: core.id, to: progress.id, term: core.term, snapshot: { meta } })
}

/** Sends the commit index to all followers, in heartbeats that need no response. */
export function broadcastCommit(core: RaftCore): void {
  broadcastHeartbeat(core, 0)
}

function broadcastHeartbeat(core: RaftCore, round: number): void {
  for (const id of core.peers) {
    const progress = core.progress.get(id)
    if (progress !== undefined) sendHeartbeat(core, progress, round)
  }
}

function sendHeartbeat(core: RaftCore, progress: Progress, round: number): void {
  const commit = Math.min(progress.match, core.log.commit)
  progress.commitSent = Math.max(progress.commitSent, commit)
  core.send({ type: 'heartbeat', from: core.id, to: progress.id, term: core.term, commit, round })
}

export function confirmReads(core: RaftCore): void {
  core.ownProgress.round = core.reads.round
  const confirmed = reachedByQuorum(core, roundOf)
  for (const { index, requests } of core.reads.confirm(confirmed)) respondToReads(core, index, requests)
}

function respondToReads(core: RaftCore, index: number, requests: readonly ReadRequest[]): void {
  const contexts: number[] = []
  for (const { from, token } of requests) {
    if (from === core.id) contexts.push(token)
    else core.send({ type: 'readIndexResponse', from: core.id, to: from, term: core.term, batch: token, index })
  }
  if (contexts.length > 0) core.readStates.push({ index, contexts })
}

/** Tells the target of a leadership transfer to start an election, once it has the whole log (Raft thesis §3.10). */
export function maybeSendTimeoutNow(core: RaftCore): void {
  const { transfer } = core
  if (transfer === null || matchOf(core, transfer.to) < core.log.lastIndex) return
  core.send({ type: 'timeoutNow', from: core.id, to: transfer.to, term: core.term })
}
