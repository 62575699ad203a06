// Formats the report of the standard scenarios as text, HTML and JUnit XML. The text and the page take their numbers
// from the same functions, so they agree.

import { firstNames, formatCount, formatDuration, toPrintable, wrapText } from '../../../runtime/std/index.js'
import {
  acceptedLines,
  findingsText,
  formatJunitXml,
  mergeFindings,
  shortFindingsText,
  type TestCase
} from '../../findings/index.js'
import { renderHtmlReport, workloadRemarks } from '../experiment/index.js'
import { formatOutage } from '../probe/index.js'
import { reportsOfScenario, type ScenarioResult, type ScenariosReport } from './report.js'

export interface TextOptions {
  readonly width: number
  /** If true, the text has the table of the scenarios, and the details of every finding. */
  readonly isVerbose: boolean
  formatTable(head: string[], rows: string[][]): string
}

const calledNamesMax = 3
const cutShortMessage = 'The run was interrupted and cut short, so findings and patches may be missing.'

const marks = { passed: 'ok', failed: 'FAILED', error: 'no verdict' }

const scenariosTable = ({ scenarios }: ScenariosReport): [head: string[], rows: string[][]] => [
  ['SCENARIO', 'FAILED CALLS', 'AVOIDABLE', 'LONGEST OUTAGE', 'RECOVERY', 'RESULT'],
  scenarios.map(
    ({
      name,
      result,
      calls,
      failedCalls,
      avoidableCalls,
      clusterLongestOutageMs,
      recoveryMs,
      report: { accepted, workload, probes }
    }) => {
      // The workload's writes are calls too.
      const { acknowledged = 0, indeterminate = 0, failed = 0 } = workload?.writes ?? {}
      const outageMs = Math.max(clusterLongestOutageMs, workload?.outages.longestMs ?? 0)
      const hasSkippedTime = probes.some(({ skippedMs }) => skippedMs > 0)
      return [
        name,
        `${failedCalls + indeterminate + failed} of ${calls + acknowledged + indeterminate + failed}`,
        String(avoidableCalls),
        failedCalls + outageMs === 0 ? '-' : formatOutage(outageMs, hasSkippedTime),
        recoveryMs === null ? '-' : formatDuration(recoveryMs),
        result === 'passed' && accepted.length > 0 ? 'accepted' : marks[result]
      ]
    }
  )
]

function describeData({ name, report: { workload } }: ScenarioResult): string[] {
  if (workload === undefined) return []
  const { summary, outages } = workload
  const outage = outages.count === 0 ? [] : [`no write succeeded for ${formatDuration(outages.totalMs)}`]
  return [[`${name}: ${summary}`, ...outage, ...workloadRemarks(workload)].join('\n')]
}

function describeCalls({ scenarios }: ScenariosReport): string[] {
  const names = scenarios.flatMap(({ report: { probes, workload } }) => [
    ...(workload ? ["the workload's writes"] : []),
    ...probes.map(({ name }) => name)
  ])
  return names.length === 0 ? [] : [`Called ${firstNames([...new Set(names)], calledNamesMax)}`]
}

function describeCosts({ causes }: ScenariosReport): string[] {
  const costs = causes
    .filter(cause => !cause.isAvoidable && cause.failedCalls > 0)
    .map(({ id, failedCalls }) => `${failedCalls} for ${id}`)
  return costs.length === 0 ? [] : [`Kubernetes always costs some calls: ${costs.join(', ')}.`]
}

function describeResult({ scenarios, result, findings }: ScenariosReport): string {
  const total = formatCount(scenarios.length, 'scenario')
  if (result === 'passed') return `passed ${total}`
  if (result === 'error') return 'no verdict'
  const failed = scenarios.filter(scenario => scenario.result === 'failed').length
  const count = formatCount(findings.length, 'finding')
  return failed === 0 ? `FAILED with ${count}` : `FAILED: ${failed} of ${total} with ${count}`
}

function verdictLines(report: ScenariosReport): string[] {
  const where = report.host === 'simulator' ? ' in the simulator' : ''
  return [
    ...(report.isInterrupted ? [cutShortMessage] : []),
    `${describeResult(report)} after ${formatDuration(report.tookMs)}${where}`
  ]
}

/** Paths are never wrapped, so that they can be pasted. */
function hintLines({ files, patches, findings }: ScenariosReport): string[] {
  return [
    files !== undefined && `The full report (--verbose), events and traces are in ${files}`,
    patches !== undefined && `The patches are a kustomize component in ${patches}`,
    findings.length > 0 && 'To fail only on new findings, use --write-accept FILE, and then --accept FILE.'
  ].filter(line => line !== false)
}

export function scenariosText(report: ScenariosReport, { width, isVerbose, formatTable }: TextOptions): string {
  const { scenarios, findings, accepted } = report
  const wrap = (text: string): string => wrapText(text, width)
  const list = (heading: string, items: readonly string[]): string[] =>
    items.length === 0
      ? []
      : [heading, ...items.map(item => `- ${wrapText(toPrintable(item), width - 2).replaceAll('\n', '\n  ')}`)]
  const details = [
    describeCalls(report).map(wrap),
    scenarios.length === 0 ? [] : [formatTable(...scenariosTable(report))],
    describeCosts(report).map(wrap)
  ]
  const paragraphs = [
    [isVerbose ? findingsText(findings) : shortFindingsText(findings)],
    acceptedLines(accepted),
    ...(isVerbose ? details : []),
    list('Data', scenarios.flatMap(describeData)),
    [...list('Assumptions', report.assumptions ?? []), ...list('Limits of this run', report.warnings)],
    list('Without a verdict', report.errors),
    [...hintLines(report), ...verdictLines(report)]
  ]
  return paragraphs.flatMap(lines => lines.join('\n') || []).join('\n\n')
}

export const scenariosHtml = (title: string, report: ScenariosReport): string =>
  renderHtmlReport({
    title,
    judgement: report,
    remarks: verdictLines(report),
    table: scenariosTable(report),
    tableNotes: [...describeCalls(report), ...describeCosts(report), ...report.scenarios.flatMap(describeData)],
    runs: report.scenarios.map(scenario => scenario.report)
  })

export const junitResults = { passed: 'passed', failed: 'failure', error: 'error' } as const

function scenarioCase(title: string, scenario: ScenarioResult): TestCase {
  const { name, report } = scenario
  const findings = mergeFindings(reportsOfScenario(scenario).flatMap(run => run.findings))
  const failures = findings.map(finding => [`${finding.id}: ${finding.title}`, ...finding.evidence].join('\n'))
  const attributes = { classname: title, name, time: report.clusterTookMs / 1_000 }
  return { attributes, result: junitResults[report.result], message: [...failures, ...report.errors].join('\n') }
}

export function formatScenariosJunit(title: string, report: ScenariosReport): string {
  const { scenarios, findings, accepted, errors, warnings, assumptions = [], tookMs } = report
  const cases = scenarios.map(scenario => scenarioCase(title, scenario))
  const add = (name: string, outcome: TestCase['result'], message: string): void =>
    void cases.push({ attributes: { classname: title, name }, result: outcome, message })
  const shown = new Set(scenarios.flatMap(reportsOfScenario).flatMap(run => run.findings.map(({ id }) => id)))
  const others = findings.filter(({ id }) => !shown.has(id)).map(finding => `${finding.id}: ${finding.title}`)
  if (others.length + errors.length > 0)
    add('the scenarios run', others.length > 0 ? 'failure' : 'error', [...others, ...errors].join('\n'))
  if (report.isInterrupted) add('the run is complete', 'error', cutShortMessage)
  for (const finding of accepted) add(finding.id, 'skipped', `Accepted: ${finding.title}`)
  const output = [...scenarios.flatMap(describeData), ...assumptions, ...warnings.map(warning => `warning: ${warning}`)]
  return formatJunitXml(title, tookMs, cases, output.join('\n'))
}
