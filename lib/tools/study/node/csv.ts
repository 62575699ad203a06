// Formats the runs of a study as CSV (RFC 4180), one in each row. A time is in milliseconds, and a missing value is
// empty. Each column has its own name, and no text becomes a formula in a spreadsheet.

import Papa from 'papaparse'
import { assignedTextsOf, distributionIn, plottedMeasures, type StudyReport } from '../index.js'

/**
 * Matches where a formula can begin. A spreadsheet that splits at semicolons or tabs does not see the quotes around a
 * cell, so it also begins a cell after each of those, and after a line break.
 */
const formulaStart = /(?<=^|[;\t\r\n])(?=[\s"]*[=+\-@])/g
const decimalNumber = /^-?\d+(\.\d+)?$/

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
  return `${Papa.unparse([head, ...rows], { newline: '\n', quotes: value => /[;\t]/.test(String(value)) })}\n`
}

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
