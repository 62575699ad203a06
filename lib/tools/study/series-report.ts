// Sums up the series and the marks of a variant's runs.

import { pointsMax, resample, roundPoint, type SeriesMark, sampleEveryMs } from '../chaos/experiment/index.js'
import type { MarkReport, SeriesReport } from './report/index.js'
import type { RunSummary } from './run-summary.js'
import { alignPoints } from './series-alignment.js'
import { exactQuantileOf, type Value } from './statistics.js'

const studyPointsMax = 5_000_000
const variantRunsMax = 1_000

/** How many runs of a variant keep their series. They are those of the first seeds, so that results can be joined. */
export const recordedRunsMax = (variantCount: number, seriesCount: number): number =>
  Math.min(variantRunsMax, Math.floor(studyPointsMax / (variantCount * seriesCount * pointsMax)))

export const withoutSeries = ({ series: _, marks: __, ...run }: RunSummary): RunSummary => run

export function reportSeries(
  summaries: readonly RunSummary[],
  name: string,
  axis: readonly MarkReport[]
): SeriesReport {
  const runs = summaries.flatMap(({ seed, series = [], marks = [] }) =>
    series.filter(each => each.name === name).map(each => ({ ...each, seed, marks }))
  )
  const everyMs = Math.max(sampleEveryMs, ...runs.map(run => run.everyMs))
  const rows = runs.map(run => alignPoints(resample(run, everyMs), run.marks, axis))
  const length = Math.max(0, ...rows.map(row => row.length))
  const columns = Array.from({ length }, (_, index) => rows.flatMap(row => row[index] ?? []))
  const quantilesAt = (share: number): Value[] =>
    columns.map(column => (2 * column.length < rows.length ? null : roundPoint(exactQuantileOf(column, share) ?? 0)))
  return {
    unit: runs.find(({ unit }) => unit !== undefined)?.unit,
    everyMs,
    p10: quantilesAt(0.1),
    median: quantilesAt(0.5),
    p90: quantilesAt(0.9),
    runs: runs.map(run => ({ seed: run.seed, everyMs: run.everyMs, values: run.values }))
  }
}

export function reportMarks(summaries: readonly RunSummary[]): MarkReport[] {
  const byPath = new Map<string, (SeriesMark & { readonly seed: number })[]>()
  for (const { seed, marks = [] } of summaries)
    for (const mark of marks) {
      const runs = byPath.getOrInsert(mark.path, [])
      runs.push({ ...mark, seed })
    }
  const reports = [...byPath].map(([path, runs]): MarkReport => {
    const medianOf = (values: readonly number[]): number => exactQuantileOf(values, 0.5) ?? 0
    const atMs = medianOf(runs.map(run => run.atMs))
    return {
      path,
      name: runs[0]?.name ?? '',
      isFault: runs[0]?.isFault === true,
      atMs,
      untilMs: atMs + medianOf(runs.map(run => run.untilMs - run.atMs)),
      runs: runs.map(({ seed, atMs, untilMs }) => ({ seed, atMs, untilMs }))
    }
  })
  return reports.sort((a, b) => a.atMs - b.atMs || (a.path < b.path ? -1 : 1))
}
