// Serves a snapshot of a running cluster's store in chunks, for `kabuki store save`.

import type { Ref } from '../../../runtime/actor/index.js'
import type { StoreMemberProtocol } from '../../../store/member/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { runningStoreMembers } from './store-members.js'

export interface FreshSnapshot {
  readonly clusterId: string
  readonly member: string
  readonly index: number
}
export interface SnapshotChunkParams {
  readonly member: string
  readonly index: number
  readonly offset: number
}
export interface SnapshotChunkReply {
  readonly index: number // The snapshot's log index. A request for offset 0 gets the newest snapshot.
  readonly fileBytes: number
  readonly base64: string
}

const freshTimeoutMs = 60_000 // The member writes its whole state to disk before it replies.
const chunkTimeoutMs = 15_000

/** Asks the members in turn. The snapshot contains every write that was acknowledged before this call. */
export async function takeSnapshot(cluster: ClusterInfo): Promise<FreshSnapshot> {
  const members = runningStoreMembers(cluster)
  if (members.length === 0) throw new Error('this cluster has no store of its own: save its etcd with etcdctl')
  let lastError = ''
  for (const member of members) {
    const reply = await cluster.runtime.call(member as Ref<StoreMemberProtocol>, freshTimeoutMs, 'freshSnapshot')
    if (reply.ok) return { clusterId: cluster.id, member, index: reply.value.index }
    lastError = `${member}: ${reply.error.code}, ${reply.error.detail}`
  }
  throw new Error(`no member of the store can give a snapshot (${lastError})`)
}

export async function readSnapshotChunk(
  cluster: ClusterInfo,
  { member, index, offset }: SnapshotChunkParams
): Promise<SnapshotChunkReply> {
  const reply = await cluster.runtime.call(member as Ref<StoreMemberProtocol>, chunkTimeoutMs, 'snapshotPart', {
    index,
    offset
  })
  if (!reply.ok) throw new Error(`${member}: ${reply.error.code}, ${reply.error.detail}`)
  const { bytes, ...chunk } = reply.value
  return { ...chunk, base64: Buffer.from(bytes).toString('base64') }
}
