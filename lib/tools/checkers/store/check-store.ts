// Runs all checks on a history of store operations and watches.

import { formatTimeUs } from '../format-store-operations.js'
import { guarantees, type Violation, violation } from '../store-guarantees.js'
import { checkWatches, collectWatchObservations } from './compare-watches-with-history.js'
import { findContradictions } from './contradictions.js'
import type { StoreHistory, WatchRecord } from './history.js'
import { checkOperations, searchStepsMax } from './linearizability.js'
import { checkCompacted, checkSerializable } from './real-time-order.js'
import { checkWatchStream } from './watch-stream.js'

export interface StoreVerdict {
  readonly violations: readonly Violation[]
  /** The reason why the check was inconclusive, if it was. An inconclusive check is not a pass. */
  readonly unknown: string | undefined
  readonly revisionLast: number
  readonly indeterminateResolved: number
}

export interface StoreCheckInput {
  readonly history: StoreHistory
  /** Selects the watches that see every key. The store's history is rebuilt from their events. */
  readonly coversAllKeys: (watch: WatchRecord) => boolean
  /** Only revisions below this one may be compacted. It is Infinity if the store compacts automatically. */
  readonly compactedMax: number
  /**
   * Whether the history ends with a period without faults, so that every open watch on all keys must have reached the
   * last revision.
   */
  readonly isSettled: boolean
}

export function checkStore({ history, coversAllKeys, compactedMax, isSettled }: StoreCheckInput): StoreVerdict {
  const { operations, watches, partial } = history
  if (partial === true)
    return { violations: findContradictions(history), unknown: undefined, revisionLast: 0, indeterminateResolved: 0 }
  const violationByWatch = new Map(watches.map(watch => [watch, checkWatchStream(watch)]))
  const validWatches = watches.filter(watch => violationByWatch.get(watch) === undefined)
  const observed = collectWatchObservations(validWatches, coversAllKeys)
  const verdict = checkOperations(operations, observed.events, observed.seenRevisions, searchStepsMax, observed.hints)
  const { model, revisionLast, unknown, indeterminateResolved } = verdict
  const streamViolations = [...violationByWatch.values()].filter(found => found !== undefined)
  const violations = [
    ...streamViolations,
    ...observed.violations,
    ...checkSerializable(operations),
    ...verdict.violations
  ]
  violations.push(...checkCompacted(operations, compactedMax === Number.POSITIVE_INFINITY))
  // Watches can be compared with the model only if the replay succeeded.
  if (violations.length === 0 && unknown === undefined) {
    violations.push(...checkWatches(watches, { model, revisionLast, compactedMax }))
    if (isSettled) violations.push(...checkCaughtUp(watches, coversAllKeys, revisionLast))
  }
  // If the search gave up, the history may still contain a direct contradiction.
  if (violations.length === 0 && unknown !== undefined) violations.push(...findContradictions(history))
  return { violations, unknown: violations.length > 0 ? undefined : unknown, revisionLast, indeterminateResolved }
}

function checkCaughtUp(
  watches: readonly WatchRecord[],
  coversAllKeys: (watch: WatchRecord) => boolean,
  revisionLast: number
): Violation[] {
  return (
    watches
      // A watch without a start revision has no known position until its first batch.
      .filter(({ request, batches }) => request.startRevision > 0 || batches.length > 0)
      .filter(watch => watch.ended === undefined && coversAllKeys(watch))
      .filter(
        ({ batches, request }) => Math.max(request.startRevision - 1, batches.at(-1)?.revision ?? 0) < revisionLast
      )
      .map(({ client, to, request, openedUs, batches }) =>
        violation(
          guarantees.watchCaughtUp,
          `${client} > ${to} from revision ${request.startRevision}, opened at ${formatTimeUs(openedUs)}, is at revision ${batches.at(-1)?.revision ?? 0} of ${revisionLast}`
        )
      )
  )
}
