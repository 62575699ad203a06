// Bounds where an operation may have taken effect in the order of auth changes: after everything that returned before it was sent, before
// everything sent after it returned, and consistently with the store revisions that the changes report.

import { firstPlace } from '../../runtime/std/index.js'
import type { AuthOperation } from './history.js'
import { type AuthNode, type AuthOrder, type AuthPlace, isAlwaysEffective, type KnownOperation, placeOf } from './order.js'

export interface AuthBounds {
  readonly low: AuthPlace
  /** This is Infinity if there is no upper bound, so any unresolved indeterminate change may have come first. */
  readonly high: AuthPlace
}

interface Placed {
  readonly us: number
  readonly place: AuthPlace
  readonly by: KnownOperation
}

export class AuthPlaces {
  readonly #order: AuthOrder
  readonly #returned: readonly Placed[] // Sorted by return time. Each entry holds the highest position reported up to that time.
  readonly #invoked: readonly Placed[] // Sorted by invocation time. Each entry holds the lowest position from that time on.

  constructor(order: AuthOrder) {
    this.#order = order
    const placed = (usOf: (one: KnownOperation) => number, to: (one: KnownOperation) => AuthPlace): Placed[] =>
      order.known.map(by => ({ us: usOf(by), place: to(by), by })).sort((a, b) => a.us - b.us)
    this.#returned = highest(placed(one => one.returnedUs, placeOf))
    this.#invoked = highest(placed(one => one.invokedUs, lastBefore).reverse(), -1).reverse()
  }

  /** Returns the auth response with the highest position among those that returned before this operation was invoked. */
  toldBefore({ invokedUs }: AuthOperation): KnownOperation | undefined {
    return this.#lastBefore(invokedUs)?.by
  }

  boundsOf(operation: AuthOperation): AuthBounds {
    const low = operation.kind === 'staleRead' ? 0 : (this.#lastBefore(operation.invokedUs)?.place ?? 0)
    const high = firstFrom(this.#invoked, operation.returnedUs)?.place ?? Number.POSITIVE_INFINITY
    return this.#withRevision(operation, { low, high })
  }

  /** Returns the possible states within the bounds, newest first, or undefined if there are too many to enumerate. */
  statesOf({ low, high }: AuthBounds): (readonly [AuthPlace, AuthNode])[] | undefined {
    if (high > this.#order.last && this.#order.isOpen) return undefined
    const states: (readonly [AuthPlace, AuthNode])[] = []
    for (const [place, nodes] of this.#order.layers) if (place >= low && place <= high) for (const node of nodes) states.push([place, node])
    return states.reverse()
  }

  #lastBefore(us: number): Placed | undefined {
    return this.#returned[firstAt(this.#returned, us) - 1]
  }

  /**
   * Narrows the bounds by store revision. An auth change came after a write if it saw the write's revision, and before
   * it otherwise. A read is not ordered relative to changes at its own revision.
   */
  #withRevision(operation: AuthOperation, bounds: AuthBounds): AuthBounds {
    if (operation.kind === 'change' || operation.kind === 'query' || operation.kind === 'login') return bounds
    if (operation.outcome?.ok !== true) return bounds
    const { revision, wrote } = operation.outcome.value
    let { low, high } = bounds
    for (const one of this.#order.known) {
      const own = one.outcome.value.revision
      const place = placeOf(one)
      if (own < revision) low = Math.max(low, place)
      else if (own > revision || wrote) high = Math.min(high, lastBefore(one))
    }
    return { low, high }
  }
}

/** Returns the highest position that an operation can have if it came before this one. */
const lastBefore = (one: KnownOperation): AuthPlace => placeOf(one) - (one.kind === 'change' && isAlwaysEffective(one) ? 1 : 0)

/** Replaces each entry's position with the running maximum, or with the running minimum if `sign` is -1. */
function highest(placed: readonly Placed[], sign: 1 | -1 = 1): Placed[] {
  let best: Placed | undefined
  return placed.map(one => {
    if (best === undefined || one.place * sign > best.place * sign) best = one
    return { us: one.us, place: best.place, by: best.by }
  })
}

/** Counts the entries before that time. `placed` is sorted by time. */
const firstAt = (placed: readonly Placed[], us: number): number => firstPlace(placed.length, at => (placed[at] as Placed).us >= us)

/** Returns the first entry whose time is after `us`. */
function firstFrom(placed: readonly Placed[], us: number): Placed | undefined {
  return us === Number.POSITIVE_INFINITY ? undefined : placed[firstAt(placed, us + 0.5)]
}
