// Parses the index lists of an Indexed Job, such as `1,3-5`, with upstream's error messages
// (pkg/apis/batch/validation).

type Interval = readonly [first: number, last: number]

export type ParsedIndexes =
  { readonly ok: true; readonly count: number } | { readonly ok: false; readonly error: string }

const failure = (error: string): { readonly ok: false; readonly error: string } => ({ ok: false, error })

export function parseIndexes(text: string, completions: number): ParsedIndexes {
  if (text === '') return { ok: true, count: 0 }
  let last = -1
  let count = 0
  for (const fragment of text.split(',')) {
    const interval = parseInterval(fragment, completions)
    if (typeof interval === 'string') return failure(interval)
    if (last >= interval[0]) return failure(`non-increasing order, previous: ${last}, current: ${interval[0]}`)
    last = interval[1]
    count += interval[1] - interval[0] + 1
  }
  return { ok: true, count }
}

/** Returns the first index that is in both lists. Invalid fragments are skipped. */
export function commonIndex(a: string, b: string, completions: number): number | undefined {
  const [left, right] = [a, b].map(text => intervalsOf(text, completions)) as [Interval[], Interval[]]
  let [leftIndex, rightIndex] = [0, 0]
  while (leftIndex < left.length && rightIndex < right.length) {
    const [leftInterval, rightInterval] = [left[leftIndex] as Interval, right[rightIndex] as Interval]
    if (leftInterval[0] <= rightInterval[1] && rightInterval[0] <= leftInterval[1])
      return Math.max(leftInterval[0], rightInterval[0])
    if (leftInterval[0] <= rightInterval[0]) leftIndex++
    else rightIndex++
  }
  return undefined
}

const intervalsOf = (text: string, completions: number): Interval[] =>
  text === ''
    ? []
    : text
        .split(',')
        .flatMap(fragment => [parseInterval(fragment, completions)].filter(found => typeof found !== 'string'))

/** Returns the interval, or an error message. */
function parseInterval(fragment: string, completions: number): Interval | string {
  const limits = fragment.split('-')
  if (limits.length > 2) {
    return `the fragment ${JSON.stringify(fragment)} violates the requirement that an index interval can have at most two parts separated by '-'`
  }
  const found: number[] = []
  for (const limit of limits) {
    if (!/^\+?\d{1,10}$/.test(limit)) return `cannot convert string to integer for index: ${JSON.stringify(limit)}`
    const index = Number(limit)
    if (index >= completions) return `too large index: ${JSON.stringify(limit)}`
    found.push(index)
  }
  const [first = 0, last = first] = found
  if (limits.length > 1 && first >= last) return `non-increasing order, previous: ${first}, current: ${last}`
  return [first, last]
}
