// Keeps the watch cache in sync with the store, and notifies callers that wait for the cache to reach a revision.
//
// No event is lost or repeated when the watch stream ends, its member dies or the network is partitioned. The stream is
// reopened on another member, after the last applied revision. If that revision has been compacted, the cache is
// reloaded and its watchers are notified. If the store has been restored from a backup, the watchers are notified and
// the cache stops serving.
//
// At startup the cache is loaded at a slightly older revision and catches up through the watch. This gives it the event
// history for clients that resume a watch from another apiserver, or from this server's previous incarnation.

import { type Failure, type Flow, type Later, open, refuse, sleep } from '../../../../runtime/actor/index.js'
import { addTo } from '../../../../runtime/std/index.js'
import { restoredText } from '../../../../store/storage/index.js'
import type { Reached } from '../../context/context.js'
import { registryRoot } from '../../resources/catalogue.js'
import type { StoreClient } from '../store-client.js'
import { type CacheEvent, type Cacher, type Kept, prefixEnd, type WatchCache } from './watch-cache.js'

const historyRevisions = 1024 // The number of past revisions that are loaded at startup. Loading 4096 takes 200 ms longer.
const objects = { key: registryRoot, end: prefixEnd(registryRoot) }
const openTimeoutMs = 2_000
const idleMs = 500
/**
 * The watch covers all keys, not only API objects. The cache then sees every store revision, so a read can tell when it
 * has caught up.
 */
const everyKey = { key: '\0', end: '\0' }
const reopenDelayMs = 10
const loadTimeoutMs = 10_000 // The timeout applies to each page, because loading a full store takes much longer.
const watchWindow = 1024
/** How long a request waits for the cache to reach a revision, as upstream. */
export const freshTimeoutMs = 3_000
/** How long a consistent read waits for the store. This is etcd's own limit of 5 s plus two election timeouts. */
const storeTimeoutMs = 7_000
/** How long a consistent read waits for an external etcd. Like upstream, it waits through an election or a slow disk. */
const slowStoreTimeoutMs = 30_000

export const readTimeoutMsOf = ({ isWaitedFor }: StoreClient): number => (isWaitedFor ? slowStoreTimeoutMs : storeTimeoutMs)

export interface FeedEvents {
  readonly nowMs: number
  run(flow: Flow<void>): unknown
  answer(later: Later<Reached>, outcome: Reached | ReturnType<typeof refuse>): void
  log(event: string, fields?: Readonly<Record<string, unknown>>): void
  /** Called once per turn with all the events of that turn, in order. */
  changed(changes: ReadonlyMap<Cacher, readonly CacheEvent[]>): void
  /** Reports how many bytes the initial load has read so far. It is not called if the load has only one page. */
  loading?(bytes: number): void
  /** Called when the cache has been loaded. If `again` is true, events may have been missed, so open watches must end. */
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
  /** The revision that the cache must reach before it serves any request. */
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

  /** Reloads the cache, because objects that could not be decrypted may have become readable. */
  readAnew(): void {
    this.#isOutdated = true
  }

  /** Replies once the cache contains every write that was acknowledged before this call. */
  awaitFresh(later: Later<Reached>): void {
    this.#fresh.push(later)
  }

  /**
   * Call this after each batch of messages. All waiters from that batch, and those that arrived during the previous
   * read, share one read of the store's revision.
   */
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
    // The etcd storage actor normally detects a restore first, unless it has restarted in the meantime.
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

  /** Loads the cache at `history` revisions before the current one, if possible. Returns false if the load failed. */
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

  /** Each page is converted to its cached form before the next is read, so that the objects are not held in memory twice. */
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

  /** Watches the store, and returns when the cache must be reloaded, for example after a compaction. */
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
          source.close() // Reopen the watch on the leader, which reports changes first.
          break
        }
        if (batch.kind === 'idle') {
          this.#answerReached()
          // A partitioned member sends no events. We detect this when another member has reported a newer revision.
          const behind = this.#knownRevision > this.#cache.revision
          if (!behind && this.#store.current === store) continue
          if (behind) this.#store.leave(store)
          source.close()
          break
        } else {
          if (batch.kind === 'failed' && batch.error.code === 'compacted') return
          this.#store.leave(store, batch.kind === 'failed' ? batch.error.code : batch.kind)
          // Avoid a busy loop, because etcd may repeatedly open a watch and cancel it immediately.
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
