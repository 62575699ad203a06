// Implements leader election, which consists of the election timer, the pre-vote and the vote (Raft §5.2, §5.4.1,
// thesis §9.6).
//
// - A member casts at most one vote per term, and saves it to disk before sending it. A candidate wins only after its
//   own vote is saved.
// - A member that is in contact with its leader neither campaigns nor votes, except in a leadership transfer.
// - Only voters campaign, and only their votes count. In a joint membership, the outgoing and incoming voters are
//   counted separately.
// - Learners also respond to vote requests, because they may have been promoted without knowing it yet.

import { votersOf } from './membership.js'
import type { CommittedPosition, VoteRequest, VoteResponse } from './message.js'
import { voteResult } from './quorum.js'
import type { RaftCore } from './state-and-role-transitions.js'

const campaignIdRange = 2 ** 48

/** Runs in every role except leader. */
export function tickElection(core: RaftCore): void {
  core.electionElapsed++
  core.readsLost.push(...core.forwardedReads.expire(core.ticks))
  if (core.electionElapsed < core.timeoutTicks) return
  if (canCampaign(core)) campaign(core)
  // A non-voter cannot campaign, so it only forgets the unresponsive leader.
  else if (core.role === 'follower' && core.leader !== null && !core.isVoter) core.becomeFollower(core.term, null)
}

/**
 * Computes `idleTicks` for a non-leader. A member that has timed out but cannot campaign yet tries again on every tick.
 */
export function idleElectionTicks({ timeoutTicks, electionElapsed, forwardedReads, ticks }: RaftCore): number {
  return Math.max(0, Math.min(timeoutTicks - electionElapsed - 1, forwardedReads.deadline - ticks - 1))
}

/**
 * A member must not campaign while a committed membership change is unapplied, because it would count votes using the
 * wrong membership.
 */
export function canCampaign(core: RaftCore): boolean {
  if (core.role === 'leader' || !core.isVoter || core.pendingSnapshot !== null) return false
  return !hasUnappliedChange(core)
}

const hasUnappliedChange = ({ log, appliedIndex }: RaftCore): boolean =>
  log.hasMembershipChange(appliedIndex, log.commit)

export function campaign(core: RaftCore): void {
  if (core.settings.preVote === false) {
    startElection(core)
    return
  }
  core.becomePreCandidate()
  requestVotes(core, 'preVote', core.term + 1)
  recordVote(core, core.id, true)
}

/**
 * The leader is transferring leadership to this member. The election skips the pre-vote and overrides the other
 * members' leases.
 */
export function handleTimeoutNow(core: RaftCore): void {
  if (core.role === 'leader' || !core.isVoter || core.pendingSnapshot !== null) return
  if (hasUnappliedChange(core)) return
  core.becomeCandidate()
  requestVotes(core, 'vote', core.term, true)
  recordVote(core, core.id, true)
}

/** Call this once the member's own vote has been saved to disk. */
export function handleOwnVoteSaved(core: RaftCore): void {
  if (core.role === 'candidate' && core.savedTerm === core.term && core.savedVote === core.id)
    recordVote(core, core.id, true)
}

export function handleVoteRequest(core: RaftCore, request: VoteRequest): void {
  const isPreVote = request.type === 'preVote'
  const canVote =
    core.vote === request.from ||
    (core.vote === null && core.leader === null) ||
    (isPreVote && request.term > core.term)
  const granted = canVote && core.log.isBehindOrEqual({ index: request.lastIndex, term: request.lastTerm })
  const type = isPreVote ? 'preVoteResponse' : 'voteResponse'
  // A granted pre-vote carries the requested term. A rejection carries our current term.
  const term = granted ? request.term : core.term
  core.send({ type, from: core.id, to: request.from, term, campaign: request.campaign, granted, ...commitHintOf(core) })
  if (granted && !isPreVote) {
    core.vote = request.from
    core.electionElapsed = 0
  }
}

/**
 * Returns the commit position to attach to a vote response, so that a candidate does not wait for the votes of removed
 * members. It is omitted if no member was ever removed.
 */
export const commitHintOf = (core: RaftCore): { readonly decided?: CommittedPosition } =>
  core.membership.removed.length === 0 ? {} : { decided: core.lastCommitted }

export function handleVoteResponse(core: RaftCore, response: VoteResponse): void {
  if (response.decided !== undefined) core.learnCommitted(response.decided)
  // The set of voters may have changed. The member campaigns again after it has applied the change.
  if (hasUnappliedChange(core)) return
  const isPreVote = response.type === 'preVoteResponse'
  if (core.role !== (isPreVote ? 'preCandidate' : 'candidate') || response.campaign !== core.campaignId) return
  if (isPreVote && response.granted && response.term !== core.term + 1) return
  recordVote(core, response.from, response.granted)
}

function recordVote(core: RaftCore, from: string, granted: boolean): void {
  if (!core.votes.has(from)) core.votes.set(from, granted)
  const { voters, outgoing } = core.membership
  const result = voteResult(core.votes, voters, outgoing)
  if (result === 'lost') core.becomeFollower(core.term, null)
  if (result !== 'won') return
  if (core.role === 'candidate') {
    // The other voters can form a majority while our own vote is still being written. We become leader only once it is
    // saved.
    if (core.savedTerm === core.term && core.savedVote === core.id) core.becomeLeader()
    return
  }
  startElection(core) // The pre-vote is won.
}

/** `handleOwnVoteSaved` counts our own vote. */
function startElection(core: RaftCore): void {
  core.becomeCandidate()
  requestVotes(core, 'vote', core.term)
}

function requestVotes(core: RaftCore, type: VoteRequest['type'], term: number, force = false): void {
  core.campaignId = Math.floor(core.settings.random() * campaignIdRange)
  const { lastIndex, lastTerm } = core.log
  for (const to of votersOf(core.membership)) {
    if (to === core.id) continue
    core.send({
      type,
      from: core.id,
      to,
      term,
      campaign: core.campaignId,
      lastIndex,
      lastTerm,
      ...(force ? { force } : {})
    })
  }
}
