// Finds the changes that one side has and the other lacks, or has only later.

import { type ChangeSeries, separationOf } from '../../../observability/history/compare/index.js'
import type { BySide, Difference, Side } from '../report/index.js'
import { quantileOf } from '../statistics.js'
import type { Example, SideRuns } from './side-runs.js'

const differencesMax = 100

export const otherSide = (side: Side): Side => (side === 'A' ? 'B' : 'A')

function frequencyOf(timesMs: readonly number[]): Difference['frequency'][Side] {
  const finite = timesMs.filter(Number.isFinite)
  return { runs: finite.length, medianMs: quantileOf(finite, 0.5) }
}

export interface DifferenceContext {
  readonly sides: BySide<SideRuns>
  readonly lastedMs: BySide<number>
  commandOf(side: Side, seed: number): string | undefined
}

interface Candidate {
  readonly series: ChangeSeries
  readonly side: Side
  readonly frequency: Difference['frequency']
  readonly atMs: number
  readonly example: Example
}

/** `differing` are the series that differ, in the order of `changeSeriesOf`. The result is in time order. */
export function listDifferences(differing: readonly ChangeSeries[], context: DifferenceContext): Difference[] {
  const firstOfKind = distinctBy(differing, ({ key }) => key)
  const candidates = firstOfKind
    .map((series): Candidate => {
      const side = separationOf(series).lower
      const frequency = { A: frequencyOf(series.a), B: frequencyOf(series.b) }
      const example = context.sides[side].exampleOf(series, context.sides[otherSide(side)])
      return { series, side, frequency, atMs: frequency[side].medianMs as number, example }
    })
    .sort((a, b) => a.atMs - b.atMs || a.example.position - b.example.position)
  // A write with several aspects is the example of several changes.
  const distinct = distinctBy(candidates, ({ side, example }) => `${side} ${example.text}`)
  const firstOfSide = distinctBy(distinct, ({ side }) => side)
  return distinct.slice(0, differencesMax).map(candidate => {
    const { series, side, frequency, atMs, example } = candidate
    const { text, object, seed } = example
    const other = otherSide(side)
    return {
      side,
      text,
      object,
      seed,
      command: context.commandOf(side, seed),
      occurrence: series.index + 1,
      frequency,
      isAfterOtherEnd: frequency[other].runs === 0 && atMs > context.lastedMs[other],
      ...(firstOfSide.includes(candidate) && { why: example.explain() })
    }
  })
}

/** Keeps the first item with each key. */
function distinctBy<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  const first = new Map<string, T>()
  for (const item of items) first.getOrInsert(keyOf(item), item)
  return [...first.values()]
}
