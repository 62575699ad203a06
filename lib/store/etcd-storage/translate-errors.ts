// Translates etcd's errors (api/v3rpc/rpctypes/error.go) into `StorageProtocol` failures.
//
// The gRPC client reports whether a failed write may have taken effect. We use its classification unless etcd's error
// message is more specific than the status code.

import { type Failure, failIndefinitely, type Rejection, reject } from '../../runtime/actor/index.js'

const codesByMessage: Readonly<Record<string, string>> = {
  'etcdserver: mvcc: required revision has been compacted': 'compacted',
  'etcdserver: mvcc: required revision is a future revision': 'future revision',
  'etcdserver: mvcc: database space exceeded': 'no space',
  'etcdserver: corrupt cluster': 'corrupt',
  'etcdserver: requested lease not found': 'lease not found',
  'etcdserver: lease already exists': 'lease exists',
  'etcdserver: too large lease TTL': 'lease ttl too large',
  'etcdserver: too many operations in txn request': 'too many ops',
  'etcdserver: duplicate key given in txn request': 'duplicate key',
  'etcdserver: key is not provided': 'empty key',
  'etcdserver: key not found': 'key not found',
  'etcdserver: value is provided': 'value provided',
  'etcdserver: lease is provided': 'lease provided',
  'etcdserver: request is too large': 'request too large',
  'etcdserver: too many requests': 'overloaded',
  'etcdserver: permission denied': 'denied',
  'etcdserver: user name is empty': 'denied',
  'etcdserver: invalid auth token': 'denied'
}
/**
 * etcd returns this error before the request reaches Raft (v3rpc/interceptor.go), so it is definite. With any other
 * unavailability error, the request may have been proposed.
 */
const noLeader = 'etcdserver: no leader'

/** A request far above etcd's size limit is rejected by gRPC's own limit first (grpc-go, rpc_util.go). */
const tooLargePattern = /received message larger than max|message after decompression larger than max/

const codeOf = (detail: string): string | undefined =>
  codesByMessage[detail] ?? (tooLargePattern.test(detail) ? 'request too large' : undefined)

export function toStorageRejection({ code, detail, definite }: Failure): Rejection {
  const storageCode = codeOf(detail)
  // etcd applies the write that exceeds its quota but still returns this error (quotaApplierV3 in etcdserver/apply.go).
  if (storageCode !== undefined)
    return storageCode === 'no space' ? failIndefinitely(storageCode, detail) : reject(storageCode, detail)
  if (detail === noLeader) return reject('no leader', detail)
  if (code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED') return reject('denied', detail)
  return definite ? reject('unavailable', `${code}: ${detail}`) : failIndefinitely('unavailable', `${code}: ${detail}`)
}

export const isTimeout = ({ code }: Failure): boolean => code === 'DEADLINE_EXCEEDED' || code === 'timeout'

/** Whether the failure is specific to the member that was called, so that another member might succeed. */
export function isMemberFailure(failure: Failure): boolean {
  if (codeOf(failure.detail) !== undefined) return false
  return isTimeout(failure) || ['UNAVAILABLE', 'UNKNOWN', 'INTERNAL', 'CANCELLED'].includes(failure.code)
}

/** Matches Node's errors for an invalid certificate, and for a connection on which only one side uses TLS. */
const tlsErrorPattern =
  /certificate|self.signed|altnames|SSL|TLS|EPROTO|wrong version number|unable to verify|ERR_OSSL|handshake|socket hang up before secure/i

export const isTlsFailure = ({ detail }: Failure): boolean => tlsErrorPattern.test(detail)
