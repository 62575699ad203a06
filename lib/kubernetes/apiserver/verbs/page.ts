// Reads one page of a list at a single revision. It uses the watch cache if that has the right state, and otherwise the
// store's history.
//
// A list at a revision returns exactly the objects of that revision, or is rejected as expired. Each page continues
// where the previous one ended, at the same revision.

import type { Flow, Outcome } from '../../../runtime/actor/index.js'
import { unpackedBytes } from '../../../runtime/std/index.js'
import type { StoreRangeAnswer } from '../../../store/storage/index.js'
import { errors, type ListMeta } from '../../object/index.js'
import type { Call } from '../request/call.js'
import { prepare, prepareCacher } from '../request/conversion.js'
import type { Presentation } from '../request/presentation.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import { prefixEnd } from '../storage/watch-cache/watch-cache.js'
import { continueToken, parseContinue } from './continuation.js'
import type { ListOptions } from './list-options.js'
import type { Registry } from './registry.js'
import { awaitRevision, parseRevision } from './revision.js'
import { isListed, readSelectables, type Selection, selectionOf, visitSelected } from './selection.js'

const storePageMax = 1000 // The maximum number of keys per store read, when the cache cannot serve the list.
/** An in-process component receives a page as one message, so its pages end at this size even if the limit has not been reached. */
const insidePageBytes = 64 << 20

export interface Page {
  readonly entries: readonly Entry[]
  readonly metadata: ListMeta
}

interface Reading {
  readonly registry: Registry
  readonly call: Call
  readonly shown: Presentation
  readonly selection: Selection
  readonly limit: number // 0 means no limit.
}

/** Collects the objects of a page until it is full. */
class Filling {
  readonly entries: Entry[] = []
  readonly #reading: Reading
  #bytes = 0

  constructor(reading: Reading) {
    this.#reading = reading
  }

  get isFull(): boolean {
    const { limit, call } = this.#reading
    return limit > 0 && (this.entries.length === limit || (call.inside && this.#bytes >= insidePageBytes))
  }

  add(entry: Entry): void {
    this.entries.push(entry)
    this.#bytes += unpackedBytes(entry.kept)
  }
}

/** The rest of a list, described by its first key and the number of remaining keys. */
interface Rest {
  readonly next: string
  readonly remaining: number
}

export function* readPage(registry: Registry, call: Call, shown: Presentation, options: ListOptions): Flow<Page> {
  const { limit, version, match, continued } = options
  const reading: Reading = { registry, call, shown, selection: selectionOf(call), limit }
  const { prefix } = reading.selection
  checkReadable(registry, prefix)
  if (continued !== '') {
    const { revision, start } = parseContinue(continued, prefix)
    if (version !== '' && version !== '0') throw errors.badRequest('specifying resource version is not allowed when using continue')
    // A token without a revision continues at the latest revision. The server offers such a token in an `Expired` error.
    if (revision > 0) return yield* pageAt(reading, revision, start, true)
    yield* awaitRevision(registry, '', call.deadlineMs)
    yield* prepareAll(reading)
    return fromCache(reading, start, registry.cache.revision)
  }
  const exact = match === 'Exact' || (match === '' && limit > 0 && version !== '' && version !== '0')
  if (exact) return yield* pageAt(reading, parseRevision(version), prefix, false)
  yield* awaitRevision(registry, version, call.deadlineMs)
  yield* prepareAll(reading)
  return fromCache(reading, prefix, call.cacher.frozenAt ?? registry.cache.revision)
}

/** Throws if an object under the prefix cannot be decrypted, because omitting it from a list would imply that it was deleted. */
export function checkReadable({ transformer }: Registry, prefix: string): void {
  const keys = transformer.unreadableUnder(prefix)
  if (keys.length > 0) throw transformer.listError(keys)
}

function* pageAt(reading: Reading, revision: number, start: string, continued: boolean): Flow<Page> {
  const { registry, call, shown, selection, limit } = reading
  const { cache, store } = registry
  const { cacher } = call
  if (revision <= cache.revision && revision >= cacher.lastRevision) {
    // A token must expire when the store is compacted, even if the cache could still serve it, so that clients see the expiry.
    const known = continued ? yield* store.range({ key: start, revision, limit: 1 }, call.deadlineMs) : undefined
    if (known?.ok === false) throw historyError(reading, known.error.code, revision, start)
    yield* prepareAll(reading)
    // The cache may have advanced while we waited. In that case, read from the store.
    if (cacher.lastRevision <= revision) return fromCache(reading, start, revision)
  }
  const filling = new Filling(reading)
  const end = prefixEnd(selection.prefix)
  let rest: Rest | undefined = { next: start, remaining: 0 }
  // As upstream, the batch size doubles in each round, because a selector may skip nearly all objects.
  for (
    let wanted = limit === 0 ? storePageMax : Math.min(storePageMax, limit);
    rest !== undefined;
    wanted = Math.min(storePageMax, wanted * 2)
  ) {
    if (filling.isFull) break
    const startMs = registry.ctx.nowMs
    const page: Outcome<StoreRangeAnswer> = yield* store.range({ key: rest.next, end, revision, limit: wanted }, call.deadlineMs)
    registry.metrics.stored('list', call.resource, registry.ctx.nowMs - startMs)
    if (!page.ok) throw historyError(reading, page.error.code, revision, continued ? start : undefined)
    let taken = 0
    let last = ''
    for (const { key, value, modRevision } of page.value.kvs) {
      if (filling.isFull) break
      taken++
      last = key
      const entry = cacher.entryOf({ key, value, modRevision })
      if (entry === undefined) continue
      yield* prepare(registry, call.resource, [entry])
      if (isListed(selection, shown, entry)) filling.add(entry)
    }
    const remaining: number = page.value.count - taken
    rest = taken > 0 && remaining > 0 ? { next: `${last}\0`, remaining } : undefined
  }
  return pageOf(reading, filling.entries, revision, rest)
}

/** Converts the cached objects and reads their labels and fields, because selectors apply to the requested version. */
function* prepareAll({ registry, call, selection, shown }: Reading): Flow<void> {
  yield* prepareCacher(registry, call.resource, call.cacher, selection.prefix)
  yield* readSelectables(call.cacher, selection, shown)
}

function historyError({ registry, selection }: Reading, code: string, revision: number, start: string | undefined) {
  if (code === 'future revision') return errors.tooLargeResourceVersion(revision, registry.cache.revision)
  if (code !== 'compacted') return errors.timeout(`the store does not answer: ${code}`)
  return start === undefined ? errors.listTooOld() : errors.continueTooOld(continueToken({ revision: -1, start }, selection.prefix))
}

function fromCache(reading: Reading, start: string, revision: number): Page {
  const { call, shown, selection } = reading
  const filling = new Filling(reading)
  let next: string | undefined
  visitSelected(call.cacher, selection, shown, start, entry => {
    if (filling.isFull) {
      next = entry.key
      return false
    }
    filling.add(entry)
    return undefined
  })
  if (next === undefined) return pageOf(reading, filling.entries, revision, undefined)
  return pageOf(reading, filling.entries, revision, {
    next,
    remaining: isCounted(selection) ? call.cacher.count(selection.prefix, next) : 0
  })
}

/** With a selector, the number of remaining objects that match is unknown. */
const isCounted = ({ labels, fields }: Selection): boolean => labels === undefined && fields === undefined

function pageOf({ selection }: Reading, entries: readonly Entry[], revision: number, rest: Rest | undefined): Page {
  const metadata: ListMeta = { resourceVersion: String(revision) }
  if (rest !== undefined) {
    metadata.continue = continueToken({ revision, start: rest.next }, selection.prefix)
    if (isCounted(selection)) metadata.remainingItemCount = rest.remaining
  }
  return { entries, metadata }
}
