// Parses the index lists of an Indexed Job, such as `1,3-5`, with upstream's error messages (pkg/apis/batch/validation).

type Interval = readonly [first: number, last: number]

export type Indexes = { readonly ok: true; readonly count: number } | { readonly ok: false; readonly fault: string }

const wrong = (fault: string): { readonly ok: false; readonly fault: string } => ({ ok: false, fault })

export function parseIndexes(text: string, completions: number): Indexes {
  if (text === '') return { ok: true, count: 0 }
  let last = -1
  let count = 0
  for (const part of text.split(',')) {
    const interval = parseInterval(part, completions)
    if (typeof interval === 'string') return wrong(interval)
    if (last >= interval[0]) return wrong(`non-increasing order, previous: ${last}, current: ${interval[0]}`)
    last = interval[1]
    count += interval[1] - interval[0] + 1
  }
  return { ok: true, count }
}

/** Returns the first index that is in both lists. Invalid fragments are skipped. */
export function commonIndex(a: string, b: string, completions: number): number | undefined {
  const [left, right] = [a, b].map(text => intervalsOf(text, completions)) as [Interval[], Interval[]]
  let [at, other] = [0, 0]
  while (at < left.length && other < right.length) {
    const [one, two] = [left[at] as Interval, right[other] as Interval]
    if (one[0] <= two[1] && two[0] <= one[1]) return Math.max(one[0], two[0])
    if (one[0] <= two[0]) at++
    else other++
  }
  return undefined
}

const intervalsOf = (text: string, completions: number): Interval[] =>
  text === '' ? [] : text.split(',').flatMap(part => [parseInterval(part, completions)].filter(found => typeof found !== 'string'))

/** Returns the interval, or an error message. */
function parseInterval(part: string, completions: number): Interval | string {
  const limits = part.split('-')
  if (limits.length > 2) {
    return `the fragment ${JSON.stringify(part)} violates the requirement that an index interval can have at most two parts separated by '-'`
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
