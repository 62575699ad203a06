// Runs all checks on a history of store operations and watches.

import { timeOf } from '../excerpt.js'
import { guarantees, type Violation, violation } from '../guarantee.js'
import { checkFacts } from './facts.js'
import type { History, WatchRecord } from './history.js'
import { checkOperations, searchStepsMax } from './linearizability.js'
import { checkCompacted, checkSerializable } from './order.js'
import { checkWatches, observe } from './watch.js'
import { checkStream } from './watch-stream.js'

export interface StoreVerdict {
  readonly violations: readonly Violation[]
  /** The reason why the check was inconclusive, if it was. An inconclusive check is not a pass. */
  readonly unknown: string | undefined
  readonly revisionLast: number
  readonly doubtsResolved: number
}

export interface StoreQuestion {
  readonly history: History
  /** Selects the watches that see every key. The store's history is rebuilt from their events. */
  readonly isWhole: (watch: WatchRecord) => boolean
  /** Only revisions below this one may be compacted. It is Infinity if the store compacts automatically. */
  readonly compactedMax: number
  /** The history ends without faults, so every open watch must have seen everything. */
  readonly isQuiet: boolean
}

export function checkStore({ history, isWhole, compactedMax, isQuiet }: StoreQuestion): StoreVerdict {
  const { operations, watches, partial } = history
  if (partial === true) return { violations: checkFacts(history), unknown: undefined, revisionLast: 0, doubtsResolved: 0 }
  const streams = new Map(watches.map(watch => [watch, checkStream(watch)]))
  const sound = watches.filter(watch => streams.get(watch) === undefined)
  const observed = observe(sound, isWhole)
  const verdict = checkOperations(operations, observed.events, observed.sights, searchStepsMax, observed.hints)
  const { model, revisionLast, unknown, doubtsResolved } = verdict
  const broken = [...streams.values()].filter(found => found !== undefined)
  const violations = [...broken, ...observed.violations, ...checkSerializable(operations), ...verdict.violations]
  violations.push(...checkCompacted(operations, compactedMax === Number.POSITIVE_INFINITY))
  // Watches can be compared with the model only if the replay succeeded.
  if (violations.length === 0 && unknown === undefined) {
    violations.push(...checkWatches(watches, { model, revisionLast, compactedMax }))
    if (isQuiet) violations.push(...checkCaughtUp(watches, isWhole, revisionLast))
  }
  // If the search gave up, the history may still contain a direct contradiction.
  if (violations.length === 0 && unknown !== undefined) violations.push(...checkFacts(history))
  return { violations, unknown: violations.length > 0 ? undefined : unknown, revisionLast, doubtsResolved }
}

function checkCaughtUp(watches: readonly WatchRecord[], isWhole: (watch: WatchRecord) => boolean, revisionLast: number): Violation[] {
  return (
    watches
      // A watch without a start revision has no known position until its first batch.
      .filter(({ request, batches }) => request.startRevision > 0 || batches.length > 0)
      .filter(watch => watch.ended === undefined && isWhole(watch))
      .filter(({ batches, request }) => Math.max(request.startRevision - 1, batches.at(-1)?.revision ?? 0) < revisionLast)
      .map(({ client, to, request, openedUs, batches }) =>
        violation(
          guarantees.watchCaughtUp,
          `${client} > ${to} from revision ${request.startRevision}, opened at ${timeOf(openedUs)}, is at revision ${batches.at(-1)?.revision ?? 0} of ${revisionLast}`
        )
      )
  )
}
