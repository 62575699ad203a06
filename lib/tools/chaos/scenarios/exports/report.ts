// Combines the runs on an export into one report, as `-o json` prints it.

import { firstNames, formatCount } from '../../../../runtime/std/index.js'
import type { ClusterExport } from '../../../exports/index.js'
import {
  type Finding,
  findingId,
  type Judgement,
  judge,
  mergeFindings,
  type Verdict,
  verdictOf
} from '../../../findings/index.js'
import type { JudgedReport } from '../../experiment/index.js'
import { describeAssumptions, describeWithheld, type Withheld } from '../../gaps/index.js'
import type { DrainBlocker, WorkloadLoss } from '../../losses/index.js'
import type { AccountedObject } from '../accounting/account.js'
import { compareLosses } from './ranking.js'
import { type ExportRun, workloadNamesOf } from './runs.js'

export interface ExportRunResult extends Pick<ExportRun, 'scenario' | 'name' | 'label' | 'title' | 'lostNodes'> {
  readonly result: Verdict
  /** The worst comes first. */
  readonly losses: readonly WorkloadLoss[]
  readonly blockers: readonly DrainBlocker[]
  readonly withheld: readonly Withheld[]
  /** These say why the run did not finish. */
  readonly errors: readonly string[]
  /** This is absent if nothing could be claimed of the run, which was therefore left out. */
  readonly report?: JudgedReport
}

export interface ExportReport extends Judgement {
  /** This describes the cluster's size. This is absent if the export could not be read. */
  readonly cluster?: string
  readonly runs: readonly ExportRunResult[]
  /** There is one for each gap that withheld an answer, unless the user has accepted it. */
  readonly untested: readonly Finding[]
  readonly objects: readonly AccountedObject[]
  readonly assumptions: readonly string[]
  readonly warnings: readonly string[]
  readonly errors: readonly string[]
  readonly isInterrupted: boolean
  readonly tookMs: number
}

export interface ExportOutcome {
  readonly cluster: ClusterExport
  /** A run has its report, or what kept it from being started. After an interruption, some are missing. */
  readonly runs: ReadonlyMap<ExportRun, JudgedReport | readonly Withheld[]>
  readonly warnings: readonly string[]
  readonly isInterrupted: boolean
}

const listedIdsMax = 5

export const rejectedExportReport = (error: string, tookMs: number): ExportReport => ({
  ...judge([], [], true),
  runs: [],
  untested: [],
  objects: [],
  assumptions: [],
  warnings: [],
  errors: [error],
  isInterrupted: false,
  tookMs
})

export function exportReportOf(outcome: ExportOutcome, acceptedIds: readonly string[], tookMs: number): ExportReport {
  const { cluster, warnings, isInterrupted } = outcome
  const runs = [...outcome.runs].map(([run, ending]) => resultOf(run, ending, acceptedIds))
  const gaps = judge(gapFindings(runs), acceptedIds, false)
  const errors = runs.flatMap(({ name, errors: own }) => own.map(error => `${name}: ${error}`))
  if (isInterrupted) errors.push('interrupted before the verdict')
  const judgement = judge(worstFindingsFirst(runs), acceptedIds, errors.length + gaps.findings.length > 0)
  if (judgement.result === 'error' && gaps.findings.length > 0) errors.push(describeUntested(gaps.findings))
  return {
    ...judgement,
    accepted: [...judgement.accepted, ...gaps.accepted],
    cluster: describeCluster(cluster),
    runs,
    untested: gaps.findings,
    objects: accountForWorkloads(outcome, runs),
    assumptions: describeAssumptions(cluster),
    warnings: [...new Set([...warnings, ...runs.flatMap(({ report }) => report?.warnings ?? [])])],
    errors,
    isInterrupted,
    tookMs
  }
}

const gapIdOf = ({ id }: Withheld): string => findingId('untested', id)

function resultOf(
  run: ExportRun,
  ending: JudgedReport | readonly Withheld[],
  acceptedIds: readonly string[]
): ExportRunResult {
  const { scenario, name, label, title, lostNodes } = run
  const report = 'result' in ending ? ending : undefined
  const withheld = 'result' in ending ? (ending.withheld ?? []) : ending
  const doubts = new Set(withheld.map(each => describeWithheld(each)))
  const errors = report?.errors.filter(error => !doubts.has(error)) ?? []
  const isUndecided = errors.length > 0 || withheld.some(each => !acceptedIds.includes(gapIdOf(each)))
  return {
    scenario,
    name,
    label,
    title,
    lostNodes,
    result: verdictOf(report?.findings ?? [], isUndecided),
    losses: report?.losses?.workloads.toSorted(compareLosses) ?? [],
    blockers: report?.losses?.blockers ?? [],
    withheld,
    errors,
    ...(report && { report })
  }
}

/** A finding keeps the title and the command of its worst run. */
function worstFindingsFirst(runs: readonly ExportRunResult[]): Finding[] {
  const all = runs.flatMap(({ report, losses }) =>
    [...(report?.findings ?? []), ...(report?.accepted ?? [])].map(finding => ({
      finding,
      loss: losses.find(({ workload }) => workload === finding.object)
    }))
  )
  return mergeFindings(all.sort((a, b) => compareLosses(a.loss, b.loss)).map(({ finding }) => finding))
}

function gapFindings(runs: readonly ExportRunResult[]): Finding[] {
  const all = runs.flatMap(run => run.withheld.map(gap => ({ run, gap })))
  return [...Map.groupBy(all, ({ gap }) => gapIdOf(gap))].map(([id, own]) => {
    const wholeRuns = own.filter(({ gap }) => gap.workloads === undefined)
    const subjects = new Set([
      ...wholeRuns.map(({ run }) => (run.scenario === 'drain' ? 'drains' : run.title)),
      ...own.flatMap(({ gap }) => gap.workloads ?? [])
    ])
    const evidence = own.map(({ run, gap }) => `${run.name}: ${gap.workloads?.join(', ') ?? 'all workloads'}`)
    return { id, title: describeWithheld(own[0]?.gap as Withheld, [...subjects]), evidence }
  })
}

function describeUntested(untested: readonly Finding[]): string {
  const ids = untested.map(({ id }) => id)
  return `gaps of the export withhold answers (${firstNames(ids, listedIdsMax)}). To pass without them, use --write-accept FILE, and then --accept FILE`
}

function describeCluster({ nodes, objects, kubernetesVersion, usageSummary }: ClusterExport): string {
  const pools = formatCount(new Set(nodes.map(({ pool }) => pool)).size, 'pool')
  const zones = formatCount(new Set(nodes.map(({ zone }) => zone)).size, 'zone')
  const pods = formatCount(objects.filter(({ kind }) => kind === 'Pod').length, 'pod')
  const size = `The export has ${formatCount(nodes.length, 'node')} in ${pools} and ${zones}, and ${pods} (Kubernetes ${kubernetesVersion}).`
  return usageSummary === undefined ? size : `${size} ${usageSummary}`
}

function accountForWorkloads(outcome: ExportOutcome, runs: readonly ExportRunResult[]): AccountedObject[] {
  const finished = new Set(runs.filter(({ report }) => report?.losses !== undefined).map(({ name }) => name))
  const exercised = new Set([
    ...outcome.runs.keys().flatMap(({ name, killed = [] }) => (finished.has(name) ? killed : [])),
    ...runs.flatMap(({ losses, blockers }) => [...losses, ...blockers]).map(({ workload }) => workload)
  ])
  const gapsByWorkload = new Map<string, Map<string, string>>()
  for (const gap of runs.flatMap(({ withheld }) => withheld))
    for (const workload of gap.workloads ?? [])
      gapsByWorkload.getOrInsertComputed(workload, () => new Map()).set(gapIdOf(gap), gap.text)
  return workloadNamesOf(outcome.cluster).map(object => {
    const gaps = gapsByWorkload.get(object)
    if (gaps !== undefined) return { object, status: 'untested', reasons: [...gaps.values()], ids: [...gaps.keys()] }
    if (exercised.has(object)) return { object, status: 'exercised', reasons: [], ids: [] }
    return { object, status: 'no-effect', reasons: ['It lost no replica in a run that has an answer.'], ids: [] }
  })
}
