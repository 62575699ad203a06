// Implements the `resourceVersion` semantics of reads. If it is unset, the response includes every write acknowledged
// before the request. "0" accepts any cached state, and any other value requires at least that revision.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { errors, field } from '../../object/index.js'
import type { Storage } from '../storage/storage-dependencies.js'
import { formatStoreFailure } from '../storage/store-client.js'
import { freshTimeoutMs, readTimeoutMsOf } from '../storage/watch-cache/reflector.js'

/** Waits until the cache is recent enough to serve a read with this resource version. */
export function* awaitRevision(storage: Storage, version: string | undefined, deadlineMs: number): Flow<void> {
  const { ctx, cache } = storage
  if (version === undefined || version === '') {
    const timeoutMs = Math.max(1, Math.min(readTimeoutMsOf(storage.store), deadlineMs - ctx.nowMs))
    const fresh = yield* ask(ctx.self, timeoutMs, 'fresh')
    if (!fresh.ok && fresh.error.code === 'restored') throw errors.serviceUnavailable(fresh.error.detail)
    if (!fresh.ok) throw errors.timeout(`the store does not answer: ${formatStoreFailure(fresh.error)}`)
    return
  }
  const revision = parseRevision(version)
  const reached = yield* ask(ctx.self, freshTimeoutMs, 'reach', { revision })
  if (!reached.ok && reached.error.code === 'restored') throw errors.serviceUnavailable(reached.error.detail)
  if (!reached.ok) throw errors.tooLargeResourceVersion(revision, cache.revision)
}

export function parseRevision(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  const detail = `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${/^\d+$/.test(text) ? 'value out of range' : 'invalid syntax'}`
  throw errors.badRequest(`invalid resource version: ${field.fieldErrorText(field.invalid('resourceVersion', text, detail))}`)
}
