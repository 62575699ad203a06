// Maps the store's rejections to gRPC status codes and etcd's error messages, which etcd clients use to distinguish
// errors.
//
// The codes and messages come from api/v3/v3rpc/rpctypes/error.go in etcd 3.5.

import { type GrpcStatus, grpcCodes } from '../../io/grpc/index.js'
import type { Failure } from '../../runtime/actor/index.js'

const { invalidArgument, notFound, outOfRange, resourceExhausted, failedPrecondition, unavailable, dataLoss, unimplemented } = grpcCodes
const { permissionDenied, unauthenticated, unknown } = grpcCodes

const status = (code: number, text: string): GrpcStatus => ({ code, text })
const own = (code: number, text: string): GrpcStatus => status(code, `etcdserver: ${text}`)

/** The errors that the gateway can raise itself. */
export const faults = {
  emptyKey: own(invalidArgument, 'key is not provided'),
  keyNotFound: own(invalidArgument, 'key not found'),
  valueProvided: own(invalidArgument, 'value is provided'),
  leaseProvided: own(invalidArgument, 'lease is provided'),
  tooManyOps: own(invalidArgument, 'too many operations in txn request'),
  invalidSort: own(invalidArgument, 'invalid sort option'),
  tooLarge: own(invalidArgument, 'request is too large'),
  compacted: own(outOfRange, 'mvcc: required revision has been compacted'),
  badUrls: own(invalidArgument, 'given member URLs are invalid'),
  leaseNotFound: own(notFound, 'requested lease not found'),
  memberNotFound: own(notFound, 'member not found'),
  learner: own(unavailable, 'rpc not supported for learner'),
  stopped: own(unavailable, 'server stopped'),
  noLeader: own(unavailable, 'no leader'),
  notLeader: own(failedPrecondition, 'not leader'),
  badTransferee: own(failedPrecondition, 'bad leader transferee'),
  timedOut: own(unavailable, 'request timed out'),
  tooManyRequests: own(resourceExhausted, 'too many requests'),
  permissionNotGiven: own(invalidArgument, 'permission not given'),
  permissionDenied: own(permissionDenied, 'permission denied')
} as const

const ofRefusals: Readonly<Record<string, GrpcStatus>> = {
  compacted: faults.compacted,
  'future revision': own(outOfRange, 'mvcc: required revision is a future revision'),
  'no space': own(resourceExhausted, 'mvcc: database space exceeded'),
  corrupt: own(dataLoss, 'corrupt cluster'),
  'lease not found': faults.leaseNotFound,
  'lease exists': own(failedPrecondition, 'lease already exists'),
  'lease ttl too large': own(outOfRange, 'too large lease TTL'),
  'too many ops': faults.tooManyOps,
  'duplicate key': own(invalidArgument, 'duplicate key given in txn request'),
  'empty key': faults.emptyKey,
  'key not found': faults.keyNotFound,
  'value provided': faults.valueProvided,
  'lease provided': faults.leaseProvided,
  'request too large': faults.tooLarge,
  overloaded: faults.tooManyRequests,
  'member not found': faults.memberNotFound,
  'member exists': own(failedPrecondition, 'member ID already exist'),
  'peer url exists': own(failedPrecondition, 'Peer URLs already exists'),
  'learner not ready': own(failedPrecondition, 'can only promote a learner member which is in sync with leader'),
  'too many learners': own(failedPrecondition, 'too many learner members in cluster'),
  'not learner': own(failedPrecondition, 'can only promote a learner member'),
  unhealthy: own(unavailable, 'unhealthy cluster'),
  'not enough started members': own(failedPrecondition, 're-configuration failed due to not enough started members'),
  'bad leader transferee': faults.badTransferee,
  'transfer timeout': own(unavailable, 'request timed out, leader transfer took too long'),
  'root user not found': own(failedPrecondition, 'root user does not exist'),
  'root role not granted': own(failedPrecondition, 'root user does not have root role'),
  'user exists': own(failedPrecondition, 'user name already exists'),
  'user empty': own(invalidArgument, 'user name is empty'),
  'user not found': own(failedPrecondition, 'user name not found'),
  'role exists': own(failedPrecondition, 'role name already exists'),
  'role empty': own(invalidArgument, 'role name is empty'),
  'role not found': own(failedPrecondition, 'role name not found'),
  'role not granted': own(failedPrecondition, 'role is not granted to the user'),
  'auth failed': own(invalidArgument, 'authentication failed, invalid user ID or password'),
  // etcd has no gRPC code for this error.
  'no password user': status(unknown, 'auth: authentication failed, password was given for no password user'),
  'permission not given': faults.permissionNotGiven,
  'permission not granted': own(failedPrecondition, 'permission is not granted to the role'),
  'permission denied': faults.permissionDenied,
  'auth not enabled': own(failedPrecondition, 'authentication is not enabled'),
  'auth revision old': own(invalidArgument, 'revision of auth store is old'),
  'invalid auth token': own(unauthenticated, 'invalid auth token'),
  'invalid auth management': own(invalidArgument, 'invalid auth management'),
  'too many of auth': status(resourceExhausted, 'more users, roles or permissions, or longer names, than the store keeps'),
  // etcd returns the same error for a proposal that was pending when the leader failed. The write may have taken effect.
  'leader lost': own(unavailable, 'request timed out, possibly due to previous leader failure'),
  'no leader': faults.timedOut, // The gateway has already retried the request until its deadline.
  down: faults.stopped,
  unreachable: faults.stopped,
  timeout: faults.timedOut
}

/** Returns the gRPC status for a request that the store rejected or did not respond to. */
export function statusOf({ code, detail }: Failure): GrpcStatus {
  const known = Object.hasOwn(ofRefusals, code) ? ofRefusals[code] : undefined
  if (known !== undefined) return known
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
      return denial('Unauthenticated', code)
    case 'auth revision old':
    case 'user empty':
      return denial('InvalidArgument', code)
    case 'permission denied':
      return denial('PermissionDenied', code)
    default:
      return undefined
  }
}

const denial = (name: string, code: string): string => `rpc error: code = ${name} desc = ${ofRefusals[code]?.text}`

/**
 * Whether the request can be retried, because it had no effect and the cause may be temporary.
 *
 * `auth revision old` means that the member has not yet applied the latest change to users and roles. We retry it here
 * because only etcd's Go client does so itself.
 */
export const isPassing = ({ code, definite }: Failure): boolean =>
  definite && (code === 'no leader' || code === 'down' || code === 'unreachable' || code === 'auth revision old')

/** Like `isPassing`, but a read can also be retried after an indefinite failure. */
export const isPassingForReads = (error: Failure): boolean => isPassing(error) || error.code === 'down' || error.code === 'leader lost'
