// Estimates how many seats a request takes. Most requests take one. Lists, and watches that send initial events, take
// seats in proportion to the data that they read (apiserver, pkg/util/flowcontrol/request/list_work_estimator.go). A
// write takes seats in proportion to its watchers, and keeps them for a while after its response
// (mutating_work_estimator.go).

import type { RequestTarget } from '../request/request-info.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import type { ObjectCounts } from './object-counts.js'

const bytesPerSeat = 100_000
/** A list from the cache is written in chunks, so at most this much of it is in memory at once. */
const cachedListBytesMax = 1_000_000

const watchesPerSeat = 10
const eventMs = 5
const writeSeatsMax = 10
const writeVerbs: ReadonlySet<string> = new Set(['create', 'update', 'patch', 'delete', 'deletecollection'])

export interface WorkEstimate {
  readonly seats: number
  /** How long the seats stay taken after the request has ended. */
  readonly additionalMs: number
}

export interface WatchCounter {
  countInterested(cacher: Cacher, namespace: string, name: string): number
}

const oneSeat: WorkEstimate = { seats: 1, additionalMs: 0 }

/** Returns undefined if the request is not a write that watchers see. */
export function estimateWrite(
  { catalogue, cache }: CacheReader,
  watches: WatchCounter,
  { resource }: RequestTarget,
  seatsMax: number
): WorkEstimate | undefined {
  if (resource === undefined || !writeVerbs.has(resource.verb) || resource.subresource === 'token') return undefined
  const served = catalogue.get(resource.group, resource.version, resource.resource)
  if (served === undefined) return undefined
  const watchCount = watches.countInterested(cache.cacherOf(served.stored), resource.namespace, resource.name)
  if (watchCount < watchesPerSeat) return oneSeat
  const neededSeats = Math.ceil(watchCount / watchesPerSeat)
  const seats = Math.min(neededSeats, seatsMax, writeSeatsMax)
  return { seats, additionalMs: (neededSeats * eventMs) / seats }
}

type Query = RequestTarget['query']

export function estimateSeats(
  { catalogue, cache, gates }: CacheReader,
  counts: Pick<ObjectCounts, 'of'>,
  { resource, query }: RequestTarget,
  seatsMax: number
): number {
  if (resource === undefined || resource.name !== '') return 1
  const isList = resource.verb === 'list'
  const readsAll = isList || (resource.verb === 'watch' && countsAsList(query, gates))
  const served = readsAll ? catalogue.get(resource.group, resource.version, resource.resource) : undefined
  if (served === undefined) return 1
  const { size, bytes } = counts.of(cache.cacherOf(served.stored))
  if (bytes <= bytesPerSeat) return 1
  const limit = Number(query.get('limit') ?? 0)
  const pageBytes = limit > 0 && limit < size ? (bytes * limit) / size : bytes
  const isFromStore = isList && isEstimatedFromStore(query, limit)
  const hasSelector = Boolean(query.get('labelSelector') || query.get('fieldSelector'))
  const storeBytes = hasSelector ? Math.max(pageBytes, bytes / 2) : pageBytes
  const bytesRead = isFromStore ? storeBytes : Math.min(pageBytes, cachedListBytesMax)
  return Math.max(1, Math.min(seatsMax, Math.ceil(bytesRead / bytesPerSeat)))
}

function countsAsList(query: Query, gates: CacheReader['gates']): boolean {
  if (query.get('sendInitialEvents') === 'true') return true
  return gates.has('LegacyWatchSeats') && !hasVersion(query)
}

/** Upstream assumes that etcd serves later pages and exact lists, even if its cache has them. */
function isEstimatedFromStore(query: Query, limit: number): boolean {
  const match = query.get('resourceVersionMatch') ?? ''
  if (match !== '') return match === 'Exact'
  return Boolean(query.get('continue')) || (limit > 0 && hasVersion(query))
}

const hasVersion = (query: Query): boolean => !['', '0'].includes(query.get('resourceVersion') ?? '')
