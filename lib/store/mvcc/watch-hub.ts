// The watch hub delivers to each watcher every event in its range exactly once and in order, from its start revision
// on. It provides etcd's watch guarantees:
// - Ordered: events are in revision order, and within a revision in the order of the changes.
// - Unique and reliable: no event is repeated or skipped.
// - Atomic: all events of a revision are in one delivery.
// - Resumable: a watch can start at any revision that has not been compacted.
// - Bookmarkable: `progress` returns a revision up to which all events have been delivered.
//
// A watcher that needs compacted history is notified and removed. An event has no `prev` if that version was compacted.
// Events are not buffered for a watcher without flow-control credit. It becomes unsynced, remembers its next revision,
// and catches up from the change log when it has credit again.
//
// After applying commands, call `take` and push each delivery to the streams of its IDs. Call `pause` for a stream that
// has no credit, and `resume` later. While `needsCatchUp` is true, call `take` again in a separate turn.

import { assert } from '../../runtime/std/index.js'
import { valueBytesOf } from './compress-values-in-memory.js'
import { rangeContains } from './key.js'
import type { Event, KeyValue } from './key-value.js'
import { lowerBound } from './keyspace.js'
import type { Mvcc } from './mvcc.js'
import { RangeIndex } from './range-index.js'
import { eventOf, type Watcher, WatcherGroup, type WatchRequest } from './watcher-group.js'

export interface WatchLimits {
  /** The maximum number of events in a delivery. The last revision may exceed it, because a revision is never split. */
  readonly deliveryEventsMax: number
  /** How many watchers one `take` catches up. It corresponds to etcd's maxWatchersPerSync. */
  readonly catchUpWatchersMax: number
  /** How many past changes one `take` scans, which takes about 2 ms. */
  readonly catchUpChangesMax: number
}
export const watchLimits: WatchLimits = { deliveryEventsMax: 1000, catchUpWatchersMax: 512, catchUpChangesMax: 20_000 }

export type WatchDelivery =
  | {
      readonly type: 'events'
      readonly ids: readonly string[]
      readonly events: readonly Event[]
      /** The watchers now have all their events up to this revision. */
      readonly revision: number
    }
  | { readonly type: 'compacted'; readonly ids: readonly string[]; readonly compactRevision: number }

interface CatchUpBatch {
  readonly events: Event[]
  readonly nextRevision: number
  readonly ids: string[]
}

/**
 * A catch-up delivery ends once its values reach this size. Otherwise a thousand large events could make a message of a
 * gigabyte.
 */
const catchUpBytesMax = 4 << 20

const noDeliveries: readonly never[] = []

export class WatchHub {
  #store: Mvcc
  readonly #watchers = new Map<string, Watcher>()
  readonly #groups = new Map<string, WatcherGroup>()
  readonly #index = new RangeIndex<WatcherGroup>()
  /** The unsynced watchers that have credit and need past events, in the order in which they will be served. */
  readonly #behind = new Set<Watcher>()
  /** The watchers that are unsynced because they start at a future revision. */
  readonly #future = new Set<Watcher>()
  #ready: WatchDelivery[] = []
  readonly #limits: WatchLimits
  #position = 0
  #revision = 0

  constructor(store: Mvcc, limits: WatchLimits = watchLimits) {
    this.#store = store
    this.#limits = limits
    this.#attach(store)
  }

  get size(): number {
    return this.#watchers.size
  }
  get needsCatchUp(): boolean {
    return this.#behind.size > 0
  }

  add(request: WatchRequest): void {
    const { id, startRevision } = request
    assert(!this.#watchers.has(id), 'a watch id is used once at a time', { id })
    this.#collect()
    const group = this.#groupFor(request)
    const nextRevision = startRevision === 0 ? this.#revision + 1 : startRevision
    const watcher: Watcher = { id, group, paused: false, synced: false, nextRevision }
    this.#watchers.set(id, watcher)
    group.watchers.add(watcher)
    this.#reclassify(watcher)
  }

  remove(id: string): boolean {
    const watcher = this.#watchers.get(id)
    if (watcher === undefined) return false
    const { group } = watcher
    this.#withdraw(id)
    this.#watchers.delete(id)
    group.watchers.delete(watcher)
    this.#behind.delete(watcher)
    this.#future.delete(watcher)
    group.reclassify(watcher)
    if (group.watchers.size > 0) return true
    this.#index.remove(group)
    this.#groups.delete(group.name)
    return true
  }

  /**
   * Stops deliveries to the watcher until `resume`. If its stream rejected a delivery, pass that delivery's first
   * revision as `resendFrom`. Later deliveries to it from the same `take` must then be dropped or rejected too.
   */
  pause(id: string, resendFrom?: number): void {
    const watcher = this.#watchers.get(id)
    if (watcher === undefined) return
    watcher.paused = true
    const resumeRevision = Math.min(resendFrom ?? Number.POSITIVE_INFINITY, this.#withdraw(id))
    if (resumeRevision < Number.POSITIVE_INFINITY) {
      watcher.nextRevision = watcher.synced ? resumeRevision : Math.min(resumeRevision, watcher.nextRevision)
      watcher.synced = false
    }
    this.#reclassify(watcher)
  }

  resume(id: string): void {
    const watcher = this.#watchers.get(id)
    if (watcher?.paused !== true) return
    watcher.paused = false
    this.#reclassify(watcher)
  }

  /**
   * Returns a revision up to which these watchers have received all their events, or undefined while one of them is
   * behind.
   */
  progress(ids: readonly string[]): number | undefined {
    for (const id of ids) {
      const watcher = this.#watchers.get(id)
      if (watcher === undefined) continue
      if (!watcher.synced && !(this.#future.has(watcher) && watcher.nextRevision > this.#revision)) return undefined
    }
    return this.#ready.length === 0 ? this.#revision : undefined
  }

  /** Returns the deliveries that are ready to be pushed. Each watcher's deliveries are in order. */
  take(): readonly WatchDelivery[] {
    this.#collect()
    if (this.#ready.length === 0 && this.#behind.size === 0) return noDeliveries
    const deliveries = this.#ready
    this.#ready = []
    this.#catchUp(deliveries)
    return deliveries
  }

  /** Switches to a store that was restored from a snapshot. Watchers continue where they left off. */
  replaceStore(store: Mvcc): void {
    this.#collect()
    this.#store.beforeCompaction = undefined
    const next = this.#revision + 1
    assert(store.revision >= this.#revision, 'a restored store is not older', {
      revision: store.revision,
      before: this.#revision
    })
    this.#attach(store)
    for (const watcher of this.#watchers.values()) {
      if (watcher.synced) watcher.nextRevision = next
      watcher.synced = false
      this.#reclassify(watcher)
    }
  }

  #attach(store: Mvcc): void {
    this.#store = store
    this.#revision = store.revision
    this.#position = store.keyspace.logEnd
    store.beforeCompaction = () => this.#collect()
  }

  /**
   * Distributes new changes to the synced watchers. A paused watcher becomes unsynced at the first event that it
   * misses.
   */
  #collect(): void {
    const { keyspace, revision } = this.#store
    if (revision === this.#revision) return
    const touched: WatcherGroup[] = []
    const end = keyspace.logEnd
    if (this.#groups.size === 0) this.#position = end
    for (; this.#position < end; this.#position++) this.#publish(keyspace.changeAt(this.#position), touched)
    this.#revision = revision
    for (const group of touched) this.#flush(group, revision)
    for (const watcher of this.#future) if (watcher.nextRevision <= revision + 1) this.#reclassify(watcher)
  }

  #publish(kv: KeyValue, touched: WatcherGroup[]): void {
    let plain: Event | undefined
    let withPrev: Event | undefined
    for (const group of this.#index.find(kv.key)) {
      if (group.active.size + group.paused.size === 0 || !group.accepts(kv)) continue
      const { events } = group
      const last = events.at(-1)
      if (last !== undefined && events.length >= this.#limits.deliveryEventsMax && last.kv.modRevision < kv.modRevision)
        this.#flush(group, last.kv.modRevision)
      if (group.prevKv) {
        withPrev ??= eventOf(kv, this.#store.keyspace.history(kv.key))
        group.add(withPrev)
      } else {
        plain ??= eventOf(kv, undefined)
        group.add(plain)
      }
      if (group.events.length === 1) touched.push(group)
    }
  }

  #flush(group: WatcherGroup, revision: number): void {
    const { events } = group
    const first = events[0]
    if (first === undefined) return
    group.events = []
    for (const watcher of [...group.paused]) {
      watcher.synced = false
      watcher.nextRevision = first.kv.modRevision
      group.reclassify(watcher)
    }
    if (group.active.size > 0) this.#ready.push({ type: 'events', ids: group.activeIds, events, revision })
  }

  #catchUp(deliveries: WatchDelivery[]): void {
    if (this.#behind.size === 0) return
    const batches = new Map<string, CatchUpBatch>()
    const compacted: string[] = []
    const served: Watcher[] = []
    const budget = { changes: this.#limits.catchUpChangesMax }
    for (const watcher of this.#behind) {
      if (served.length === this.#limits.catchUpWatchersMax || budget.changes <= 0) break
      served.push(watcher)
      if (watcher.nextRevision < this.#store.compactRevision) {
        compacted.push(watcher.id)
        continue
      }
      const name = `${watcher.nextRevision} ${watcher.group.name}`
      const batch = batches.getOrInsertComputed(name, () =>
        this.#readHistory(watcher.group, watcher.nextRevision, budget)
      )
      batch.ids.push(watcher.id)
      watcher.nextRevision = batch.nextRevision
    }
    // Requeue after the loop, so that watchers that are still behind go to the back of the queue.
    for (const watcher of served) this.#reclassify(watcher)
    for (const id of compacted) this.remove(id)
    for (const { ids, events, nextRevision } of batches.values()) {
      if (events.length > 0) deliveries.push({ type: 'events', ids, events, revision: nextRevision - 1 })
    }
    if (compacted.length > 0)
      deliveries.push({ type: 'compacted', ids: compacted, compactRevision: this.#store.compactRevision })
  }

  /**
   * Reads a group's past events, starting at revision `from`, until the history ends or a size or scan limit is
   * reached.
   */
  #readHistory(group: WatcherGroup, from: number, budget: { changes: number }): CatchUpBatch {
    const { keyspace } = this.#store
    const events: Event[] = []
    const isSingleKey = group.end === undefined || group.end === ''
    const versions = keyspace.history(group.key)?.versions ?? []
    let at = isSingleKey ? lowerBound(versions, from) : keyspace.positionOf(from)
    const end = isSingleKey ? versions.length : keyspace.logEnd
    let previousRevision = 0
    let bytes = 0
    for (; at < end; at++) {
      const kv = isSingleKey ? (versions[at] as KeyValue) : keyspace.changeAt(at)
      const isFull = events.length >= this.#limits.deliveryEventsMax || budget.changes <= 0 || bytes >= catchUpBytesMax
      if (isFull && kv.modRevision !== previousRevision && previousRevision !== 0)
        return { events, nextRevision: kv.modRevision, ids: [] }
      previousRevision = kv.modRevision
      budget.changes--
      if ((isSingleKey || rangeContains(group, kv.key)) && group.accepts(kv)) {
        events.push(eventOf(kv, group.prevKv ? keyspace.history(kv.key) : undefined))
        bytes += valueBytesOf(kv)
      }
    }
    return { events, nextRevision: this.#revision + 1, ids: [] }
  }

  /**
   * Removes the watcher from the deliveries that have not been taken yet. Returns the first revision in them, or
   * Infinity if there are none.
   */
  #withdraw(id: string): number {
    let first = Number.POSITIVE_INFINITY
    for (const [at, delivery] of this.#ready.entries()) {
      if (delivery.type !== 'events' || !delivery.ids.includes(id)) continue
      first = Math.min(first, delivery.events[0]?.kv.modRevision ?? first)
      this.#ready[at] = { ...delivery, ids: delivery.ids.filter(other => other !== id) }
    }
    return first
  }

  #groupFor(request: WatchRequest): WatcherGroup {
    const found = this.#groups.get(WatcherGroup.nameOf(request))
    if (found !== undefined) return found
    const group = new WatcherGroup(request)
    this.#groups.set(group.name, group)
    this.#index.add(group)
    return group
  }

  /** Files a watcher as synced, behind, starting in the future, or waiting for credit. */
  #reclassify(watcher: Watcher): void {
    this.#behind.delete(watcher)
    this.#future.delete(watcher)
    const next = this.#revision + 1
    if (!watcher.synced) {
      if (watcher.nextRevision === next) watcher.synced = true
      else if (watcher.nextRevision > next) this.#future.add(watcher)
      else if (!watcher.paused) this.#behind.add(watcher)
    }
    watcher.group.reclassify(watcher)
  }
}
