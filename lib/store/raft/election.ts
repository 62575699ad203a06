// Implements leader election, which consists of the election timer, the pre-vote and the vote (Raft §5.2, §5.4.1,
// thesis §9.6).
//
// - A member casts at most one vote per term, and saves it to disk before sending it. A candidate wins only after its
//   own vote is saved.
// - A member that is in contact with its leader neither campaigns nor votes, except in a leadership transfer.
// - Only voters campaign, and only their votes count. In a joint membership, the outgoing and incoming voters are
//   counted separately.
// - Learners also respond to vote requests, because they may have been promoted without knowing it yet.

import type { Core } from './core.js'
import { votersOf } from './membership.js'
import type { Decided, VoteRequest, VoteResponse } from './message.js'
import { verdict } from './quorum.js'

const campaignSpan = 2 ** 48

/** Runs in every role except leader. */
export function tickElection(core: Core): void {
  core.electionElapsed++
  core.readsLost.push(...core.forwards.expire(core.ticks))
  const hinted = core.hintTicks >= 0 && core.hintTicks-- === 0
  if (!hinted && core.electionElapsed < core.timeoutTicks) return
  if (mayCampaign(core)) campaign(core)
  // A non-voter cannot campaign, so it only forgets the unresponsive leader.
  else if (core.role === 'follower' && core.leader !== null && !core.isVoter) core.becomeFollower(core.term, null)
}

/** Computes `quietTicks` for a non-leader. A member that has timed out but cannot campaign yet tries again on every tick. */
export function quietElectionTicks({ timeoutTicks, electionElapsed, hintTicks, forwards, ticks }: Core): number {
  const toHint = hintTicks >= 0 ? hintTicks : Number.POSITIVE_INFINITY
  return Math.max(0, Math.min(timeoutTicks - electionElapsed - 1, toHint, forwards.deadline - ticks - 1))
}

/**
 * Called when the link to the leader is lost. Other members may still reach the leader, so this only ends our lease and
 * schedules an early pre-vote.
 */
export function hintElection(core: Core): void {
  if (core.role !== 'follower' || core.settings.leaseReads !== undefined) return
  core.becomeFollower(core.term, null)
  core.hintTicks = Math.floor(core.settings.random() * (core.settings.hintJitterTicksMax + 1))
}

/**
 * Ends the lease of the leader of `term`, which is known to have stopped leading. Returns false if this member is in
 * another term or is the leader.
 */
export function release(core: Core, term: number): boolean {
  if (core.term !== term || core.role === 'leader') return false
  core.heardTicks = core.ticks - core.settings.electionTicks
  if (core.leader !== null) core.becomeFollower(term, null)
  return true
}

/**
 * A member must not campaign while a committed membership change is unapplied, because it would count votes using the
 * wrong membership.
 */
export function mayCampaign(core: Core): boolean {
  if (core.role === 'leader' || !core.isVoter || core.installing !== null) return false
  if (core.settings.leaseReads !== undefined && core.isLeased) return false
  return !knowsOfChange(core)
}

const knowsOfChange = ({ log, appliedIndex }: Core): boolean => log.hasChange(appliedIndex, log.commit)

export function campaign(core: Core): void {
  core.becomePreCandidate()
  ask(core, 'preVote', core.term + 1)
  count(core, core.id, true)
}

/** The leader is transferring leadership to this member. The election skips the pre-vote and overrides the other members' leases. */
export function acceptTimeoutNow(core: Core): void {
  if (core.role === 'leader' || !core.isVoter || core.installing !== null) return
  if (knowsOfChange(core)) return
  core.becomeCandidate()
  ask(core, 'vote', core.term, true)
  count(core, core.id, true)
}

/** Call this once the member's own vote has been saved to disk. */
export function ownVoteSaved(core: Core): void {
  if (core.role === 'candidate' && core.savedTerm === core.term && core.savedVote === core.id) count(core, core.id, true)
}

export function answerVote(core: Core, request: VoteRequest): void {
  if (core.settings.leaseReads !== undefined && core.isLeased && request.force !== true) return
  const pre = request.type === 'preVote'
  const free = core.vote === request.from || (core.vote === null && core.leader === null) || (pre && request.term > core.term)
  const granted = free && core.log.isBehindOrEqual({ index: request.lastIndex, term: request.lastTerm })
  const type = pre ? 'preVoteResponse' : 'voteResponse'
  // A granted pre-vote carries the requested term. A rejection carries our current term.
  const term = granted ? request.term : core.term
  core.send({ type, from: core.id, to: request.from, term, campaign: request.campaign, granted, ...decidedOf(core) })
  if (granted && !pre) {
    core.vote = request.from
    core.electionElapsed = 0
  }
}

/**
 * Returns the commit position to attach to a vote response, so that a candidate does not wait for the votes of removed
 * members. It is omitted if no member was ever removed.
 */
export const decidedOf = (core: Core): { readonly decided?: Decided } =>
  core.membership.removed.length === 0 ? {} : { decided: core.decided }

export function countVote(core: Core, response: VoteResponse): void {
  if (response.decided !== undefined) core.learn(response.decided)
  if (knowsOfChange(core)) return // The set of voters may have changed. The member campaigns again after it has applied the change.
  const pre = response.type === 'preVoteResponse'
  if (core.role !== (pre ? 'preCandidate' : 'candidate') || response.campaign !== core.campaign) return
  if (pre && response.granted && response.term !== core.term + 1) return
  count(core, response.from, response.granted)
}

function count(core: Core, from: string, granted: boolean): void {
  if (!core.votes.has(from)) core.votes.set(from, granted)
  const { voters, outgoing } = core.membership
  const result = verdict(core.votes, voters, outgoing)
  if (result === 'lost') core.becomeFollower(core.term, null)
  if (result !== 'won') return
  if (core.role === 'candidate') {
    // The other voters can form a majority while our own vote is still being written. We become leader only once it is saved.
    if (core.savedTerm === core.term && core.savedVote === core.id) core.becomeLeader()
    return
  }
  core.becomeCandidate()
  ask(core, 'vote', core.term)
}

function ask(core: Core, type: VoteRequest['type'], term: number, force = false): void {
  core.campaign = Math.floor(core.settings.random() * campaignSpan)
  const { lastIndex, lastTerm } = core.log
  for (const to of votersOf(core.membership)) {
    if (to === core.id) continue
    core.send({ type, from: core.id, to, term, campaign: core.campaign, lastIndex, lastTerm, ...(force ? { force } : {}) })
  }
}
