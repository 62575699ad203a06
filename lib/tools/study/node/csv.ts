// Formats the runs of a study, or the points of its series, as CSV (RFC 4180). A time is in milliseconds, and a missing
// value is empty. Each column has its own name, and no text becomes a formula in a spreadsheet.

import { formatCsvRow, getOwn } from '../../../runtime/std/index.js'
import { assignedTextsOf, distributionIn, plottedMeasures, plottedSeries } from '../index.js'
import type { StudyReport, VariantReport } from '../report/index.js'

/**
 * Matches where a formula can begin. A spreadsheet that splits at semicolons or tabs does not see the quotes around a
 * cell, so it also begins a cell after each of those, and after a line break.
 */
const formulaStart = /(?<=^|[;\t\r\n])(?=[\s"]*[=+\-@])/g
/** Without quotes, a spreadsheet may split or trim such a cell. */
const fragileCell = /[;\t\ufeff]|^ | $/
const decimalNumber = /^-?\d+(\.\d+)?$/

const unitSuffixes = { count: '', value: '', perSecond: ' (per second)', seconds: ' (seconds)' }

/** Each run has one row. */
export function formatCsv(report: StudyReport): string {
  const measures = plottedMeasures(report)
  const taken = new Set(['variant', 'seed', 'result', 'failures'])
  const claim = (name: string): string => claimName(taken, escapeFormulas(name))
  const head = [
    'variant',
    ...Object.keys(report.variants[0]?.vary ?? {}).map(claim),
    'seed',
    'result',
    ...measures.map(({ name, unit }) => claim(unit === 'ms' ? `${name} (ms)` : name)),
    'failures'
  ]
  const rows = report.variants.flatMap(variant => {
    const failures = variant.failures.map(({ name, seeds }) => ({ name, seeds: new Set(seeds) }))
    return variant.seeds.map((seed, index) => [
      variant.number,
      ...assignedTextsOf(variant).map(escapeFormulas),
      seed,
      variant.results[index],
      ...measures.map(measure => distributionIn(variant, measure)?.values[index]),
      escapeFormulas(failures.flatMap(({ name, seeds }) => (seeds.has(seed) ? name : [])).join('; '))
    ])
  })
  return formatRows([head, ...rows])
}

/** Each point in time of each run has one row. */
export function formatSeriesCsv(report: StudyReport): string {
  const series = plottedSeries(report)
  const taken = new Set(['variant', 'seed', 'time (ms)'])
  const claim = (name: string): string => claimName(taken, escapeFormulas(name))
  const head = [
    'variant',
    ...Object.keys(report.variants[0]?.vary ?? {}).map(claim),
    'seed',
    'time (ms)',
    ...series.map(({ name, unit = 'value' }) => claim(`${name}${unitSuffixes[unit]}`))
  ]
  const names = series.map(({ name }) => name)
  return formatRows([head]) + report.variants.flatMap(variant => formatPoints(variant, names)).join('')
}

/** All series of a run have their points at the same times. */
function formatPoints(variant: VariantReport, names: readonly string[]): string[] {
  const labels = [variant.number, ...assignedTextsOf(variant).map(escapeFormulas)]
  const runs = Object.values(variant.series)[0]?.runs.filter(({ values }) => values.length > 0) ?? []
  return runs.map(({ seed, everyMs, values }) => {
    const columns = names.map(name => getOwn(variant.series, name)?.runs.find(run => run.seed === seed)?.values)
    return formatRows(
      values.map((_, index) => [...labels, seed, index * everyMs, ...columns.map(each => each?.[index])])
    )
  })
}

const formatRows = (rows: readonly (readonly unknown[])[]): string =>
  rows.map(row => `${formatCsvRow(row, fragileCell)}\n`).join('')

/** Returns the name, with a number if an earlier column has taken it. */
function claimName(taken: Set<string>, name: string): string {
  let unique = name
  for (let number = 2; taken.has(unique); number++) unique = `${name} (${number})`
  taken.add(unique)
  return unique
}

function escapeFormulas(text: string): string {
  return decimalNumber.test(text) ? text : text.replace(formulaStart, "'")
}
