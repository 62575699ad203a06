// Maps the store's rejections to gRPC status codes and etcd's error messages, which etcd clients use to distinguish
// errors.
//
// The codes and messages come from api/v3/v3rpc/rpctypes/error.go in etcd 3.5.

import { type GrpcStatus, grpcCodes } from '../../io/grpc/index.js'
import type { Failure } from '../../runtime/actor/index.js'

const {
  invalidArgument,
  notFound,
  outOfRange,
  resourceExhausted,
  failedPrecondition,
  unavailable,
  dataLoss,
  unimplemented
} = grpcCodes
const { permissionDenied, unauthenticated, unknown } = grpcCodes

const status = (code: number, text: string): GrpcStatus => ({ code, text })
const etcdStatus = (code: number, text: string): GrpcStatus => status(code, `etcdserver: ${text}`)

/** The errors that the gateway can raise itself. */
export const etcdErrors = {
  emptyKey: etcdStatus(invalidArgument, 'key is not provided'),
  keyNotFound: etcdStatus(invalidArgument, 'key not found'),
  valueProvided: etcdStatus(invalidArgument, 'value is provided'),
  leaseProvided: etcdStatus(invalidArgument, 'lease is provided'),
  tooManyOps: etcdStatus(invalidArgument, 'too many operations in txn request'),
  invalidSort: etcdStatus(invalidArgument, 'invalid sort option'),
  tooLarge: etcdStatus(invalidArgument, 'request is too large'),
  compacted: etcdStatus(outOfRange, 'mvcc: required revision has been compacted'),
  badUrls: etcdStatus(invalidArgument, 'given member URLs are invalid'),
  leaseNotFound: etcdStatus(notFound, 'requested lease not found'),
  memberNotFound: etcdStatus(notFound, 'member not found'),
  learner: etcdStatus(unavailable, 'rpc not supported for learner'),
  stopped: etcdStatus(unavailable, 'server stopped'),
  noLeader: etcdStatus(unavailable, 'no leader'),
  notLeader: etcdStatus(failedPrecondition, 'not leader'),
  badTransferee: etcdStatus(failedPrecondition, 'bad leader transferee'),
  timedOut: etcdStatus(unavailable, 'request timed out'),
  tooManyRequests: etcdStatus(resourceExhausted, 'too many requests'),
  permissionNotGiven: etcdStatus(invalidArgument, 'permission not given'),
  permissionDenied: etcdStatus(permissionDenied, 'permission denied')
} as const

const statusByRejectionCode: Readonly<Record<string, GrpcStatus>> = {
  compacted: etcdErrors.compacted,
  'future revision': etcdStatus(outOfRange, 'mvcc: required revision is a future revision'),
  'no space': etcdStatus(resourceExhausted, 'mvcc: database space exceeded'),
  corrupt: etcdStatus(dataLoss, 'corrupt cluster'),
  'lease not found': etcdErrors.leaseNotFound,
  'lease exists': etcdStatus(failedPrecondition, 'lease already exists'),
  'lease ttl too large': etcdStatus(outOfRange, 'too large lease TTL'),
  'too many ops': etcdErrors.tooManyOps,
  'duplicate key': etcdStatus(invalidArgument, 'duplicate key given in txn request'),
  'empty key': etcdErrors.emptyKey,
  'key not found': etcdErrors.keyNotFound,
  'value provided': etcdErrors.valueProvided,
  'lease provided': etcdErrors.leaseProvided,
  'request too large': etcdErrors.tooLarge,
  overloaded: etcdErrors.tooManyRequests,
  'member not found': etcdErrors.memberNotFound,
  'member exists': etcdStatus(failedPrecondition, 'member ID already exist'),
  'peer url exists': etcdStatus(failedPrecondition, 'Peer URLs already exists'),
  'learner not ready': etcdStatus(failedPrecondition, 'can only promote a learner member which is in sync with leader'),
  'too many learners': etcdStatus(failedPrecondition, 'too many learner members in cluster'),
  'not learner': etcdStatus(failedPrecondition, 'can only promote a learner member'),
  unhealthy: etcdStatus(unavailable, 'unhealthy cluster'),
  'not enough started members': etcdStatus(
    failedPrecondition,
    're-configuration failed due to not enough started members'
  ),
  'bad leader transferee': etcdErrors.badTransferee,
  'transfer timeout': etcdStatus(unavailable, 'request timed out, leader transfer took too long'),
  'root user not found': etcdStatus(failedPrecondition, 'root user does not exist'),
  'root role not granted': etcdStatus(failedPrecondition, 'root user does not have root role'),
  'user exists': etcdStatus(failedPrecondition, 'user name already exists'),
  'user empty': etcdStatus(invalidArgument, 'user name is empty'),
  'user not found': etcdStatus(failedPrecondition, 'user name not found'),
  'role exists': etcdStatus(failedPrecondition, 'role name already exists'),
  'role empty': etcdStatus(invalidArgument, 'role name is empty'),
  'role not found': etcdStatus(failedPrecondition, 'role name not found'),
  'role not granted': etcdStatus(failedPrecondition, 'role is not granted to the user'),
  'auth failed': etcdStatus(invalidArgument, 'authentication failed, invalid user ID or password'),
  // etcd has no gRPC code for this error.
  'no password user': status(unknown, 'auth: authentication failed, password was given for no password user'),
  'permission not given': etcdErrors.permissionNotGiven,
  'permission not granted': etcdStatus(failedPrecondition, 'permission is not granted to the role'),
  'permission denied': etcdErrors.permissionDenied,
  'auth not enabled': etcdStatus(failedPrecondition, 'authentication is not enabled'),
  'auth revision old': etcdStatus(invalidArgument, 'revision of auth store is old'),
  'invalid auth token': etcdStatus(unauthenticated, 'invalid auth token'),
  'invalid auth management': etcdStatus(invalidArgument, 'invalid auth management'),
  'too many of auth': status(
    resourceExhausted,
    'more users, roles or permissions, or longer names, than the store keeps'
  ),
  // etcd returns the same error for a proposal that was pending when the leader failed. The write may have taken
  // effect.
  'leader lost': etcdStatus(unavailable, 'request timed out, possibly due to previous leader failure'),
  'no leader': etcdErrors.timedOut, // The gateway has already retried the request until its deadline.
  down: etcdErrors.stopped,
  unreachable: etcdErrors.stopped,
  timeout: etcdErrors.timedOut
}

/** Returns the gRPC status for a request that the store rejected or did not respond to. */
export function grpcStatusOf({ code, detail }: Failure): GrpcStatus {
  const mapped = Object.hasOwn(statusByRejectionCode, code) ? statusByRejectionCode[code] : undefined
  if (mapped !== undefined) return mapped
  if (code === 'unknown message') return status(unimplemented, 'the store of kabuki has no such request')
  return status(code === 'invalid' ? invalidArgument : grpcCodes.unknown, detail === '' ? code : detail)
}

/**
 * Returns the cancel reason for an unauthorized watch, or undefined for any other failure. Like etcd, we keep the
 * stream open and use grpc-go's text form of the status.
 */
export function watchDenialOf({ code }: Failure): string | undefined {
  switch (code) {
    case 'invalid auth token':
      return formatRpcError('Unauthenticated', code)
    case 'auth revision old':
    case 'user empty':
      return formatRpcError('InvalidArgument', code)
    case 'permission denied':
      return formatRpcError('PermissionDenied', code)
    default:
      return undefined
  }
}

const formatRpcError = (name: string, code: string): string =>
  `rpc error: code = ${name} desc = ${statusByRejectionCode[code]?.text}`

/**
 * Whether the request can be retried, because it had no effect and the cause may be temporary.
 *
 * `auth revision old` means that users or roles changed after the auth revision at which the caller was identified. We
 * retry it here because only etcd's Go client does so itself.
 */
export const isRetryable = ({ code, definite }: Failure): boolean =>
  definite && (code === 'no leader' || code === 'down' || code === 'unreachable' || code === 'auth revision old')

/** Like `isRetryable`, but a read can also be retried after an indefinite failure. */
export const isRetryableRead = (error: Failure): boolean =>
  isRetryable(error) || error.code === 'down' || error.code === 'leader lost'
