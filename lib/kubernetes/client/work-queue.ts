// A queue of keys that need to be processed. It has no timers of its own: the caller provides the clocks and wakes it.
//
// It has the guarantees of client-go's work queue. Keys are taken in the order in which they were added. A key is never
// processed by two workers at once, and a key that is added several times before it is taken is processed once. A key
// that is added while it is being processed is queued again afterwards.
//
// Each delay runs on the clock that the caller specifies. The backoff of a key grows until `forget` is called.

import type { Clock, Delay } from '../../runtime/actor/index.js'
import { Heap, type HeapMember } from '../../runtime/std/index.js'

export interface QueueClocks {
  readonly nowMs: number // The current time on the real clock.
  readonly clusterMs: number
}

export interface QueueOptions {
  readonly backOffBaseMs?: number
  readonly backOffMaxMs?: number
}

interface DelayedKey<K> extends HeapMember {
  readonly key: K
  readonly order: number
  atMs: number
}

const backOffBaseMs = 5 // These are the defaults of client-go's per-item exponential rate limiter.
const backOffMaxMs = 1_000_000

export class WorkQueue<K extends string = string> {
  readonly #clocks: QueueClocks
  readonly #options: QueueOptions
  readonly #queued = new Set<K>() // The keys in FIFO order. None of them is in `#processing`.
  readonly #processing = new Set<K>()
  readonly #dirty = new Set<K>() // Keys that were added while they were being processed.
  readonly #awaited = new Set<K>() // Keys that `addAwaited` delayed and that have not been taken since.
  readonly #failures = new Map<K, number>()
  readonly #delayed = {
    real: { heap: new Heap<DelayedKey<K>>(isEarlier), byKey: new Map<K, DelayedKey<K>>() },
    cluster: { heap: new Heap<DelayedKey<K>>(isEarlier), byKey: new Map<K, DelayedKey<K>>() }
  }
  #lastOrder = 0
  #lastClusterMs = 0

  /** `clocks` is read on every call, so an actor's context can be passed directly. */
  constructor(clocks: QueueClocks, options: QueueOptions = {}) {
    this.#clocks = clocks
    this.#options = options
  }

  /** How many keys can be taken now. */
  get size(): number {
    return this.#queued.size
  }

  add(key: K): void {
    if (this.#processing.has(key)) this.#dirty.add(key)
    else this.#queued.add(key)
  }

  /** If a key is delayed twice on the same clock, the earlier deadline wins. */
  addAfter(key: K, delayMs: number, clock: Clock): void {
    if (delayMs <= 0) return this.add(key)
    const atMs = this.#now(clock) + delayMs
    const { heap, byKey } = this.#delayed[clock]
    const existing = byKey.get(key)
    if (existing === undefined) {
      const delayed: DelayedKey<K> = { key, order: ++this.#lastOrder, atMs, heapIndex: -1 }
      byKey.set(key, delayed)
      heap.push(delayed)
    } else if (atMs < existing.atMs) {
      existing.atMs = atMs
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
  addRateLimited(key: K, clock: Clock = 'real'): void {
    const failures = this.#failures.get(key) ?? 0
    this.#failures.set(key, failures + 1)
    const baseMs = this.#options.backOffBaseMs ?? backOffBaseMs
    const maxMs = this.#options.backOffMaxMs ?? backOffMaxMs
    this.addAfter(key, Math.min(maxMs, baseMs * 2 ** Math.min(failures, 60)), clock)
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
    this.#wake('real')
    this.#wake('cluster')
  }

  /** Returns the oldest queued key. The caller must call `done` after processing it. */
  take(): K | undefined {
    this.wake()
    for (const key of this.#queued) {
      this.#queued.delete(key)
      if (this.#awaited.size > 0) this.#awaited.delete(key)
      this.#processing.add(key)
      return key
    }
    return undefined
  }

  done(key: K): void {
    this.#processing.delete(key)
    if (this.#dirty.delete(key)) this.#queued.add(key)
  }

  #wake(clock: Clock): void {
    const { heap, byKey } = this.#delayed[clock]
    const nowMs = this.#now(clock)
    for (let first = heap.peek(); first !== undefined && first.atMs <= nowMs; first = heap.peek()) {
      heap.remove(first)
      byKey.delete(first.key)
      this.add(first.key)
    }
  }

  #now(clock: Clock): number {
    if (clock === 'real') return this.#clocks.nowMs
    const { clusterMs } = this.#clocks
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
