// Names the variants of a report and formats their values, in the same way for the terminal and for the page.

import { getOwn } from '../../runtime/std/index.js'
import { formatAssigned } from './study.js'
import {
  type Distribution,
  type Statistic,
  type StudyReport,
  statisticOf,
  type VariantReport
} from './study-results.js'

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

/** Returns the study's question, or the two sides that it compares. */
export function describeStudy({ question, sides }: StudyReport): string[] {
  if (sides !== undefined) return [`A is ${sides.A}.`, `B is ${sides.B}.`]
  return question === '' ? [] : [question]
}

export function describeRuns({ variants, host, seeds, isComplete }: StudyReport): string {
  const count = variants.reduce((sum, variant) => sum + variant.seeds.length, 0)
  const runs = isComplete
    ? `${count} ${count === 1 ? 'run' : 'runs'}`
    : `Interrupted after ${count} of ${variants.length * seeds} runs`
  const firstSeeds = new Set(variants.map(variant => variant.firstSeed))
  const ranges = [...firstSeeds].map(first => (seeds === 1 ? String(first) : `${first} to ${first + seeds - 1}`))
  const seedRange = `the seed${seeds * ranges.length === 1 ? '' : 's'} ${ranges.join(' and ')}`
  return `${runs} ${host === 'simulator' ? 'in the simulator' : 'on threads'}, with ${seedRange}.`
}
