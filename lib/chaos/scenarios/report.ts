// Combines the reports of the standard scenarios into one, as `-o json` prints it, as text and as JUnit XML.

import { formatJunitXml, type TestCase } from '../../junit/index.js'
import { firstNames, formatCount, formatDuration, wrapText } from '../../runtime/std/index.js'
import type { DiagnosedCause } from '../diagnosis/index.js'
import type { ExperimentReport } from '../experiment/index.js'

export interface ScenarioResult {
  readonly name: string
  readonly result: ExperimentReport['result']
  readonly calls: number
  readonly failedCalls: number
  readonly avoidableCalls: number
  readonly longestOutageMs: number
  /** This is null if a step failed, or the application did not recover. */
  readonly recoveryMs: number | null
  readonly report: ExperimentReport
}

export interface ScenariosReport {
  readonly result: ExperimentReport['result']
  readonly tookMs: number
  readonly scenarios: readonly ScenarioResult[]
  /** Each cause appears once, with the scenarios that showed it. There are none if it kept the application from starting. */
  readonly causes: readonly (DiagnosedCause & { readonly scenarios: readonly string[] })[]
  readonly warnings: readonly string[]
  readonly errors: readonly string[]
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0)

export function scenarioResultOf(name: string, report: ExperimentReport): ScenarioResult {
  const { result, probes, checks, diagnosis } = report
  const hasRecovered = checks.every(check => check.result === 'passed' || (check.group !== 'step' && check.group !== 'eventually'))
  return {
    name,
    result,
    calls: sum(probes.map(({ calls }) => calls)),
    failedCalls: sum(probes.map(({ calls, answered }) => calls - answered)),
    avoidableCalls: sum(diagnosis?.causes.map(({ isAvoidable, failedCalls }) => (isAvoidable ? failedCalls : 0)) ?? []),
    longestOutageMs: Math.max(0, ...probes.map(({ longestOutageMs }) => longestOutageMs)),
    recoveryMs: hasRecovered ? (diagnosis?.recoveryMs ?? null) : null,
    report
  }
}

/**
 * Whether the scenario failed only in ways that an overloaded machine causes too: calls or the kubelet's probes timed
 * out, while kabuki could not keep up its own rate of calls.
 */
export function mayBeOverloaded({ result, checks, warnings, diagnosis }: ExperimentReport): boolean {
  const isTimeout = ({ id, text }: DiagnosedCause): boolean =>
    id === 'no-ready-pod' || /no answer|timed out|timeout|deadline|their readiness probe/i.test(text)
  return (
    result === 'failed' &&
    warnings.some(warning => warning.includes('machine is too busy')) &&
    checks.every(check => check.result !== 'failed' || check.group === 'diagnosis') &&
    diagnosis?.causes.filter(cause => cause.isAvoidable).every(isTimeout) === true
  )
}

export function scenariosReportOf(
  parts: Omit<ScenariosReport, 'result' | 'causes'> & { readonly startupCauses: readonly DiagnosedCause[] }
): ScenariosReport {
  const { scenarios, tookMs } = parts
  const causes = new Map<string, ScenariosReport['causes'][number]>()
  const add = (cause: DiagnosedCause, names: readonly string[]): void => {
    const key = `${cause.id} ${cause.subject}`
    const known = causes.get(key) ?? { ...cause, failedCalls: 0, scenarios: [] }
    causes.set(key, { ...known, failedCalls: known.failedCalls + cause.failedCalls, scenarios: [...known.scenarios, ...names] })
  }
  for (const cause of parts.startupCauses) add(cause, [])
  for (const { name, report } of scenarios) for (const cause of report.diagnosis?.causes ?? []) add(cause, [name])
  const errors = [...parts.errors, ...scenarios.flatMap(({ name, report }) => report.errors.map(error => `${name}: ${error}`))]
  const hasFailed = parts.startupCauses.length > 0 || scenarios.some(({ result }) => result === 'failed')
  const result = hasFailed ? 'failed' : errors.length > 0 ? 'error' : 'passed'
  return { result, tookMs, scenarios, causes: [...causes.values()], warnings: [...parts.warnings, ...mergeWarnings(scenarios)], errors }
}

/** An experiment's warning starts with its probe or fault. Most repeat for every Service, node and scenario. */
function mergeWarnings(scenarios: readonly ScenarioResult[]): string[] {
  const subjectsByText = new Map<string, Set<string>>()
  for (const warning of scenarios.flatMap(({ report }) => report.warnings)) {
    const [, subject = '', text = warning] = /^(.*?): (.*)$/s.exec(warning) ?? []
    // Clients on a partitioned node cannot reach any application.
    if (text.startsWith('clients on ')) continue
    if (text.includes('unsynced') && scenarios.every(({ report }) => report.workload === undefined)) continue
    if (text.includes('split brain') && scenarios.some(({ name }) => name === 'split-brain')) continue
    const merged = text
      .replace(/^only \d+ of \d+ calls were started/, 'some calls were skipped')
      .replace(/worker-\d+((, | and )worker-\d+)*/g, 'a node')
    subjectsByText.set(merged, (subjectsByText.get(merged) ?? new Set<string>()).add(subject))
  }
  return [...subjectsByText].map(([text, subjects]) => `${firstNames([...subjects], 3)}: ${text}.`)
}

const marks = { passed: 'ok', failed: 'FAILED', error: 'no verdict' }

export const scenariosTable = ({ scenarios }: ScenariosReport): [head: string[], rows: string[][]] => [
  ['SCENARIO', 'FAILED CALLS', 'AVOIDABLE', 'LONGEST OUTAGE', 'RECOVERY', 'RESULT'],
  scenarios.map(({ name, result, calls, failedCalls, avoidableCalls, longestOutageMs, recoveryMs }) => [
    name,
    `${failedCalls} of ${calls}`,
    String(avoidableCalls),
    failedCalls === 0 ? '-' : formatDuration(longestOutageMs),
    recoveryMs === null ? '-' : formatDuration(recoveryMs),
    marks[result]
  ])
]

/** Describes the failed checks of a scenario, other than those of its diagnosis and workload. */
const otherFailures = ({ name, report }: ScenarioResult): string[] =>
  report.checks
    .filter(({ result, group }) => result === 'failed' && group !== 'diagnosis' && group !== 'workload')
    .map(({ name: check, group, tookMs, detail }) => {
      const outcome = group === 'probe' ? 'failed' : `failed after ${formatDuration(tookMs)}`
      return [`${name}: "${check}" ${outcome}: ${detail}`, ...(report.diagnosis?.unhealthyPods ?? [])].join('\n')
    })

/** Formats what follows the table, without the `errors`. */
export function scenariosText(report: ScenariosReport, width: number): string {
  const { scenarios, causes, result } = report
  const describe = ({ text, scenarios: names, failedCalls }: (typeof causes)[number]): string =>
    names.length === 0
      ? `${text}\nThe application never became ready, so no scenario ran.`
      : `${text}\nSeen in ${names.join(', ')}${failedCalls === 0 ? '' : `: ${formatCount(failedCalls, 'failed call')}`}.`
  const sections = {
    'What the manifests could avoid': [...causes.filter(cause => cause.isAvoidable).map(describe), ...scenarios.flatMap(otherFailures)],
    Data: scenarios.flatMap(({ name, report: { workload } }) => (workload === undefined ? [] : `${name}: ${workload.summary}`)),
    'What Kubernetes always costs': causes.filter(cause => !cause.isAvoidable).map(describe),
    'Limits of this run': report.warnings
  }
  const paragraphs = Object.entries(sections)
    .filter(([, items]) => items.length > 0)
    .map(([heading, items]) => [heading, ...items.map(item => `- ${wrapText(item, width - 2).replaceAll('\n', '\n  ')}`)].join('\n'))
  const total = formatCount(scenarios.length, 'scenario')
  const failed = scenarios.filter(scenario => scenario.result === 'failed').length
  const verdict = { passed: `passed ${total}`, failed: failed === 0 ? 'FAILED' : `FAILED: ${failed} of ${total}`, error: 'no verdict' }
  return [...paragraphs, `${verdict[result]} after ${formatDuration(report.tookMs)}`].join('\n\n')
}

export function formatScenariosJunit(title: string, { scenarios, causes, errors, warnings, tookMs, result }: ScenariosReport): string {
  const results = { passed: 'passed', failed: 'failure', error: 'error' } as const
  const cases = scenarios.map(({ name, report }): TestCase => {
    const failures = report.checks.filter(check => check.result === 'failed').map(check => `${check.name}: ${check.detail}`)
    const attributes = { classname: title, name, time: report.tookMs / 1_000 }
    return { attributes, result: results[report.result], message: [...failures, ...report.errors].join('\n') }
  })
  if (result !== 'passed' && scenarios.every(scenario => scenario.result === 'passed')) {
    const message = [...causes.filter(cause => cause.isAvoidable).map(({ text }) => text), ...errors].join('\n')
    cases.push({ attributes: { classname: title, name: 'the scenarios run' }, result: results[result], message })
  }
  return formatJunitXml(title, tookMs, cases, warnings.map(warning => `warning: ${warning}`).join('\n'))
}
