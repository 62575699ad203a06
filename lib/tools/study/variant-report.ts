// Sums up the runs of one variant, whether they have just finished or come from saved results.

import type { MeasureResult } from '../chaos/experiment/index.js'
import type {
  Distribution,
  FailureReport,
  RunReference,
  Statistic,
  VariantReport,
  WarningReport
} from './report/index.js'
import type { RunSummary } from './run-summary.js'
import { reportMarks, reportSeries } from './series-report.js'
import { quantileOf, type Value } from './statistics.js'

/** What a variant's report has before its first run. */
export interface VariantOutline extends Pick<VariantReport, 'number' | 'vary' | 'firstSeed'> {
  readonly measures: readonly Pick<MeasureResult, 'name' | 'unit'>[]
  readonly seriesNames: readonly string[]
}

interface Extremes {
  lowest: RunSummary
  highest: RunSummary
}

export const statistics: Readonly<Record<Statistic, number>> = { min: 0, median: 0.5, p90: 0.9, max: 1 }

export const statisticOf = (distribution: Distribution, name: Statistic): Value =>
  distribution[distribution.unit === 'ms' ? (`${name}Ms` as const) : name] ?? null

const warningsMax = 10
const resultOf = ({ measures }: RunSummary, name: string): MeasureResult | undefined =>
  measures.find(measure => measure.name === name)
const rankOf = (run: RunSummary, name: string): number => resultOf(run, name)?.value ?? Number.MAX_VALUE

/** The runs must be in the order of their seeds. */
export function reportVariant(
  { measures, seriesNames, ...head }: VariantOutline,
  runs: readonly RunSummary[],
  commandOf: (seed: number) => string | undefined
): VariantReport {
  const referenceOf = ({ seed }: RunSummary): RunReference => ({ seed, command: commandOf(seed) })
  const recorded = runs.filter(({ result, series }) => result !== 'error' && series !== undefined)
  const marks = reportMarks(recorded)
  return {
    ...head,
    seeds: runs.map(({ seed }) => seed),
    results: runs.map(({ result }) => result),
    measures: Object.fromEntries(
      measures.map(({ name, unit }) => [name, distributionOf(runs, name, unit, referenceOf)])
    ),
    series: Object.fromEntries(seriesNames.map(name => [name, reportSeries(recorded, name, marks)])),
    marks,
    failures: failuresOf(runs, referenceOf),
    warnings: countWarnings(runs)
  }
}

/** Returns the most frequent warnings of all variants. */
export function describeWarnings(variants: readonly VariantReport[]): string[] {
  const runCount = variants.reduce((sum, { seeds }) => sum + seeds.length, 0)
  const counts = new Map<string, number>()
  for (const { text, count } of variants.flatMap(({ warnings }) => warnings))
    counts.set(text, (counts.get(text) ?? 0) + count)
  const warnings = [...counts]
    .sort(([, a], [, b]) => b - a)
    .map(([text, count]) => (count === runCount ? text : `in ${count} of ${runCount} runs, ${text}`))
  const omitted = warnings.length - warningsMax
  return omitted > 0 ? [...warnings.slice(0, warningsMax), `there are ${omitted} rarer warnings`] : warnings
}

function countWarnings(runs: readonly RunSummary[]): WarningReport[] {
  const warnings = new Map<string, WarningReport>()
  for (const run of runs)
    for (const text of warningsOf(run)) {
      const { count, seed } = warnings.get(text) ?? { count: 0, seed: run.seed }
      warnings.set(text, { text, count: count + 1, seed })
    }
  return [...warnings.values()]
}

function warningsOf({ measures, warnings }: RunSummary): string[] {
  const ofMeasures = measures
    .filter(({ heldBefore }) => heldBefore === true)
    .map(({ name }) => `"${name}" is 0, because its condition held before the measure began`)
  return [...ofMeasures, ...warnings]
}

function distributionOf(
  runs: readonly RunSummary[],
  name: string,
  unit: Distribution['unit'],
  referenceOf: (run: RunSummary) => RunReference
): Distribution {
  const measuredIn = (run: RunSummary): Value => resultOf(run, name)?.value ?? null
  const judged = runs.filter(({ result }) => result !== 'error')
  const values = judged.map(measuredIn)
  const timedOut = judged.filter(run => resultOf(run, name)?.outcome === 'failed').length
  const extremes = findExtremes(judged, name)
  const quantiles = Object.entries(statistics).map(([statistic, share]) => [
    unit === 'ms' ? `${statistic}Ms` : statistic,
    quantileOf(values, share)
  ])
  return {
    unit,
    ...Object.fromEntries(quantiles),
    timedOut,
    notReached: values.filter(value => value === null).length - timedOut,
    withoutVerdict: runs.length - judged.length,
    lowest: extremes && referenceOf(extremes.lowest),
    highest: extremes && referenceOf(extremes.highest),
    values: runs.map(measuredIn)
  }
}

function findExtremes(runs: readonly RunSummary[], name: string): Extremes | undefined {
  const [first] = runs
  if (first === undefined) return undefined
  const extremes = { lowest: first, highest: first }
  for (const run of runs) {
    if (rankOf(run, name) < rankOf(extremes.lowest, name)) extremes.lowest = run
    if (rankOf(run, name) > rankOf(extremes.highest, name)) extremes.highest = run
  }
  return extremes
}

function failuresOf(runs: readonly RunSummary[], referenceOf: (run: RunSummary) => RunReference): FailureReport[] {
  const failures = new Map<string, FailureReport & { readonly seeds: number[] }>()
  for (const run of runs)
    for (const { name, detail } of run.failures) {
      const failure = failures.getOrInsertComputed(name, () => ({ name, detail, ...referenceOf(run), seeds: [] }))
      failure.seeds.push(run.seed)
    }
  return [...failures.values()]
}
