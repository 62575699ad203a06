// Judges a run by two runs that waited. Whatever those two disagree on is left to chance, and is not judged.

export interface Change {
  /** What changed, in words that are the same in every run. */
  readonly what: string
  /** The time since the fault, on the cluster's clock. */
  readonly atMs: number
  /** The faults, reasons and gaps in the recorded chain of causes. */
  readonly causes: readonly string[]
}

export interface Result {
  /** The time since the fault at which the run was read. */
  readonly endMs: number
  /** The oldest comes first. */
  readonly changes: readonly Change[]
}

export interface Verdict {
  /** The number of changes that all three runs have. */
  readonly judgedCount: number
  readonly differences: readonly string[]
  readonly varies: readonly string[]
}

const toleranceMs = 5_000

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
const occurrencesOf = ({ changes }: Result, what: string): Change[] => changes.filter(change => change.what === what)

export function compare(first: Result, second: Result, judged: Result): Verdict {
  const differences: string[] = []
  const varies: string[] = []
  let judgedCount = 0

  function compareChange(title: string, a: Change, b: Change, actual: Change | undefined): void {
    // Within these bounds, a time differs from each waited one by no more than those two do, plus the tolerance.
    const earliestMs = Math.min(a.atMs, b.atMs) - toleranceMs
    const latestMs = Math.max(a.atMs, b.atMs) + toleranceMs
    const waited = `${seconds(a.atMs)} and ${seconds(b.atMs)} when waiting`
    if (actual === undefined) {
      if (latestMs < judged.endMs) differences.push(`missing: ${title} (${waited})`)
      return
    }
    judgedCount++
    if (actual.atMs < earliestMs || actual.atMs > latestMs)
      differences.push(`time: ${title} at ${seconds(actual.atMs)} (${waited})`)
    for (const cause of new Set([...a.causes, ...b.causes, ...actual.causes])) {
      const isExpected = a.causes.includes(cause)
      if (isExpected !== b.causes.includes(cause)) varies.push(`cause of ${title}: ${cause}`)
      else if (isExpected !== actual.causes.includes(cause))
        differences.push(`${isExpected ? 'missing' : 'extra'} cause of ${title}: ${cause}`)
    }
  }

  // A later change may have been about to happen when a waited run was read.
  const coveredMs = Math.min(first.endMs, second.endMs) - toleranceMs
  for (const what of new Set([first, second, judged].flatMap(({ changes }) => changes.map(change => change.what)))) {
    const inFirst = occurrencesOf(first, what)
    const inSecond = occurrencesOf(second, what)
    const inJudged = occurrencesOf(judged, what)
    const commonCount = Math.min(inFirst.length, inSecond.length)
    for (let index = 0; index < commonCount; index++) {
      const title = index === 0 ? what : `${what} (#${index + 1})`
      compareChange(title, inFirst[index], inSecond[index], inJudged[index])
    }
    if (inFirst.length !== inSecond.length) {
      varies.push(`${what}: ${inFirst.length} and ${inSecond.length} times`)
      continue
    }
    for (const { atMs } of inJudged.slice(commonCount))
      if (atMs < coveredMs) differences.push(`extra: ${what} at ${seconds(atMs)}`)
  }
  return { judgedCount, differences, varies }
}
