// Formats the report on an export as text, HTML and JUnit XML. The short text fits on one screen, however large the
// cluster is.

import {
  firstLines,
  formatCount,
  formatDuration,
  toPrintable,
  truncateToWidth,
  wrapText
} from '../../../../runtime/std/index.js'
import { acceptedLines, findingsText, formatJunitXml, type TestCase } from '../../../findings/index.js'
import { renderHtmlReport } from '../../experiment/index.js'
import { describeWithheld } from '../../gaps/index.js'
import { describeBlocker, describeLoss } from '../../losses/index.js'
import { junitResults } from '../report-formats.js'
import type { ExportReport, ExportRunResult } from './report.js'
import { type Row, rowsOf, shortNameOf, worstRowsOf } from './rows.js'

const width = 80
const screenLines = 36
const remarkLinesMax = 14
const faultWidthMax = 24
const columnGap = 2
const head = ['WORKLOAD', 'FAULT', 'LOST', 'BACK']
const noLossMessage = 'No workload lost a replica.'

const cellsOf = ({ workload, fault, lost, back }: Row): string[] => [shortNameOf(workload), fault, lost, back]

const indented = (first: string, text: string): string[] =>
  wrapText(toPrintable(text), width - first.length)
    .split('\n')
    .map((line, index) => (index === 0 ? first : ' '.repeat(first.length)) + line)

const listLines = (heading: string, items: readonly string[]): string[] =>
  items.length === 0 ? [] : [heading, ...items.flatMap(item => indented('- ', item))]

const joinParagraphs = (paragraphs: readonly (readonly string[])[]): string =>
  paragraphs.flatMap(lines => lines.join('\n') || []).join('\n\n')

/** A row's notes follow it. The rows that do not fit are counted. */
function tableLines(rows: readonly Row[], linesMax = Number.POSITIVE_INFINITY): string[] {
  const cells = [head, ...rows.map(cellsOf)]
  const widths = head.map((_, column) => cells.reduce((widest, row) => Math.max(widest, row[column]?.length ?? 0), 0))
  const [nameWidth = 0, faultWidth = 0, ...rest] = widths
  const faultColumn = Math.min(faultWidth, faultWidthMax)
  const othersWidth = [faultColumn, ...rest].reduce((sum, each) => sum + each + columnGap, 0)
  const columns = [Math.min(nameWidth, width - othersWidth), faultColumn, ...rest]
  const format = (row: readonly string[]): string =>
    columns
      .map((columnWidth, column) => truncateToWidth(row[column] ?? '', columnWidth).padEnd(columnWidth + columnGap))
      .join('')
      .trimEnd()
  const lines = [format(head)]
  for (const [index, row] of rows.entries()) {
    const own = [format(cellsOf(row)), ...(row.notes.length === 0 ? [] : indented('  ', row.notes.join(' ')))]
    const reserved = index === rows.length - 1 ? 0 : 1
    if (lines.length + own.length + reserved > linesMax) return [...lines, `and ${rows.length - index} more`]
    lines.push(...own)
  }
  return lines
}

function describeResult({ result, runs, findings, tookMs }: ExportReport): string {
  const total = formatCount(runs.length, 'run')
  const failedCount = runs.filter(run => run.result === 'failed').length
  const verdicts = {
    passed: `passed ${total}`,
    failed: `FAILED: ${failedCount} of ${total} with ${formatCount(findings.length, 'finding')}`,
    error: 'no verdict'
  }
  return `${verdicts[result]} after ${formatDuration(tookMs)} in the simulator`
}

function describeRuns({ runs }: ExportReport): string {
  const nouns = { 'zone-dies': 'lost zone', 'node-lost': 'lost node', drain: 'drained pool', 'pod-dies': 'pod kill' }
  const counts = Object.entries(nouns).flatMap(([scenario, noun]) => {
    const { length } = runs.filter(run => run.scenario === scenario && run.report !== undefined)
    return length === 0 ? [] : formatCount(length, noun)
  })
  return counts.length === 0 ? 'Nothing ran.' : `This is the worst of ${counts.join(', ')}:`
}

export function exportText(report: ExportReport, isVerbose: boolean): string {
  return isVerbose ? verboseText(report) : shortText(report)
}

function shortText(report: ExportReport): string {
  const { cluster = '', runs, untested, errors, warnings, accepted } = report
  const opening = [...indented('', cluster), describeRuns(report)]
  const withheld = untested.map(({ title }) => title)
  const remarks = [
    ...listLines('Withheld', withheld),
    ...listLines('Without a verdict', errors),
    ...listLines('Limits of this run', warnings)
  ]
  const closing = [
    ...(accepted.length === 0 ? [] : [`Accepted ${formatCount(accepted.length, 'finding')}.`]),
    'This assumes that nothing deletes or replaces a lost node.',
    '--verbose shows each run, the other assumptions, and the ids for --accept.',
    describeResult(report)
  ]
  const shownRemarks = firstLines(remarks, remarkLinesMax, ' lines')
  const otherLines = joinParagraphs([opening, shownRemarks, closing]).split('\n').length + 1
  const rows = worstRowsOf(runs)
  const hasAnswers = runs.some(run => run.report?.losses !== undefined)
  const none = untested.length === 0 ? noLossMessage : 'No other workload than those below lost a replica.'
  const table = rows.length > 0 ? tableLines(rows, screenLines - otherLines) : [hasAnswers ? none : '']
  return joinParagraphs([opening, table, shownRemarks, closing])
}

function runLines(run: ExportRunResult): string[] {
  const rows = rowsOf([run])
  const remarks = [...run.withheld.map(each => describeWithheld(each)), ...run.errors]
  const table = rows.length === 0 ? [] : tableLines(rows)
  return [
    ...indented('', `${run.name}: ${run.title}`),
    ...(rows.length + remarks.length === 0 ? [noLossMessage] : table),
    ...remarks.flatMap(remark => indented('- ', remark))
  ]
}

const verboseText = (report: ExportReport): string =>
  joinParagraphs([
    indented('', report.cluster ?? ''),
    ...report.runs.map(runLines),
    [findingsText(report.findings)],
    acceptedLines(report.accepted),
    listLines(
      'Withheld',
      report.untested.map(({ id, title }) => `${id}: ${title}`)
    ),
    listLines('Assumptions', report.assumptions),
    listLines('Limits of this run', report.warnings),
    listLines('Without a verdict', report.errors),
    [describeResult(report)]
  ])

export const exportHtml = (title: string, report: ExportReport): string =>
  renderHtmlReport({
    title,
    judgement: report,
    remarks: [report.cluster ?? '', ...report.untested.map(gap => gap.title), describeResult(report)],
    table: [[...head, 'WHY'], rowsOf(report.runs).map(row => [...cellsOf(row), row.notes.join(' ')])],
    runs: report.runs.flatMap(run => run.report ?? [])
  })

function runCase(title: string, run: ExportRunResult): TestCase {
  const { name, result, report, losses, blockers, withheld, errors } = run
  const findings = report?.findings.map(finding => `${finding.id}: ${finding.title}`) ?? []
  return {
    attributes: { classname: title, name, time: (report?.clusterTookMs ?? 0) / 1_000 },
    result: junitResults[result],
    message: [...findings, ...withheld.map(each => describeWithheld(each)), ...errors].join('\n'),
    text: [...blockers.map(describeBlocker), ...losses.map(describeLoss)].join('\n')
  }
}

export function formatExportJunit(title: string, report: ExportReport): string {
  const { runs, accepted, errors, assumptions, warnings, isInterrupted, tookMs } = report
  const cases = runs.map(run => runCase(title, run))
  if (runs.length === 0 || isInterrupted)
    cases.push({
      attributes: { classname: title, name: 'the scenarios run' },
      result: 'error',
      message: errors.join('\n')
    })
  for (const { id, title: text } of accepted)
    cases.push({ attributes: { classname: title, name: id }, result: 'skipped', message: `Accepted: ${text}` })
  return formatJunitXml(title, tookMs, cases, [...assumptions, ...warnings.map(text => `warning: ${text}`)].join('\n'))
}
