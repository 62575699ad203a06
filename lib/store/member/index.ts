// store: a member of the replicated store: raft, wal and mvcc put together.

export { guarded } from './auth/access-control.js'
export { authHandlers } from './auth/auth-service.js'
export type { RecoveryArgs } from './config.js'
export { askWhetherItLeads, releaseNewborn, supportHandlers } from './consensus/elections.js'
export { Pace, raftNow, tickMsDefault } from './consensus/ticker.js'
export { isMute, isRoomDue, makeRoom, stepWithin } from './disk/disk-reserve.js'
export { roomHandlers } from './disk/full-disks.js'
export { Compactor } from './kv/compactor.js'
export { txnOf } from './kv/conversions.js'
export { keyHandlers } from './kv/key-value-service.js'
export { newQuota, quotaBytesDefault } from './kv/quota.js'
export { endRests, notifyProgress, progressEveryMsDefault, sinkChanged, watchHandlers } from './kv/watches.js'
export { proposeHandlers, starting } from './kv/writes.js'
export {
  checkpointEveryMsDefault,
  leaseHandlers,
  leasesDueMs,
  newLeasing,
  tendLeases,
  ttlSecondsMinDefault
} from './leases/lease-service.js'
export { alarmHandlers } from './maintenance/alarm-service.js'
export { checkCorruption, corruptionCheckEveryMsDefault, corruptOf, hashHandlers } from './maintenance/corruption-checker.js'
export { logPart } from './maintenance/log-hashes.js'
export { detailsOf } from './maintenance/raft-details.js'
export { type StoreStatus, standingSinkChanged, statusHandlers } from './maintenance/status-reporter.js'
export type { Replica } from './member.js'
export { isRemoved, memberHandlers, type StoreMembers, type StoreReplacement, watchPeers } from './membership/membership-service.js'
export { type Beside, type Placer, type Placing, place, placeAgain, placeMembers, type StorePlace } from './membership/placement.js'
export { removedReason, sayGoodbye } from './membership/removal.js'
export { planReplacement, type Replacement } from './membership/replacement.js'
export type { StoreMemberProtocol } from './protocol.js'
export { process, sendNews, showIndexes } from './raft-loop.js'
export { readParts, restoredMember, type StoppedDisk, stateOfStopped } from './recovery/backup.js'
export { begin } from './recovery/recover.js'
export { rejoinHandlers } from './recovery/rejoin.js'
export { snapshotHandlers } from './snapshot-handlers.js'
export {
  isSnapshotFault,
  readSnapshot,
  type SnapshotContent,
  type SnapshotFault,
  type SnapshotHeader,
  SnapshotReader,
  snapshotFile
} from './snapshots/file-format.js'
export { receiveSnapshot } from './snapshots/receiver.js'
export { type SnapshotLimits, snapshotDue, snapshotLimits, takeSnapshot } from './snapshots/snapshotter.js'
