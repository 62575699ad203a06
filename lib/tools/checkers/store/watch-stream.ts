// Checks the properties of a watch stream that do not depend on the store's contents. Events must be in the watched
// range, ordered, unique and self-consistent. A revision must not be split across batches. No event may precede the
// start revision, or belong to a revision that an earlier batch reported as complete.

import type { StoreEvent } from '../../../store/storage/index.js'
import { describeEvents, describeWatch, formatTimeUs } from '../format-store-operations.js'
import { type Guarantee, guarantees, type Violation, violation } from '../store-guarantees.js'
import type { WatchedBatch, WatchRecord } from './history.js'
import { rangeContains } from './model.js'

/**
 * Returns the first revision that a watch must deliver. It is undefined if the watch has no start revision and has
 * received nothing yet.
 */
export function firstWatchedRevision({ request, batches }: WatchRecord): number | undefined {
  if (request.startRevision > 0) return request.startRevision
  const first = batches[0]
  return first === undefined ? undefined : (first.events[0]?.kv.modRevision ?? first.revision + 1)
}

export function checkWatchStream(watch: WatchRecord): Violation | undefined {
  const first = firstWatchedRevision(watch) ?? 0
  const progress: StreamProgress = { batchRevision: first - 1, eventRevision: 0, keys: new Set() }
  for (const batch of watch.batches) {
    const { atUs, revision, events } = batch
    for (const event of events) {
      const found = checkEvent(event, watch, batch, progress, first)
      if (found !== undefined) {
        const detail = `${describeEvents([event])} at ${formatTimeUs(atUs)}, in a batch up to revision ${revision}, ${found.why}`
        return violation(found.guarantee, `${describeWatch(watch)}\n${detail}`)
      }
      const { key, modRevision } = event.kv
      if (modRevision !== progress.eventRevision) progress.keys.clear()
      progress.eventRevision = modRevision
      progress.keys.add(key)
    }
    if (revision < progress.batchRevision && watch.batches[0] !== batch)
      return violation(
        guarantees.watchOrdered,
        `${describeWatch(watch)}\nreported revision ${revision} at ${formatTimeUs(atUs)}, after ${progress.batchRevision}`
      )
    progress.batchRevision = Math.max(progress.batchRevision, revision)
  }
  return undefined
}

interface StreamProgress {
  batchRevision: number // The highest revision that a batch has reported.
  eventRevision: number // The revision of the last event, which is the highest so far.
  readonly keys: Set<string> // The keys of the events at that revision. A range deletion may have any number of them.
}

/**
 * Whether the event is a duplicate. Revisions normally ascend, so earlier events are searched only if this one is out
 * of order.
 */
function wasSent(
  { kv: { key, modRevision } }: StoreEvent,
  { eventRevision, keys }: StreamProgress,
  batches: readonly WatchedBatch[],
  currentBatch: WatchedBatch
): boolean {
  if (modRevision > eventRevision) return false
  if (modRevision === eventRevision) return keys.has(key)
  // This includes the event's own batch, so a duplicate shows up as a second match.
  const before = batches.slice(0, batches.indexOf(currentBatch) + 1)
  return (
    before.flatMap(({ events }) => events).filter(({ kv }) => kv.key === key && kv.modRevision === modRevision).length >
    1
  )
}

function checkEvent(
  event: StoreEvent,
  { request, batches }: WatchRecord,
  batch: WatchedBatch,
  progress: StreamProgress,
  first: number
): { readonly guarantee: Guarantee; readonly why: string } | undefined {
  const { kv, type } = event
  const { batchRevision, eventRevision } = progress
  const { modRevision, createRevision, version } = kv
  if (!rangeContains(request, kv.key))
    return { guarantee: guarantees.watchFiltered, why: 'is for a key outside the watched range' }
  if (wasSent(event, progress, batches, batch))
    return { guarantee: guarantees.watchUnique, why: 'had been sent before' }
  if (modRevision < first) return { guarantee: guarantees.watchResumable, why: `is before the start revision ${first}` }
  if (modRevision < eventRevision)
    return { guarantee: guarantees.watchOrdered, why: `came after revision ${eventRevision}` }
  if (modRevision <= batchRevision) {
    if (
      batches.some(
        other => other !== batch && other.events.some(otherEvent => otherEvent.kv.modRevision === modRevision)
      )
    )
      return {
        guarantee: guarantees.watchAtomic,
        why: 'when other events of that revision had been sent in another batch'
      }
    return {
      guarantee: guarantees.watchBookmarkable,
      why: `when everything up to revision ${batchRevision} had been sent`
    }
  }
  if (modRevision > batch.revision)
    return { guarantee: guarantees.watchAtomic, why: 'which ends before its revision does' }
  if (
    type === 'put' &&
    (version < 1 || (version === 1) !== (createRevision === modRevision) || createRevision > modRevision)
  )
    return { guarantee: guarantees.watchCreated, why: 'has a version that contradicts its createRevision' }
  return undefined
}
