// Verification: whether a member of etcd may be used, and what this client's user may do there.
//
// A member is fit if it is new enough, serves a linearizable read, and continues the cluster and the history that were seen so far.
// Only keys under the prefix are needed: the version is asked for, but some releases tell it to root alone.

import type { Failure, Flow, Outcome } from '../../runtime/actor/index.js'
import { isOfTls, isSilence, refusalOf } from './failures.js'
import { agrees, History } from './history.js'
import { everyKey, type KeyPrefix } from './key-prefix.js'
import { type EtcdRangeResponse, type EtcdStatusResponse, etcdMethods } from './messages.js'
import { misfitOfVersion } from './version.js'

/** One call to the member in question. */
export type Call = <T>(method: string, request: object) => Flow<Outcome<T>>

export interface Verified {
  readonly clusterId: bigint
  /** Empty: it does not tell this user. */
  readonly version: string
}

/** Why a member cannot be used, with what to do. */
export interface Trouble {
  /** Waiting does not help if it is `unfit`, of an `other` cluster, or `restored`. One that is `busy` is there, but does not serve yet. */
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
  const { revision, lastEvent } = history // As of before the read: what is told meanwhile may be later than its answer.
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
    // If that revision is compacted, watches are refused and their owners read everything anew.
    if (!again.ok && refusalOf(again.error).code !== 'compacted') return troubleOf(endpoint, again.error)
    if (again.ok && !agrees(lastEvent, again.value))
      return { kind: 'restored', problem: `its revision ${modRevision} has different content now` }
  }
  return { clusterId: header.clusterId, version }
}

/** Asked once, at the start: an apiserver that may not read or write would try in vain for ever. */
export function* findRights(endpoint: string, call: Call, prefix: KeyPrefix): Flow<{ readonly mayReadAll: boolean } | Trouble> {
  const { key, end: rangeEnd } = prefix.all
  const own = yield* call(etcdMethods.range, { key, rangeEnd, limit: 1, keysOnly: true })
  if (!own.ok) return isDenial(own.error) ? denied(endpoint, 'read', prefix, own.error) : troubleOf(endpoint, own.error)
  // etcd judges both branches of a transaction. This one has no comparison, so the branch with the put is never taken.
  const written = yield* call(etcdMethods.txn, { failure: [{ requestPut: { key: prefix.healthKey } }] })
  if (!written.ok) return isDenial(written.error) ? denied(endpoint, 'write', prefix, written.error) : troubleOf(endpoint, written.error)
  const all = yield* call(etcdMethods.range, { key: everyKey.key, rangeEnd: everyKey.end, limit: 1, keysOnly: true })
  return all.ok || isDenial(all.error) ? { mayReadAll: all.ok } : troubleOf(endpoint, all.error)
}

/** For whoever has seen nothing of this etcd yet. Undefined: the member may be used. */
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
