// A permission grants read or write access to a key or a key range. `PermittedKeys` is the union of the ranges of
// several permissions.

import { binarySearch } from '../../runtime/std/index.js'

export const accessTypes = ['read', 'write', 'readwrite'] as const // The order matches etcd's enum values.
export type Access = (typeof accessTypes)[number]

interface KeyRange {
  readonly key: string
  /** The exclusive end of the range. Absent or empty means `key` alone, and a single NUL means no upper bound. */
  readonly end?: string | undefined
}

export interface Permission extends KeyRange {
  readonly access: Access
}

/** A half-open key interval. It has no upper bound if `end` is undefined. */
interface Interval {
  readonly begin: string
  readonly end: string | undefined
}

const openEnd = '\0'

/** Whether the range contains at least one key. etcd's isValidPermissionRange has the same rule. */
export const isValidPermissionRange = ({ key, end = '' }: KeyRange): boolean =>
  key !== '' && (end === '' || end === openEnd || key < end)

export const hasSameKeyRange = (a: KeyRange, b: KeyRange): boolean => a.key === b.key && (a.end ?? '') === (b.end ?? '')

export class PermittedKeys {
  readonly #intervals: readonly Interval[] // The intervals are sorted, and neither overlap nor touch.

  constructor(keys: readonly KeyRange[]) {
    this.#intervals = mergeIntervals(keys.map(intervalOf))
  }

  get size(): number {
    return this.#intervals.length
  }

  /** Whether every key in the range is permitted. For an empty range, the bounds are checked instead. */
  has(keys: KeyRange): boolean {
    const { begin, end } = intervalOf(keys)
    const containing = this.#intervalContaining(begin)
    return containing !== undefined && !isBefore(containing.end, end)
  }

  #intervalContaining(key: string): Interval | undefined {
    const before =
      this.#intervals[binarySearch(this.#intervals.length, at => (this.#intervals[at] as Interval).begin > key) - 1]
    return before === undefined || (before.end !== undefined && before.end <= key) ? undefined : before
  }
}

/** The interval for a single key ends at its successor, which is the key followed by a NUL. */
function intervalOf({ key, end = '' }: KeyRange): Interval {
  if (end === '') return { begin: key, end: `${key}\0` }
  return { begin: key, end: end === openEnd ? undefined : end }
}

const isBefore = (a: string | undefined, b: string | undefined): boolean =>
  a !== undefined && (b === undefined || a < b)

function mergeIntervals(intervals: readonly Interval[]): Interval[] {
  const ascending = intervals.toSorted((a, b) => (a.begin < b.begin ? -1 : a.begin > b.begin ? 1 : 0))
  const result: Interval[] = []
  for (const next of ascending) {
    const last = result.at(-1)
    if (last === undefined || (last.end !== undefined && last.end < next.begin)) result.push(next)
    else if (isBefore(last.end, next.end)) result[result.length - 1] = { begin: last.begin, end: next.end }
  }
  return result
}
