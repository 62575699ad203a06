// This module implements `StorageProtocol` on an external etcd. It covers message translation, failover between
// members, watches and compaction.

export { compactionLoop } from './compactor.js'
export { EtcdConnection, type EtcdContext, type EtcdStorageArgs, requireLeader, startTimeoutsMs } from './connection.js'
export { KeyPrefix } from './key-prefix.js'
export { type Call as EtcdCall, type VerificationFailure, verifyAtStartup } from './member-verification.js'
export { type EtcdHeader, type EtcdRangeResponse, type EtcdTxnResponse, etcdMethods, isKeyField } from './messages.js'
export { isMemberFailure } from './translate-errors.js'
export { EtcdTranslator } from './translate-requests-and-responses.js'
export { EtcdWatches } from './watches.js'
