// Defines key-value pairs, watch events and store failures. They are immutable plain data and can be sent between
// threads.

export interface KeyValue {
  readonly key: string
  /**
   * The value in packed form (lib/runtime/std/compressed-value.ts). The log, snapshots and other members use the same
   * form.
   */
  readonly value: Uint8Array
  readonly createRevision: number
  readonly modRevision: number
  /** The number of puts since the key was created, or 0 if this revision deleted the key. */
  readonly version: number
  /** The lease ID, or 0 if the key has no lease. */
  readonly lease: number
}

export interface Event {
  readonly type: 'put' | 'delete'
  /** For a delete, only the key and the revision are set and the rest is zero, as in etcd. */
  readonly kv: KeyValue
  readonly prev?: KeyValue
}

export const emptyValue = new Uint8Array(0)

export function tombstone(key: string, modRevision: number): KeyValue {
  return { key, value: emptyValue, createRevision: 0, modRevision, version: 0, lease: 0 }
}

export const isTombstone = (kv: KeyValue): boolean => kv.version === 0

/** The messages must match etcd's, because clients compare them. */
const messages = {
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  future: 'etcdserver: mvcc: required revision is a future revision',
  emptyKey: 'etcdserver: key is not provided',
  keyNotFound: 'etcdserver: key not found',
  valueProvided: 'etcdserver: value is provided',
  leaseProvided: 'etcdserver: lease is provided',
  tooManyOps: 'etcdserver: too many operations in txn request',
  duplicateKey: 'etcdserver: duplicate key given in txn request',
  leaseNotFound: 'etcdserver: requested lease not found',
  leaseExists: 'etcdserver: lease already exists',
  leaseTtlTooLarge: 'etcdserver: too large lease TTL',
  noSpace: 'etcdserver: mvcc: database space exceeded',
  corrupt: 'etcdserver: corrupt cluster',
  rootUserNotFound: 'etcdserver: root user does not exist',
  rootRoleNotGranted: 'etcdserver: root user does not have root role',
  userExists: 'etcdserver: user name already exists',
  userEmpty: 'etcdserver: user name is empty',
  userNotFound: 'etcdserver: user name not found',
  roleExists: 'etcdserver: role name already exists',
  roleEmpty: 'etcdserver: role name is empty',
  roleNotFound: 'etcdserver: role name not found',
  roleNotGranted: 'etcdserver: role is not granted to the user',
  authFailed: 'etcdserver: authentication failed, invalid user ID or password',
  permissionNotGranted: 'etcdserver: permission is not granted to the role',
  permissionDenied: 'etcdserver: permission denied',
  authNotEnabled: 'etcdserver: authentication is not enabled',
  authRevisionOld: 'etcdserver: revision of auth store is old',
  invalidAuthManagement: 'etcdserver: invalid auth management',
  tooManyOfAuth: 'more users, roles or permissions, or longer names, than the store keeps'
} as const

export type FailureCode = keyof typeof messages

/** A definite failure, which means that the request had no effect. */
export interface Failure {
  readonly type: 'failed'
  readonly code: FailureCode
  readonly message: string
}

export const failed = (code: FailureCode): Failure => ({ type: 'failed', code, message: messages[code] })
