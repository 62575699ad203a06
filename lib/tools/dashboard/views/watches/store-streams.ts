// Finds out which of an API server's streams from the store carry a key. Each has the resources of one shard.

import type { MessageRecord } from '../../../../runtime/trace/index.js'
import { resourceOfKey, shardOfKey } from '../../../../store/storage/index.js'

interface StoreStream {
  readonly request: MessageRecord | undefined
  readonly batches: readonly MessageRecord[]
}

const shardPattern = /shard count (\d+), seed (\d+), index (\d+)/

/** Without its request, a stream is ruled out only if another such stream has had that resource. */
export function selectStoreStreams<Stream extends StoreStream>(streams: readonly Stream[], key: string): Stream[] {
  const shardOf = ({ request }: Stream) => shardPattern.exec(request?.text ?? '')?.map(Number)
  const prefix = `/registry/${resourceOfKey(key)}/`
  const unknown = streams.filter(stream => shardOf(stream) === undefined)
  const proven = unknown.filter(({ batches }) => batches.some(({ text }) => text.includes(prefix)))
  return streams.filter(stream => {
    const [, count, seed = 0, index] = shardOf(stream) ?? []
    if (count !== undefined) return shardOfKey(key, { count, seed }) === index
    return proven.length === 0 || proven.includes(stream) || !stream.batches.some(isProgressOnly)
  })
}

/** Only the stream of a shard has messages without events, for the writes of other shards. */
export const isProgressOnly = ({ text }: MessageRecord): boolean => text.endsWith(', events none')
