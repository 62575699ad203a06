// Formats the result of a study for a terminal. Only commands can be longer than the given width, so that they can be
// pasted.

import { warningLine } from '../../faults/index.js'
import { formatDuration, toPrintableLine, truncateToWidth, wrapText } from '../../runtime/std/index.js'
import { describeRange, drawSparkline, highestOf } from '../chaos/experiment/index.js'
import { comparisonLines } from './comparison/comparison-text.js'
import {
  assignedTextsOf,
  describeMissing,
  describeRuns,
  describeStudy,
  fieldNamesOf,
  formatStatistic,
  formatValue,
  hasPassed,
  type Plotted,
  type PlottedSeries,
  plottedMeasures,
  plottedSeries
} from './measure-values.js'
import type { Distribution, Statistic, StudyReport, VariantReport } from './report/index.js'
import { isVerdict } from './run-summary.js'
import { histogramOf } from './statistics.js'
import { statisticOf, statistics } from './variant-report.js'

const bars = '▁▂▃▄▅▆▇█'
const binCount = 18
const gap = '  '
const statisticWidth = 7
const sparklineWidthMin = 30
/** Most series then share their time axis. */
const rangeWidthMin = 14
/** With more extremes than this, only those of each whole measure are listed. */
const extremesMax = 12

export function reportLines(report: StudyReport, width: number): string[] {
  const measures = plottedMeasures(report)
  const series = plottedSeries(report)
  const wrap = (text: string, indent = ''): string[] =>
    wrapText(toPrintableLine(text), width - indent.length)
      .split('\n')
      .map(line => indent + line)
  const sections = [
    [...describeStudy(report), describeRuns(report)].flatMap(text => wrap(text)),
    comparisonLines(report, width),
    ...measures.map(measure => [
      ...wrap(measure.name),
      ...tableLines(report, measure, width),
      ...missingLines(measure, wrap)
    ]),
    ...series.map(each => [
      ...wrap(`${each.name}: the median over ${formatDuration(each.lengthMs)}`),
      ...sparklines(report, each, width)
    ]),
    checkLines(report, measures.length + series.length > 0 || report.sides !== undefined, wrap),
    extremeLines(measures, wrap),
    report.warnings.flatMap(warning => wrap(warningLine(warning)))
  ]
  return sections.filter(lines => lines.length > 0).flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]))
}

type Wrap = (text: string, indent?: string) => string[]

const labelOf = (variant: VariantReport): string => assignedTextsOf(variant).join(', ')
const prefixOf = (variant: VariantReport): string => (labelOf(variant) === '' ? '' : `With ${labelOf(variant)}: `)

function tableLines(report: StudyReport, { rows, unit }: Plotted, width: number): string[] {
  const names = Object.keys(statistics) as Statistic[]
  const range = rangeOf(rows.map(({ distribution }) => distribution))
  const axis = range?.map(value => formatValue(value, unit)) ?? []
  const fixedWidth = names.length * (statisticWidth + gap.length) + binCount
  const labels = alignLabels(
    [fieldNamesOf(report), ...rows.map(({ variant }) => assignedTextsOf(variant))],
    width - fixedWidth
  )
  const cells = [
    [
      ...names.map(name => name.toUpperCase()),
      `${axis[0] ?? ''}${(axis[1] ?? '').padStart(binCount - (axis[0] ?? '').length)}`
    ],
    ...rows.map(({ distribution }) => [
      ...names.map(name => formatStatistic(distribution, name)),
      range === undefined ? '' : drawHistogram(histogramOf(distribution.values, range, binCount))
    ])
  ]
  return cells.map((row, index) =>
    `${labels[index]}${row.map(cell => cell.padStart(statisticWidth)).join(gap)}`.trimEnd()
  )
}

/** All variants have the same scales. */
function sparklines(report: StudyReport, { rows, unit, lengthMs }: PlottedSeries, width: number): string[] {
  if (rows.every(({ series }) => series.median.every(value => value === null))) return ['It has no values.']
  const ranges = rows.map(({ series }) => describeRange(series.median, unit))
  const rangeWidth = Math.max(rangeWidthMin, ...ranges.map(range => range.length))
  const fields = fieldNamesOf(report)
  const labelRows = [fields, ...rows.map(({ variant }) => assignedTextsOf(variant))]
  const [head = '', ...labels] = alignLabels(labelRows, width - rangeWidth - gap.length - sparklineWidthMin)
  const sparklineWidth = width - head.length - rangeWidth - gap.length
  const everyMs = Math.max(...rows.map(({ series }) => series.everyMs))
  const characterMs = everyMs * Math.ceil((lengthMs / everyMs + 1) / sparklineWidth)
  const top = Math.max(...rows.map(({ series }) => highestOf(series.median)))
  const lines = rows.map(({ series }, index) => {
    const sparkline = drawSparkline(series.median, characterMs / series.everyMs, top).slice(0, sparklineWidth)
    return `${labels[index]}${ranges[index]?.padStart(rangeWidth)}${gap}${sparkline}`.trimEnd()
  })
  return fields.length === 0 ? lines : [head.trimEnd(), ...lines]
}

/** Lays out columns of text in at most `width`, including the gap after each. */
function alignLabels(rows: readonly (readonly string[])[], width: number): string[] {
  const printable = rows.map(row => row.map(toPrintableLine))
  const widths = (printable[0] ?? []).map((_, column) => Math.max(...printable.map(row => (row[column] ?? '').length)))
  const isTooWide = (): boolean => widths.reduce((sum, columnWidth) => sum + columnWidth + gap.length, 0) > width
  while (isTooWide()) widths[widths.indexOf(Math.max(...widths))] = Math.max(...widths) - 1
  return printable.map(row =>
    widths
      .map((columnWidth, column) => truncateToWidth(row[column] ?? '', columnWidth).padEnd(columnWidth) + gap)
      .join('')
  )
}

function rangeOf(distributions: readonly Distribution[]): [number, number] | undefined {
  const values = distributions.flatMap(({ values }) => values.filter(value => value !== null))
  return values.length === 0
    ? undefined
    : [values.reduce((a, b) => Math.min(a, b)), values.reduce((a, b) => Math.max(a, b))]
}

function drawHistogram(counts: readonly number[]): string {
  const most = Math.max(...counts)
  return counts.map(count => (count === 0 ? ' ' : bars[Math.ceil((count / most) * bars.length) - 1])).join('')
}

const missingLines = ({ rows }: Plotted, wrap: Wrap): string[] =>
  rows.flatMap(({ variant, distribution }) => {
    const missing = describeMissing(distribution)
    return missing === '' ? [] : wrap(`${prefixOf(variant)}${missing}`.replace(/^o/, 'O'))
  })

const commandLines = (command: string | undefined): string[] => (command === undefined ? [] : [`  ${command}`])

/** The name of a run without a verdict already includes its cause. */
function describeExample(name: string, detail: string, seed: number): string {
  const [firstLine = ''] = detail.split('\n')
  return name.endsWith(firstLine) ? `Seed ${seed}` : `Seed ${seed}: ${firstLine}`
}

function checkLines({ variants }: StudyReport, hasOtherResults: boolean, wrap: Wrap): string[] {
  if (variants.every(({ failures }) => failures.length === 0))
    return hasOtherResults || !hasPassed(variants) ? [] : ['No check failed in any run.']
  return variants.flatMap(variant => {
    const count = variant.seeds.length
    const passed = variant.results.filter(result => result === 'passed').length
    return [
      ...wrap(`${prefixOf(variant)}${passed} of ${count} runs passed.`),
      ...variant.failures.flatMap(({ name, detail, seeds, seed, command }) => [
        ...wrap(`${isVerdict(name) ? 'Failed in' : 'In'} ${seeds.length} of ${count}: ${name}`, '  '),
        ...wrap(describeExample(name, detail, seed), '    '),
        ...commandLines(command).map(line => `  ${line}`)
      ])
    ]
  })
}

const extremeWords = {
  ms: { min: 'Fastest', max: 'Slowest', both: 'Fastest and slowest' },
  count: { min: 'Lowest', max: 'Highest', both: 'Lowest and highest' }
}

function extremeLines(measures: readonly Plotted[], wrap: Wrap): string[] {
  const isBrief = measures.reduce((sum, { rows }) => sum + 2 * rows.length, 0) > extremesMax
  const lines = measures.flatMap(({ name, unit, rows }) =>
    (isBrief ? [rows] : rows.map(row => [row])).flatMap(group => {
      const linesOf = (statistic: 'min' | 'max', word: string): string[] => {
        const { variant, distribution } = findExtreme(group, statistic)
        const command = extremeCommandOf(group, statistic)
        const where = labelOf(variant) === '' ? '' : ` with ${labelOf(variant)}`
        const title = `${word} "${name}"${where} (${formatStatistic(distribution, statistic)}):`
        return command === undefined ? [] : [...wrap(title), ...commandLines(command)]
      }
      const { min, max, both } = extremeWords[unit]
      if (extremeCommandOf(group, 'min') === extremeCommandOf(group, 'max')) return linesOf('min', both)
      return [...linesOf('min', min), ...linesOf('max', max)]
    })
  )
  return isBrief && lines.length > 0
    ? [...lines, "--html and -o json have such commands for each variant's extremes."]
    : lines
}

function extremeCommandOf(rows: Plotted['rows'], statistic: 'min' | 'max'): string | undefined {
  const { distribution } = findExtreme(rows, statistic)
  return (statistic === 'min' ? distribution.lowest : distribution.highest)?.command
}

function findExtreme(rows: Plotted['rows'], statistic: 'min' | 'max'): Plotted['rows'][number] {
  const rankOf = ({ distribution }: Plotted['rows'][number]): number =>
    (statisticOf(distribution, statistic) ?? Number.MAX_VALUE) * (statistic === 'min' ? 1 : -1)
  return rows.reduce((best, row) => (rankOf(row) < rankOf(best) ? row : best))
}
