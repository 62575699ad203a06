// A member of the replicated store combines Raft, the write-ahead log (WAL) and the key-value state machine (MVCC).
// Start reading at raft-loop.ts, which has the path of a write, and member.ts, which connects the components.

export { guardHandlers } from './auth/add-access-checks-to-handlers.js'
export { logIn } from './auth/login.js'
export { type MemberConfig, schedulePeriodic } from './config.js'
export { PeerMonitor } from './consensus/peer-monitor.js'
export type { MemberContext, MemberTimer } from './context.js'
export { toTxnCommand } from './kv/convert-requests-and-results.js'
export { quotaBytesDefault } from './kv/quota.js'
export { findCorruptMembers } from './maintenance/corruption-checker.js'
export { describeRaft } from './maintenance/describe-raft-for-dashboard.js'
export { hashLogEntries } from './maintenance/log-hashes.js'
export { createMember, type Member } from './member.js'
export { leaveCluster, removedReason } from './membership/removal.js'
export { planReplacement, type Replacement } from './membership/replacement.js'
export type { StoreMemberProtocol, StoreMembers, StoreReplacement, StoreStatus } from './protocol.js'
export { readSnapshotChunks, readStoppedStore, type StoppedDisk, type StoppedStore } from './recovery/backup.js'
export { recoverMember } from './recovery/recover.js'
export {
  bumpRevision,
  createRestoredMember,
  headerAfter,
  headerOfNewCluster,
  type RestoredMember
} from './recovery/restored-member.js'
export { notLeader, recovering } from './rejections.js'
export {
  encodeSnapshot,
  isSnapshotError,
  readSnapshot,
  type SnapshotContent,
  type SnapshotError,
  type SnapshotHeader,
  SnapshotReader
} from './snapshots/file-format.js'
export type { WorkObserver } from './work-observer.js'
