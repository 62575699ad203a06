// Checks revisions against real time. A response's revision places its operation in the store's order, so no search is needed: that order
// must only never contradict real time.

import { addTo } from '../../runtime/std/index.js'
import { describeOperation, describeWatch, timeOf } from '../excerpt.js'
import { guarantees, type Violation, violation } from '../guarantee.js'
import { hasWritten, type Operation, revisionOf, type WatchRecord } from './history.js'

/** Records that at `atUs` a client knew that the store had reached `revision`. */
export interface Sight {
  readonly atUs: number
  readonly revision: number
  readonly by: Operation | WatchRecord
}

const describeSight = ({ by }: Sight): string => ('kind' in by ? describeOperation(by) : describeWatch(by))

/** Tracks the newest revision that any client knew at each time, which is a lower bound for later responses. */
export class Floors {
  readonly #sights: readonly Sight[] // Ascending in both time and revision, because observations of older revisions are dropped.

  constructor(sights: Iterable<Sight>) {
    const newest: Sight[] = []
    let last = 0
    for (const sight of [...sights].sort((a, b) => a.atUs - b.atUs)) {
      if (sight.revision <= last) continue
      newest.push(sight)
      last = sight.revision
    }
    this.#sights = newest
  }

  /** Returns the newest revision that any client knew before time `us`. */
  before(us: number): Sight | undefined {
    return this.#known(us, false)
  }

  /** Returns the newest revision that any client knew at or before time `us`. */
  knownBy(us: number): number {
    return this.#known(us, true)?.revision ?? 0
  }

  /**
   * Finds the last observation before `us`, or also at `us` if `atIt` is set. It runs for every operation, so it avoids
   * closures and negative array indexes.
   */
  #known(us: number, atIt: boolean): Sight | undefined {
    let low = 0
    let high = this.#sights.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const { atUs } = this.#sights[middle] as Sight
      if (atUs > us || (atUs === us && !atIt)) high = middle
      else low = middle + 1
    }
    return low === 0 ? undefined : this.#sights[low - 1]
  }
}

export function sightsOf(operations: readonly Operation[]): Sight[] {
  const sights: Sight[] = []
  for (const operation of operations) {
    const revision = revisionOf(operation)
    if (revision !== undefined) sights.push({ atUs: operation.returnedUs, revision, by: operation })
  }
  return sights
}

/** Whether an operation was acknowledged and changed something, so that it created the revision in its response. */
export const isWrite = (operation: Operation): boolean =>
  operation.kind === 'txn' && operation.outcome?.ok === true && hasWritten(operation.txn, operation.outcome.value)

/** A serializable read may be stale, so it has no real-time guarantee. */
const mayBeOld = (operation: Operation): boolean => operation.kind === 'range' && operation.query.serializable === true

export function checkOrder(operations: readonly Operation[], floors: Floors): Violation[] {
  const wrong: Violation[] = []
  for (const operation of operations) {
    const floor = floors.before(operation.invokedUs)
    const late = misplaced(operation, floor?.revision ?? 0) ?? refusedFuture(operation, floor?.revision ?? 0)
    if (late === undefined || floor === undefined) continue
    const known = `revision ${floor.revision} was known at ${timeOf(floor.atUs)}:\n  ${describeSight(floor)}`
    wrong.push(violation(late, `${describeOperation(operation)}\nafter ${known}`))
  }
  return wrong
}

function misplaced(operation: Operation, floor: number): Violation['guarantee'] | undefined {
  const revision = revisionOf(operation)
  if (revision === undefined || mayBeOld(operation)) return undefined
  return revision < floor || (isWrite(operation) && revision <= floor) ? guarantees.realTime : undefined
}

function refusedFuture(operation: Operation, floor: number): Violation['guarantee'] | undefined {
  if (operation.kind !== 'range' || mayBeOld(operation) || operation.outcome?.ok !== false) return undefined
  const asked = operation.query.revision ?? 0
  return operation.outcome.error.code === 'future revision' && asked <= floor ? guarantees.future : undefined
}

/**
 * Checks that one client's serializable reads at one member never go back in revision. Such a read is served from the
 * member's own state, which may be stale but only moves forward.
 *
 * Nothing more is guaranteed. Another member may be further behind, and so may a member that forwarded this client's
 * write to the leader. The guarantee also holds across restarts, because a member serves nothing until it has recovered
 * its previous state. etcd treated violations of this as bugs (etcd #3879, #16666).
 */
export function checkSerializable(operations: readonly Operation[]): Violation[] {
  const wrong: Violation[] = []
  const pairs = new Map<string, Operation[]>()
  for (const operation of operations) {
    if (operation.to === '' || !mayBeOld(operation) || revisionOf(operation) === undefined) continue
    const name = `${operation.client} > ${operation.to}`
    addTo(pairs, name, operation)
  }
  for (const own of pairs.values()) {
    const floors = new Floors(sightsOf(own))
    for (const operation of own) {
      const floor = floors.before(operation.invokedUs)
      if (floor === undefined || (revisionOf(operation) as number) >= floor.revision) continue
      const known = `but this member had returned revision ${floor.revision} at ${timeOf(floor.atUs)}:\n  ${describeSight(floor)}`
      wrong.push(violation(guarantees.serializableForward, `${describeOperation(operation)}\n${known}`))
    }
  }
  return wrong
}

/**
 * Checks that a read is rejected as compacted only if a later revision was requested for compaction, whether or not
 * that request got a response.
 */
export function checkCompacted(operations: readonly Operation[], compactionsUnseen: boolean): Violation[] {
  if (compactionsUnseen) return []
  let highest = 0
  for (const operation of operations) if (operation.kind === 'compact') highest = Math.max(highest, operation.revision)
  return operations
    .filter(operation => {
      if (operation.kind !== 'range' || operation.outcome?.ok !== false) return false
      return operation.outcome.error.code === 'compacted' && (operation.query.revision ?? 0) >= highest
    })
    .map(operation => violation(guarantees.compactedOnlyIfAsked, describeOperation(operation)))
}
