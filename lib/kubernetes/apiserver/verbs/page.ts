// Page: the objects of one list, as of one revision: from the cache where it has that state, else from the store's history.
//
// Guarantee: what is listed as of a revision is what there was at that revision, or is refused as expired. A page of a list goes on
// where the one before ended, as of the same revision.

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

const storePageMax = 1000 // Keys read at once where the cache cannot answer.
/** A component gets a page as one message. So its pages end at this size, also before their limit. */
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
  readonly limit: number // 0: none.
}

/** The objects of a page while they are collected. */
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

/** What is left: the key that comes next, and how many keys there are from it on. */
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
    // A token without a revision goes on with what there is now: what `Expired` offered.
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

/** Throws if an object under that prefix cannot be decrypted: a list without it would say that it is gone. */
export function checkReadable({ transformer }: Registry, prefix: string): void {
  const keys = transformer.unreadableUnder(prefix)
  if (keys.length > 0) throw transformer.listError(keys)
}

function* pageAt(reading: Reading, revision: number, start: string, continued: boolean): Flow<Page> {
  const { registry, call, shown, selection, limit } = reading
  const { cache, store } = registry
  const { cacher } = call
  if (revision <= cache.revision && revision >= cacher.lastRevision) {
    // A token expires with the store's history, even where the cache could still tell: clients are to find out.
    const known = continued ? yield* store.range({ key: start, revision, limit: 1 }, call.deadlineMs) : undefined
    if (known?.ok === false) throw historyError(reading, known.error.code, revision, start)
    yield* prepareAll(reading)
    // Meanwhile the cache may have gone on: then the store tells.
    if (cacher.lastRevision <= revision) return fromCache(reading, start, revision)
  }
  const filling = new Filling(reading)
  const end = prefixEnd(selection.prefix)
  let rest: Rest | undefined = { next: start, remaining: 0 }
  // Doubled with each round, as upstream: a selector may pass over nearly all.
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

/** Selectors look at objects as they are shown. */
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

/** With a selector nobody knows how many of the rest are selected. */
const isCounted = ({ labels, fields }: Selection): boolean => labels === undefined && fields === undefined

function pageOf({ selection }: Reading, entries: readonly Entry[], revision: number, rest: Rest | undefined): Page {
  const metadata: ListMeta = { resourceVersion: String(revision) }
  if (rest !== undefined) {
    metadata.continue = continueToken({ revision, start: rest.next }, selection.prefix)
    if (isCounted(selection)) metadata.remainingItemCount = rest.remaining
  }
  return { entries, metadata }
}
