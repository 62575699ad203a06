// Keeps the watch cache in sync with the store. It loads the cache, and runs a `ShardWatch` for each shard. If the
// store has compacted what one of them has not seen, the cache is reloaded and its watchers are notified.
//
// As upstream, the cache keeps what a restore has removed from the store, and its watch waits silently for revisions
// that the store has not reached again.
//
// As upstream, the cache has no events from before it was loaded, so a watch from an earlier revision expires. If the
// store does not respond for half a minute, all watches end, and the cache is loaded again once the store is back.

import { type DeferredReply, type Flow, type FlowHandle, reject, sleep } from '../../../../runtime/actor/index.js'
import type { StoreWatchBatch } from '../../../../store/storage/index.js'
import type { CacheRevision, ServerContext } from '../../context/actor-protocol.js'
import { registryRoot } from '../../resources/catalogue.js'
import type { StoreClient } from '../store-client.js'
import { LastEvent } from './last-event.js'
import { RevisionWaiters } from './revision-waiters.js'
import { reopenDelayMs, ShardWatch } from './shard-watch.js'
import {
  type CachedObject,
  type CacheEvent,
  type Cacher,
  prefixEnd,
  type Shard,
  type WatchCache
} from './watch-cache.js'

const registryRange = { key: registryRoot, end: prefixEnd(registryRoot) }
const loadTimeoutMs = 10_000 // The timeout applies to each page, because loading a full store takes much longer.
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

/** A request for the store's revision, which then may wait for the cache. */
interface RevisionRequest {
  readonly reply: DeferredReply<CacheRevision>
  readonly prefix: string | undefined
  readonly awaitsCache: boolean
}

export class CacheReflector {
  readonly waiters: RevisionWaiters
  readonly #ctx: ServerContext
  readonly #cache: WatchCache
  readonly #store: StoreClient
  readonly #callbacks: ReflectorCallbacks
  readonly #watches: readonly ShardWatch[]
  /** The load and the watches that follow it. */
  readonly #flows: FlowHandle[] = []
  readonly #requests: RevisionRequest[] = []
  #isReadingRevision = false
  #reportedRevision = 0 // The latest revision that a read of the store has returned.
  readonly #lastEvent = new LastEvent()

  constructor(ctx: ServerContext, cache: WatchCache, store: StoreClient, callbacks: ReflectorCallbacks) {
    this.waiters = new RevisionWaiters(ctx, cache)
    this.#ctx = ctx
    this.#cache = cache
    this.#store = store
    this.#callbacks = callbacks
    this.#watches = cache.shards.map(
      shard =>
        new ShardWatch(cache, shard, store, {
          isBehind: () => shard.revision < Math.max(this.#reportedRevision, cache.newestRevision),
          apply: batches => this.#apply(shard, batches),
          onRecovered: () => this.#checkLastEvent()
        })
    )
  }

  get ready(): boolean {
    return this.#cache.revision > 0
  }

  start(): void {
    this.#flows.push(this.#ctx.run(this.#loadAndWatch()))
    this.#ctx.run(this.#monitorStore())
  }

  /** Reloads the cache, because objects that could not be decrypted may have become readable. */
  requestReload(): void {
    if (this.#flows.length > 0) this.#reload('objects are decrypted in another way')
  }

  /** Replies with a revision that includes every write that was acknowledged before this call. */
  readRevision(request: RevisionRequest): void {
    this.#requests.push(request)
  }

  /**
   * Call this after each batch of messages. All requests from that batch, and those that arrived during the previous
   * read, share one read of the store's revision. If reads take turns among several members, a batch does not wait for
   * the previous read, or one slow member would delay them all.
   */
  endBatch(): void {
    if (this.#isReadingRevision || this.#requests.length === 0) return
    this.#isReadingRevision = !this.#store.hasSeveralMembers
    this.#ctx.run(this.#readStoreRevision())
  }

  *#readStoreRevision(): Flow<void> {
    const requests = this.#requests.splice(0)
    const cachedRevision = this.#cache.newestRevision
    const deadlineMs = this.#ctx.nowMs + revisionTimeoutMs
    const outcome = yield* this.#store.revision(deadlineMs, requests[0]?.prefix)
    this.#isReadingRevision = false
    if (outcome.ok) {
      const { revision } = outcome.value
      this.#observeRevision(revision, cachedRevision)
      for (const { reply, prefix, awaitsCache } of requests) {
        if (awaitsCache) this.waiters.add({ revision, prefix }, reply)
        else this.#ctx.reply(reply, { revision })
      }
      return
    }
    const code = this.#ctx.nowMs < deadlineMs ? 'store' : 'timeout'
    const rejection = reject(code, outcome.error.detail)
    for (const { reply } of requests) this.#ctx.reply(reply, rejection)
  }

  /** `cachedRevision` is from before the read. */
  #observeRevision(revision: number, cachedRevision: number): void {
    if (revision < cachedRevision) this.#markDiverged()
    this.#reportedRevision = Math.max(this.#reportedRevision, revision)
  }

  *#checkLastEvent(): Flow<void> {
    const deadlineMs = this.#ctx.nowMs + probeTimeoutMs
    if (yield* this.#lastEvent.isUndoneIn(this.#store, deadlineMs)) this.#markDiverged()
  }

  #markDiverged(): void {
    if (!this.#cache.hasDiverged) this.#ctx.log('the store has lost revisions that the watch cache has')
    this.#cache.hasDiverged = true
  }

  *#monitorStore(): Flow<void> {
    for (;;) {
      const revision = this.#cache.newestRevision
      this.waiters.wake()
      this.#cache.ages.observe(revision, this.#ctx.nowMs)
      yield* sleep('monotonic', silenceMs)
      if (!this.ready || this.#cache.staleSinceMs !== undefined || !(yield* this.#isStoreLost(revision))) continue
      this.#ctx.log('the store does not respond: all watches end')
      this.#cache.staleSinceMs = this.#ctx.nowMs
      this.#callbacks.onStoreLost()
      this.#reload('the store did not respond')
    }
  }

  /** Probes the store until it responds, or until the cache has moved past `revision`. */
  *#isStoreLost(revision: number): Flow<boolean> {
    for (let failed = 0; this.#cache.newestRevision === revision; failed++) {
      if (failed === failedProbesMax) return true
      const deadlineMs = this.#ctx.nowMs + probeTimeoutMs
      const outcome = yield* this.#store.revision(deadlineMs)
      if (outcome.ok) this.#observeRevision(outcome.value.revision, revision)
      // A failure before the deadline is a response too.
      if (outcome.ok || this.#ctx.nowMs < deadlineMs) break
    }
    return false
  }

  #reload(reason: string): void {
    this.#ctx.log(`watch cache is loaded anew: ${reason}`)
    for (const flow of this.#flows.splice(0)) flow.cancel()
    this.#flows.push(this.#ctx.run(this.#loadAndWatch()))
  }

  *#loadAndWatch(): Flow<void> {
    while (!(yield* this.#load())) yield* sleep('monotonic', reopenDelayMs)
    for (const watch of this.#watches) this.#flows.push(this.#ctx.run(this.#watch(watch)))
  }

  *#watch(watch: ShardWatch): Flow<void> {
    yield* watch.run()
    this.#reload('the store compacted what it had not seen')
  }

  /** Returns false if the load failed. */
  *#load(): Flow<boolean> {
    const current = yield* this.#store.revision(this.#ctx.nowMs + loadTimeoutMs)
    if (!current.ok) return false
    const { revision } = current.value
    const state = yield* this.#read(revision)
    if (typeof state === 'string') return false
    const isReload = this.#cache.revision > 0
    this.#cache.reset(state, revision)
    this.#lastEvent.clear()
    this.#reportedRevision = revision
    this.#callbacks.onLoaded(isReload)
    this.waiters.wake()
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

  *#apply(shard: Shard, received: readonly StoreWatchBatch[]): Flow<void> {
    this.#lastEvent.observe(received)
    const changes = new Map<Cacher, CacheEvent[]>()
    for (const batch of yield* this.#store.decryptBatches(received))
      this.#cache.apply(shard, batch, this.#ctx.nowMs, (cacher, event) => changes.getOrInsert(cacher, []).push(event))
    if (changes.size > 0) this.#callbacks.onChanged(changes)
    this.waiters.wake()
  }
}
