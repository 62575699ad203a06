// Feed: keeps the watch cache in step with the store, and tells who waits for a revision when the cache has it.
//
// Guarantee: a watch stream's end, its member's death or a cut costs no event and repeats none: the stream is opened again, at another
// member, after the last revision applied. If the store has compacted that away, the cache is loaded anew and its watchers are told.
// If the store has gone back to a backup, nobody is answered from the cache any more, and its watchers are told.
//
// At the start the cache is loaded as of some revisions ago and brought up to date by the watch, so that watches of clients that come
// from another apiserver, or from this one's previous life, find the history they need.

import { type Failure, type Flow, type Later, open, refuse, sleep } from '../../../../runtime/actor/index.js'
import { addTo } from '../../../../runtime/std/index.js'
import { restoredText } from '../../../../store/storage/index.js'
import type { Reached } from '../../context/context.js'
import { registryRoot } from '../../resources/catalogue.js'
import type { StoreClient } from '../store-client.js'
import { type CacheEvent, type Cacher, type Kept, prefixEnd, type WatchCache } from './watch-cache.js'

const historyRevisions = 1024 // Loaded at the start; 4096 cost 200 ms more.
const objects = { key: registryRoot, end: prefixEnd(registryRoot) }
const openTimeoutMs = 2_000
const idleMs = 500
/** Not only our own keys: so every revision of the store shows itself here, and a read knows when the cache has reached it. */
const everyKey = { key: '\0', end: '\0' }
const reopenDelayMs = 10
const loadTimeoutMs = 10_000 // For each page: a full store takes much longer.
const watchWindow = 1024
/** How long a request waits for the cache to reach a revision, as upstream. */
export const freshTimeoutMs = 3_000
/** How long a client's read of the newest state waits for the store: etcd's own limit, 5 s and two election timeouts. */
const storeTimeoutMs = 7_000
/** How long it waits for a real etcd, as upstream waits out an election or a slow disk. */
const slowStoreTimeoutMs = 30_000

export const readTimeoutMsOf = ({ isWaitedFor }: StoreClient): number => (isWaitedFor ? slowStoreTimeoutMs : storeTimeoutMs)

export interface FeedEvents {
  readonly nowMs: number
  run(flow: Flow<void>): unknown
  answer(later: Later<Reached>, outcome: Reached | ReturnType<typeof refuse>): void
  log(event: string, fields?: Readonly<Record<string, unknown>>): void
  /** Once for all that one turn brought, in order. */
  changed(changes: ReadonlyMap<Cacher, readonly CacheEvent[]>): void
  /** The first load has read that much, and goes on. A load of one page does not call this. */
  loading?(bytes: number): void
  /** The cache was filled. `again`: what it had seen is not told of what it missed, so watches end. */
  loaded(again: boolean): void
}

export class Feed {
  readonly #cache: WatchCache
  readonly #store: StoreClient
  readonly #events: FeedEvents
  #fresh: Later<Reached>[] = []
  #asking = false
  #waiting: { readonly revision: number; readonly later: Later<Reached>; readonly untilMs: number }[] = []
  #knownRevision = 0 // The latest revision that the store has reported.
  /** As of which revision the cache must be before anybody is answered. */
  #readyRevision = Number.POSITIVE_INFINITY
  #isOutdated = false

  constructor(cache: WatchCache, store: StoreClient, events: FeedEvents) {
    this.#cache = cache
    this.#store = store
    this.#events = events
  }

  get ready(): boolean {
    return this.#cache.revision >= this.#readyRevision && this.#store.restored === undefined
  }

  start(): void {
    this.#events.run(this.#follow())
  }

  /** What could not be read may be readable now: the cache is loaded anew. */
  readAnew(): void {
    this.#isOutdated = true
  }

  /** Answered when the cache holds everything that was acknowledged before now. */
  awaitFresh(later: Later<Reached>): void {
    this.#fresh.push(later)
  }

  /** To be called when a batch of messages is over: all who came with it, or while others were answered, share one question to the store. */
  settled(): void {
    if (this.#asking || this.#fresh.length === 0) return
    this.#asking = true
    this.#events.run(this.#ask())
  }

  awaitRevision(revision: number, later: Later<Reached>): void {
    if (this.ready && this.#cache.revision >= revision) return this.#events.answer(later, { revision: this.#cache.revision })
    if (this.#store.restored !== undefined) return this.#events.answer(later, refuse('restored', this.#store.restored.detail))
    this.#waiting.push({ revision, later, untilMs: this.#events.nowMs + readTimeoutMsOf(this.#store) })
  }

  *#ask(): Flow<void> {
    const asking = this.#fresh
    this.#fresh = []
    const known = this.#cache.revision
    const outcome = yield* this.#store.revision(this.#events.nowMs + readTimeoutMsOf(this.#store))
    this.#asking = false
    if (!outcome.ok) this.#notice(outcome.error)
    // The storage notices this first, unless it has started again meanwhile.
    else if (outcome.value.revision < known && this.#store.isWaitedFor)
      this.#notice(refuse('restored', restoredText(`its revision went back from ${known} to ${outcome.value.revision}`)))
    for (const later of asking) {
      if (outcome.ok) {
        this.#knownRevision = Math.max(this.#knownRevision, outcome.value.revision)
        this.awaitRevision(outcome.value.revision, later)
      } else this.#events.answer(later, refuse(outcome.error.code === 'restored' ? 'restored' : 'store', outcome.error.detail))
    }
  }

  #notice({ code, definite, detail }: Failure): void {
    if (code !== 'restored' || this.#store.restored !== undefined) return
    this.#store.restored = { code, definite, detail }
    this.#events.log('the store has gone back: nothing is served any more', { reason: detail })
    this.#events.loaded(true)
    for (const { later } of this.#waiting.splice(0)) this.#events.answer(later, refuse(code, detail))
  }

  *#follow(): Flow<void> {
    for (;;) {
      const history = this.#cache.revision === 0 ? historyRevisions : 0
      while (this.#store.restored === undefined && !(yield* this.#load(history))) yield* sleep('real', reopenDelayMs)
      yield* this.#watch()
      if (this.#store.restored !== undefined) return
      const why = this.#isOutdated ? 'objects are decrypted in another way' : 'the store compacted what it had not seen'
      this.#events.log(`watch cache is loaded anew: ${why}`)
      this.#isOutdated = false
    }
  }

  /** True: the cache is as of the revision it says. */
  *#load(history: number): Flow<boolean> {
    const current = yield* this.#store.revision(this.#events.nowMs + loadTimeoutMs)
    if (!current.ok) {
      this.#notice(current.error)
      return false
    }
    let at = Math.max(1, current.value.revision - history)
    let state = yield* this.#read(at)
    if (state === 'compacted') {
      at = current.value.revision
      state = yield* this.#read(at)
    }
    if (typeof state === 'string') return false
    const first = this.#cache.revision === 0
    this.#cache.reset(state, at)
    this.#readyRevision = current.value.revision
    this.#events.loaded(!first)
    this.#answerReached()
    return true
  }

  /** Each page gets the form in which it is kept before the next is read, so the objects are not in memory twice. */
  *#read(revision: number): Flow<readonly Kept[] | 'compacted' | 'failed'> {
    const state: Kept[] = []
    let bytes = 0
    const end = yield* this.#store.pages(objects, revision, loadTimeoutMs, page => {
      if (bytes > 0 && this.#cache.revision === 0) this.#events.loading?.(bytes)
      for (const kv of page) {
        state.push(this.#cache.kept(kv))
        bytes += kv.value.length
      }
    })
    return end === 'done' ? state : end
  }

  /** Until the history it would need is gone. */
  *#watch(): Flow<void> {
    while (this.#store.restored === undefined) {
      const store = this.#store.current
      const startRevision = this.#cache.revision + 1
      const opened = yield* open(store, openTimeoutMs, 'watch', { ...everyKey, startRevision, packed: true }, watchWindow)
      if (!opened.ok) {
        if (opened.error.code === 'compacted') return
        this.#notice(opened.error)
        this.#store.leave(store, opened.error.code)
        yield* sleep('real', reopenDelayMs)
        continue
      }
      const source = opened.value
      for (;;) {
        const batch = yield* source.next(idleMs)
        if (this.#isOutdated || this.#store.restored !== undefined) return source.close()
        if (batch.kind === 'items') {
          this.#apply(yield* this.#store.batches(batch.items))
          if (this.#store.current === store) continue
          source.close() // Who leads tells a change first.
          break
        }
        if (batch.kind === 'idle') {
          this.#answerReached()
          // A member that is cut off goes on saying nothing: what others know of shows that it does.
          const behind = this.#knownRevision > this.#cache.revision
          if (!behind && this.#store.current === store) continue
          if (behind) this.#store.leave(store)
          source.close()
          break
        } else {
          if (batch.kind === 'failed' && batch.error.code === 'compacted') return
          this.#store.leave(store, batch.kind === 'failed' ? batch.error.code : batch.kind)
          // An etcd may open a watch and cancel it at once, again and again.
          if (this.#store.isWaitedFor) yield* sleep('real', reopenDelayMs)
          break
        }
      }
    }
  }

  #apply(batches: readonly Parameters<WatchCache['apply']>[0][]): void {
    const changes = new Map<Cacher, CacheEvent[]>()
    for (const batch of batches) {
      this.#cache.apply(batch, (cacher, event) => {
        addTo(changes, cacher, event)
      })
    }
    if (changes.size > 0) this.#events.changed(changes)
    this.#answerReached()
  }

  #answerReached(): void {
    if (!this.ready || this.#waiting.length === 0) return
    const { revision } = this.#cache
    const { nowMs } = this.#events
    const waiting = this.#waiting
    this.#waiting = waiting.filter(one => one.revision > revision && one.untilMs > nowMs)
    for (const one of waiting) if (one.revision <= revision) this.#events.answer(one.later, { revision })
  }
}
