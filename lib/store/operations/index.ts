// What an administrator does to a running store, such as replacing a member. The command line and experiments share
// this code, on threads and in the simulator.

export { backupsMax, type FreshSnapshot, readSnapshotPart, takeSnapshot } from './backups.js'
export {
  bumpRevisionMax,
  checkBump,
  formatStoreOperation,
  type MemberOperation,
  newMembersMax,
  type RestoreOperation,
  type RestoreSummary,
  type StoreOperation,
  type StoreOperationResult,
  toMemberAddress
} from './operation.js'
export { planRestore } from './restore-plan.js'
export { StoreOperator } from './store-operator.js'
export { describeStaleCaches } from './wording.js'
