// Reads the objects under a prefix from the store, for an experiment's `series` and its limit on pods. It needs
// neither an API server nor a quorum.

import { decodeStoreEvent } from '../../../observability/history/cluster/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import type { StoreKeyValue, StoreRangeResponse, StoreRef } from '../../../store/storage/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { runningStoreMembers } from './store-members.js'

export interface StoredObjectsReply {
  /** This is absent if no member responds. */
  readonly objects?: readonly TracedObject[]
}

const timeoutMs = 1_000

export async function readStoredObjects(cluster: ClusterActors, storagePrefix: string): Promise<StoredObjectsReply> {
  const range = await readRange(cluster, storagePrefix, false)
  return range === undefined ? {} : { objects: range.kvs.map(decode) }
}

export async function countStoredObjects(cluster: ClusterActors, storagePrefix: string): Promise<{ count?: number }> {
  const range = await readRange(cluster, storagePrefix, true)
  return range === undefined ? {} : { count: range.count }
}

async function readRange(
  cluster: ClusterActors,
  storagePrefix: string,
  countOnly: boolean
): Promise<StoreRangeResponse | undefined> {
  // The character after a slash is a zero.
  const keys = { key: `/registry/${storagePrefix}/`, end: `/registry/${storagePrefix}0`, serializable: true, countOnly }
  const store = await findNewestMember(cluster, keys.key)
  const range = store && (await cluster.runtime.call(store, timeoutMs, 'range', keys))
  return range?.ok === true ? range.value : undefined
}

/** A member that is cut off has an older state. */
async function findNewestMember(cluster: ClusterActors, key: string): Promise<StoreRef | undefined> {
  const stores = runningStoreMembers(cluster) as string[] as StoreRef[]
  const revisions = await Promise.all(
    stores.map(async store => {
      const range = await cluster.runtime.call(store, timeoutMs, 'range', { key, serializable: true })
      return range.ok ? range.value.revision : 0
    })
  )
  const newest = Math.max(0, ...revisions)
  return newest === 0 ? undefined : stores[revisions.indexOf(newest)]
}

function decode(kv: StoreKeyValue): TracedObject {
  const object = decodeStoreEvent(0, { type: 'put', kv })?.object
  if (object === undefined || object === null) throw new Error('its objects are encrypted in the store')
  return object
}
