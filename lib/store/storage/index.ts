// This module defines the interface that the apiserver requires of a store.

export { resourceOfKey, type Sharding, selectShard, shardOfKey, type WatchShard } from './shards.js'
export type {
  StoreAccess,
  StoreAuthChange,
  StoreAuthQuery,
  StoreAuthRequest,
  StoreAuthResponse,
  StoreCaller,
  StoreCredentials,
  StorePermission,
  StoreToken,
  WithStoreCaller
} from './store-auth.js'
export {
  alarmNames,
  recoveringDetail,
  type StorageProtocol,
  type StoreAlarm,
  type StoreAlarmRequest,
  type StoreAlarmType,
  type StoreAuthProtocol,
  type StoreCompare,
  type StoreEvent,
  type StoreKeyValue,
  type StoreLease,
  type StoreLeaseGrant,
  type StoreOp,
  type StoreOpResult,
  type StoreProtocol,
  type StorePut,
  type StoreRange,
  type StoreRangeResponse,
  type StoreRef,
  type StoreRejectionCode,
  type StoreSortOrder,
  type StoreSortTarget,
  type StoreTxn,
  type StoreTxnResponse,
  type StoreWatch,
  type StoreWatchBatch
} from './store-protocol.js'
export {
  electionTimeoutMsDefault,
  heartbeatIntervalMsDefault,
  requestTimeoutMsOf
} from './timing.js'
