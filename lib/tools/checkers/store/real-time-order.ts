// Checks revisions against real time. A response's revision places its operation in the store's order, so no search is
// needed. It is enough to check that this order never contradicts real time.

import { describeOperation, describeWatch, formatTimeUs } from '../format-store-operations.js'
import { guarantees, type Violation, violation } from '../store-guarantees.js'
import { hasWritten, revisionOf, type StoreOperation, type WatchRecord } from './history.js'

/** Records that at `atUs` a client knew that the store had reached `revision`. */
export interface SeenRevision {
  readonly atUs: number
  readonly revision: number
  readonly source: StoreOperation | WatchRecord
}

const describeSource = ({ source }: SeenRevision): string =>
  'kind' in source ? describeOperation(source) : describeWatch(source)

/** Tracks the newest revision that any client knew at each time, which is a lower bound for later responses. */
export class RevisionFloors {
  /** Ascending in both time and revision, because observations of older revisions are dropped. */
  readonly #seenRevisions: readonly SeenRevision[]

  constructor(seenRevisions: Iterable<SeenRevision>) {
    const newest: SeenRevision[] = []
    let last = 0
    for (const seen of [...seenRevisions].sort((a, b) => a.atUs - b.atUs)) {
      if (seen.revision <= last) continue
      newest.push(seen)
      last = seen.revision
    }
    this.#seenRevisions = newest
  }

  /** Returns the newest revision that any client knew before time `us`. */
  before(us: number): SeenRevision | undefined {
    return this.#findLatest(us, false)
  }

  /** Returns the newest revision that any client knew at or before time `us`. */
  knownBy(us: number): number {
    return this.#findLatest(us, true)?.revision ?? 0
  }

  /**
   * Finds the last observation before `us`, or also at `us` if `isInclusive` is set. It runs for every operation, so it
   * avoids closures and negative array indexes.
   */
  #findLatest(us: number, isInclusive: boolean): SeenRevision | undefined {
    let low = 0
    let high = this.#seenRevisions.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const { atUs } = this.#seenRevisions[middle] as SeenRevision
      if (atUs > us || (atUs === us && !isInclusive)) high = middle
      else low = middle + 1
    }
    return low === 0 ? undefined : this.#seenRevisions[low - 1]
  }
}

export function seenRevisionsOf(operations: readonly StoreOperation[]): SeenRevision[] {
  const seenRevisions: SeenRevision[] = []
  for (const operation of operations) {
    const revision = revisionOf(operation)
    if (revision !== undefined) seenRevisions.push({ atUs: operation.returnedUs, revision, source: operation })
  }
  return seenRevisions
}

/** Whether an operation was acknowledged and changed something, so that it created the revision in its response. */
export const isAcknowledgedWrite = (operation: StoreOperation): boolean =>
  operation.kind === 'txn' && operation.outcome?.ok === true && hasWritten(operation.txn, operation.outcome.value)

/** A serializable read may be stale, so it has no real-time guarantee. */
const isSerializableRead = (operation: StoreOperation): boolean =>
  operation.kind === 'range' && operation.query.serializable === true

export function checkRealTimeOrder(operations: readonly StoreOperation[], floors: RevisionFloors): Violation[] {
  const violations: Violation[] = []
  for (const operation of operations) {
    const floor = floors.before(operation.invokedUs)
    const violated =
      checkNotStale(operation, floor?.revision ?? 0) ?? checkFutureRejection(operation, floor?.revision ?? 0)
    if (violated === undefined || floor === undefined) continue
    const evidence = `revision ${floor.revision} was known at ${formatTimeUs(floor.atUs)}:\n  ${describeSource(floor)}`
    violations.push(violation(violated, `${describeOperation(operation)}\nafter ${evidence}`))
  }
  return violations
}

function checkNotStale(operation: StoreOperation, floor: number): Violation['guarantee'] | undefined {
  const revision = revisionOf(operation)
  if (revision === undefined || isSerializableRead(operation)) return undefined
  return revision < floor || (isAcknowledgedWrite(operation) && revision <= floor) ? guarantees.realTime : undefined
}

function checkFutureRejection(operation: StoreOperation, floor: number): Violation['guarantee'] | undefined {
  if (operation.kind !== 'range' || isSerializableRead(operation) || operation.outcome?.ok !== false) return undefined
  const requestedRevision = operation.query.revision ?? 0
  return operation.outcome.error.code === 'future revision' && requestedRevision <= floor
    ? guarantees.future
    : undefined
}

/**
 * Checks that one client's serializable reads at one member never go back in revision. Such a read is served from the
 * member's own state, which may be stale but only moves forward.
 *
 * Nothing more is guaranteed. Another member may be further behind, and so may a member that forwarded this client's
 * write to the leader. The guarantee also holds across restarts, because a member serves nothing until it has recovered
 * its previous state. etcd treated violations of this as bugs (etcd #3879, #16666).
 */
export function checkSerializable(operations: readonly StoreOperation[]): Violation[] {
  const violations: Violation[] = []
  const pairs = new Map<string, StoreOperation[]>()
  for (const operation of operations) {
    if (operation.to === '' || !isSerializableRead(operation) || revisionOf(operation) === undefined) continue
    const name = `${operation.client} > ${operation.to}`
    pairs.getOrInsert(name, []).push(operation)
  }
  for (const reads of pairs.values()) {
    const floors = new RevisionFloors(seenRevisionsOf(reads))
    for (const operation of reads) {
      const floor = floors.before(operation.invokedUs)
      if (floor === undefined || (revisionOf(operation) as number) >= floor.revision) continue
      const evidence = `but this member had returned revision ${floor.revision} at ${formatTimeUs(floor.atUs)}:\n  ${describeSource(floor)}`
      violations.push(violation(guarantees.serializableForward, `${describeOperation(operation)}\n${evidence}`))
    }
  }
  return violations
}

/**
 * Checks that a read is rejected as compacted only if a later revision was requested for compaction, whether or not
 * that request got a response.
 */
export function checkCompacted(operations: readonly StoreOperation[], hasUnrecordedCompactions: boolean): Violation[] {
  if (hasUnrecordedCompactions) return []
  let highest = 0
  for (const operation of operations) if (operation.kind === 'compact') highest = Math.max(highest, operation.revision)
  return operations
    .filter(operation => {
      if (operation.kind !== 'range' || operation.outcome?.ok !== false) return false
      return operation.outcome.error.code === 'compacted' && (operation.query.revision ?? 0) >= highest
    })
    .map(operation => violation(guarantees.compactedOnlyIfAsked, describeOperation(operation)))
}
