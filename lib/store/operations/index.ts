// What an administrator does to a running store, such as replacing a member. The command line and experiments share
// this code, on threads and in the simulator.

export {
  formatStoreOperation,
  type MemberOperation,
  newMembersMax,
  type StoreOperation,
  type StoreOperationResult,
  toMemberAddress
} from './operation.js'
export { StoreOperator } from './store-operator.js'
