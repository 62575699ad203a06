// An `IndexSet` holds completion indexes of a Job as sorted intervals. A Job's status stores it as text such as
// `1,3-5`.

type Interval = readonly [first: number, last: number]

export type IndexSet = readonly Interval[]

/** Parses the text form. Malformed entries and indexes greater than or equal to `completions` are dropped. */
export function parseIndexSet(text: string, completions: number): IndexSet {
  const intervals: Interval[] = []
  for (const segment of text === '' ? [] : text.split(',')) {
    const [first, last = first] = segment.split('-').map(Number)
    if (first === undefined || last === undefined || !Number.isInteger(first) || !Number.isInteger(last)) continue
    if (first < completions) intervals.push([first, Math.min(last, completions - 1)])
  }
  return unionIndexSets(intervals, [])
}

export function formatIndexSet(set: IndexSet): string {
  return set
    .map(([first, last]) => (first === last ? `${first}` : `${first}${last === first + 1 ? ',' : '-'}${last}`))
    .join(',')
}

export const indexSetOf = (indexes: Iterable<number>): IndexSet =>
  unionIndexSets(
    [...indexes].map(index => [index, index] as const),
    []
  )

export function unionIndexSets(a: IndexSet, b: IndexSet): IndexSet {
  const all = [...a, ...b].sort(([left], [right]) => left - right)
  const merged: [number, number][] = []
  for (const [first, last] of all) {
    const previous = merged.at(-1)
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last)
    else merged.push([first, last])
  }
  return merged
}

export const indexCount = (set: IndexSet): number => set.reduce((sum, [first, last]) => sum + last - first + 1, 0)

export const hasIndex = (set: IndexSet, index: number): boolean =>
  set.some(([first, last]) => first <= index && index <= last)

/** Returns the number of indexes that are in both sets. */
export function intersectionSize(a: IndexSet, b: IndexSet): number {
  let count = 0
  for (const [first, last] of a) {
    for (const [start, end] of b) count += Math.max(0, Math.min(last, end) - Math.max(first, start) + 1)
  }
  return count
}

/** Returns the first `count` indexes below `completions` that are not in the set. */
export function missingIndexes(set: IndexSet, count: number, completions: number): number[] {
  const missing: number[] = []
  let index = 0
  for (const [first, last] of [...set, [completions, completions] as const]) {
    for (; index < Math.min(first, completions) && missing.length < count; index++) missing.push(index)
    index = Math.max(index, last + 1)
  }
  return missing
}
