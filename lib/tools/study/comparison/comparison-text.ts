// Formats a comparison: the first difference of each side with its causes, some later ones, and how the runs end.

import { shiftMsMax } from '../../../observability/history/compare/index.js'
import { describeObject, formatExplanation } from '../../../observability/history/why/index.js'
import { formatCount, toPrintableLine, truncateToWidth, wrapText } from '../../../runtime/std/index.js'
import { formatValue } from '../measure-values.js'
import type { BySide, Comparison, Difference, Side, StudyReport, VariantReport } from '../report/index.js'
import { formatAssigned } from '../study.js'
import { otherSide } from './differences.js'

type Row = readonly [string, string, string]

const whyLinesMax = 12
const laterDifferencesMax = 5
const laterTextLengthMax = 150
const endingsMax = 8
const frequencyWidth = 14
const endingWidth = 24
const gap = '  '

const wrap = (text: string, width: number): string[] => wrapText(toPrintableLine(text), width).split('\n')
const formatTime = (ms: number): string => formatValue(ms, 'ms')
/** A cause can be older than the first step. */
const formatMoment = (ms: number): string => (ms < 0 ? 'earlier' : `${(ms / 1000).toFixed(2)}s`)

/** Returns no lines for a study that compares nothing. */
export const comparisonLines = (report: StudyReport, width: number): string[] =>
  (report.comparisons ?? [])
    .flatMap(comparison => sectionsOf(report, comparison, width))
    .filter(lines => lines.length > 0)
    .flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]))

function sectionsOf(report: StudyReport, comparison: Comparison, width: number): string[][] {
  const { differences } = comparison
  const leading = differences.filter(({ why }) => why !== undefined)
  const later = differences.filter(difference => !leading.includes(difference))
  const variantOf = (side: Side) => report.variants[comparison.variants[side] - 1] as VariantReport
  const { side: _, ...vary } = variantOf('A').vary
  const values = Object.entries(vary).map(([path, value]) => `${path}: ${formatAssigned(value)}`)
  return [
    values.length === 0 ? [] : wrap(`With ${values.join(', ')}`, width),
    differences.length === 0 ? wrap(describeAgreement(comparison), width) : [],
    ...leading.map((difference, index) => leadingLines(difference, index === 0, comparison, width)),
    laterLines(later, width),
    endingLines(comparison, { A: variantOf('A'), B: variantOf('B') }, width)
  ]
}

function describeAgreement({ runs, leadMin, endings }: Comparison): string {
  const verdict = endings.length === 0 ? 'Nothing important differs.' : 'No important change differs.'
  const rule = `one side had it over ${shiftMsMax / 1000} s before the other in ${leadMin} more of its ${formatCount(runs, 'run')}`
  return `${verdict} A change would count if ${rule}. More --seeds can show a rarer difference.`
}

function leadingLines(difference: Difference, isFirst: boolean, comparison: Comparison, width: number): string[] {
  const { side, why = [], object, seed, command } = difference
  const title = isFirst ? `The first difference is in ${side}.` : `The first difference in ${side} comes later.`
  const explanation = { object, steps: why, faults: [], waiting: [] }
  const chain = formatExplanation(explanation, { width: width - gap.length, linesMax: whyLinesMax, formatMoment })
  return [
    ...wrap(`${title} With seed ${seed}, this led to it:`, width),
    ...chain.split('\n').map(line => gap + line),
    ...wrap(describeFrequency(difference, comparison), width),
    ...(command === undefined ? [] : [gap + command])
  ]
}

function describeFrequency(difference: Difference, { runs, lastedMs }: Comparison): string {
  const { side, frequency, occurrence, isAfterOtherEnd } = difference
  const other = otherSide(side)
  const clauseOf = (name: Side): string => {
    const { runs: count, medianMs } = frequency[name]
    if (medianMs === null) return `in no run of ${name}`
    return `in ${count} of ${formatCount(runs, 'run')} of ${name}, after a median of ${formatTime(medianMs)}`
  }
  const subject = occurrence === 1 ? 'That happened' : `That change happened ${occurrence} times or more`
  const ended = ` The runs of ${other} had already ended, after ${formatTime(lastedMs[other])}.`
  return `${subject} ${clauseOf(side)}, and ${clauseOf(other)}.${isAfterOtherEnd ? ended : ''}`
}

function laterLines(differences: readonly Difference[], width: number): string[] {
  if (differences.length === 0) return []
  const rows = differences.slice(0, laterDifferencesMax).map((difference): Row => {
    const { occurrence, frequency, isAfterOtherEnd } = difference
    const text = truncateToWidth(toPrintableLine(difference.text), laterTextLengthMax)
    const cellOf = (side: Side): string => {
      const { runs, medianMs } = frequency[side]
      if (medianMs === null) return isAfterOtherEnd ? 'had ended' : 'never'
      return `${runs} at ${formatTime(medianMs)}`
    }
    return [occurrence === 1 ? text : `${text} (That makes ${occurrence} such changes.)`, cellOf('A'), cellOf('B')]
  })
  return [
    ...tableLines(['Later differences', 'RUNS OF A', 'RUNS OF B'], rows, frequencyWidth, width),
    ...omissionLines(differences.length - rows.length)
  ]
}

function endingLines({ endings, lastedMs }: Comparison, variants: BySide<VariantReport>, width: number): string[] {
  const passed = ({ results }: VariantReport): string =>
    `${results.filter(result => result === 'passed').length} of ${formatCount(results.length, 'run')}`
  const passes: Row = ['passed', passed(variants.A), passed(variants.B)]
  const isChecked = [variants.A, variants.B].some(({ results }) => !results.includes('measured'))
  const rows: Row[] = [
    ...endings.slice(0, endingsMax).map(({ subject, A, B }): Row => [subject, A, B]),
    ...(isChecked ? [passes] : []),
    ['median length', formatTime(lastedMs.A), formatTime(lastedMs.B)]
  ]
  return [
    ...tableLines(['How the runs end', 'A', 'B'], rows, endingWidth, width),
    ...omissionLines(endings.length - endingsMax),
    ...(['A', 'B'] as const).flatMap(side => waitLines(endings, side, width))
  ]
}

/** A pod's wait is the most specific one, because its owners wait for it. */
function waitLines(endings: Comparison['endings'], side: Side, width: number): string[] {
  const waits = endings.flatMap(ending => ending.waits).filter(wait => wait.side === side)
  const wait = waits.find(({ object }) => object.startsWith('Pod/')) ?? waits[0]
  if (wait === undefined) return []
  return wrap(`At the end of ${side}, ${describeObject(wait.object, '')} is waiting. ${wait.text}`, width)
}

const omissionLines = (count: number): string[] => (count > 0 ? [`${gap}(\`-o json\` has ${count} more.)`] : [])

/** Wraps each cell within its column. The further lines of a cell are indented. */
function tableLines(head: Row, rows: readonly Row[], sideWidth: number, width: number): string[] {
  const widths = [width - 2 * (sideWidth + gap.length), sideWidth, sideWidth]
  const layOut = (cells: readonly (readonly string[])[]): string[] =>
    Array.from({ length: Math.max(...cells.map(({ length }) => length)) }, (_, line) =>
      widths
        .map((columnWidth, column) => (cells[column]?.[line] ?? '').padEnd(columnWidth))
        .join(gap)
        .trimEnd()
    )
  const wrapRow = ([subject, ...sides]: Row): string[][] => [
    wrap(subject, (widths[0] as number) - 2 * gap.length).map((line, index) => gap.repeat(index === 0 ? 1 : 2) + line),
    ...sides.map(cell => wrap(cell, sideWidth))
  ]
  return [head.map(cell => [cell]), ...rows.map(wrapRow)].flatMap(layOut)
}
