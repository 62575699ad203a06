// Names the variants of a report and formats their values, in the same way for the terminal and for the page.

import { getOwn } from '../../runtime/std/index.js'
import type { Distribution, SeriesReport, Statistic, StudyReport, VariantReport } from './report/index.js'
import { formatAssigned } from './study.js'
import { statisticOf } from './variant-report.js'

/** One measure, in each variant that has it. */
export interface Plotted {
  readonly name: string
  readonly unit: Distribution['unit']
  readonly rows: readonly { readonly variant: VariantReport; readonly distribution: Distribution }[]
}

/** A time and a count of the same name are different measures. */
export function distributionIn(
  { measures }: VariantReport,
  { name, unit }: Pick<Plotted, 'name' | 'unit'>
): Distribution | undefined {
  const distribution = getOwn(measures, name)
  return distribution?.unit === unit ? distribution : undefined
}

/** The rows have only the values of the runs with a verdict, as their statistics do. */
export function plottedMeasures({ variants }: StudyReport): Plotted[] {
  const all = variants.flatMap(({ measures }) => Object.entries(measures).map(([name, { unit }]) => ({ name, unit })))
  const distinct = new Map(all.map(measure => [`${measure.unit} ${measure.name}`, measure]))
  return [...distinct.values()].map(measure => {
    const rows = variants.flatMap(variant => {
      const distribution = distributionIn(variant, measure)
      if (distribution === undefined) return []
      const values = distribution.values.filter((_, index) => variant.results[index] !== 'error')
      return [{ variant, distribution: { ...distribution, values } }]
    })
    return { ...measure, rows }
  })
}

/** One series, in each variant that has it. */
export interface PlottedSeries {
  readonly name: string
  readonly unit: SeriesReport['unit']
  /** The length of the longest variant. */
  readonly lengthMs: number
  readonly rows: readonly { readonly variant: VariantReport; readonly series: SeriesReport }[]
}

export function plottedSeries({ variants }: StudyReport): PlottedSeries[] {
  const names = new Set(variants.flatMap(({ series }) => Object.keys(series)))
  return [...names].map(name => {
    const rows = variants.flatMap(variant => {
      const series = getOwn(variant.series, name)
      return series === undefined ? [] : [{ variant, series }]
    })
    const lengthMs = Math.max(0, ...rows.map(({ series }) => lengthOf(series)))
    return { name, unit: rows.find(({ series }) => series.unit !== undefined)?.series.unit, lengthMs, rows }
  })
}

/** This is as long as half of the runs lasted, even if the series ends in a gap. */
function lengthOf({ runs }: SeriesReport): number {
  const lengthsMs = runs.map(({ everyMs, values }) => (values.length - 1) * everyMs).sort((a, b) => a - b)
  return lengthsMs[Math.floor(lengthsMs.length / 2)] ?? 0
}

/** Returns the last key of each varied field, or all the paths if two of those keys are the same. */
export function fieldNamesOf({ variants }: StudyReport): string[] {
  const paths = Object.keys(variants[0]?.vary ?? {})
  const keys = paths.map(path => path.slice(path.lastIndexOf('.') + 1))
  return new Set(keys).size === keys.length ? keys : paths
}

export const assignedTextsOf = ({ vary }: VariantReport): string[] => Object.values(vary).map(formatAssigned)

/** A time has three significant digits. */
export function formatValue(value: number, unit: Distribution['unit']): string {
  if (unit === 'count') return String(Math.round(value * 10) / 10)
  const [scaled, suffix] = value < 999.5 ? [value, 'ms'] : [value / 1000, 's']
  return `${scaled === 0 || scaled >= 99.95 ? Math.round(scaled) : scaled.toPrecision(3)}${suffix}`
}

export function formatStatistic(distribution: Distribution, statistic: Statistic): string {
  const value = statisticOf(distribution, statistic)
  if (value !== null) return formatValue(value, distribution.unit)
  return distribution.timedOut > 0 ? 'timeout' : '-'
}

/** Says how many runs of a plotted row have no value, and why. It is empty if all have one. */
export function describeMissing({ timedOut, notReached, withoutVerdict, values }: Distribution): string {
  const clauses = [
    timedOut > 0 && `${timedOut} timed out`,
    notReached > 0 && `${notReached} ended before it`,
    withoutVerdict > 0 && `${withoutVerdict} had no verdict`
  ].filter(Boolean)
  return clauses.length === 0 ? '' : `of ${values.length + withoutVerdict} runs, ${clauses.join(' and ')}`
}

/** Whether a check has passed. It is false if the study checks nothing, or was interrupted before any run ended. */
export const hasPassed = (variants: readonly VariantReport[]): boolean =>
  variants.some(({ results }) => results.includes('passed'))

/** Returns the study's question, or the two sides that it compares. */
export function describeStudy({ question, sides }: StudyReport): string[] {
  if (sides !== undefined) return [`A is ${sides.A}.`, `B is ${sides.B}.`]
  return question === '' ? [] : [question]
}

export function describeRuns({ variants, host, seeds, seedRanges, isComplete }: StudyReport): string {
  const count = variants.reduce((sum, variant) => sum + variant.seeds.length, 0)
  const runs = isComplete
    ? `${count} ${count === 1 ? 'run' : 'runs'}`
    : `Interrupted after ${count} of ${variants.length * seeds} runs`
  const ranges = seedRanges.map(([first, last]) => (first === last ? String(first) : `${first} to ${last}`))
  const seedRange = `the seed${seeds * ranges.length === 1 ? '' : 's'} ${ranges.join(' and ')}`
  return `${runs} ${host === 'simulator' ? 'in the simulator' : 'on threads'}, with ${seedRange}.`
}
