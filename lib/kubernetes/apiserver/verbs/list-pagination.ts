// Reads one page of a list at a single revision. As with upstream's ListFromCacheSnapshot, it uses the watch cache if
// its history reaches back that far, and otherwise the store's history.
//
// A list at a revision returns exactly the objects of that revision, or is rejected as expired. Each page continues
// where the previous one ended, at the same revision.

import type { Flow, Outcome } from '../../../runtime/actor/index.js'
import { unpackedLength } from '../../../runtime/std/index.js'
import type { StoreRangeResponse } from '../../../store/storage/index.js'
import { errors, type ListMeta } from '../../object/index.js'
import { convertCachedEntries, convertEntries } from '../request/conversion.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { ResponseSerializer } from '../request/serializer.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { prefixEnd } from '../storage/watch-cache/watch-cache.js'
import { encodeContinueToken, parseContinueToken } from './continue-token.js'
import type { Registry } from './handler-dependencies.js'
import type { ListOptions } from './list-options.js'
import { isSelected, preloadSelectorValues, type Selection, selectionOf, visitSelected } from './selector-matching.js'
import { awaitLatest, awaitRevision, parseRevision } from './wait-for-resource-version.js'

const storePageMax = 1000 // The maximum number of keys per store read, when the cache cannot serve the list.
/**
 * An in-process component receives a page as one message. If its list has a limit, a page therefore also ends at this
 * size.
 */
const internalPageBytesMax = 64 << 20
const compactionIntervalMs = 300_000 // The default of upstream's --etcd-compaction-interval.
/** This leaves time to skip one silent member of the store. */
const compactionProbeTimeoutMs = 2_000

export interface ListPage {
  readonly entries: readonly CacheEntry[]
  readonly metadata: ListMeta
}

interface ListContext {
  readonly registry: Registry
  readonly call: ResourceCall
  readonly serializer: ResponseSerializer
  readonly selection: Selection
  readonly limit: number // 0 means no limit.
}

/** Collects the objects of a page until it is full. */
class PageBuilder {
  readonly entries: CacheEntry[] = []
  readonly #context: ListContext
  #bytes = 0

  constructor(listContext: ListContext) {
    this.#context = listContext
  }

  get isFull(): boolean {
    const { limit, call } = this.#context
    return limit > 0 && (this.entries.length === limit || (call.isInternal && this.#bytes >= internalPageBytesMax))
  }

  add(entry: CacheEntry): void {
    this.entries.push(entry)
    this.#bytes += unpackedLength(entry.rawBytes)
  }
}

/** The rest of a list, described by its first key and the number of remaining keys. */
interface Remainder {
  readonly next: string
  readonly remaining: number
}

export function* readPage(
  registry: Registry,
  call: ResourceCall,
  serializer: ResponseSerializer,
  options: ListOptions
): Flow<ListPage> {
  const { limit, version, match, continueToken } = options
  const listContext: ListContext = { registry, call, serializer, selection: selectionOf(call), limit }
  const { prefix } = listContext.selection
  checkReadable(registry, prefix)
  if (continueToken !== '') {
    const { revision, start } = parseContinueToken(continueToken, prefix)
    if (version !== '' && version !== '0')
      throw errors.badRequest('specifying resource version is not allowed when using continue')
    // A token without a revision continues at the latest revision. The server offers such a token in an `Expired`
    // error.
    return yield* revision > 0
      ? readPageAtRevision(listContext, revision, start, true)
      : readLatestPage(listContext, start)
  }
  const exact = match === 'Exact' || (match === '' && limit > 0 && version !== '' && version !== '0')
  if (exact) return yield* readPageAtRevision(listContext, parseRevision(version), prefix, false)
  if (version === '') return yield* readLatestPage(listContext, prefix)
  yield* awaitRevision(registry, version, call)
  return yield* readCachedPage(listContext, prefix)
}

/** As upstream, the store serves the list if the cache is too far behind. */
function* readLatestPage(listContext: ListContext, start: string): Flow<ListPage> {
  const missedRevision = yield* awaitLatest(listContext.registry, listContext.call)
  if (missedRevision !== undefined) return yield* readPageFromStore(listContext, missedRevision, start, false)
  return yield* readCachedPage(listContext, start)
}

function* readCachedPage(listContext: ListContext, start: string): Flow<ListPage> {
  const { cacher } = listContext.call
  yield* prepareForSelection(listContext)
  return readPageFromCache(listContext, start, cacher.frozenAt ?? cacher.revision)
}

/**
 * Throws if an object under the prefix cannot be decrypted, because omitting it from a list would imply that it was
 * deleted.
 */
export function checkReadable({ transformer }: Registry, prefix: string): void {
  const keys = transformer.unreadableUnder(prefix)
  if (keys.length > 0) throw transformer.listError(keys)
}

function* readPageAtRevision(
  listContext: ListContext,
  revision: number,
  start: string,
  isContinuation: boolean
): Flow<ListPage> {
  const { registry, call } = listContext
  const { cacher } = call
  yield* awaitRevision(registry, String(revision), call)
  if (yield* hasExpired(registry, revision, start))
    throw historyError(listContext, 'compacted', revision, isContinuation ? start : undefined)
  // If the kind has not changed since, the cacher and its indexes serve the list. It may change during the preparation.
  if (cacher.lastRevision <= revision) yield* prepareForSelection(listContext)
  if (cacher.lastRevision <= revision) return readPageFromCache(listContext, start, revision)
  if (revision < cacher.historyStartRevision)
    return yield* readPageFromStore(listContext, revision, start, isContinuation)
  const snapshotContext = { ...listContext, call: { ...call, cacher: cacher.asOf(revision) } }
  yield* prepareForSelection(snapshotContext)
  return readPageFromCache(snapshotContext, start, revision)
}

/**
 * Upstream's cache follows only the API server's periodic compaction (storage/cacher/compactor.go), which spares the
 * revisions of the last interval. So a younger revision outlives any compaction, such as one by `etcdctl compact`.
 */
function* hasExpired({ ctx, cache, store }: Registry, revision: number, key: string): Flow<boolean> {
  if (revision > cache.ages.revisionBefore(ctx.nowMs - compactionIntervalMs)) return false
  // A serializable read needs no quorum.
  const probe = yield* store.rawRange(
    { key, revision, keysOnly: true, serializable: true },
    ctx.nowMs + compactionProbeTimeoutMs
  )
  return !probe.ok && probe.error.code === 'compacted'
}

function* readPageFromStore(
  listContext: ListContext,
  revision: number,
  start: string,
  isContinuation: boolean
): Flow<ListPage> {
  const { registry, call, serializer, selection, limit } = listContext
  const { store } = registry
  const { cacher } = call
  const builder = new PageBuilder(listContext)
  const end = prefixEnd(selection.prefix)
  let rest: Remainder | undefined = { next: start, remaining: 0 }
  // As upstream, the batch size doubles in each round, because a selector may skip nearly all objects.
  for (
    let batchSize = limit === 0 ? storePageMax : Math.min(storePageMax, limit);
    rest !== undefined;
    batchSize = Math.min(storePageMax, batchSize * 2)
  ) {
    if (builder.isFull) break
    const startMs = registry.ctx.nowMs
    const page: Outcome<StoreRangeResponse> = yield* store.range(
      { key: rest.next, end, revision, limit: batchSize },
      call.deadlineMs
    )
    registry.metrics.recordStoreRequest('list', call.resource, registry.ctx.nowMs - startMs)
    if (!page.ok) throw historyError(listContext, page.error.code, revision, isContinuation ? start : undefined)
    let consumed = 0
    let last = ''
    for (const { key, value, modRevision } of page.value.kvs) {
      if (builder.isFull) break
      consumed++
      last = key
      const entry = cacher.entryOf({ key, value, modRevision })
      if (entry === undefined) continue
      yield* convertEntries(registry, call.resource, [entry])
      if (isSelected(selection, serializer, entry)) builder.add(entry)
    }
    const remaining: number = page.value.count - consumed
    rest = consumed > 0 && remaining > 0 ? { next: `${last}\0`, remaining } : undefined
  }
  return buildPage(listContext, builder.entries, revision, rest)
}

/** Converts the cached objects and reads their labels and fields, because selectors apply to the requested version. */
function* prepareForSelection({ registry, call, selection, serializer }: ListContext): Flow<void> {
  yield* convertCachedEntries(registry, call.resource, call.cacher, selection.prefix)
  yield* preloadSelectorValues(call.cacher, selection, serializer)
}

function historyError({ call, selection }: ListContext, code: string, revision: number, start: string | undefined) {
  if (code === 'future revision') return errors.tooLargeResourceVersion(revision, call.cacher.revision)
  if (code !== 'compacted') return errors.timeout(`the store does not respond: ${code}`)
  return start === undefined
    ? errors.listTooOld()
    : errors.continueTooOld(encodeContinueToken({ revision: -1, start }, selection.prefix))
}

function readPageFromCache(listContext: ListContext, start: string, revision: number): ListPage {
  const { call, serializer, selection } = listContext
  const builder = new PageBuilder(listContext)
  let next: string | undefined
  visitSelected(call.cacher, selection, serializer, start, entry => {
    if (builder.isFull) {
      next = entry.key
      return false
    }
    builder.add(entry)
    return undefined
  })
  if (next === undefined) return buildPage(listContext, builder.entries, revision, undefined)
  return buildPage(listContext, builder.entries, revision, {
    next,
    remaining: canCountRemaining(selection) ? call.cacher.count(selection.prefix, next) : 0
  })
}

/** With a selector, the number of remaining objects that match is unknown. */
const canCountRemaining = ({ labels, fields }: Selection): boolean => labels === undefined && fields === undefined

function buildPage(
  { selection }: ListContext,
  entries: readonly CacheEntry[],
  revision: number,
  rest: Remainder | undefined
): ListPage {
  const metadata: ListMeta = { resourceVersion: String(revision) }
  if (rest !== undefined) {
    metadata.continue = encodeContinueToken({ revision, start: rest.next }, selection.prefix)
    if (canCountRemaining(selection)) metadata.remainingItemCount = rest.remaining
  }
  return { entries, metadata }
}
