// Combines the events that watches delivered, and compares them with the replayed history. It checks that watches are
// reliable, resumable, bookmarkable, atomic and accurate, and that previous values, create revisions and versions are
// correct. `watch-stream.ts` checks each stream by itself.

import { addTo, equalBytes } from '../../runtime/std/index.js'
import type { StoreEvent, StoreKeyValue } from '../../store/storage/index.js'
import { describeEvents, describeWatch, timeOf } from '../excerpt.js'
import { type Guarantee, guarantees, type Violation, violation } from '../guarantee.js'
import { equalEvents, equalKeyValues, equalLists, type WatchedBatch, type WatchRecord } from './history.js'
import { isIn, type Model } from './model.js'
import type { Sight } from './order.js'
import { firstRevision } from './watch-stream.js'

export interface Observed {
  /** The events of each revision that was seen by a watch on all keys. */
  readonly events: ReadonlyMap<number, readonly StoreEvent[]>
  readonly sights: readonly Sight[]
  /** Puts that are known without the rest of their revision, from a watch on only some keys or from the previous value of an event. */
  readonly hints: readonly StoreKeyValue[]
  readonly violations: readonly Violation[]
}

/** Merges the events of watch streams that passed `checkStream`. `isWhole` selects the watches that see every key. */
export function observe(watches: readonly WatchRecord[], isWhole: (watch: WatchRecord) => boolean): Observed {
  const events = new Map<number, readonly StoreEvent[]>()
  const tellers = new Map<number, WatchRecord>()
  const sights: Sight[] = []
  const hints: StoreKeyValue[] = []
  const violations: Violation[] = []
  for (const watch of watches) {
    for (const { atUs, events: batch } of watch.batches) {
      const last = batch.at(-1)?.kv.modRevision
      if (last !== undefined) sights.push({ atUs, revision: last, by: watch })
      for (const { prev } of batch) if (prev !== undefined) hints.push(prev)
      if (!isWhole(watch)) {
        for (const { type, kv } of batch) if (type === 'put') hints.push(kv)
        continue
      }
      for (const [revision, some] of byRevision(batch)) {
        const known = events.get(revision)
        if (known === undefined) {
          events.set(revision, some)
          tellers.set(revision, watch)
        } else if (!equalLists(known, some, equalEvents)) {
          const torn = isPart(known, some) || isPart(some, known)
          violations.push(
            violation(
              torn ? guarantees.watchAtomic : guarantees.agreement,
              `revision ${revision}\n${describeWatch(tellers.get(revision) as WatchRecord)}: ${describeEvents(known)}\n${describeWatch(watch)}: ${describeEvents(some)}`
            )
          )
        }
      }
    }
  }
  return { events, sights, hints, violations }
}

/** Groups events by revision. The common case of a single revision needs no copy. */
function byRevision(events: readonly StoreEvent[]): readonly (readonly [number, readonly StoreEvent[]])[] {
  const first = events[0]?.kv.modRevision
  if (first === undefined) return []
  if (events.every(({ kv }) => kv.modRevision === first)) return [[first, events]]
  const groups = new Map<number, StoreEvent[]>()
  for (const event of events) addTo(groups, event.kv.modRevision, event)
  return [...groups]
}

/** Returns the guarantee that is violated if a watch's events for one revision differ from the expected events. */
export function differenceOf(seen: readonly StoreEvent[], right: readonly StoreEvent[]): Guarantee | undefined {
  if (equalLists(seen, right, equalEvents)) return undefined
  if (isPart(seen, right)) return guarantees.watchAtomic
  const isAsIs = (a: StoreEvent, b: StoreEvent): boolean => a.type === b.type && a.kv.key === b.kv.key && equalBytes(a.kv.value, b.kv.value)
  return equalLists(seen, right, isAsIs) ? guarantees.watchCreated : guarantees.watchTrue
}

/** Whether the first list is a non-empty proper subset of the second. */
const isPart = (some: readonly StoreEvent[], whole: readonly StoreEvent[]): boolean =>
  some.length > 0 && some.length < whole.length && some.every(one => whole.some(other => equalEvents(one, other)))

export interface WatchQuestion {
  /** The history, replayed up to `revisionLast`. */
  readonly model: Model
  readonly revisionLast: number
  /** Only revisions below this one may have been compacted. */
  readonly compactedMax: number
}

export function checkWatches(watches: readonly WatchRecord[], question: WatchQuestion): Violation[] {
  const wrong: Violation[] = []
  for (const watch of watches) {
    const found = checkWatch(watch, question)
    if (found !== undefined) wrong.push(found)
  }
  return wrong
}

type Say = (guarantee: Guarantee, what: string) => Violation

function checkWatch(watch: WatchRecord, question: WatchQuestion): Violation | undefined {
  const { revisionLast, compactedMax } = question
  const { request, batches, ended } = watch
  const say: Say = (guarantee, what) => violation(guarantee, `${describeWatch(watch)}\n${what}`)
  const first = firstRevision(watch)
  let next = first ?? revisionLast + 1
  for (const batch of batches) {
    const wrong = compare(watch, batch, next, question, say)
    if (wrong !== undefined) return wrong
    if (batch.revision > revisionLast) return say(guarantees.noInvention, `a batch up to revision ${batch.revision}, of ${revisionLast}`)
    next = Math.max(next, batch.revision + 1)
  }
  const known = request.startRevision > 0 || first !== undefined
  if (known && ended !== undefined && ended !== 'closed' && ended.code === 'compacted' && next >= compactedMax)
    return say(
      guarantees.compactedOnlyIfAsked,
      `ended as compacted before revision ${next}, but the store had only compacted below ${compactedMax}`
    )
  return undefined
}

/** Checks that a batch holds exactly the expected events. */
function compare(watch: WatchRecord, batch: WatchedBatch, next: number, question: WatchQuestion, say: Say): Violation | undefined {
  const { events, revision, atUs } = batch
  const { model, compactedMax } = question
  const groups = byRevision(events)
  const found = groups.length > 1 ? new Map(groups) : undefined
  const [only] = groups
  const wanted = (event: StoreEvent): boolean => isWanted(watch.request, event)
  for (let at = next; at <= Math.min(revision, model.revision); at++) {
    const all = model.events(at)
    const right = all.every(wanted) ? all : all.filter(wanted)
    const seen = (found === undefined ? (only?.[0] === at ? only[1] : undefined) : found.get(at)) ?? []
    const difference = differenceOf(seen, right)
    if (difference !== undefined) {
      const what = `of revision ${at}, at ${timeOf(atUs)}: ${describeEvents(seen)}\nbut the history has: ${describeEvents(right)}`
      return say(seen.length === 0 ? missingOf(watch, at) : difference, what)
    }
    if (watch.request.prevKv !== true) continue
    for (const [place, event] of seen.entries()) {
      const prev = right[place]?.prev
      if (fits(event.prev, prev, at, compactedMax)) continue
      const told = `of revision ${at}, at ${timeOf(atUs)}: ${describeEvents([event])}\ncame with the previous value: ${describePrev(event.prev)}`
      return say(guarantees.watchPrev, `${told}\nbut the history has: ${describePrev(prev)}`)
    }
  }
  return undefined
}

const isWanted = (request: WatchRecord['request'], { type, kv }: StoreEvent): boolean =>
  isIn(request, kv.key) && (type === 'put' ? request.noPut : request.noDelete) !== true

const describePrev = (kv: StoreKeyValue | undefined): string => describeEvents(kv === undefined ? [] : [{ type: 'put', kv }])

/** Returns the guarantee that a watch violates by skipping a whole revision, which depends on the other events that it delivered. */
export function missingOf({ batches, request }: WatchRecord, revision: number): Guarantee {
  const has = (holds: (modRevision: number) => boolean): boolean =>
    batches.some(({ events }) => events.some(({ kv }) => holds(kv.modRevision)))
  // No later event was delivered, so only the revision reported by a batch claims that this one was sent.
  if (!has(sent => sent > revision)) return guarantees.watchBookmarkable
  return request.startRevision > 0 && !has(sent => sent < revision) ? guarantees.watchResumable : guarantees.watchReliable
}

/** Checks an event's previous value, which may be missing if the revision before the event may have been compacted. */
function fits(told: StoreKeyValue | undefined, right: StoreKeyValue | undefined, revision: number, compactedMax: number): boolean {
  if (told === undefined) return right === undefined || revision <= compactedMax
  return right !== undefined && equalKeyValues(told, right)
}
