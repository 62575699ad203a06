// This module implements the Raft replicated log as a pure state machine. It depends only on lib/runtime/std.

export type { AppliedChange } from './changing.js'
export { defaultLimits, type LeaseReads, type RaftConfig, type RaftLimits } from './config.js'
export type { Recovered } from './core.js'
export {
  type ChangeKind,
  changedBy,
  type DecidedChange,
  decodeChange,
  encodeChange,
  foundedBy,
  isMember,
  isVoterOf,
  type JointChange,
  type Membership,
  type MembershipChange,
  membersOf,
  misfitOfChange,
  type ProposedChange
} from './membership.js'
export type * from './message.js'
export { majority, reachedByMajority, type Verdict, verdict } from './quorum.js'
export { type Proposed, Raft, type Ready } from './raft.js'
