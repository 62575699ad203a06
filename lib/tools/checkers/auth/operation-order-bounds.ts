// Bounds where an operation may have taken effect in the order of auth changes: after everything that returned before
// it was sent, before everything sent after it returned, and consistently with the store revisions that the changes
// report.

import { binarySearch } from '../../../runtime/std/index.js'
import type { AuthOperation } from './history.js'
import {
  type AcknowledgedAuthOperation,
  type AuthPosition,
  type AuthStateGraph,
  type AuthStateNode,
  authPositionOf,
  isAlwaysEffective
} from './state-graph.js'

export interface AuthBounds {
  readonly low: AuthPosition
  /** This is Infinity if there is no upper bound, so any unresolved indeterminate change may have come first. */
  readonly high: AuthPosition
}

interface TimedPosition {
  readonly us: number
  readonly position: AuthPosition
  readonly operation: AcknowledgedAuthOperation
}

export class AuthPositionIndex {
  readonly #order: AuthStateGraph
  /** Sorted by return time. Each entry holds the highest position reported up to that time. */
  readonly #returned: readonly TimedPosition[]
  /** Sorted by invocation time. Each entry holds the lowest position from that time on. */
  readonly #invoked: readonly TimedPosition[]

  constructor(order: AuthStateGraph) {
    this.#order = order
    const sortByTime = (
      timeOf: (acknowledged: AcknowledgedAuthOperation) => number,
      positionOf: (acknowledged: AcknowledgedAuthOperation) => AuthPosition
    ): TimedPosition[] =>
      order.acknowledged
        .map(operation => ({ us: timeOf(operation), position: positionOf(operation), operation }))
        .sort((a, b) => a.us - b.us)
    this.#returned = runningExtreme(sortByTime(acknowledged => acknowledged.returnedUs, authPositionOf))
    this.#invoked = runningExtreme(
      sortByTime(acknowledged => acknowledged.invokedUs, lastPositionBefore).reverse(),
      -1
    ).reverse()
  }

  /**
   * Returns the auth response with the highest position among those that returned before this operation was invoked.
   */
  newestResponseBefore({ invokedUs }: AuthOperation): AcknowledgedAuthOperation | undefined {
    return this.#lastReturnedBefore(invokedUs)?.operation
  }

  boundsOf(operation: AuthOperation): AuthBounds {
    const low = operation.kind === 'staleRead' ? 0 : (this.#lastReturnedBefore(operation.invokedUs)?.position ?? 0)
    const high = firstAfter(this.#invoked, operation.returnedUs)?.position ?? Number.POSITIVE_INFINITY
    return this.#narrowByRevision(operation, { low, high })
  }

  /** Returns the possible states within the bounds, newest first, or undefined if there are too many to enumerate. */
  statesOf({ low, high }: AuthBounds): (readonly [AuthPosition, AuthStateNode])[] | undefined {
    if (high > this.#order.lastPosition && this.#order.isTruncated) return undefined
    const states: (readonly [AuthPosition, AuthStateNode])[] = []
    for (const [position, nodes] of this.#order.layers)
      if (position >= low && position <= high) for (const node of nodes) states.push([position, node])
    return states.reverse()
  }

  #lastReturnedBefore(us: number): TimedPosition | undefined {
    return this.#returned[countBefore(this.#returned, us) - 1]
  }

  /**
   * Narrows the bounds by store revision. An auth change came after a write if it saw the write's revision, and before
   * it otherwise. A read is not ordered relative to changes at its own revision.
   */
  #narrowByRevision(operation: AuthOperation, bounds: AuthBounds): AuthBounds {
    if (operation.kind === 'change' || operation.kind === 'query' || operation.kind === 'login') return bounds
    if (operation.outcome?.ok !== true) return bounds
    const { revision, wrote } = operation.outcome.value
    let { low, high } = bounds
    for (const acknowledged of this.#order.acknowledged) {
      const reportedRevision = acknowledged.outcome.value.revision
      const position = authPositionOf(acknowledged)
      if (reportedRevision < revision) low = Math.max(low, position)
      else if (reportedRevision > revision || wrote) high = Math.min(high, lastPositionBefore(acknowledged))
    }
    return { low, high }
  }
}

/** Returns the highest position that an operation can have if it came before this one. */
const lastPositionBefore = (acknowledged: AcknowledgedAuthOperation): AuthPosition =>
  authPositionOf(acknowledged) - (acknowledged.kind === 'change' && isAlwaysEffective(acknowledged) ? 1 : 0)

/** Replaces each entry's position with the running maximum, or with the running minimum if `sign` is -1. */
function runningExtreme(entries: readonly TimedPosition[], sign: 1 | -1 = 1): TimedPosition[] {
  let best: TimedPosition | undefined
  return entries.map(entry => {
    if (best === undefined || entry.position * sign > best.position * sign) best = entry
    return { us: entry.us, position: best.position, operation: best.operation }
  })
}

/** Counts the entries before that time. `entries` is sorted by time. */
const countBefore = (entries: readonly TimedPosition[], us: number): number =>
  binarySearch(entries.length, index => (entries[index] as TimedPosition).us >= us)

/** Returns the first entry whose time is after `us`. */
function firstAfter(entries: readonly TimedPosition[], us: number): TimedPosition | undefined {
  return us === Number.POSITIVE_INFINITY ? undefined : entries[countBefore(entries, us + 0.5)]
}
