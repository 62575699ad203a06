// This module implements `StorageProtocol` on an external etcd. It covers message translation, failover between
// members, watches and compaction.

export { compactionLoop } from './compactor.js'
export { EtcdConnection, type EtcdContext, type EtcdStorageArgs, requireLeader, startPatienceMs } from './connection.js'
export { isOfMember } from './failures.js'
export { KeyPrefix } from './key-prefix.js'
export { type EtcdHeader, type EtcdRangeResponse, type EtcdTxnResponse, etcdMethods, isKey } from './messages.js'
export { Translation } from './translation.js'
export { type Call as EtcdCall, type Trouble, troubleAtStart } from './verification.js'
export { EtcdWatches } from './watches.js'
