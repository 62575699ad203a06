// Turns an experiment's failed checks into findings, and decides its verdict.

import { formatCount, formatDuration } from '../../../runtime/std/index.js'
import { type Finding, findingId, type Judgement, judge, mergeFindings } from '../../findings/index.js'
import type { DiagnosedCause } from '../diagnosis/index.js'
import { lossFindings } from '../losses/index.js'
import type { ExperimentCheck, ExperimentReport } from './report.js'
import { isFailedRecovery } from './report.js'
import { anomalyFindings } from './workload/checks/anomalies.js'
import type { WorkloadReport } from './workload/workload-report.js'

export interface JudgedReport extends ExperimentReport, Judgement {
  /** True if a finding or the pass of a data check was withheld, because a disturbance can explain it. */
  readonly isDisturbed?: boolean
  /** The folder with the events, history and trace of a run that did not pass. */
  readonly files?: string
}

export interface JudgeOptions {
  readonly acceptedIds: readonly string[]
  readonly replay: string
  /** Says how kabuki or its machine failed during the run, if one did. */
  readonly disturbance?: string | undefined
  /** Says how the machine was too busy, or kabuki crashed, at a time when that can have delayed a failover. */
  readonly stall?: string | undefined
  /**
   * True if the disturbance ended long before the run did. It then cannot explain why a workload or a drain was still
   * stuck.
   */
  readonly isCalmAtEnd?: boolean
}

/** These follow from where pods ran, or from what was acknowledged. No delay can cause them. */
const timelessPattern =
  /^(one-replica|one-node|one-zone|replicas-reset|rollout-stops-all|no-controller|loses-data|\w+-(writes|reads)|failed-writes-applied|never-written-values|not-linearizable):/

const drainCauses = ['budget-blocks-drain', 'drain-stuck']
const stallCauses = ['rollout-stuck', 'never-recovers', 'webhook-blocks-pods']

export const experimentName = (file: string): string => file.replace(/^.*[\\/]|\.(ya?ml|json)$/gi, '')

/** `where` names the experiment. Objects share a cause if its text differs only in their names. */
export const causeFinding = ({ id, subject, text, failedCalls, detail }: DiagnosedCause, where: string): Finding => ({
  id: findingId(id, subject),
  title: text,
  object: subject,
  cause: text.replace(/\b[a-z]+\/[\w.:-]*\w/g, 'OBJECT'),
  evidence: [
    failedCalls === 0 ? `seen in ${where}` : `${formatCount(failedCalls, 'failed call')} in ${where}`,
    ...(detail ? [detail] : [])
  ]
})

/** Each anomaly is a finding of its own, so that accepting one hides no other. */
const workloadFindings = ({ observed, check }: WorkloadReport, where: string): Finding[] =>
  observed
    .filter(({ isTolerated }) => !isTolerated)
    .map(({ name, description }) => {
      const [cause, title] =
        check === 'register' && name === 'stale'
          ? ['not-linearizable', 'Reads and writes were not linearizable.']
          : anomalyFindings[name]
      return { id: findingId(cause, where), title, cause, evidence: [`${where}: ${description}`] }
    })

/** Every failed check gives at least one finding. */
function findingsOf(check: ExperimentCheck, { file, diagnosis, workload, losses }: ExperimentReport): Finding[] {
  const { group, name, detail, clusterTookMs } = check
  const where = experimentName(file)
  const causes = diagnosis?.causes.filter(({ isAvoidable }) => isAvoidable) ?? []
  if (group === 'diagnosis' && causes.length > 0) return causes.map(cause => causeFinding(cause, where))
  if (group === 'workload' && workload !== undefined) return workloadFindings(workload, where)
  const isDrain = group === 'step' && name.startsWith('drain ')
  if (group === 'losses' && losses !== undefined) return lossFindings(losses, where)
  if (isDrain && losses !== undefined && losses.blockers.length > 0)
    return lossFindings({ ...losses, workloads: [] }, where)
  const blockers = causes.filter(({ id }) =>
    (isDrain ? drainCauses : isFailedRecovery(check) ? stallCauses : []).includes(id)
  )
  if (blockers.length > 0) return blockers.map(cause => causeFinding(cause, where))
  const evidence = [[`${where}: ${detail}`, ...(diagnosis?.unhealthyPods ?? [])].join('\n')]
  const title = `"${name}" failed${group === 'probe' ? '' : ` after ${formatDuration(clusterTookMs)}`}.`
  // With a diagnosis, the steps are usually generated: they wait for all workloads at once, and the node is a matter of
  // chance.
  const cause = findingId(group, diagnosis === undefined ? name : name.replace(/worker-\d+/g, 'node'))
  const objects = group === 'step' || group === 'eventually' ? (diagnosis?.unreadyWorkloads ?? []) : []
  if (objects.length === 0) return [{ id: `${findingId(where)}:${cause}`, title, cause, evidence }]
  return objects.map(object => ({ id: `${findingId(where)}:${cause}:${object}`, title, object, cause, evidence }))
}

function withChain(finding: Finding, { diagnosis }: ExperimentReport): Finding {
  const lost = diagnosis?.lostPods?.find(({ object }) => object === finding.object)
  return lost === undefined ? finding : { ...finding, lostPod: { pod: lost.pod, steps: lost.steps } }
}

/** An anomaly is real whatever the machine did, but its absence after a stall proves nothing. */
export function judgeExperiment(report: ExperimentReport, options: JudgeOptions): JudgedReport {
  if (options.stall === undefined || report.workload?.result !== 'passed') return judgeChecks(report, options)
  const doubt = `${options.stall}, which can delay a failover and hide a loss of data: run it again`
  const workload = { ...report.workload, result: 'unknown' as const, summary: doubt, doubt }
  const checks = report.checks.map(check =>
    check.group === 'workload' ? { ...check, result: 'skipped' as const, detail: '' } : check
  )
  return { ...judgeChecks({ ...report, workload, checks }, options), isDisturbed: true }
}

function judgeChecks(
  report: ExperimentReport,
  { acceptedIds, replay, disturbance, isCalmAtEnd }: JudgeOptions
): JudgedReport {
  const failed = report.result === 'failed' ? report.checks.filter(({ result }) => result === 'failed') : []
  const byCheck = new Map(failed.map(check => [check, findingsOf(check, report)]))
  const all = mergeFindings([...byCheck.values()].flat()).map(finding => ({ ...withChain(finding, report), replay }))
  const isCertain = (id: string): boolean =>
    timelessPattern.test(id) ||
    (isCalmAtEnd === true && [...stallCauses, ...drainCauses].some(cause => id.startsWith(`${cause}:`)))
  const isWithheld = ({ id }: Finding): boolean =>
    disturbance !== undefined && !isCertain(id) && !acceptedIds.includes(id)
  const isDisturbed = all.some(isWithheld) || (disturbance !== undefined && report.result === 'error')
  const doubts = [
    ...(isDisturbed
      ? [`${disturbance}, which can explain ${report.result === 'error' ? 'that' : 'a failed check'}: run it again`]
      : []),
    ...(report.result !== 'error' && report.workload?.doubt !== undefined ? [`workload: ${report.workload.doubt}`] : [])
  ]
  const judgement = judge(
    all.filter(finding => !isWithheld(finding)),
    acceptedIds,
    report.result === 'error' || doubts.length > 0
  )
  const checks = report.checks.map((check): ExperimentCheck => {
    const own = byCheck.get(check)
    if (own === undefined || own.some(({ id }) => judgement.findings.some(finding => finding.id === id))) return check
    return { ...check, excuse: own.some(isWithheld) ? 'undecided' : 'accepted' }
  })
  const warnings = [...report.warnings]
  const name = experimentName(report.file)
  const skipped = checks.filter(({ group, result }) => group === 'step' && result === 'skipped')
  // A failed run says enough if only waits were left.
  if (
    skipped.some(step => judgement.result !== 'failed' || !step.name.startsWith('wait')) &&
    failed.some(({ group }) => group === 'step')
  )
    warnings.push(
      `${name}: ${judgement.result === 'passed' ? 'an accepted' : 'a'} step failed, so the later steps did not run`
    )
  if (judgement.result === 'failed') warnings.push(...doubts.map(doubt => `${name}: ${doubt}`))
  const errors = judgement.result === 'failed' ? [] : [...report.errors, ...doubts]
  return { ...report, ...judgement, checks, warnings, errors, ...(isDisturbed && { isDisturbed }) }
}
