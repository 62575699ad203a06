// Serves a snapshot of a running cluster's store in chunks, for `kabuki store save`.

import { type FreshSnapshot, readSnapshotPart, takeSnapshot } from '../../../store/operations/index.js'
import type { SnapshotChunkReply } from '../backup/save.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { runningStoreMembers } from './store-members.js'

export interface SnapshotChunkParams extends FreshSnapshot {
  readonly offset: number
}

export async function takeFreshSnapshot(cluster: ClusterInfo): Promise<FreshSnapshot> {
  if (cluster.config.etcd !== undefined)
    throw new Error('this cluster has no store of its own: save its etcd with etcdctl')
  const fresh = await cluster.runtime.perform(() => takeSnapshot(runningStoreMembers(cluster)))
  if (typeof fresh === 'string') throw new Error(fresh)
  return fresh
}

export async function readSnapshotChunk(
  cluster: ClusterInfo,
  params: SnapshotChunkParams
): Promise<SnapshotChunkReply> {
  const reply = await cluster.runtime.perform(() => readSnapshotPart(params, params.offset))
  if (!reply.ok) throw new Error(`${params.member}: ${reply.error.code}, ${reply.error.detail}`)
  const { bytes, ...chunk } = reply.value
  return { ...chunk, base64: Buffer.from(bytes).toString('base64') }
}
