// Checks whether an etcd member is usable, and which permissions our user has on it.
//
// A member is usable if its version is recent enough, it serves a linearizable read, and it matches the cluster ID
// observed so far. Our user only needs access to the keys under the prefix. Some releases report their version
// only to root, so the version is optional.

import type { Failure, Flow, Outcome } from '../../runtime/actor/index.js'
import { everyKey, type KeyPrefix } from './key-prefix.js'
import { type EtcdRangeResponse, type EtcdStatusResponse, etcdMethods } from './messages.js'
import { checkEtcdVersion } from './supported-versions.js'
import { isTimeout, isTlsFailure, toStorageRejection } from './translate-errors.js'

/** Sends one request to the member that is being verified. */
export type Call = <T>(method: string, request: object) => Flow<Outcome<T>>

export interface VerifiedMember {
  readonly clusterId: bigint
  /** The etcd version, or an empty string if our user may not read it. */
  readonly version: string
}

/** Explains why a member cannot be used, and how to fix that. */
export interface VerificationFailure {
  /**
   * An `absent` member is unreachable, and a `busy` one is not serving yet. Waiting does not help for `unfit`
   * (unsupported or misconfigured) or `other` (in a different cluster).
   */
  readonly kind: 'absent' | 'busy' | 'unfit' | 'other'
  readonly problem: string
  readonly isDenied?: boolean
}

interface ExpectedState {
  readonly prefix: KeyPrefix
  readonly clusterId: bigint | undefined
}

export function* verifyMember(
  endpoint: string,
  call: Call,
  { prefix, clusterId }: ExpectedState
): Flow<VerifiedMember | VerificationFailure> {
  const unusable = (kind: VerificationFailure['kind'], reason: string): VerificationFailure => ({
    kind,
    problem: `etcd at ${endpoint} cannot be used: ${reason}`
  })
  const status = yield* call<EtcdStatusResponse>(etcdMethods.status, {})
  if (!status.ok && !isDenial(status.error)) return toVerificationFailure(endpoint, status.error)
  const version = status.ok ? status.value.version : ''
  const versionError = status.ok ? checkEtcdVersion(version) : undefined
  if (versionError !== undefined) return unusable('unfit', versionError)
  const read = yield* call<EtcdRangeResponse>(etcdMethods.range, { key: prefix.healthKey, keysOnly: true })
  if (!read.ok)
    return isDenial(read.error)
      ? accessDeniedFailure(endpoint, 'read', prefix, read.error)
      : toVerificationFailure(endpoint, read.error)
  const { header } = read.value
  if (header === undefined) return unusable('unfit', 'it does not report its cluster ID')
  if (clusterId !== undefined && header.clusterId !== clusterId)
    return unusable('other', 'it belongs to another cluster')
  return { clusterId: header.clusterId, version }
}

/** Checks the permissions once at startup. Without read and write access, the apiserver would retry forever. */
export function* checkPermissions(
  endpoint: string,
  call: Call,
  prefix: KeyPrefix
): Flow<{ readonly mayReadAll: boolean } | VerificationFailure> {
  const { key, end: rangeEnd } = prefix.all
  const prefixRead = yield* call(etcdMethods.range, { key, rangeEnd, limit: 1, keysOnly: true })
  if (!prefixRead.ok)
    return isDenial(prefixRead.error)
      ? accessDeniedFailure(endpoint, 'read', prefix, prefixRead.error)
      : toVerificationFailure(endpoint, prefixRead.error)
  // etcd authorizes both branches of a transaction. This one has no comparison, so the put is checked but never
  // executed.
  const write = yield* call(etcdMethods.txn, { failure: [{ requestPut: { key: prefix.healthKey } }] })
  if (!write.ok)
    return isDenial(write.error)
      ? accessDeniedFailure(endpoint, 'write', prefix, write.error)
      : toVerificationFailure(endpoint, write.error)
  const fullRead = yield* call(etcdMethods.range, {
    key: everyKey.key,
    rangeEnd: everyKey.end,
    limit: 1,
    keysOnly: true
  })
  return fullRead.ok || isDenial(fullRead.error)
    ? { mayReadAll: fullRead.ok }
    : toVerificationFailure(endpoint, fullRead.error)
}

/** Runs all checks for a client that has not used this etcd before. Returns undefined if the member is usable. */
export function* verifyAtStartup(
  endpoint: string,
  call: Call,
  prefix: KeyPrefix
): Flow<VerificationFailure | undefined> {
  const verified = yield* verifyMember(endpoint, call, { prefix, clusterId: undefined })
  const result = 'problem' in verified ? verified : yield* checkPermissions(endpoint, call, prefix)
  return 'problem' in result ? result : undefined
}

const isDenial = (error: Failure): boolean => toStorageRejection(error).code === 'denied'

const accessDeniedFailure = (
  endpoint: string,
  access: 'read' | 'write',
  { all }: KeyPrefix,
  { detail }: Failure
): VerificationFailure => ({
  kind: 'unfit',
  isDenied: true,
  problem: `etcd at ${endpoint} denies ${access} access to the keys under ${all.key}: ${detail}. Grant readwrite on that prefix to the user of --etcd-certfile`
})

function toVerificationFailure(endpoint: string, error: Failure): VerificationFailure {
  const { code, detail } = error
  const subject = `etcd at ${endpoint}`
  switch (toStorageRejection(error).code) {
    case 'no leader':
      return { kind: 'busy', problem: `${subject} has no leader: check that a majority of its members is running` }
    case 'no space':
      return {
        kind: 'unfit',
        problem: `${subject} is over its quota and rejects writes: compact and defragment it, then disarm its alarm`
      }
    case 'corrupt':
      return {
        kind: 'unfit',
        problem: `${subject} has the alarm CORRUPT: replace the member that \`etcdctl alarm list\` names`
      }
  }
  if (isTlsFailure(error))
    return {
      kind: 'unfit',
      problem: `the certificates do not work with etcd at ${endpoint}: ${code} ${detail}. Check --etcd-cafile and --etcd-certfile`
    }
  if (!error.definite && (isTimeout(error) || detail.startsWith('etcdserver:')))
    return {
      kind: 'busy',
      problem: `${subject} does not respond (${detail}): check that a majority of its members is running`
    }
  return { kind: 'absent', problem: `cannot reach ${subject}: ${code} ${detail}. Start it, or correct --etcd-servers` }
}
