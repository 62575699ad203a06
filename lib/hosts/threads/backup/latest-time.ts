// Finds the latest time at which a backup's cluster wrote to it, so that the restored cluster does not begin earlier.
//
// It reads only times that record a write. Others, such as a deadline or a user's data, can be far in the future.

import type { SnapshotContent } from '../../../store/member/index.js'

interface StampedObject {
  readonly metadata?: {
    readonly creationTimestamp?: string
    readonly managedFields?: readonly { readonly time?: string }[]
  }
  readonly spec?: { readonly renewTime?: string }
}

const firstKey = '/registry/'
const endKey = '/registry0'
const pageKeys = 1_000
/** A component renews its Lease every few seconds, and that time is more exact than the metadata's. */
const componentLeaseKey = /^\/registry\/leases\/(kube-node-lease\/|kube-system\/kube-(scheduler|controller-manager)$)/
const decoder = new TextDecoder()

/** Returns 0 if the backup has no objects. */
export function latestWriteMsOf(mvcc: SnapshotContent['mvcc']): number {
  let latestMs = 0
  for (let from = firstKey; ;) {
    const page = mvcc.range({ key: from, end: endKey, limit: pageKeys })
    if ('type' in page) throw new Error(page.message)
    for (const { key, value } of page.kvs) latestMs = Math.max(latestMs, ...writeTimesMsOf(key, value))
    const last = page.kvs.at(-1)
    if (last === undefined) return latestMs
    from = `${last.key}\0`
  }
}

function writeTimesMsOf(key: string, value: Uint8Array): number[] {
  try {
    const { metadata, spec }: StampedObject = JSON.parse(decoder.decode(value))
    const times = [metadata?.creationTimestamp, ...(metadata?.managedFields ?? []).map(({ time }) => time)]
    if (componentLeaseKey.test(key)) times.push(spec?.renewTime)
    return times.map(time => Date.parse(time ?? '')).filter(Number.isFinite)
  } catch {
    return [] // A client of the etcd API can store any bytes.
  }
}
