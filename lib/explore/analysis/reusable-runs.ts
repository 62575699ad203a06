// Decides whether a plan can continue a finished run, instead of repeating the steps before its own on a reset cluster.
//
// A copy of the store would not do, because it lacks the operator's memory. So the operator keeps running, and the state must be exactly
// the one in which the plan would begin. Findings are always confirmed in runs of their own.

import { findAnomalies } from './anomalies.js'
import { findPanics } from './crash-reports.js'
import { differencesOf } from './differences-from-reference.js'
import { normalizeRun, type Reference, type StepSample } from './fault-free-reference.js'
import type { Plan, PlanKind } from './fault-plan.js'
import type { RecordedRun, RecordedStep } from './recorded-run.js'
import { isDroppedZeroValue } from './updates/benign-update-differences.js'
import { isUserObject } from './updates/check-whether-spec-works.js'
import { differencesFromFreshStart } from './updates/update-comparison.js'

/** These faults leave another process, a later time or another history behind. */
const lastingKinds: readonly PlanKind[] = ['kill', 'down', 'leader', 'upgrade', 'rest', 'silent', 'old-list', 'drift']

const isHealthy = ({ steps, exits, log }: RecordedRun): boolean =>
  steps.every(({ isAtRest, isUnseen, refusal, restart }) => isAtRest && !isUnseen && (refusal ?? restart) === undefined) &&
  exits.length === 0 &&
  findPanics(log).length === 0

/** Whether a run with a fault plan has left no trace, so that it would also pass as a run without a fault. */
export function hasFullyRecovered(reference: Reference, run: RecordedRun): boolean {
  const { plan, fired: _, ...withoutFault } = run
  if (plan === undefined || lastingKinds.includes(plan.kind) || !isHealthy(run)) return false
  const { step, state } = lastSampleOf(reference, run)
  const expected = reference.steps.get(step.name)
  if (expected === undefined || differencesOf(reference, expected, state).length > 0) return false
  return findAnomalies(reference, withoutFault).every(({ isNote }) => isNote)
}

/** An upgrade never comes after another plan, because the old version runs its earlier steps. */
export const comesAfter = ({ kind, step }: Plan, { steps }: RecordedRun): boolean =>
  kind !== 'upgrade' && !steps.some(({ name }) => name === step)

/** Whether both runs end in the same state. */
export function endsLike(reference: Reference, run: RecordedRun, other: RecordedRun): boolean {
  if (!isHealthy(run)) return false
  const actual = lastSampleOf(reference, run)
  const isOwn = (key: string): boolean => actual.state.get(key)?.objects.some(object => isUserObject(actual.normalized, object)) === true
  return differencesFromFreshStart(reference, [lastSampleOf(reference, other)], actual).every(
    item => isOwn(item.key) && item.path?.startsWith('.spec') && isDroppedZeroValue(item)
  )
}

function lastSampleOf(reference: Reference, run: RecordedRun): StepSample {
  const [normalized, step] = [normalizeRun(reference, run), run.steps.at(-1) as RecordedStep]
  return { normalized, step, state: normalized.state(step) }
}

/** Merges steps that together changed nothing into the step before them. Their writes are kept, because they tell who created an object. */
export const mergeSteps = (first: RecordedStep, others: readonly RecordedStep[]): RecordedStep => ({
  ...first,
  requests: [...first.requests, ...others.flatMap(({ requests }) => requests.filter(({ changed }) => changed))],
  changes: [first, ...others].flatMap(({ changes }) => changes),
  objects: (others.at(-1) ?? first).objects
})
