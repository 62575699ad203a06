// This module implements the Raft replicated log as a pure state machine. It depends only on lib/runtime/std.

export { defaultLimits, type RaftConfig, type RaftLimits } from './config.js'
export {
  type ChangeKind,
  type ConfigChange,
  decodeChange,
  encodeChange,
  initialMembership,
  isMember,
  isVoterOf,
  type JointChange,
  type Membership,
  type MembershipChange,
  membershipAfter,
  membersOf,
  type ProposedChange,
  validateMembershipChange
} from './membership.js'
export type { AppliedChange } from './membership-change.js'
export type * from './message.js'
export { majority, reachedByMajority, type VoteResult, voteResult } from './quorum.js'
export { type ProposalResult, Raft, type Ready } from './raft.js'
export type { LostQuorum, PersistedRaftState } from './state-and-role-transitions.js'
