// Combines the reports of the standard scenarios into one, as `-o json` prints it.

import { firstNames, formatCount } from '../../../runtime/std/index.js'
import { type Finding, type Judgement, judge, mergeFindings, type Verdict } from '../../findings/index.js'
import { type DiagnosedCause, ordinaryCauses } from '../diagnosis/index.js'
import { causeFinding, type JudgedReport, type JudgeOptions } from '../experiment/index.js'
import { formatOutage } from '../probe/index.js'
import { type Account, type AccountedObject, describeUntested } from './accounting/account.js'
import { idOf } from './patches/proposals.js'

export interface ScenarioResult {
  readonly name: string
  readonly result: Verdict
  readonly calls: number
  readonly failedCalls: number
  readonly avoidableCalls: number
  readonly longestOutageMs: number
  /** The longest outage in the cluster's time, which includes advances of the clock. */
  readonly clusterLongestOutageMs: number
  /** This is null if a step failed, or the application did not recover. */
  readonly recoveryMs: number | null
  /** The run with the most findings. The figures above are from this one. */
  readonly report: JudgedReport
  /** The runs with other seeds. */
  readonly otherRuns: readonly JudgedReport[]
}

export interface MergedCause extends DiagnosedCause {
  /** The scenarios that showed it. There are none if it kept the application from starting. */
  readonly scenarios: readonly string[]
}

export interface ScenariosReport extends Judgement {
  readonly tookMs: number
  readonly scenarios: readonly ScenarioResult[]
  readonly causes: readonly MergedCause[]
  /** True if the user stopped the run, so that some scenarios or trials are missing. */
  readonly isInterrupted: boolean
  readonly warnings: readonly string[]
  readonly errors: readonly string[]
  /** Each object of the manifests, and whether the run exercised it. */
  readonly objects: readonly AccountedObject[]
  /** What the run did not exercise, and the user has not accepted. One of the `errors` lists these too. */
  readonly untested: readonly Finding[]
  /** The folder with the files of each run that did not pass. */
  readonly files?: string | undefined
  readonly host?: 'threads' | 'simulator' | undefined
  readonly assumptions?: readonly string[] | undefined
  /** The folder with the offered patches, as a kustomize component. */
  readonly patches?: string | undefined
}

const subjectsMax = 20
const neverReadyMessage = 'The application never became ready, so no scenario ran.'

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0)

export function scenarioResultOf(name: string, ...runs: readonly JudgedReport[]): ScenarioResult {
  const rankOf = (run: JudgedReport): number => 2 * run.findings.length + Number(run.result === 'error')
  const [report, ...otherRuns] = runs.toSorted((a, b) => rankOf(b) - rankOf(a)) as [JudgedReport, ...JudgedReport[]]
  const { result, probes, checks, diagnosis } = report
  const hasRecovered = checks.every(
    check => check.result === 'passed' || (check.group !== 'step' && check.group !== 'eventually')
  )
  return {
    name,
    result,
    calls: sum(probes.map(({ calls }) => calls)),
    failedCalls: sum(probes.map(({ calls, answered }) => calls - answered)),
    avoidableCalls: sum(diagnosis?.causes.map(({ isAvoidable, failedCalls }) => (isAvoidable ? failedCalls : 0)) ?? []),
    longestOutageMs: Math.max(0, ...probes.map(({ longestOutageMs }) => longestOutageMs)),
    clusterLongestOutageMs: Math.max(0, ...probes.map(probe => probe.clusterLongestOutageMs)),
    recoveryMs: hasRecovered ? (diagnosis?.recoveryMs ?? null) : null,
    report,
    otherRuns
  }
}

export const reportsOfScenario = ({ report, otherRuns }: ScenarioResult): JudgedReport[] => [report, ...otherRuns]

export interface ScenariosOutcome
  extends Pick<ScenariosReport, 'scenarios' | 'warnings' | 'errors' | 'files' | 'host' | 'assumptions' | 'patches'> {
  readonly startupCauses: readonly DiagnosedCause[]
  readonly isInterrupted?: boolean
  readonly account?: Account | undefined
  /** What is known beyond the runs, by the id of a finding. */
  readonly additions?: ReadonlyMap<string, Partial<Pick<Finding, 'patch' | 'watch' | 'title' | 'cause'>>>
}

export function scenariosReportOf(
  parts: ScenariosOutcome & { readonly tookMs: number },
  { acceptedIds, replay }: JudgeOptions
): ScenariosReport {
  const { scenarios, tookMs } = parts
  const causes = mergeCauses(scenarios, parts.startupCauses)
  const errors = [
    ...parts.errors,
    ...new Set(
      scenarios.flatMap(scenario =>
        reportsOfScenario(scenario).flatMap(run => run.errors.map(error => `${scenario.name}: ${error}`))
      )
    )
  ]
  const causesById = new Map(causes.map(cause => [idOf(cause), cause]))
  const all = mergeFindings([
    ...parts.startupCauses.map(cause => ({ ...causeFinding(cause, ''), replay })),
    ...(parts.account?.findings ?? []).map(finding => ({ ...finding, replay })),
    ...longestFirst(scenarios.flatMap(reportsOfScenario))
  ]).map(finding => {
    const cause = causesById.get(finding.id)
    const more = parts.additions?.get(finding.id)
    // Findings are listed together only if they also have the same advice.
    const advice = more?.patch && { cause: `${finding.cause} ${more.patch.isOffered && more.patch.description}` }
    return { ...finding, ...(cause && describeCause(cause)), ...more, ...advice }
  })
  all.sort((a, b) => Number(a.summary !== undefined) - Number(b.summary !== undefined))
  if (parts.startupCauses.length > 0 && all.every(({ id }) => acceptedIds.includes(id))) errors.push(neverReadyMessage)
  const gaps = judge(parts.account?.untested ?? [], acceptedIds, false)
  errors.push(...describeUntested(gaps.findings))
  const judgement = judge(all, acceptedIds, errors.length > 0)
  return {
    ...judgement,
    accepted: [...judgement.accepted, ...gaps.accepted],
    untested: gaps.findings,
    objects: parts.account?.objects ?? [],
    files: parts.files,
    host: parts.host,
    assumptions: parts.assumptions,
    patches: parts.patches,
    tookMs,
    scenarios,
    causes,
    isInterrupted: parts.isInterrupted === true,
    warnings: [...parts.warnings, ...mergeWarnings(scenarios), ...(scenarios.length === 0 ? ['No scenario ran.'] : [])],
    errors
  }
}

/**
 * Lists each cause once. Its figures count one run of each scenario, because the other runs repeat the same failure.
 */
export function mergeCauses(
  scenarios: readonly ScenarioResult[],
  startupCauses: readonly DiagnosedCause[] = []
): MergedCause[] {
  const causes = new Map<string, MergedCause>()
  const add = (cause: DiagnosedCause, names: readonly string[]): void => {
    const key = `${cause.id} ${cause.subject}`
    const known = causes.get(key) ?? { ...cause, failedCalls: 0, scenarios: [] }
    if (names.some(name => known.scenarios.includes(name))) return
    const { outageMs, atMs, detail, hasSkippedTime } = cause
    const isLongest = outageMs !== undefined && atMs !== undefined && outageMs > (known.outageMs ?? 0)
    causes.set(key, {
      ...(detail !== undefined && { detail }),
      ...known,
      ...(isLongest && { outageMs, atMs }),
      ...(hasSkippedTime && { hasSkippedTime }),
      failedCalls: known.failedCalls + cause.failedCalls,
      scenarios: [...known.scenarios, ...names]
    })
  }
  for (const cause of startupCauses) add(cause, [])
  for (const scenario of scenarios)
    for (const cause of reportsOfScenario(scenario).flatMap(run => run.diagnosis?.causes ?? []))
      add(cause, [scenario.name])
  return [...causes.values()]
}

/** No cause is ordinary if it keeps the application from starting. */
function describeCause(cause: MergedCause): Pick<Finding, 'evidence' | 'summary'> {
  const summary = cause.scenarios.length === 0 ? undefined : ordinaryCauses[cause.id]
  return { evidence: evidenceOf(cause), ...(summary !== undefined && { summary }) }
}

/**
 * A finding keeps the commands of the run that comes first. What never ends by itself comes before the longest outage.
 */
function longestFirst(runs: readonly JudgedReport[]): Finding[] {
  const weighted = runs.flatMap(({ findings, accepted, diagnosis }) => {
    const causes = new Map(diagnosis?.causes.map(cause => [idOf(cause), cause]))
    const weightOf = (cause: DiagnosedCause | undefined): number =>
      cause === undefined || /stuck|never|blocks/.test(cause.id) ? Number.MAX_VALUE : (cause.outageMs ?? 0)
    return [...findings, ...accepted].map(finding => ({ finding, weight: weightOf(causes.get(finding.id)) }))
  })
  return weighted.sort((a, b) => b.weight - a.weight).map(({ finding }) => finding)
}

function evidenceOf({ failedCalls, outageMs = 0, hasSkippedTime, scenarios, detail }: MergedCause): string[] {
  if (scenarios.length === 0) return [neverReadyMessage]
  const calls = `${formatCount(failedCalls, 'failed call')}${outageMs < 1_000 ? '' : ` and an outage of ${formatOutage(outageMs, hasSkippedTime)}`}`
  return [`${failedCalls === 0 ? 'seen' : calls} in ${scenarios.join(', ')}`, ...(detail ? [detail] : [])]
}

/** An experiment's warning starts with its probe or fault. Most repeat for every Service, node and scenario. */
function mergeWarnings(scenarios: readonly ScenarioResult[]): string[] {
  const subjectsByText = new Map<string, Set<string>>()
  for (const warning of scenarios.flatMap(reportsOfScenario).flatMap(({ warnings }) => warnings)) {
    const [, subject = '', text = warning] = /^(.*?): (.*)$/s.exec(warning) ?? []
    // Clients on a partitioned node cannot reach any application.
    if (text.startsWith('clients on ')) continue
    if (text.includes('unsynced') && scenarios.every(({ report }) => report.workload === undefined)) continue
    if (text.includes('split brain') && scenarios.some(({ name }) => name === 'split-brain')) continue
    const merged = text
      .replace(/^only \d+ of \d+ calls were started/, 'some calls were skipped')
      .replace(/^no call was made during .*/s, 'some faults fell between two calls')
      .replace(/worker-\d+((, | and )worker-\d+)*/g, 'a node')
    subjectsByText.getOrInsertComputed(merged, () => new Set()).add(subject)
  }
  return [...subjectsByText].map(([text, subjects]) => `${firstNames([...subjects], subjectsMax)}: ${text}.`)
}
