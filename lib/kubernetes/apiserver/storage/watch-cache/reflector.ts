// Keeps the watch cache in sync with the store, and notifies callers that wait for the cache to reach a revision.
//
// No event is lost or repeated when the watch stream ends, its member dies or the network is partitioned. The stream is
// reopened on another member, after the last applied revision. If that revision has been compacted, the cache is
// reloaded and its watchers are notified.
//
// As upstream, the cache keeps what a restore has removed from the store, and its watch waits silently for revisions
// that the store has not reached again.
//
// As upstream, the cache has no events from before it was loaded, so a watch from an earlier revision expires. If the
// store does not respond for half a minute, all watches end, and the cache is loaded again once the store is back.

import { type DeferredReply, type Flow, reject, sleep } from '../../../../runtime/actor/index.js'
import type { CacheRevision } from '../../context/actor-protocol.js'
import { registryRoot } from '../../resources/catalogue.js'
import type { StoreClient } from '../store-client.js'
import { LastEvent } from './last-event.js'
import { type CachedObject, type CacheEvent, type Cacher, prefixEnd, type WatchCache } from './watch-cache.js'

const registryRange = { key: registryRoot, end: prefixEnd(registryRoot) }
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
/**
 * How long one attempt to learn the store's revision takes at most. A consistent read repeats it until its own
 * deadline.
 */
export const revisionTimeoutMs = 30_000
/**
 * The store is probed after this long without a change. That is rare in a healthy cluster, where Leases are renewed
 * more often.
 */
const silenceMs = 3_000
const probeTimeoutMs = 5_000
/**
 * kube-apiserver 1.34 ends its watches 34 s after etcd has lost its quorum. Probes are counted, so that a pause of this
 * thread is no outage.
 */
const failedProbesMax = 6

export interface ReflectorCallbacks {
  readonly nowMs: number
  run(flow: Flow<void>): unknown
  answer(deferredReply: DeferredReply<CacheRevision>, outcome: CacheRevision | ReturnType<typeof reject>): void
  log(event: string, fields?: Readonly<Record<string, unknown>>): void
  /** Called once per turn with all the events of that turn, in order. */
  onChanged(changes: ReadonlyMap<Cacher, readonly CacheEvent[]>): void
  /** Reports how many bytes the initial load has read so far. It is not called if the load has only one page. */
  onLoadProgress?(bytes: number): void
  /** Called when the cache has been loaded. After a reload, events may have been missed, so open watches must end. */
  onLoaded(isReload: boolean): void
  /**
   * Called when the store has not responded for a long time. Open watches must end, so that clients can try another
   * server.
   */
  onStoreLost(): void
}

export class CacheReflector {
  readonly #cache: WatchCache
  readonly #store: StoreClient
  readonly #callbacks: ReflectorCallbacks
  #freshnessWaiters: DeferredReply<CacheRevision>[] = []
  /** The key prefix of the resource for which the first of those waiters reads. */
  #freshnessPrefix = ''
  #isReadingRevision = false
  #revisionWaiters: {
    readonly revision: number
    readonly deferredReply: DeferredReply<CacheRevision>
    readonly untilMs: number
  }[] = []
  #knownRevision = 0 // The latest revision that the store has reported.
  #needsReload = false
  readonly #lastEvent = new LastEvent()

  constructor(cache: WatchCache, store: StoreClient, callbacks: ReflectorCallbacks) {
    this.#cache = cache
    this.#store = store
    this.#callbacks = callbacks
  }

  get ready(): boolean {
    return this.#cache.revision > 0
  }

  start(): void {
    this.#callbacks.run(this.#listAndWatch())
    this.#callbacks.run(this.#monitorStore())
  }

  /** Reloads the cache, because objects that could not be decrypted may have become readable. */
  requestReload(): void {
    this.#needsReload = true
  }

  /** Replies once the cache contains every write that was acknowledged before this call. */
  awaitFresh(deferredReply: DeferredReply<CacheRevision>, prefix = ''): void {
    if (this.#freshnessWaiters.length === 0) this.#freshnessPrefix = prefix
    this.#freshnessWaiters.push(deferredReply)
  }

  /**
   * Call this after each batch of messages. All waiters from that batch, and those that arrived during the previous
   * read, share one read of the store's revision. If reads take turns among several members, a batch does not wait for
   * the previous read, or one slow member would delay them all.
   */
  endBatch(): void {
    if (this.#isReadingRevision || this.#freshnessWaiters.length === 0) return
    this.#isReadingRevision = !this.#store.hasSeveralMembers
    this.#callbacks.run(this.#readStoreRevision())
  }

  awaitRevision(revision: number, deferredReply: DeferredReply<CacheRevision>): void {
    if (this.ready && this.#cache.revision >= revision)
      return this.#callbacks.answer(deferredReply, { revision: this.#cache.revision })
    this.#revisionWaiters.push({ revision, deferredReply, untilMs: this.#callbacks.nowMs + revisionTimeoutMs })
  }

  *#readStoreRevision(): Flow<void> {
    const waiters = this.#freshnessWaiters
    this.#freshnessWaiters = []
    const cachedRevision = this.#cache.revision
    const deadlineMs = this.#callbacks.nowMs + revisionTimeoutMs
    const outcome = yield* this.#store.revision(deadlineMs, this.#freshnessPrefix)
    this.#isReadingRevision = false
    if (outcome.ok) {
      if (outcome.value.revision < cachedRevision) this.#markDiverged()
      this.#knownRevision = Math.max(this.#knownRevision, outcome.value.revision)
      for (const deferredReply of waiters) this.awaitRevision(outcome.value.revision, deferredReply)
      return
    }
    const code = this.#callbacks.nowMs < deadlineMs ? 'store' : 'timeout'
    const rejection = reject(code, outcome.error.detail)
    for (const deferredReply of waiters) this.#callbacks.answer(deferredReply, rejection)
  }

  *#checkLastEvent(): Flow<void> {
    const deadlineMs = this.#callbacks.nowMs + probeTimeoutMs
    if (yield* this.#lastEvent.isUndoneIn(this.#store, deadlineMs)) this.#markDiverged()
  }

  #markDiverged(): void {
    if (!this.#cache.hasDiverged) this.#callbacks.log('the store has lost revisions that the watch cache has')
    this.#cache.hasDiverged = true
  }

  *#monitorStore(): Flow<void> {
    for (;;) {
      const { revision } = this.#cache
      this.#cache.ages.observe(revision, this.#callbacks.nowMs)
      yield* sleep('monotonic', silenceMs)
      if (!this.ready || this.#cache.staleSinceMs !== undefined || !(yield* this.#isStoreLost(revision))) continue
      this.#callbacks.log('the store does not respond: all watches end')
      this.#cache.staleSinceMs = this.#callbacks.nowMs
      this.#callbacks.onStoreLost()
    }
  }

  /** Probes the store until it responds, or until the cache has moved past `revision`. */
  *#isStoreLost(revision: number): Flow<boolean> {
    for (let failed = 0; this.#cache.revision === revision; failed++) {
      if (failed === failedProbesMax) return true
      const deadlineMs = this.#callbacks.nowMs + probeTimeoutMs
      const outcome = yield* this.#store.revision(deadlineMs)
      if (outcome.ok) this.#knownRevision = Math.max(this.#knownRevision, outcome.value.revision)
      if (outcome.ok && outcome.value.revision < revision) this.#markDiverged()
      // A failure before the deadline is a response too.
      if (outcome.ok || this.#callbacks.nowMs < deadlineMs) break
    }
    return false
  }

  /** Returns why the cache must be loaded again, or undefined if its watch can continue. */
  get #reloadReason(): string | undefined {
    if (this.#cache.staleSinceMs !== undefined) return 'the store did not respond'
    return this.#needsReload ? 'objects are decrypted in another way' : undefined
  }

  *#listAndWatch(): Flow<void> {
    for (;;) {
      while (!(yield* this.#load())) yield* sleep('monotonic', reopenDelayMs)
      yield* this.#watch()
      this.#callbacks.log(
        `watch cache is loaded anew: ${this.#reloadReason ?? 'the store compacted what it had not seen'}`
      )
      this.#needsReload = false
    }
  }

  /** Returns false if the load failed. */
  *#load(): Flow<boolean> {
    const current = yield* this.#store.revision(this.#callbacks.nowMs + loadTimeoutMs)
    if (!current.ok) return false
    const { revision } = current.value
    const state = yield* this.#read(revision)
    if (typeof state === 'string') return false
    const isReload = this.#cache.revision > 0
    this.#cache.reset(state, revision)
    this.#lastEvent.clear()
    this.#knownRevision = revision
    this.#callbacks.onLoaded(isReload)
    this.#wakeWaiters()
    return true
  }

  /**
   * Each page is converted to its cached form before the next is read, so that the objects are not held in memory
   * twice.
   */
  *#read(revision: number): Flow<readonly CachedObject[] | 'compacted' | 'failed'> {
    const state: CachedObject[] = []
    let bytes = 0
    const end = yield* this.#store.readPages(registryRange, revision, loadTimeoutMs, page => {
      if (bytes > 0 && this.#cache.revision === 0) this.#callbacks.onLoadProgress?.(bytes)
      for (const kv of page) {
        state.push(this.#cache.toCachedObject(kv))
        bytes += kv.value.length
      }
    })
    return end === 'done' ? state : end
  }

  /** Watches the store, and returns when the cache must be reloaded, for example after a compaction. */
  *#watch(): Flow<void> {
    let failedOpens = 0
    while (this.#reloadReason === undefined) {
      const store = this.#store.current
      const startRevision = this.#cache.revision + 1
      const request = { ...everyKey, startRevision, packed: true } as const
      const opened = yield* this.#store.connectionTo(store).open(openTimeoutMs, 'watch', request, watchWindow)
      if (!opened.ok) {
        if (opened.error.code === 'compacted') return
        failedOpens++
        this.#store.failOver(store)
        yield* sleep('monotonic', reopenDelayMs)
        continue
      }
      // A restore stops all members.
      if (failedOpens >= this.#store.memberCount) yield* this.#checkLastEvent()
      failedOpens = 0
      const source = opened.value
      for (;;) {
        const batch = yield* source.next(idleMs)
        if (this.#reloadReason !== undefined) return source.close()
        if (batch.kind === 'items') {
          this.#lastEvent.observe(batch.items)
          this.#apply(yield* this.#store.decryptBatches(batch.items))
          if (this.#store.current === store) continue
          // A request to this member has timed out, so the watch moves to the next one.
          source.close()
          break
        }
        if (batch.kind === 'idle') {
          this.#wakeWaiters()
          // A partitioned member sends no events. We detect this when another member has reported a newer revision.
          const behind = this.#knownRevision > this.#cache.revision
          if (!behind && this.#store.current === store) continue
          if (behind) this.#store.failOver(store)
          source.close()
          break
        } else {
          source.close()
          if (batch.kind === 'failed' && batch.error.code === 'compacted') return
          this.#store.failOver(store)
          // Avoid a busy loop, because etcd may repeatedly open a watch and cancel it immediately.
          if (this.#store.hasSingleEndpoint) yield* sleep('monotonic', reopenDelayMs)
          break
        }
      }
    }
  }

  #apply(batches: readonly Parameters<WatchCache['apply']>[0][]): void {
    const changes = new Map<Cacher, CacheEvent[]>()
    for (const batch of batches) {
      this.#cache.apply(batch, this.#callbacks.nowMs, (cacher, event) => {
        changes.getOrInsert(cacher, []).push(event)
      })
    }
    if (changes.size > 0) this.#callbacks.onChanged(changes)
    this.#wakeWaiters()
  }

  #wakeWaiters(): void {
    if (!this.ready || this.#revisionWaiters.length === 0) return
    const { revision } = this.#cache
    const { nowMs } = this.#callbacks
    const waiting = this.#revisionWaiters
    this.#revisionWaiters = waiting.filter(waiter => waiter.revision > revision && waiter.untilMs > nowMs)
    for (const waiter of waiting)
      if (waiter.revision <= revision) this.#callbacks.answer(waiter.deferredReply, { revision })
  }
}
