// A queue of keys that need to be processed. It has no timers of its own: the caller provides the clocks and wakes it.
//
// It has the guarantees of client-go's work queue. Keys are taken in the order in which they were added. A key is never
// processed by two workers at once, and a key that is added several times before it is taken is processed once. A key
// that is added while it is being processed is queued again afterwards.
//
// Each delay runs on the clock that the caller specifies. The backoff of a key grows until `forget` is called, and
// the retries of all keys share a rate limit.
//
// A key carries the causes of all the calls that added it, also through delays. Taking it makes them the current
// attribution.

import {
  type Attribution,
  type Clock,
  type Delay,
  type Inspector,
  inspectedItemsMax,
  mergeAttributions,
  unattributed
} from '../../runtime/actor/index.js'
import { Heap, type HeapMember } from '../../runtime/std/index.js'
import { type RateLimit, TokenBucket } from './token-bucket.js'

export interface QueueContext {
  readonly nowMs: number // The current time on the monotonic clock.
  readonly clusterMs: number
  attribution?: Attribution
  onInspect?(inspector: Inspector): unknown
}

export interface QueueOptions {
  readonly backOffBaseMs?: number | undefined
  readonly backOffMaxMs?: number
  readonly retryLimit?: RateLimit
}

/** Follows the keys of a queue, for its metrics. */
export interface QueueObserver {
  /** This is also called for a key that is already waiting. */
  added(key: string): void
  taken(key: string): void
  done(key: string): void
  delayed(): void
}

interface DelayedKey<K> extends HeapMember {
  readonly key: K
  readonly order: number
  atMs: number
  attribution: Attribution
}

const backOffBaseMs = 5 // These are the defaults of client-go's per-item exponential rate limiter.
const backOffMaxMs = 1_000_000
export const retryLimitDefault: RateLimit = { qps: 10, burst: 100 }

export class WorkQueue<K extends string = string> {
  observer: QueueObserver | undefined
  readonly #ctx: QueueContext
  readonly #options: QueueOptions
  readonly #retries: TokenBucket
  readonly #queued = new Set<K>() // The keys in FIFO order. None of them is in `#processing`.
  readonly #processing = new Set<K>()
  readonly #dirty = new Set<K>() // Keys that were added while they were being processed.
  readonly #awaited = new Set<K>() // Keys that `addAwaited` delayed and that have not been taken since.
  readonly #attributions = new Map<K, Attribution>() // The causes of the keys that are queued or dirty.
  readonly #failures = new Map<K, number>()
  readonly #delayed = {
    monotonic: { heap: new Heap<DelayedKey<K>>(isEarlier), byKey: new Map<K, DelayedKey<K>>() },
    cluster: { heap: new Heap<DelayedKey<K>>(isEarlier), byKey: new Map<K, DelayedKey<K>>() }
  }
  #lastOrder = 0
  #lastClusterMs = 0

  /** `ctx` is read on every call, so an actor's context can be passed directly. */
  constructor(ctx: QueueContext, options: QueueOptions = {}) {
    this.#ctx = ctx
    this.#options = options
    this.#retries = new TokenBucket(options.retryLimit ?? retryLimitDefault)
    ctx.onInspect?.(this.#inspect)
  }

  /** How many keys can be taken now. */
  get size(): number {
    return this.#queued.size
  }

  /** Returns the keys that are being processed, and then those that wait for a worker. */
  pendingKeys(): K[] {
    return [...this.#processing, ...this.#queued]
  }

  add(key: K, attribution: Attribution = this.#ctx.attribution ?? unattributed): void {
    if (attribution.causes.length > 0)
      this.#attributions.set(key, mergeAttributions(this.#attributions.get(key), attribution))
    this.observer?.added(key)
    if (this.#processing.has(key)) this.#dirty.add(key)
    else this.#queued.add(key)
  }

  /** If a key is delayed twice on the same clock, the earlier deadline wins. */
  addAfter(key: K, delayMs: number, clock: Clock): void {
    if (delayMs <= 0) return this.add(key)
    this.observer?.delayed()
    const atMs = this.#now(clock) + delayMs
    const { heap, byKey } = this.#delayed[clock]
    const existing = byKey.get(key)
    const attribution = this.#ctx.attribution ?? unattributed
    if (existing === undefined) {
      const delayed: DelayedKey<K> = { key, order: ++this.#lastOrder, atMs, attribution, heapIndex: -1 }
      byKey.set(key, delayed)
      heap.push(delayed)
    } else if (atMs < existing.atMs) {
      existing.atMs = atMs
      existing.attribution = attribution
      heap.update(existing)
    }
  }

  /**
   * Like `addAfter` on the cluster clock, but the delay counts as unfinished work, such as waiting for a pod to become
   * available. Do not use it for deadlines.
   */
  addAwaited(key: K, delayMs: number): void {
    this.addAfter(key, delayMs, 'cluster')
    this.#awaited.add(key)
  }

  /** Returns the remaining delays of the keys that were added with `addAwaited`. */
  delays(): Delay[] {
    const due = [...this.#awaited].flatMap(key => this.#delayed.cluster.byKey.get(key) ?? [])
    const nowMs = this.#now('cluster')
    return due.map(({ atMs }) => ({ inMs: atMs - nowMs }))
  }

  /** Adds the key after its backoff delay, which doubles with each call until `forget` is called. */
  addRateLimited(key: K, clock: Clock = 'monotonic'): void {
    const failures = this.#failures.get(key) ?? 0
    this.#failures.set(key, failures + 1)
    const baseMs = this.#options.backOffBaseMs ?? backOffBaseMs
    const maxMs = this.#options.backOffMaxMs ?? backOffMaxMs
    const backOffMs = Math.min(maxMs, baseMs * 2 ** Math.min(failures, 60))
    this.addAfter(key, Math.max(backOffMs, this.#retries.reserve(this.#ctx.nowMs)), clock)
  }

  forget(key: K): void {
    this.#failures.delete(key)
  }

  requeues(key: K): number {
    return this.#failures.get(key) ?? 0
  }

  /** Returns when the next delayed key is due, or Infinity if there is none. */
  dueMs(clock: Clock): number {
    return this.#delayed[clock].heap.peek()?.atMs ?? Number.POSITIVE_INFINITY
  }

  /** Queues the keys whose delay has elapsed. `take` also does this. */
  wake(): void {
    this.#wake('monotonic')
    this.#wake('cluster')
  }

  /** Returns the oldest queued key. The caller must call `done` after processing it. */
  take(): K | undefined {
    this.wake()
    for (const key of this.#queued) {
      this.#queued.delete(key)
      if (this.#awaited.size > 0) this.#awaited.delete(key)
      this.#processing.add(key)
      this.observer?.taken(key)
      this.#ctx.attribution = this.#attributions.get(key) ?? unattributed
      this.#attributions.delete(key)
      return key
    }
    return undefined
  }

  done(key: K): void {
    this.observer?.done(key)
    this.#processing.delete(key)
    if (this.#dirty.delete(key)) this.#queued.add(key)
  }

  readonly #inspect: Inspector = ({ queues }) => {
    const delayedOn = (clock: Clock) => {
      const nowMs = clock === 'monotonic' ? this.#ctx.nowMs : this.#ctx.clusterMs
      return this.#delayed[clock].heap.members.map(({ key, atMs }) => ({ key, inMs: Math.round(atMs - nowMs) }))
    }
    const delayed = [...delayedOn('monotonic'), ...delayedOn('cluster')].sort((a, b) => a.inMs - b.inMs)
    queues.push({
      queued: [...this.#queued].slice(0, inspectedItemsMax),
      queuedCount: this.#queued.size,
      processing: [...this.#processing].slice(0, inspectedItemsMax),
      delayed: delayed.slice(0, inspectedItemsMax),
      delayedCount: delayed.length
    })
  }

  #wake(clock: Clock): void {
    const { heap, byKey } = this.#delayed[clock]
    const nowMs = this.#now(clock)
    for (let first = heap.peek(); first !== undefined && first.atMs <= nowMs; first = heap.peek()) {
      heap.remove(first)
      byKey.delete(first.key)
      this.add(first.key, first.attribution)
    }
  }

  #now(clock: Clock): number {
    if (clock === 'monotonic') return this.#ctx.nowMs
    const { clusterMs } = this.#ctx
    // If the machine's clock was set back, shift the deadlines so that delays keep their length. client-go gets the
    // same effect from a monotonic clock.
    if (clusterMs < this.#lastClusterMs)
      for (const delayed of this.#delayed.cluster.byKey.values()) delayed.atMs -= this.#lastClusterMs - clusterMs
    this.#lastClusterMs = clusterMs
    return clusterMs
  }
}

function isEarlier<K>(a: DelayedKey<K>, b: DelayedKey<K>): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)
}
