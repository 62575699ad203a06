// Implements the `resourceVersion` semantics of reads. If it is unset, the response includes every write acknowledged
// before the request. "0" accepts any cached state, and any other value requires at least that revision.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { errors, field } from '../../object/index.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { Storage } from '../storage/storage-dependencies.js'
import { formatStoreFailure } from '../storage/store-client.js'
import { freshTimeoutMs, revisionTimeoutMs } from '../storage/watch-cache/reflector.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'

const retryAfterSecondsMax = 30
/** Upstream's delay grows at this rate, for each second that the cache has been down. */
const retryAfterGrowth = 0.06

/** Throws if the cache has lost the store. As upstream, a request that only the cache can serve then gets a 429. */
export function checkCacheIsLive({ ctx, cache }: Storage): void {
  if (cache.staleSinceMs === undefined) return
  const downSeconds = (ctx.nowMs - cache.staleSinceMs) / 1000
  throw errors.storageInitializing(Math.min(retryAfterSecondsMax, Math.floor(Math.exp(retryAfterGrowth * downSeconds))))
}

type Read = Pick<ResourceCall, 'cacher' | 'deadlineMs'>

/** As upstream, a consistent read waits for the store until the request's deadline. */
function* askUntilDeadline(
  { ctx }: Storage,
  { cacher, deadlineMs }: Read,
  type: 'fresh' | 'storeRevision'
): Flow<number> {
  for (;;) {
    const timeoutMs = Math.max(1, Math.min(revisionTimeoutMs, deadlineMs - ctx.nowMs))
    const read = yield* ask(ctx.self, timeoutMs, type, { prefix: cacher.prefix })
    if (read.ok) return read.value.revision
    if (read.error.code === 'store' || ctx.nowMs >= deadlineMs)
      throw errors.timeout(`the store does not respond: ${formatStoreFailure(read.error)}`)
  }
}

export const readStoreRevision = (storage: Storage, read: Read): Flow<number> =>
  askUntilDeadline(storage, read, 'storeRevision')

/** Returns false if the cache of the kind does not reach the revision in time. */
function* reaches({ ctx }: Storage, { prefix, revision: reached }: Cacher, revision: number): Flow<boolean> {
  if (reached > 0 && reached >= revision) return true
  return (yield* ask(ctx.self, freshTimeoutMs, 'reach', { revision, prefix })).ok
}

/**
 * Waits until the cache of the kind has the latest state. Returns the store's revision if that takes too long.
 *
 * Upstream's cache hears of other kinds' changes only by asking for the progress of its watch, which it does at most
 * once in a period (storage/cacher/progress). A change of its own kind spares it that wait.
 */
export function* awaitLatest(storage: Storage, read: Read): Flow<number | undefined> {
  const { ctx, cache, store } = storage
  const { cacher } = read
  if (cache.staleSinceMs !== undefined) yield* askUntilDeadline(storage, read, 'fresh')
  const revision = yield* readStoreRevision(storage, read)
  if (!(yield* reaches(storage, cacher, revision))) return revision
  if (cacher.ownRevision < revision && cacher.nextProgressMs > ctx.nowMs)
    yield* ask(ctx.self, cacher.nextProgressMs - ctx.nowMs, 'reach', { revision, prefix: cacher.prefix, isOwn: true })
  if (cacher.ownRevision < revision) cacher.nextProgressMs = ctx.nowMs + store.timing.progressPeriodMs
  cacher.progressRevision = cacher.revision
  return undefined
}

/** Waits for the latest state of all kinds, but goes on without a kind whose watch is late. */
export function* awaitAllKinds(storage: Storage, read: Read): Flow<void> {
  const revision = yield* readStoreRevision(storage, read)
  if (storage.cache.revision < revision) yield* ask(storage.ctx.self, freshTimeoutMs, 'reach', { revision })
}

/** Waits until the cache is recent enough to serve a read with this resource version, which must not be empty. */
export function* awaitRevision(storage: Storage, version: string, read: Read): Flow<void> {
  if (storage.cache.staleSinceMs !== undefined) yield* askUntilDeadline(storage, read, 'fresh')
  const revision = parseRevision(version)
  if (!(yield* reaches(storage, read.cacher, revision)))
    throw errors.tooLargeResourceVersion(revision, read.cacher.revision)
}

export function parseRevision(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  const detail = `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${/^\d+$/.test(text) ? 'value out of range' : 'invalid syntax'}`
  throw errors.badRequest(
    `invalid resource version: ${field.fieldErrorText(field.invalid('resourceVersion', text, detail))}`
  )
}
