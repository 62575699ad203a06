// Builds the report of an exploration, which `-o json` prints. It contains no runs, and so no Secret values.
//
// If fault plans were to be run, the result is `passed` only if a fault fired, no anomaly or plan is undecided, and
// enough plans ran before the time limit.

import { definedFieldsOf, firstNames, formatCount, formatDuration } from '../../../runtime/std/index.js'
import { type Finding as CommonFinding, type Judgement, verdictOf } from '../../../tools/findings/index.js'
import { acceptingIdsOf, plansOf } from './accepted-findings.js'
import type { Coverage } from './coverage/coverage-summary.js'
import type { Reference } from './fault-free-reference.js'
import type { Plan } from './fault-plan.js'
import type { Finding } from './findings.js'
import type { PermissionReport } from './rbac-usage.js'
import { usualTimerMsMax } from './recovery-timeout.js'

export interface Report extends Judgement {
  /**
   * `failed` means that there are findings. `error` means that there is no verdict, and `doubts` or `error` explains
   * why.
   */
  readonly result: 'passed' | 'failed' | 'error'
  /** `listed` means that the plans were only listed. `error` means that the input was rejected. */
  readonly ended: 'done' | 'listed' | 'time' | 'interrupted' | 'error'
  readonly tookMs: number
  /** The step names, including the steps that kabuki adds. */
  readonly steps: readonly string[]
  /** The number of runs without faults that agree. */
  readonly references: number
  /** What the runs without faults showed, such as whether the pods became ready. */
  readonly facts?: readonly string[]
  /** The values that vary between the fault-free runs, and so are not compared. */
  readonly masks: readonly string[]
  /** The differences that a rule excused, with or without a note. */
  readonly excused?: readonly string[]
  /** What the exploration did not check, apart from the plans that did not run. */
  readonly notTried?: readonly string[]
  /**
   * The samples and webhooks of the project that were left out because they do not work. The notices give the reasons.
   */
  readonly skipped?: readonly string[]
  readonly findings: readonly ReportedFinding[]
  /** The anomalies that could not be confirmed before the time limit. */
  readonly unconfirmed: readonly ReportedFinding[]
  readonly accepted: readonly ReportedFinding[]
  /** Differences that cannot be fixed in the operator, or that did not repeat. */
  readonly notes: readonly ReportedFinding[]
  /** Accepted ids that no plan reproduced. This is empty unless all plans ran. */
  readonly notFound: readonly string[]
  readonly plans: readonly ReportedPlan[]
  /** Lists which spec fields were tested. It is present only with `--fields`. */
  readonly fields?: ReportedFields
  readonly rights?: PermissionReport
  /** How much of the operator ran. It is present only for a Go program that was built with `-cover`. */
  readonly coverage?: Coverage
  /** Messages about anything that limited the exploration. */
  readonly notices: readonly string[]
  /** The reasons why the exploration cannot pass even if it has no findings. */
  readonly doubts: readonly string[]
  readonly error?: ReportedError
}

export interface ReportedFields {
  /**
   * The fields that at least one plan edited, such as `.spec.size`. If there are several objects, each path is prefixed
   * with the kind.
   */
  readonly tried: readonly string[]
  /** The fields whose plans did not run to their end. */
  readonly untried: readonly string[]
  /** The fields for which the API accepted no value. */
  readonly rejected: readonly string[]
}

type CopiedField =
  'step' | 'harm' | 'why' | 'change' | 'manifests' | 'withFault' | 'withoutFault' | 'isMendedByRestart' | 'otherPlans'

export interface ReportedFinding extends CommonFinding, Pick<Finding, CopiedField> {
  readonly oracle: string
  readonly differences: readonly string[]
  /** Unset if the problem occurs without a fault. */
  readonly plan?: { readonly id: string; readonly step: string; readonly fault: string; readonly why: string }
  readonly log?: string
  readonly trace?: string
  /** A file with the manifests, which can be passed as steps. */
  readonly steps?: string
}

export interface ReportedPlan {
  readonly id: string
  readonly fault: string
  /** `alarm` means that the plan led to a finding. For `not-fired` and `undecided`, `why` gives the reason. */
  readonly outcome: 'passed' | 'alarm' | 'not-fired' | 'undecided' | 'not-played'
  readonly tookMs: number
  readonly why?: string
}

export interface ReportedError {
  readonly reason: string
  readonly message: string
  /** A suggested fix. It may be empty. */
  readonly advice: string
  /** The first and last lines of the operator's output. It may be empty. */
  readonly output: string
}

/** The raw result of an exploration. */
export interface ExplorationResult extends Pick<Report, 'facts' | 'rights' | 'excused' | 'notices'> {
  readonly ended: 'done' | 'time' | 'interrupted'
  /** Undefined if the exploration stopped during learning. */
  readonly reference: Pick<Reference, 'runs' | 'masks'> | undefined
  /** The result of each plan, in the order in which the plans run. */
  readonly plans: readonly PlanResult[]
  readonly findings: readonly Finding[]
  readonly coverage?: Coverage | undefined
  /** The first step that there was no time to learn. */
  readonly firstOmitted?: string | undefined
  readonly doubts?: Report['doubts']
  readonly rejectedFields?: ReportedFields['rejected']
  readonly ms: number
}

export interface PlanResult extends Pick<ReportedPlan, 'outcome' | 'why'> {
  readonly plan: Pick<Plan, 'id' | 'text' | 'step' | 'lastStep' | 'skips'> & { readonly field?: string }
  readonly ms: number
}

export interface ReportOptions {
  /** The ids of the findings that the user has accepted. */
  readonly accepted: readonly string[]
  /** What the user requested: all plans, some plans, only the fault-free runs, or only a list of the plans. */
  readonly selection: 'all' | 'some' | 'none' | 'list'
  readonly patienceMs?: number | undefined
  readonly hasRealContainers?: boolean
  readonly hasMocks?: boolean
  readonly hasQuickTiming?: boolean
  /** Whether the operator is a Go program that was built without `-cover`. */
  readonly lacksCoverFlag?: boolean
  /** Returns the replay command and the file paths for a finding. */
  readonly artifactsOf: (finding: Finding) => Pick<ReportedFinding, 'replay' | 'log' | 'trace' | 'steps'>
}

/**
 * If time runs out, passing requires that half of the plans or this many have run, whichever is fewer. The plans most
 * likely to find a bug run first.
 */
const sufficientPlanCount = 50
const idsMax = 20

export const hasFired = ({ outcome }: Pick<ReportedPlan, 'outcome'>): boolean =>
  outcome !== 'not-fired' && outcome !== 'not-played'

/** Builds the report of an exploration that failed to start. */
export const buildErrorReport = (error: ReportedError, tookMs: number): Report => ({
  ...{ result: 'error', ended: 'error', tookMs: Math.round(tookMs), steps: [], references: 0, masks: [] },
  ...{ findings: [], unconfirmed: [], accepted: [], notes: [], notFound: [], plans: [], notices: [], doubts: [], error }
})

export function buildExploreReport(exploration: ExplorationResult, options: ReportOptions): Report {
  const { accepted, selection, artifactsOf } = options
  const { reference, facts, rights, firstOmitted, excused = [] } = exploration
  const covered = new Map(
    accepted.map(id => [id, exploration.findings.filter(finding => acceptingIdsOf(finding).includes(id))])
  )
  const categoryOf = (finding: Finding): string =>
    [...covered.values()].flat().includes(finding) ? 'accepted' : finding.verdict
  const broadIdNotices = [...covered].flatMap(([id, findings]) => describeBroadId(id, findings, accepted))
  const findingsIn = (category: string): ReportedFinding[] =>
    exploration.findings
      .filter(finding => categoryOf(finding) === category)
      .map(finding => ({ ...reportedFinding(finding), ...artifactsOf(finding) }))
  const plans = exploration.plans.map(({ plan, ms, ...outcomeFields }) => ({
    id: plan.id,
    fault: plan.text,
    ...outcomeFields,
    tookMs: Math.round(ms)
  }))
  const ended = selection === 'list' && exploration.ended === 'done' ? 'listed' : exploration.ended
  const found = new Set(exploration.findings.flatMap(({ ids }) => ids))
  const details = {
    ended,
    tookMs: Math.round(exploration.ms),
    steps: reference?.runs[0]?.steps.map(({ name }) => name) ?? [],
    references: reference?.runs.length ?? 0,
    ...(facts && { facts }),
    masks: reference?.masks ?? [],
    ...{
      findings: findingsIn('finding'),
      unconfirmed: findingsIn('unconfirmed'),
      accepted: findingsIn('accepted'),
      notes: findingsIn('note')
    },
    notFound:
      ended === 'done' && selection === 'all' && firstOmitted === undefined
        ? accepted.filter(id => !found.has(id))
        : [],
    ...{ plans, ...fieldCoverageOf(exploration), ...(rights && reference && { rights }), excused },
    ...(exploration.coverage && { coverage: exploration.coverage }),
    notTried: notTriedOf(exploration, options),
    notices: [...exploration.notices, ...broadIdNotices]
  } as const
  const noReferenceReason = `stopped before learning what the operator does${ended === 'time' ? '; increase --for' : ''}`
  const doubts = reference === undefined ? [noReferenceReason] : noVerdictReasons(details, selection)
  const blocking = exploration.findings.filter(finding => finding.isBlocked && categoryOf(finding) === 'note')
  if (blocking.some(isLoggedError))
    doubts.push('the operator keeps logging an error without any fault; fix or accept it')
  if (!blocking.every(isLoggedError))
    doubts.push("the operator's failed connections or missing application may explain a difference; see the notes")
  if (ended !== 'listed') doubts.push(...(exploration.doubts ?? []))
  if (firstOmitted !== undefined) doubts.push(`there was no time for step ${firstOmitted}; increase --for`)
  return { result: verdictOf(details.findings, doubts.length > 0), ...details, doubts }
}

export const isLoggedError = ({ oracle }: Pick<ReportedFinding, 'oracle'>): boolean => oracle === 'reference'

/** Says so if an id accepts more than the one symptom in the one object that it names. */
function describeBroadId(id: string, covered: readonly Finding[], accepted: readonly string[]): string[] {
  const others = covered.flatMap(({ ids }) => ids).filter(other => !accepted.includes(other))
  if (others.length === 0) return []
  const count = formatCount(covered.length, 'finding')
  return [
    `The accepted id ${id} covers ${count}, with ${firstNames(others, idsMax)}. Check these ids, and add them to the file.`
  ]
}

function notTriedOf({ plans, rejectedFields, rights }: ExplorationResult, options: ReportOptions): string[] {
  const { selection, patienceMs = usualTimerMsMax, hasRealContainers } = options
  const isAboutFields = rejectedFields !== undefined
  const lacks = (kind: string): boolean =>
    selection === 'all' && !isAboutFields && !plans.some(({ plan }) => plan.id.startsWith(`${kind}:`))
  return [
    (selection === 'some' || selection === 'none') && 'other plans (omit --plan)',
    isAboutFields ? 'faults (omit --fields)' : 'each field (--fields)',
    lacks('update') && 'updates (--resize, or add a step that changes an object)',
    lacks('leader') && 'leader changes',
    lacks('upgrade') && 'upgrades (--upgrade-from)',
    rights === undefined && 'permissions (--rbac)',
    options.lacksCoverFlag === true && 'how much of the operator ran (go build -cover)',
    !hasRealContainers && 'whether pods have their Secrets and ConfigMaps (--runtime runc)',
    options.hasMocks === true && 'whether a mock fails calls, unless an isolated operator gets a 5xx over plain HTTP/1',
    options.hasQuickTiming === true && 'Kubernetes’ rate limits and delays (the cluster has quick timing)',
    `what the operator does after more than ${formatDuration(Math.min(patienceMs, usualTimerMsMax))} of idle time`,
    !isAboutFields && 'failures of periodic reads or of calls to the application'
  ].filter(text => text !== false)
}

function fieldCoverageOf({ plans, rejectedFields: rejected }: ExplorationResult): Pick<Report, 'fields'> {
  if (rejected === undefined) return {}
  const tried = new Set(plans.filter(hasFired).flatMap(({ plan }) => plan.field ?? []))
  const untried = new Set(plans.flatMap(({ plan }) => plan.field ?? []).filter(field => !tried.has(field)))
  return { fields: { tried: [...tried], untried: [...untried], rejected } }
}

function noVerdictReasons(
  { ended, plans: all, fields, unconfirmed, accepted }: Omit<Report, 'result' | 'doubts'>,
  selection: ReportOptions['selection']
): string[] {
  if (ended === 'listed') return []
  // These plans are already reported through their anomalies, so they do not also count as undecided.
  const plansWithAnomaly = new Set([...unconfirmed, ...accepted].flatMap(plansOf))
  const undecided = all.filter(({ id, outcome }) => outcome === 'undecided' && !plansWithAnomaly.has(id)).length
  // Update plans do not count toward the required number, because they test neither faults nor fields.
  const plans = all.filter(({ id }) => !id.startsWith('update:'))
  const fired = plans.filter(hasFired).length
  // Plans whose fault did not fire are excluded, because more time would not make it fire.
  const needed = Math.min(
    sufficientPlanCount,
    Math.ceil(plans.filter(({ outcome }) => outcome !== 'not-fired').length / 2)
  )
  const isTooFew = ended === 'time' && fired < needed
  const isNoFaultRequested =
    plans.length === 0 && ended === 'done' && (selection === 'none' || (selection === 'some' && all.some(hasFired)))
  return [
    ended === 'interrupted' && 'the run was interrupted',
    unconfirmed.length > 0 &&
      `${formatCount(unconfirmed.length, 'alarm')} could not be confirmed in time; run again with more time`,
    undecided > 0 && `${formatCount(undecided, 'plan')} stayed undecided; see the reasons, and retry with --plan`,
    isTooFew &&
      `time ran out after ${fired} of ${formatCount(plans.length, 'plan')}, and passing requires ${needed}; increase --for`,
    fired === 0 &&
      !isTooFew &&
      !isNoFaultRequested &&
      (fields === undefined
        ? 'no fault fired, so nothing was tested; choose other plans (--list) or steps'
        : 'no field could be tried; check the sample, or omit --fields')
  ].filter(reason => reason !== false)
}

function reportedFinding({ plan, lines, ...finding }: Finding): ReportedFinding {
  const {
    id,
    title,
    oracle,
    step,
    harm,
    why,
    change,
    manifests,
    withFault,
    withoutFault,
    isMendedByRestart,
    otherPlans
  } = finding
  const fault = plan && { id: plan.id, step: plan.step, fault: plan.text, why: plan.why }
  const optional = definedFieldsOf({ harm, why, plan: fault, change, manifests, isMendedByRestart })
  return {
    id,
    title,
    oracle,
    step,
    differences: lines,
    evidence: lines,
    withFault,
    withoutFault,
    otherPlans,
    ...optional
  }
}
