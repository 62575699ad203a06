// Decides whether a plan can continue a finished run, instead of repeating the steps before its own on a reset cluster.
//
// A copy of the store would not do, because it lacks the operator's memory. So the operator keeps running, and the
// state must be exactly the one in which the plan would begin. Findings are always confirmed in runs of their own.

import { findAnomalies } from './anomalies.js'
import { findPanics } from './crash-reports.js'
import { differencesOf } from './differences-from-reference.js'
import { type Reference, type StepSample, sampleOf } from './fault-free-reference.js'
import type { Plan, PlanKind } from './fault-plan.js'
import type { RecordedRun, RecordedStep } from './recorded-run.js'
import { isDroppedZeroValue } from './updates/benign-update-differences.js'
import { isUserKey } from './updates/check-whether-spec-works.js'
import { differencesFromFreshStart } from './updates/update-comparison.js'

/** These faults leave a second process, a later time or another history behind. */
const lastingKinds: readonly PlanKind[] = ['leader', 'upgrade', 'rest', 'silent', 'drift']
/**
 * These faults erase the operator's memory, so it does not matter to them whether an earlier plan has done that too.
 */
const restartingKinds: readonly PlanKind[] = ['kill', 'down', 'old-list']
/** These faults begin when their step has settled, so they can follow another plan of the same step. */
const afterStepKinds: readonly PlanKind[] = ['old-list', 'drift']

const isHealthy = ({ steps, exits, startupExits = [], broken, log }: RecordedRun): boolean =>
  steps.every(
    ({ isAtRest, isUnseen, refusal, restart }) => isAtRest && !isUnseen && (refusal ?? restart) === undefined
  ) &&
  exits.length + startupExits.length + broken.length === 0 &&
  findPanics(log).length === 0

/** Describes where a run has ended, for the plans that might continue it. */
export interface RunEnd {
  /** The names of all steps of the reference. */
  readonly steps: readonly string[]
  readonly lastStep: string
  readonly hasRestarted: boolean
  /** A second fault in the last step would be blamed for these notes. */
  readonly hasNotesInLastStep: boolean
}

/**
 * Returns undefined unless the run's fault has left no trace, so that the run would also pass as one without a fault.
 */
export function findReusableEnd(reference: Reference, run: RecordedRun): RunEnd | undefined {
  const { plan, fired: _, ...withoutFault } = run
  if (plan === undefined || lastingKinds.includes(plan.kind) || !isHealthy(run)) return undefined
  const { step, state } = sampleOf(reference, run, run.steps.at(-1)?.name) as StepSample
  const expected = reference.steps.get(step.name)
  if (expected === undefined || differencesOf(reference, expected, state).length > 0) return undefined
  const anomalies = [...findAnomalies(reference, run), ...findAnomalies(reference, withoutFault)]
  if (!anomalies.every(({ isNote }) => isNote)) return undefined
  return {
    steps: [...reference.steps.keys()],
    lastStep: step.name,
    hasRestarted: run.marks.some(({ what }) => what === 'ended'),
    hasNotesInLastStep: anomalies.some(anomaly => anomaly.step === step.name)
  }
}

/**
 * Returns how much it wastes if the plan continues the run, or undefined if it cannot. Each step that lies between them
 * is waste. So is a restart of an operator that still has its memory, because more plans can use such a run.
 */
export function continuationCost({ kind, step }: Plan, end: RunEnd): number | undefined {
  const isRestarting = restartingKinds.includes(kind)
  // In an upgrade, the old version runs the earlier steps.
  if (kind === 'upgrade' || (end.hasRestarted && !isRestarting)) return undefined
  const stepsAhead = end.steps.indexOf(step) - end.steps.indexOf(end.lastStep)
  const isAfterStep = afterStepKinds.includes(kind)
  if (stepsAhead < (isAfterStep && !end.hasNotesInLastStep ? 0 : 1)) return undefined
  return (isAfterStep ? stepsAhead : stepsAhead - 1) + (isRestarting && !end.hasRestarted ? 0.5 : 0)
}

/** Whether both runs end in the same state. */
export function endsLike(reference: Reference, run: RecordedRun, other: RecordedRun): boolean {
  if (!isHealthy(run)) return false
  const [actual, expected] = [run, other].map(each => sampleOf(reference, each, each.steps.at(-1)?.name))
  if (actual === undefined || expected === undefined) return false
  return differencesFromFreshStart(reference, [expected], actual).every(
    item => isUserKey(actual, item.key) && item.path?.startsWith('.spec') && isDroppedZeroValue(item)
  )
}

/**
 * Merges steps that together changed nothing into the step before them. Their writes are kept, because they tell who
 * created an object.
 */
export const mergeSteps = (first: RecordedStep, others: readonly RecordedStep[]): RecordedStep => ({
  ...first,
  requests: [...first.requests, ...others.flatMap(({ requests }) => requests.filter(({ changed }) => changed))],
  changes: [first, ...others].flatMap(({ changes }) => changes),
  objects: (others.at(-1) ?? first).objects
})
