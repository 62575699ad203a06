// Proposes and applies membership changes, one at a time. As in etcd-io/raft, a change is committed by the membership
// that precedes it, and takes effect on each member when that member applies it. A change affects one member (Raft
// thesis §4.1), or several through joint consensus (Raft §6). Joint consensus takes two entries: one enters the joint
// membership, and the leader automatically proposes another to leave it.
//
// To see why this is safe, let C(0), C(1), ... be the memberships, and let e(k) be the entry that changes C(k-1) into
// C(k).
//
// 1. A member whose log contains e(k+1) counts votes and acknowledgements using C(k) or later. A leader proposes a
//    change only after it has applied all earlier changes and committed an entry in its own term, so e(k+1) exists only
//    if e(k) is committed. Every member that has e(k+1) knows this, from the append that carried it or, after a
//    restart, from its log (`state-and-role-transitions.ts`). It does not campaign until it has applied the changes
//    that it knows to be committed (`election.ts`).
//
// 2. Every quorum of C(k) overlaps every quorum of C(k+1). If they differ by one member, any two majorities overlap. A
//    quorum of the joint membership of C and C' contains a majority of C, which covers entering it, and a majority of
//    C', which covers leaving it. There are no other cases, because no other change is accepted while the membership is
//    joint.
//
// 3. Once e(k+1) is committed in some term, a member M that uses C(k-1) or earlier can neither win a later term nor
//    commit in an earlier one. Suppose that M uses C(k-1). By 1, M does not have e(k+1). By 2, any quorum for M
//    includes a voter V from the quorum of C(k) that committed e(k+1). V no longer acknowledges entries from leaders of
//    earlier terms, and it does not vote for M, whose log lacks e(k+1) (Raft §5.4.1). Nor can V have voted in a later
//    term beforehand, or it would not have acknowledged e(k+1). If M is further behind, the same argument applies to
//    e(k), which was committed earlier.
//
// 4. A successful leader or candidate is therefore never more than one change away from the membership that makes the
//    next decision, so their quorums overlap. That is all that the proof of Leader Completeness requires of majorities
//    (Raft §5.4.3).
//
// In the Raft paper, a member uses a membership as soon as it is in its log. There, entering the joint membership needs
// both majorities, and leaving it needs only the new one. Here, entering needs only the old majority, and leaving needs
// both. Otherwise the two schemes decide alike.
//
// Point 1 also holds for the entry that leaves a joint membership. A leader proposes it only after applying the joint
// membership. A new leader assumes that its log contains a change, and first applies every entry that it started with.
//
// A joint membership cannot be left while either majority is unavailable, and until it is left no other change is
// possible.

import { assert } from '../../runtime/std/index.js'
import { broadcastCommit, confirmReads, maybeCommit, maybeSendTimeoutNow } from './leader.js'
import {
  type ConfigChange,
  decodeChange,
  encodeChange,
  isMember,
  type Membership,
  type MembershipChangeError,
  membershipAfter,
  membersOf,
  type ProposedChange,
  validateMembershipChange
} from './membership.js'
import type { Entry } from './message.js'
import { Progress } from './progress.js'
import type { RaftCore } from './state-and-role-transitions.js'

/**
 * The interval between leadership transfer attempts, in election timeouts. A failed attempt blocks proposals for one
 * timeout, which leaves the second one free for them.
 */
const transferRetryTimeouts = 2

export interface AppliedChange {
  readonly change: ConfigChange
  readonly context: string // The context that the proposer attached to the change.
  readonly membership: Membership
  /** The members that this change removed. */
  readonly removedMembers: readonly string[]
}

const isChangePending = (core: RaftCore): boolean =>
  core.pendingChangeIndex > core.appliedIndex || !core.hasCommittedInTerm

/**
 * Returns the reason why the leader cannot propose the change, or undefined if it can. A joint membership must be left
 * before any other change.
 */
export function validateChangeProposal(
  core: RaftCore,
  change: ProposedChange
): MembershipChangeError | 'a change is pending' | undefined {
  if (isChangePending(core) || core.membership.outgoing !== undefined) return 'a change is pending'
  return validateMembershipChange(core.membership, change)
}

export function proposeChange(core: RaftCore, change: ConfigChange, context: string): number {
  core.pendingChangeIndex = core.appendAsLeader('config', encodeChange(change, context))
  return core.pendingChangeIndex
}

/**
 * Turns a joint change of one member into a simple change (etcd's ConfChangeTransitionAuto). A demotion stays joint,
 * because a simple demotion means that the member lost its data.
 */
export function simplifyChange(change: ProposedChange): ProposedChange {
  if (change.kind !== 'joint') return change
  const [first, ...others] = change.changes
  return first === undefined || others.length > 0 || first.kind === 'demote' ? change : first
}

/**
 * Proposes the entry that leaves a joint membership, if this member leads and has applied that membership. It waits
 * during a leadership transfer, because the target would need the entry too.
 *
 * A leader that is being removed transfers leadership instead (Raft thesis §3.10). New members need the old members'
 * votes until they learn that the joint membership has ended, and a leader that commits the entry and exits could be
 * the only member that knows.
 */
export function leaveIfJoint(core: RaftCore): void {
  const { voters, outgoing } = core.membership
  if (outgoing === undefined || core.role !== 'leader' || core.transfer !== null || isChangePending(core)) return
  if (voters.includes(core.id)) {
    proposeChange(core, { kind: 'leave' }, '')
    return
  }
  if (core.ticks < core.nextTransferTick) return
  core.nextTransferTick = core.ticks + transferRetryTimeouts * core.settings.electionTicks
  const replicating = voters.filter(voter => core.progress.get(voter)?.state === 'replicate')
  const candidates = replicating.length > 0 ? replicating : voters
  startLeadershipTransfer(core, candidates[Math.floor(core.settings.random() * candidates.length)] as string)
}

export function applyChange(core: RaftCore, entry: Entry): AppliedChange {
  assert(entry.kind === 'config', 'a change is a config entry', { index: entry.index })
  const { change, context } = decodeChange(entry.data)
  const before = membersOf(core.membership)
  core.setMembership(membershipAfter(core.membership, change))
  if (core.role === 'leader') updateLeaderAfterChange(core, change)
  else if (core.role !== 'follower' && !core.isVoter) core.becomeFollower(core.term, null)
  return {
    change,
    context,
    membership: core.membership,
    removedMembers: before.filter(member => !isMember(core.membership, member))
  }
}

function updateLeaderAfterChange(core: RaftCore, change: ConfigChange): void {
  if (!core.isVoter) {
    // A removed leader keeps leading until its removal is committed (Raft thesis §4.2.2). It sends the commit index
    // before it steps down, so that the others do not need its vote to learn of the change.
    broadcastCommit(core)
    core.becomeFollower(core.term, null)
    return
  }
  // The member has lost its data, so its recorded progress is invalid.
  if (change.kind === 'demote') core.progress.delete(change.member)
  for (const member of core.progress.keys()) if (!isMember(core.membership, member)) core.progress.delete(member)
  for (const member of core.peers) {
    if (core.progress.has(member)) continue
    const progress = new Progress(member, core.log.lastIndex + 1)
    // A new member has had no chance to respond, so it counts as active for the next quorum check.
    progress.active = true
    core.progress.set(member, progress)
  }
  // Delay any leadership transfer until a heartbeat has told the incoming voters that they may campaign.
  if (change.kind === 'joint') core.nextTransferTick = core.ticks + core.settings.heartbeatTicks + 1
  if (core.transfer !== null && !core.membership.voters.includes(core.transfer.to)) core.transfer = null
  // With fewer voters, pending entries and reads may already have a majority.
  maybeCommit(core)
  confirmReads(core)
}

export type TransferResult =
  | { readonly accepted: true }
  | {
      readonly accepted: false
      readonly reason: 'not leader' | 'is no voter' | 'leads already' | 'a transfer is under way'
    }

/**
 * Starts a transfer, which is abandoned after an election timeout. The target cannot be a voter that leaves with the
 * joint membership, because it would have to step down immediately.
 */
export function startLeadershipTransfer(core: RaftCore, to: string): TransferResult {
  if (core.role !== 'leader') return { accepted: false, reason: 'not leader' }
  if (to === core.id) return { accepted: false, reason: 'leads already' }
  if (!core.membership.voters.includes(to)) return { accepted: false, reason: 'is no voter' }
  if (core.transfer !== null) return { accepted: false, reason: 'a transfer is under way' }
  core.transfer = { to, ticks: core.settings.electionTicks }
  maybeSendTimeoutNow(core)
  return { accepted: true }
}
