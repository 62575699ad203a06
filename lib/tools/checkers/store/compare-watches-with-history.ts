// Combines the events that watches delivered, and compares them with the replayed history. It checks that watches are
// reliable, resumable, bookmarkable, atomic and accurate, and that previous values, create revisions and versions are
// correct. `watch-stream.ts` checks each stream by itself.

import { equalBytes } from '../../../runtime/std/index.js'
import type { StoreEvent, StoreKeyValue } from '../../../store/storage/index.js'
import { describeEvents, describeWatch, formatTimeUs } from '../format-store-operations.js'
import { type Guarantee, guarantees, type Violation, violation } from '../store-guarantees.js'
import { equalEvents, equalKeyValues, equalLists, type WatchedBatch, type WatchRecord } from './history.js'
import { rangeContains, type StoreModel } from './model.js'
import type { SeenRevision } from './real-time-order.js'
import { firstWatchedRevision } from './watch-stream.js'

export interface WatchObservations {
  /** The events of each revision that was seen by a watch on all keys. */
  readonly events: ReadonlyMap<number, readonly StoreEvent[]>
  readonly seenRevisions: readonly SeenRevision[]
  /**
   * Puts that are known without the rest of their revision, from a watch on only some keys or from the previous value
   * of an event.
   */
  readonly hints: readonly StoreKeyValue[]
  readonly violations: readonly Violation[]
}

/**
 * Merges the events of watch streams that passed `checkWatchStream`. `coversAllKeys` selects the watches that see every
 * key.
 */
export function collectWatchObservations(
  watches: readonly WatchRecord[],
  coversAllKeys: (watch: WatchRecord) => boolean
): WatchObservations {
  const events = new Map<number, readonly StoreEvent[]>()
  const sourceWatches = new Map<number, WatchRecord>()
  const seenRevisions: SeenRevision[] = []
  const hints: StoreKeyValue[] = []
  const violations: Violation[] = []
  for (const watch of watches) {
    for (const { atUs, events: batch } of watch.batches) {
      const last = batch.at(-1)?.kv.modRevision
      if (last !== undefined) seenRevisions.push({ atUs, revision: last, source: watch })
      for (const { prev } of batch) if (prev !== undefined) hints.push(prev)
      if (!coversAllKeys(watch)) {
        for (const { type, kv } of batch) if (type === 'put') hints.push(kv)
        continue
      }
      for (const [revision, revisionEvents] of groupByRevision(batch)) {
        const existing = events.get(revision)
        if (existing === undefined) {
          events.set(revision, revisionEvents)
          sourceWatches.set(revision, watch)
        } else if (!equalLists(existing, revisionEvents, equalEvents)) {
          const torn = isProperSubset(existing, revisionEvents) || isProperSubset(revisionEvents, existing)
          violations.push(
            violation(
              torn ? guarantees.watchAtomic : guarantees.agreement,
              `revision ${revision}\n${describeWatch(sourceWatches.get(revision) as WatchRecord)}: ${describeEvents(existing)}\n${describeWatch(watch)}: ${describeEvents(revisionEvents)}`
            )
          )
        }
      }
    }
  }
  return { events, seenRevisions, hints, violations }
}

/** Groups events by revision. The common case of a single revision needs no copy. */
function groupByRevision(events: readonly StoreEvent[]): readonly (readonly [number, readonly StoreEvent[]])[] {
  const first = events[0]?.kv.modRevision
  if (first === undefined) return []
  if (events.every(({ kv }) => kv.modRevision === first)) return [[first, events]]
  const groups = Map.groupBy(events, event => event.kv.modRevision)
  return [...groups]
}

/** Returns the guarantee that is violated if a watch's events for one revision differ from the expected events. */
export function classifyEventMismatch(
  seen: readonly StoreEvent[],
  expected: readonly StoreEvent[]
): Guarantee | undefined {
  if (equalLists(seen, expected, equalEvents)) return undefined
  if (isProperSubset(seen, expected)) return guarantees.watchAtomic
  const isSameChange = (a: StoreEvent, b: StoreEvent): boolean =>
    a.type === b.type && a.kv.key === b.kv.key && equalBytes(a.kv.value, b.kv.value)
  return equalLists(seen, expected, isSameChange) ? guarantees.watchCreated : guarantees.watchTrue
}

/** Whether the first list is a non-empty proper subset of the second. */
const isProperSubset = (subset: readonly StoreEvent[], whole: readonly StoreEvent[]): boolean =>
  subset.length > 0 &&
  subset.length < whole.length &&
  subset.every(event => whole.some(other => equalEvents(event, other)))

export interface WatchCheckInput {
  /** The history, replayed up to `revisionLast`. */
  readonly model: StoreModel
  readonly revisionLast: number
  /** Only revisions below this one may have been compacted. */
  readonly compactedMax: number
}

export function checkWatches(watches: readonly WatchRecord[], input: WatchCheckInput): Violation[] {
  const violations: Violation[] = []
  for (const watch of watches) {
    const found = checkWatch(watch, input)
    if (found !== undefined) violations.push(found)
  }
  return violations
}

type ReportViolation = (guarantee: Guarantee, detail: string) => Violation

function checkWatch(watch: WatchRecord, input: WatchCheckInput): Violation | undefined {
  const { revisionLast, compactedMax } = input
  const { request, batches, ended } = watch
  const report: ReportViolation = (guarantee, detail) => violation(guarantee, `${describeWatch(watch)}\n${detail}`)
  const first = firstWatchedRevision(watch)
  let next = first ?? revisionLast + 1
  for (const batch of batches) {
    const batchViolation = checkBatch(watch, batch, next, input, report)
    if (batchViolation !== undefined) return batchViolation
    if (batch.revision > revisionLast)
      return report(guarantees.noInvention, `a batch up to revision ${batch.revision}, of ${revisionLast}`)
    next = Math.max(next, batch.revision + 1)
  }
  const isPositionKnown = request.startRevision > 0 || first !== undefined
  if (
    isPositionKnown &&
    ended !== undefined &&
    ended !== 'closed' &&
    ended.code === 'compacted' &&
    next >= compactedMax
  )
    return report(
      guarantees.compactedOnlyIfAsked,
      `ended as compacted before revision ${next}, but the store had only compacted below ${compactedMax}`
    )
  return undefined
}

/** Checks that a batch holds exactly the expected events. */
function checkBatch(
  watch: WatchRecord,
  batch: WatchedBatch,
  next: number,
  input: WatchCheckInput,
  report: ReportViolation
): Violation | undefined {
  const { events, revision, atUs } = batch
  const { model, compactedMax } = input
  const groups = groupByRevision(events)
  const eventsByRevision = groups.length > 1 ? new Map(groups) : undefined
  const [only] = groups
  const isSelected = (event: StoreEvent): boolean => matchesWatch(watch.request, event)
  for (let currentRevision = next; currentRevision <= Math.min(revision, model.revision); currentRevision++) {
    const all = model.events(currentRevision)
    const expected = all.every(isSelected) ? all : all.filter(isSelected)
    const seen =
      (eventsByRevision === undefined
        ? only?.[0] === currentRevision
          ? only[1]
          : undefined
        : eventsByRevision.get(currentRevision)) ?? []
    const difference = classifyEventMismatch(seen, expected)
    if (difference !== undefined) {
      const detail = `of revision ${currentRevision}, at ${formatTimeUs(atUs)}: ${describeEvents(seen)}\nbut the history has: ${describeEvents(expected)}`
      return report(seen.length === 0 ? classifyMissedRevision(watch, currentRevision) : difference, detail)
    }
    if (watch.request.prevKv !== true) continue
    for (const [index, event] of seen.entries()) {
      const prev = expected[index]?.prev
      if (isPrevKvValid(event.prev, prev, currentRevision, compactedMax)) continue
      const deliveredText = `of revision ${currentRevision}, at ${formatTimeUs(atUs)}: ${describeEvents([event])}\ncame with the previous value: ${describePrev(event.prev)}`
      return report(guarantees.watchPrev, `${deliveredText}\nbut the history has: ${describePrev(prev)}`)
    }
  }
  return undefined
}

const matchesWatch = (request: WatchRecord['request'], { type, kv }: StoreEvent): boolean =>
  rangeContains(request, kv.key) && (type === 'put' ? request.noPut : request.noDelete) !== true

const describePrev = (kv: StoreKeyValue | undefined): string =>
  describeEvents(kv === undefined ? [] : [{ type: 'put', kv }])

/**
 * Returns the guarantee that a watch violates by skipping a whole revision, which depends on the other events that it
 * delivered.
 */
export function classifyMissedRevision({ batches, request }: WatchRecord, revision: number): Guarantee {
  const has = (predicate: (modRevision: number) => boolean): boolean =>
    batches.some(({ events }) => events.some(({ kv }) => predicate(kv.modRevision)))
  // No later event was delivered, so only the revision reported by a batch claims that this one was sent.
  if (!has(sent => sent > revision)) return guarantees.watchBookmarkable
  return request.startRevision > 0 && !has(sent => sent < revision)
    ? guarantees.watchResumable
    : guarantees.watchReliable
}

/** Checks an event's previous value, which may be missing if the revision before the event may have been compacted. */
function isPrevKvValid(
  actual: StoreKeyValue | undefined,
  expected: StoreKeyValue | undefined,
  revision: number,
  compactedMax: number
): boolean {
  if (actual === undefined) return expected === undefined || revision <= compactedMax
  return expected !== undefined && equalKeyValues(actual, expected)
}
