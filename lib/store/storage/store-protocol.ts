// Defines the messages that the replicated store accepts. They mirror etcd's KV, watch, lease and alarm APIs.
//
// Any member accepts requests, and a follower forwards those that only the leader can handle. A rejection has a code
// from `storeRejectionCodes`, and its detail is etcd's message if there is one. All rejections are definite except
// `leader lost` and sometimes `transfer timeout`, after which the request may have taken effect.
//
// Keys are binary strings with one byte per character. Lease IDs are positive safe integers. Leases expire by the
// store's monotonic (`real`) clock, never by the cluster clock, which can be advanced (see docs/reference/store.md).
//
// Most requests can identify their caller (`store-auth.ts`). While auth is enabled, an external request can be rejected
// with `user empty`, `invalid auth token`, `permission denied` or `auth revision old`. The last one means that users or
// roles changed in the meantime, and the request can be retried.

import type { Ref, Stream } from '../../runtime/actor/index.js'
import type { WatchShard } from './shards.js'
import type {
  StoreAuthRequest,
  StoreAuthResponse,
  StoreCredentials,
  StoreToken,
  WithStoreCaller
} from './store-auth.js'

/** An API server serves some reads from its cache that upstream sends to etcd. Its next request brings their cost. */
interface WithSparedReads {
  readonly sparedReadsMs?: number | undefined
}

export interface StoreProtocol extends StoreAuthProtocol {
  /** The read is linearizable unless `serializable` is set. */
  range(query: StoreRange & WithStoreCaller): StoreRangeResponse
  txn(txn: StoreTxn & WithStoreCaller & WithSparedReads): StoreTxnResponse
  /** Discards the history before the given revision. */
  compact(request: { readonly revision: number } & WithStoreCaller): { readonly revision: number }
  /**
   * Returns the current revision, which is at least the latest one acknowledged to any client before this request. The
   * read is linearizable, and the store batches concurrent requests.
   */
  revision(request?: WithSparedReads): { readonly revision: number }
  /**
   * Streams batches of events in revision order. If `startRevision` has been compacted, the watch fails with
   * `compacted` before it sends any event. As in etcd, permissions are checked only at the start, so revoking them does
   * not end the watch.
   */
  watch(watch: StoreWatch & WithStoreCaller): Stream<StoreWatchBatch>
  /**
   * Corresponds to etcd's WatchProgressRequest. Each watch of the group on this member is sent a batch as soon as it
   * has caught up, with at least the revision that the member has now. Returns the number of those watches.
   */
  requestProgress(request: { readonly group: string } & WithStoreCaller): { readonly watches: number }

  /**
   * If `id` is 0, the store chooses one. A TTL below the store's minimum is raised to that minimum. Can fail with
   * `lease exists` or `lease ttl too large`.
   */
  grantLease(grant: { readonly id: number; readonly ttlSeconds: number } & WithStoreCaller): StoreLeaseGrant
  /**
   * Deletes the lease and its keys in one revision. The caller needs write access to every key. Can fail with
   * `lease not found`.
   */
  revokeLease(lease: { readonly id: number } & WithStoreCaller): { readonly revision: number }
  /**
   * Renews the lease and returns its TTL. A TTL of 0 means that the lease does not exist, and will not unless it is
   * granted again.
   */
  keepAliveLease(lease: { readonly id: number } & WithStoreCaller): {
    readonly ttlSeconds: number
    readonly revision: number
  }
  lease(query: { readonly id: number; readonly keys?: boolean } & WithStoreCaller): StoreLease
  leases(request?: WithStoreCaller): { readonly ids: readonly number[]; readonly revision: number }

  alarms(request: StoreAlarmRequest & WithStoreCaller): {
    readonly alarms: readonly StoreAlarm[]
    readonly revision: number
  }
  /**
   * Returns the hash of this member's state at a revision, or at the latest one for 0. Members with the same compaction
   * revision return the same hash (etcd's HashKV).
   */
  hash(request: { readonly revision: number } & WithStoreCaller): {
    readonly hash: number
    readonly revision: number
    readonly compactRevision: number
  }
}

export interface StoreAuthProtocol {
  /** Changes or queries users and roles. */
  auth(request: StoreAuthRequest): StoreAuthResponse
  /**
   * Returns a token that every running member accepts. It expires if it goes unused, if the user's password changes, or
   * if the user is deleted. Can fail with `auth failed`, `auth not enabled` or `no password user`.
   */
  authenticate(credentials: StoreCredentials): StoreToken
}

/** The subset that the apiserver needs, which every storage backend implements. */
export type StorageProtocol = Pick<StoreProtocol, 'range' | 'txn' | 'compact' | 'revision' | 'watch'>
export type StoreRef = Ref<StorageProtocol>

/** These codes are stable. The etcd gateway maps them to gRPC errors. */
export const storeRejectionCodes = [
  'compacted',
  'future revision',
  'no leader',
  'leader lost',
  'no space',
  'over quota',
  'corrupt',
  'lease not found',
  'lease exists',
  'lease ttl too large',
  'too many ops',
  'duplicate key',
  'empty key',
  'key not found',
  'value provided',
  'lease provided',
  'request too large',
  'overloaded',
  'member not found',
  'member exists',
  'peer url exists',
  'learner not ready',
  'too many learners',
  'not learner',
  'unhealthy',
  'not enough started members',
  'bad leader transferee',
  'transfer timeout',
  'root user not found',
  'root role not granted',
  'user exists',
  'user empty',
  'user not found',
  'role exists',
  'role empty',
  'role not found',
  'role not granted',
  'auth failed',
  'no password user',
  'permission not given',
  'permission not granted',
  'permission denied',
  'auth not enabled',
  'auth revision old',
  'invalid auth token',
  'invalid auth management',
  'too many of auth',
  'invalid'
] as const
export type StoreRejectionCode = (typeof storeRejectionCodes)[number]

export interface StoreKeyValue {
  readonly key: string
  readonly value: Uint8Array
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: number
}

export type StoreSortOrder = 'none' | 'ascend' | 'descend'
export type StoreSortTarget = 'key' | 'version' | 'create' | 'mod' | 'value'

export interface StoreRange {
  readonly key: string
  readonly end?: string | undefined // The exclusive end of the range. If it is absent, only `key` is read.
  readonly revision?: number | undefined // If this is 0 or absent, the latest revision is read.
  readonly limit?: number | undefined
  /**
   * Once the values reach this size, the response is cut off and `more` is set. An external etcd ignores this limit.
   */
  readonly bytesMax?: number | undefined
  readonly keysOnly?: boolean | undefined
  readonly countOnly?: boolean | undefined
  /**
   * The default is ascending by key. As in etcd, a `sortTarget` without an order sorts ascending. Unless a revision
   * bound is set, it then sorts only the first `limit` + 1 keys.
   */
  readonly sortOrder?: StoreSortOrder | undefined
  readonly sortTarget?: StoreSortTarget | undefined
  /** These bounds filter the returned keys, but `count` still covers the whole range. 0 or absent means no bound. */
  readonly minModRevision?: number | undefined
  readonly maxModRevision?: number | undefined
  readonly minCreateRevision?: number | undefined
  readonly maxCreateRevision?: number | undefined
  /**
   * If this is set, large values may be returned in the packed form in which they are stored
   * (lib/runtime/std/compressed-value.ts). Otherwise they are unpacked.
   */
  readonly packed?: boolean | undefined
  /** Reads from this member's local state, which may be stale but never moves backward. */
  readonly serializable?: boolean | undefined
}

export interface StoreRangeResponse {
  readonly kvs: readonly StoreKeyValue[]
  readonly count: number
  readonly more: boolean
  readonly revision: number // The store's revision at the time of the response.
}

/** A compare on a range must hold for every key in the range. */
export type StoreCompare = {
  readonly key: string
  readonly end?: string | undefined
  readonly result: 'equal' | 'greater' | 'less' | 'notEqual'
} & (
  | { readonly target: 'version' | 'create' | 'mod' | 'lease'; readonly operand: number }
  | { readonly target: 'value'; readonly operand: Uint8Array }
)

export interface StorePut {
  readonly type: 'put'
  readonly key: string
  readonly value: Uint8Array
  readonly lease?: number | undefined // The lease ID. If it is 0 or absent, the key has no lease.
  readonly prevKv?: boolean | undefined
  /** Keeps the key's current value. The key must exist, and `value` must be empty. */
  readonly ignoreValue?: boolean | undefined
  readonly ignoreLease?: boolean | undefined
}
export interface StoreDelete {
  readonly type: 'delete'
  readonly key: string
  readonly end?: string | undefined
  readonly prevKv?: boolean | undefined
}
/** An operation in a transaction. The compares of a nested transaction see the state from before the outermost one. */
export type StoreOp =
  | StorePut
  | StoreDelete
  | ({ readonly type: 'range' } & Omit<StoreRange, 'serializable'>)
  | ({ readonly type: 'txn' } & StoreTxn)

/**
 * A transaction can have at most `txnOpsMax` compares, and as many operations per branch. For a nested transaction, the
 * enclosing ones count against that limit.
 */
export interface StoreTxn {
  readonly compares: readonly StoreCompare[]
  readonly success: readonly StoreOp[]
  readonly failure: readonly StoreOp[]
  /**
   * Whether the values of the puts are packed (lib/runtime/std/compressed-value.ts). Compare operands and returned
   * values are not packed.
   */
  readonly packed?: boolean | undefined
  /**
   * Marks a write that the cluster needs to keep running. A store that has reached its quota still accepts the write if
   * it is small (lib/store/member/kv/quota.ts).
   */
  readonly mayUseReserve?: boolean | undefined
}

export interface StoreTxnResponse {
  readonly succeeded: boolean
  readonly revision: number // The store's revision afterwards. It is the modRevision of any keys written.
  readonly results: readonly StoreOpResult[]
}

/** The detail with which a member rejects requests until it has read its disk. etcd does not listen in that time. */
export const recoveringDetail = 'this member is recovering'

export type StoreOpResult =
  | { readonly type: 'put'; readonly prev?: StoreKeyValue | undefined }
  | { readonly type: 'delete'; readonly deleted: number; readonly prevs: readonly StoreKeyValue[] }
  | { readonly type: 'range'; readonly kvs: readonly StoreKeyValue[]; readonly count: number; readonly more: boolean }
  | { readonly type: 'txn'; readonly succeeded: boolean; readonly results: readonly StoreOpResult[] }

export interface StoreWatch {
  readonly key: string
  readonly end?: string | undefined
  readonly startRevision: number // The first revision to deliver, or 0 to receive only future events.
  readonly prevKv?: boolean | undefined
  readonly noPut?: boolean | undefined
  readonly noDelete?: boolean | undefined
  /** Requests periodic empty batches while there are no events, like etcd's progress_notify. */
  readonly progressNotify?: boolean | undefined
  /** If this is set, large values may be delivered packed, as in `StoreRange`. */
  readonly packed?: boolean | undefined
  /**
   * Once the watch has caught up, the store may hold new events for this long and then send them together. This wakes
   * the watcher less often under load.
   */
  readonly restMs?: number | undefined
  /** Leaves out the events of other shards. A batch that has only those still reports its revision. */
  readonly shard?: WatchShard | undefined
  /** A name that `requestProgress` uses to select watches, such as all those of one client stream. */
  readonly group?: string | undefined
}

export interface StoreWatchBatch {
  /** Every event up to and including this revision has been sent, in this batch or an earlier one. */
  readonly revision: number
  readonly events: readonly StoreEvent[] // This is empty if the batch only reports progress.
}

export interface StoreEvent {
  readonly type: 'put' | 'delete'
  readonly kv: StoreKeyValue // For a delete, only the key and the revision of the deletion are set.
  readonly prev?: StoreKeyValue | undefined
}

export interface StoreLeaseGrant {
  readonly id: number
  readonly ttlSeconds: number
  readonly revision: number
}

export interface StoreLease {
  readonly id: number
  readonly grantedTtlSeconds: number // This is 0 if the lease does not exist.
  /**
   * The whole seconds until the lease expires. This is 0 if it has expired and is being revoked, and -1 if it does not
   * exist.
   */
  readonly remainingTtlSeconds: number
  readonly keys: readonly string[] // The attached keys in ascending order. This is empty unless they were requested.
  readonly revision: number
}

export type StoreAlarmType = 'noSpace' | 'corrupt'

/** The names that etcd uses for the alarm types. */
export const alarmNames: Readonly<Record<StoreAlarmType, string>> = { noSpace: 'NOSPACE', corrupt: 'CORRUPT' }

export interface StoreAlarm {
  readonly member: string // The member's address, or an empty string if the affected member is unknown.
  readonly alarm: StoreAlarmType
}

/**
 * `activate` requires both `member` and `alarm`. For the other actions, an omitted field matches all alarms. The
 * response lists the alarms that were found, raised or cleared.
 */
export interface StoreAlarmRequest {
  readonly action: 'get' | 'activate' | 'deactivate'
  readonly member?: string | undefined
  readonly alarm?: StoreAlarmType | undefined
}
