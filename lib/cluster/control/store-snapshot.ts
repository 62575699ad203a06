// Serves a snapshot of a running cluster's store in chunks, for `kabuki store save`.

import type { Ref } from '../../runtime/actor/index.js'
import type { StoreMemberProtocol } from '../../store/member/index.js'
import type { ClusterInfo } from '../cluster-info.js'
import { storesOf } from './store-members.js'

export interface FreshSnapshot {
  readonly clusterId: string
  readonly member: string
  readonly index: number
}
export interface SnapshotPartParams {
  readonly member: string
  readonly index: number
  readonly offset: number
}
export interface SnapshotPartReply {
  readonly index: number // The snapshot's log index. A request for offset 0 gets the newest snapshot.
  readonly fileBytes: number
  readonly base64: string
}

const freshTimeoutMs = 60_000 // The member writes its whole state to disk before it replies.
const partTimeoutMs = 15_000

/** Asks the members in turn. The snapshot contains every write that was acknowledged before this call. */
export async function freshSnapshot(cluster: ClusterInfo): Promise<FreshSnapshot> {
  const members = storesOf(cluster)
  if (members.length === 0) throw new Error('this cluster has no store of its own: save its etcd with etcdctl')
  let last = ''
  for (const member of members) {
    const answer = await cluster.runtime.call(member as Ref<StoreMemberProtocol>, freshTimeoutMs, 'freshSnapshot')
    if (answer.ok) return { clusterId: cluster.id, member, index: answer.value.index }
    last = `${member}: ${answer.error.code}, ${answer.error.detail}`
  }
  throw new Error(`no member of the store can give a snapshot (${last})`)
}

export async function snapshotPart(cluster: ClusterInfo, { member, index, offset }: SnapshotPartParams): Promise<SnapshotPartReply> {
  const answer = await cluster.runtime.call(member as Ref<StoreMemberProtocol>, partTimeoutMs, 'snapshotPart', { index, offset })
  if (!answer.ok) throw new Error(`${member}: ${answer.error.code}, ${answer.error.detail}`)
  const { bytes, ...part } = answer.value
  return { ...part, base64: Buffer.from(bytes).toString('base64') }
}
