// Estimates how many seats a request takes. Most requests take one. Lists, and watches that send initial events, take
// seats in proportion to the data that they read (apiserver, pkg/util/flowcontrol/request/list_work_estimator.go).

import type { RequestTarget } from '../request/request-info.js'
import type { CacheReader } from '../storage/storage-dependencies.js'

const bytesPerSeat = 100_000
/** A list is written in chunks, so at most this much of it is in memory at once. */
const listBytesMax = 1_000_000

export function estimateSeats(
  { catalogue, cache }: CacheReader,
  { resource, query }: RequestTarget,
  seatsMax: number
): number {
  if (resource === undefined || resource.name !== '') return 1
  const isList = resource.verb === 'list' || (resource.verb === 'watch' && query.get('sendInitialEvents') === 'true')
  const served = isList ? catalogue.get(resource.group, resource.version, resource.resource) : undefined
  if (served === undefined) return 1
  const { size, bytes } = cache.cacherOf(served.stored)
  if (bytes <= bytesPerSeat) return 1
  const limit = Number(query.get('limit') ?? 0)
  const bytesRead = limit > 0 && limit < size ? (bytes * limit) / size : bytes
  return Math.max(1, Math.min(seatsMax, Math.ceil(Math.min(bytesRead, listBytesMax) / bytesPerSeat)))
}
