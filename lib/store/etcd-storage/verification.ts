// Checks whether an etcd member is usable, and which permissions our user has on it.
//
// A member is usable if its version is recent enough, it serves a linearizable read, and it matches the cluster ID and
// history observed so far. Our user only needs access to the keys under the prefix. Some releases report their version
// only to root, so the version is optional.

import type { Failure, Flow, Outcome } from '../../runtime/actor/index.js'
import { isOfTls, isSilence, refusalOf } from './failures.js'
import { agrees, History } from './history.js'
import { everyKey, type KeyPrefix } from './key-prefix.js'
import { type EtcdRangeResponse, type EtcdStatusResponse, etcdMethods } from './messages.js'
import { misfitOfVersion } from './version.js'

/** Sends one request to the member that is being verified. */
export type Call = <T>(method: string, request: object) => Flow<Outcome<T>>

export interface Verified {
  readonly clusterId: bigint
  /** The etcd version, or an empty string if our user may not read it. */
  readonly version: string
}

/** Explains why a member cannot be used, and how to fix that. */
export interface Trouble {
  /**
   * An `absent` member is unreachable, and a `busy` one is not serving yet. Waiting does not help for `unfit`
   * (unsupported or misconfigured), `other` (in a different cluster) or `restored` (from a backup).
   */
  readonly kind: 'absent' | 'busy' | 'unfit' | 'other' | 'restored'
  readonly problem: string
  readonly isDenied?: boolean
}

interface Known {
  readonly prefix: KeyPrefix
  readonly clusterId: bigint | undefined
  readonly history: History
}

export function* verify(endpoint: string, call: Call, { prefix, clusterId, history }: Known): Flow<Verified | Trouble> {
  // Capture these before the read, because revisions observed while it is in flight may be newer than its response.
  const { revision, lastEvent } = history
  const unusable = (kind: Trouble['kind'], why: string): Trouble => ({ kind, problem: `etcd at ${endpoint} cannot be used: ${why}` })
  const status = yield* call<EtcdStatusResponse>(etcdMethods.status, {})
  if (!status.ok && !isDenial(status.error)) return troubleOf(endpoint, status.error)
  const version = status.ok ? status.value.version : ''
  const misfit = status.ok ? misfitOfVersion(version) : undefined
  if (misfit !== undefined) return unusable('unfit', misfit)
  const read = yield* call<EtcdRangeResponse>(etcdMethods.range, { key: prefix.healthKey, keysOnly: true })
  if (!read.ok) return isDenial(read.error) ? denied(endpoint, 'read', prefix, read.error) : troubleOf(endpoint, read.error)
  const { header } = read.value
  if (header === undefined) return unusable('unfit', 'it does not report its cluster ID')
  if (clusterId !== undefined && header.clusterId !== clusterId) return unusable('other', 'it belongs to another cluster')
  if (header.revision < revision) return { kind: 'restored', problem: `its revision went back from ${revision} to ${header.revision}` }
  if (lastEvent !== undefined) {
    const { key, modRevision } = lastEvent.kv
    const again = yield* call<EtcdRangeResponse>(etcdMethods.range, { key, revision: modRevision })
    // If the revision is compacted, the check can be skipped, because watches fail too and their clients relist.
    if (!again.ok && refusalOf(again.error).code !== 'compacted') return troubleOf(endpoint, again.error)
    if (again.ok && !agrees(lastEvent, again.value))
      return { kind: 'restored', problem: `its revision ${modRevision} has different content now` }
  }
  return { clusterId: header.clusterId, version }
}

/** Checks the permissions once at startup. Without read and write access, the apiserver would retry forever. */
export function* findRights(endpoint: string, call: Call, prefix: KeyPrefix): Flow<{ readonly mayReadAll: boolean } | Trouble> {
  const { key, end: rangeEnd } = prefix.all
  const own = yield* call(etcdMethods.range, { key, rangeEnd, limit: 1, keysOnly: true })
  if (!own.ok) return isDenial(own.error) ? denied(endpoint, 'read', prefix, own.error) : troubleOf(endpoint, own.error)
  // etcd authorizes both branches of a transaction. This one has no comparison, so the put is checked but never executed.
  const written = yield* call(etcdMethods.txn, { failure: [{ requestPut: { key: prefix.healthKey } }] })
  if (!written.ok) return isDenial(written.error) ? denied(endpoint, 'write', prefix, written.error) : troubleOf(endpoint, written.error)
  const all = yield* call(etcdMethods.range, { key: everyKey.key, rangeEnd: everyKey.end, limit: 1, keysOnly: true })
  return all.ok || isDenial(all.error) ? { mayReadAll: all.ok } : troubleOf(endpoint, all.error)
}

/** Runs all checks for a client that has not used this etcd before. Returns undefined if the member is usable. */
export function* troubleAtStart(endpoint: string, call: Call, prefix: KeyPrefix): Flow<Trouble | undefined> {
  const verified = yield* verify(endpoint, call, { prefix, clusterId: undefined, history: new History() })
  const found = 'problem' in verified ? verified : yield* findRights(endpoint, call, prefix)
  return 'problem' in found ? found : undefined
}

const isDenial = (error: Failure): boolean => refusalOf(error).code === 'denied'

const denied = (endpoint: string, what: 'read' | 'write', { all }: KeyPrefix, { detail }: Failure): Trouble => ({
  kind: 'unfit',
  isDenied: true,
  problem: `etcd at ${endpoint} denies ${what} access to the keys under ${all.key}: ${detail}. Grant readwrite on that prefix to the user of --etcd-certfile`
})

function troubleOf(endpoint: string, error: Failure): Trouble {
  const { code, detail } = error
  const at = `etcd at ${endpoint}`
  switch (refusalOf(error).code) {
    case 'no leader':
      return { kind: 'busy', problem: `${at} has no leader: check that a majority of its members is running` }
    case 'no space':
      return { kind: 'unfit', problem: `${at} is over its quota and rejects writes: compact and defragment it, then disarm its alarm` }
    case 'corrupt':
      return { kind: 'unfit', problem: `${at} has the alarm CORRUPT: replace the member that \`etcdctl alarm list\` names` }
  }
  if (isOfTls(error))
    return {
      kind: 'unfit',
      problem: `the certificates do not work with etcd at ${endpoint}: ${code} ${detail}. Check --etcd-cafile and --etcd-certfile`
    }
  if (!error.definite && (isSilence(error) || detail.startsWith('etcdserver:')))
    return { kind: 'busy', problem: `${at} does not respond (${detail}): check that a majority of its members is running` }
  return { kind: 'absent', problem: `cannot reach ${at}: ${code} ${detail}. Start it, or correct --etcd-servers` }
}
