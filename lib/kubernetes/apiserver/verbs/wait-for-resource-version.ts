// Implements the `resourceVersion` semantics of reads. If it is unset, the response includes every write acknowledged
// before the request. "0" accepts any cached state, and any other value requires at least that revision.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { errors, field } from '../../object/index.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { Storage } from '../storage/storage-dependencies.js'
import { formatStoreFailure } from '../storage/store-client.js'
import { freshTimeoutMs, revisionTimeoutMs } from '../storage/watch-cache/reflector.js'

const retryAfterSecondsMax = 30
/** Upstream's delay grows at this rate, for each second that the cache has been down. */
const retryAfterGrowth = 0.06

/** Throws if the cache has lost the store. As upstream, a request that only the cache can serve then gets a 429. */
export function checkCacheIsLive({ ctx, cache }: Storage): void {
  if (cache.staleSinceMs === undefined) return
  const downSeconds = (ctx.nowMs - cache.staleSinceMs) / 1000
  throw errors.storageInitializing(Math.min(retryAfterSecondsMax, Math.floor(Math.exp(retryAfterGrowth * downSeconds))))
}

/** As upstream, a consistent read waits for the store until the request's deadline. */
function* awaitFresh({ ctx }: Storage, { resource, deadlineMs }: ResourceCall): Flow<void> {
  for (;;) {
    const timeoutMs = Math.max(1, Math.min(revisionTimeoutMs, deadlineMs - ctx.nowMs))
    const fresh = yield* ask(ctx.self, timeoutMs, 'fresh', { prefix: resource.prefix })
    if (fresh.ok) return
    if (fresh.error.code === 'store' || ctx.nowMs >= deadlineMs)
      throw errors.timeout(`the store does not respond: ${formatStoreFailure(fresh.error)}`)
  }
}

/** Waits until the cache is recent enough to serve a read with this resource version. */
export function* awaitRevision(storage: Storage, version: string | undefined, call: ResourceCall): Flow<void> {
  const { ctx, cache } = storage
  if (version === undefined || version === '' || cache.staleSinceMs !== undefined) yield* awaitFresh(storage, call)
  if (version === undefined || version === '') return
  const revision = parseRevision(version)
  const reached = yield* ask(ctx.self, freshTimeoutMs, 'reach', { revision })
  if (!reached.ok) throw errors.tooLargeResourceVersion(revision, cache.revision)
}

export function parseRevision(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  const detail = `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${/^\d+$/.test(text) ? 'value out of range' : 'invalid syntax'}`
  throw errors.badRequest(
    `invalid resource version: ${field.fieldErrorText(field.invalid('resourceVersion', text, detail))}`
  )
}
