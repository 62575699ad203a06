// Deals the resources of an API server into shards, so that one watch can carry all those that a member serves.

import { seedFor } from '../../runtime/std/index.js'

export interface Sharding {
  readonly count: number
  readonly seed: number
}

export interface WatchShard extends Sharding {
  readonly index: number
}

/** Returns the segment after `/registry/`, which names a resource or its group. */
export const resourceOfKey = (key: string): string => key.split('/', 3)[2] ?? ''

export const shardOfKey = (key: string, { count, seed }: Sharding): number => seedFor(seed, resourceOfKey(key)) % count

/** Returns the part of a batch that belongs to the shard, or all of it if there is no shard. */
export function selectShard<Event extends { readonly kv: { readonly key: string } }>(
  batch: { readonly revision: number; readonly events: readonly Event[] },
  shard: WatchShard | undefined
): typeof batch {
  if (shard === undefined) return batch
  return {
    revision: batch.revision,
    events: batch.events.filter(({ kv }) => shardOfKey(kv.key, shard) === shard.index)
  }
}
