// Deletes Events when their TTL expires, and deletes the oldest ones early if there are too many. Every apiserver does
// this, and the first delete wins.

import type { Flow, ParallelFlows } from '../../../runtime/actor/index.js'
import { type ApiObject, parseTime } from '../../object/index.js'
import type { Storage } from './storage-dependencies.js'
import type { CacheEntry } from './watch-cache/entry.js'
import type { Cacher } from './watch-cache/watch-cache.js'

/**
 * Every unschedulable pod gets a new Event every five minutes. Without a limit, these could fill memory and the store
 * within their one-hour TTL.
 */
export const eventsMaxDefault = 100_000
/** The share of the limit that is kept. Finding the oldest events needs a full sort, so many are removed at once. */
const retainedFraction = 0.95
const expiredPerRound = 5_000
/**
 * This exceeds the number of concurrent writes of a component, so that Events are deleted faster than they are created.
 */
const concurrentDeletesMax = 128
const deleteTimeoutMs = 10_000

interface KeyRevision {
  readonly key: string
  readonly revision: number
}

export class EventExpiry {
  readonly #storage: Storage
  readonly #joins: ParallelFlows
  readonly #eventsMax: number
  /** Caches each Event's time, because parsing all Events in every round would block the server for almost a second. */
  readonly #lastTimesMs = new WeakMap<CacheEntry, number>()
  #isTrimming = false

  constructor(storage: Storage, joins: ParallelFlows, eventsMax: number) {
    this.#storage = storage
    this.#joins = joins
    this.#eventsMax = eventsMax
  }

  /** Runs one round, which deletes the objects whose last write is older than their kind's TTL. */
  *expire(): Flow<void> {
    const { ctx, cache, ages } = this.#storage
    for (const cacher of cache.cachers) {
      const { ttlSeconds } = cacher.format.kind
      if (ttlSeconds === undefined) continue
      const cutoffMs = ctx.clusterMs - ttlSeconds * 1000
      const oldRevision = ages?.revisionBefore(cutoffMs)
      const expired: KeyRevision[] = []
      cacher.visit(cacher.prefix, '', entry => {
        const isExpired = oldRevision === undefined ? this.#lastTimeMs(entry) < cutoffMs : entry.revision <= oldRevision
        if (isExpired) expired.push({ key: entry.key, revision: entry.revision })
        return expired.length < expiredPerRound
      })
      yield* this.#delete(expired)
    }
  }

  /** Call this whenever Events have changed. */
  trimIfNeeded(events: Cacher): void {
    if (events.size > this.#eventsMax && !this.#isTrimming) this.#storage.ctx.run(this.#trim(events))
  }

  #lastTimeMs(entry: CacheEntry): number {
    return this.#lastTimesMs.getOrInsertComputed(entry, () => lastTimeMs(entry.object()))
  }

  *#trim(events: Cacher): Flow<void> {
    const all: KeyRevision[] = []
    events.visit(events.prefix, '', ({ key, revision }) => void all.push({ key, revision }))
    all.sort((a, b) => a.revision - b.revision).splice(all.length - Math.floor(retainedFraction * this.#eventsMax))
    this.#isTrimming = true
    try {
      yield* this.#delete(all)
    } finally {
      this.#isTrimming = false
    }
  }

  /**
   * Deletes each object in a separate transaction, unless the object has been modified. It stops if the store fails,
   * and leaves the rest to the next round.
   */
  *#delete(objects: readonly KeyRevision[]): Flow<void> {
    const { ctx, store } = this.#storage
    function* deleteOne({ key, revision }: KeyRevision): Flow<boolean> {
      const unchanged = { key, target: 'mod', result: 'equal', operand: revision } as const
      const txn = { compares: [unchanged], success: [{ type: 'delete', key }], failure: [] } as const
      return (yield* store.txn(txn, ctx.nowMs + deleteTimeoutMs, true)).outcome.ok
    }
    for (let first = 0; first < objects.length; first += concurrentDeletesMax) {
      const deleted = yield* this.#joins.all(objects.slice(first, first + concurrentDeletesMax).map(deleteOne))
      if (deleted.includes(false)) return
    }
  }
}

/** Returns the time of an Event's last write, according to its own timestamps. */
function lastTimeMs(object: ApiObject): number {
  const event = object as ApiObject & {
    lastTimestamp?: string
    eventTime?: string
    series?: { lastObservedTime?: string }
  }
  const times = [event.series?.lastObservedTime, event.lastTimestamp, event.eventTime, event.metadata.creationTimestamp]
  const parsedTimes = times
    .map(time => (time === undefined ? undefined : parseTime(time)))
    .filter(time => time !== undefined)
  return parsedTimes.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...parsedTimes)
}
