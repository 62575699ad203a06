// Compares the runs of two variants. It reports only what holds across their seeds.

import {
  changeSeriesOf,
  type Series,
  separationOf,
  significantLead,
  varies
} from '../../../observability/history/compare/index.js'
import type { BySide, Comparison } from '../report/index.js'
import { quantileOf } from '../statistics.js'
import { type DifferenceContext, listDifferences } from './differences.js'
import { endingCandidatesOf, listEndings } from './endings.js'
import type { ComparedRun } from './side-runs.js'

export interface ComparedVariants extends Omit<DifferenceContext, 'lastedMs'> {
  readonly variants: BySide<number>
}

const timesOf = ({ timesMs }: ComparedRun): ComparedRun['timesMs'] => timesMs

const medianLengthOf = (runs: readonly ComparedRun[]): number =>
  quantileOf(
    runs.map(({ lastedMs }) => lastedMs),
    0.5
  ) ?? 0

/** Returns undefined if a side has no run. */
export function compareVariants(compared: ComparedVariants): Comparison | undefined {
  const { sides, variants } = compared
  const count = Math.min(sides.A.runs.length, sides.B.runs.length)
  if (count === 0) return undefined
  const runs = { A: sides.A.runs.slice(0, count), B: sides.B.runs.slice(0, count) }
  const changes = changeSeriesOf(runs.A.map(timesOf), runs.B.map(timesOf)).filter(varies)
  const candidates = endingCandidatesOf(runs)
  const lead = significantLead(count, changes.length + candidates.flatMap(({ series }) => series.filter(varies)).length)
  // With few seeds, a difference between all runs of one side and all of the other is still worth a look.
  const leadMin = Math.min(lead, count)
  const differs = (series: Series): boolean => separationOf(series).lead >= leadMin
  const lastedMs = { A: medianLengthOf(runs.A), B: medianLengthOf(runs.B) }
  const differences = listDifferences(changes.filter(differs), { ...compared, lastedMs })
  const endings = listEndings(candidates, differs, sides)
  const warnings: string[] = []
  if (lead > count && differences.length + endings.length > 0)
    warnings.push('with so few seeds, a difference can be luck: raise --seeds')
  return { variants, runs: count, leadMin, lastedMs, differences, endings, warnings }
}
