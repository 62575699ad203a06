// Expiry: events are deleted when their time to live is over, and the oldest before that if there are too many.
// Every apiserver looks; the first to delete wins.

import type { Flow, Joins } from '../../../runtime/actor/index.js'
import { type ApiObject, parseTime } from '../../object/index.js'
import type { Storage } from './storage.js'
import type { Entry } from './watch-cache/entry.js'
import type { Cacher } from './watch-cache/watch-cache.js'

/** Each pod that fits nowhere is told so again every five minutes: within their hour such events would fill memory and the store. */
export const eventsMaxDefault = 100_000
/** The share of the limit that is kept. Finding the oldest events needs a full sort, so many are removed at once. */
const keptShare = 0.95
const expiredPerRound = 5_000
/** More than a component writes at once: events must go faster than they come. */
const togetherMax = 128
const deadlineMs = 10_000

interface Stored {
  readonly key: string
  readonly revision: number
}

export class Expiry {
  readonly #storage: Storage
  readonly #joins: Joins
  readonly #eventsMax: number
  /** To parse all events in every round would hold the server up for most of a second. */
  readonly #lastTimesMs = new WeakMap<Entry, number>()
  #isTrimming = false

  constructor(storage: Storage, joins: Joins, eventsMax: number) {
    this.#storage = storage
    this.#joins = joins
    this.#eventsMax = eventsMax
  }

  /** One round: deletes what was last written longer ago than its kind lives. */
  *expire(): Flow<void> {
    const { ctx, cache, ages } = this.#storage
    for (const cacher of cache.cachers) {
      const { ttlSeconds } = cacher.format.kind
      if (ttlSeconds === undefined) continue
      const beforeMs = ctx.clusterMs - ttlSeconds * 1000
      const oldRevision = ages?.revisionBefore(beforeMs)
      const old: Stored[] = []
      cacher.visit(cacher.prefix, '', entry => {
        const isOld = oldRevision === undefined ? this.#lastTimeMs(entry) < beforeMs : entry.revision <= oldRevision
        if (isOld) old.push({ key: entry.key, revision: entry.revision })
        return old.length < expiredPerRound
      })
      yield* this.#delete(old)
    }
  }

  /** To be called when events have changed. */
  follow(events: Cacher): void {
    if (events.size > this.#eventsMax && !this.#isTrimming) this.#storage.ctx.run(this.#trim(events))
  }

  #lastTimeMs(entry: Entry): number {
    const timeMs = this.#lastTimesMs.get(entry) ?? lastTimeMs(entry.object())
    this.#lastTimesMs.set(entry, timeMs)
    return timeMs
  }

  *#trim(events: Cacher): Flow<void> {
    const all: Stored[] = []
    events.visit(events.prefix, '', ({ key, revision }) => void all.push({ key, revision }))
    all.sort((a, b) => a.revision - b.revision).splice(all.length - Math.floor(keptShare * this.#eventsMax))
    this.#isTrimming = true
    try {
      yield* this.#delete(all)
    } finally {
      this.#isTrimming = false
    }
  }

  /** Each in a revision of its own, unless it was written since. It gives up when the store fails: the next round finds the rest. */
  *#delete(objects: readonly Stored[]): Flow<void> {
    const { ctx, store } = this.#storage
    function* deleteOne({ key, revision }: Stored): Flow<boolean> {
      const unchanged = { key, target: 'mod', result: 'equal', operand: revision } as const
      const txn = { compares: [unchanged], success: [{ type: 'delete', key }], failure: [] } as const
      return (yield* store.txn(txn, ctx.nowMs + deadlineMs, true)).outcome.ok
    }
    for (let first = 0; first < objects.length; first += togetherMax) {
      const deleted = yield* this.#joins.all(objects.slice(first, first + togetherMax).map(deleteOne))
      if (deleted.includes(false)) return
    }
  }
}

/** When it was last written, as far as it tells. */
function lastTimeMs(object: ApiObject): number {
  const event = object as ApiObject & { lastTimestamp?: string; eventTime?: string; series?: { lastObservedTime?: string } }
  const times = [event.series?.lastObservedTime, event.lastTimestamp, event.eventTime, event.metadata.creationTimestamp]
  const known = times.map(time => (time === undefined ? undefined : parseTime(time))).filter(time => time !== undefined)
  return known.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...known)
}
