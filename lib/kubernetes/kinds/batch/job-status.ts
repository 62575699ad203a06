// Validates status updates of a Job, from the built-in controller or any other (`ValidateJobStatusUpdate` in
// pkg/apis/batch/validation).
//
// A rule is checked only if its fields change, so that a status that predates the rule does not block other updates.

import type { Gates } from '../../gates/index.js'
import { type FieldError, findCondition, immutableFault, isConditionTrue, parseTime, semanticEqual } from '../../object/index.js'
import { Faults } from '../faults.js'
import { commonIndex, parseIndexes } from './indexes.js'
import type { Job, JobStatus } from './job.js'

export function validateJobStatus(job: Job, old: Job, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('status', gates)
  const [status, before] = [job.status ?? {}, old.status ?? {}]
  for (const name of ['active', 'succeeded', 'failed', 'ready', 'terminating'] as const) faults.nonNegative(name, status[name])
  checkUncounted(faults, status)
  const change = new Change(job, status, before)
  checkConditions(faults, change)
  checkTimes(faults, change)
  checkFinished(faults, change)
  checkIndexes(faults, change)
  checkTransitions(faults, change)
  return faults.errors
}

type Terminal = 'Complete' | 'Failed' | 'FailureTarget' | 'SuccessCriteriaMet'

class Change {
  readonly job: Job
  readonly status: JobStatus
  readonly before: JobStatus

  constructor(job: Job, status: JobStatus, before: JobStatus) {
    this.job = job
    this.status = status
    this.before = before
  }

  is = (type: Terminal): boolean => isConditionTrue(this.status.conditions, type)
  was = (type: Terminal): boolean => isConditionTrue(this.before.conditions, type)
  /** Returns whether any of the named conditions or fields has changed. */
  of = (...names: readonly (Terminal | keyof JobStatus)[]): boolean =>
    names.some(name => (isTerminal(name) ? this.is(name) !== this.was(name) : !semanticEqual(this.status[name], this.before[name])))
}

const isTerminal = (name: string): name is Terminal => ['Complete', 'Failed', 'FailureTarget', 'SuccessCriteriaMet'].includes(name)

function checkUncounted(faults: Faults, { uncountedTerminatedPods: pods }: JobStatus): void {
  const seen = new Set<string>()
  for (const list of ['succeeded', 'failed'] as const) {
    faults.each(`uncountedTerminatedPods.${list}`, pods?.[list], (_faults, uid) => {
      if (uid === '') faults.invalid('', uid, 'must not be empty')
      else if (seen.has(uid)) faults.duplicate('', uid)
      seen.add(uid)
    })
  }
}

function checkConditions(faults: Faults, change: Change): void {
  const { is } = change
  const refuse = (what: string): void => faults.wrong('conditions', `cannot set ${what}`)
  if (is('Complete') && is('Failed') && change.of('Complete', 'Failed')) refuse('Complete=True and Failed=true conditions')
  if (is('Complete') && is('FailureTarget') && change.of('Complete', 'FailureTarget')) {
    refuse('Complete=True and FailureTarget=true conditions')
  }
  if (is('Failed') && !is('FailureTarget') && change.of('Failed', 'failedIndexes')) {
    refuse('Failed=True condition without the FailureTarget=true condition')
  }
  if (is('Complete') && !is('SuccessCriteriaMet') && change.of('Complete', 'SuccessCriteriaMet')) {
    refuse('Complete=True condition without the SuccessCriteriaMet=true condition')
  }
  if (is('SuccessCriteriaMet') && is('Failed')) refuse('SuccessCriteriaMet=True and Failed=true conditions')
  if (is('SuccessCriteriaMet') && is('FailureTarget')) refuse('SuccessCriteriaMet=True and FailureTarget=true conditions')
  if (change.job.spec.successPolicy !== undefined && is('Complete') && !is('SuccessCriteriaMet')) {
    refuse('Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True')
  }
}

const msOf = (time: string | undefined): number => parseTime(time ?? '') ?? 0

function checkTimes(faults: Faults, change: Change): void {
  const { completionTime: end, startTime: start } = change.status
  if (change.of('Complete', 'completionTime')) {
    if (end !== undefined && !change.is('Complete')) {
      faults.invalid('completionTime', end, 'cannot set completionTime when there is no Complete=True condition')
    }
    if (end === undefined && change.is('Complete')) faults.required('completionTime', 'completionTime is required for Complete jobs')
  }
  if (start !== undefined && end !== undefined && msOf(end) < msOf(start) && change.of('startTime', 'completionTime')) {
    faults.invalid('completionTime', end, 'must be equal to or after `startTime`')
  }
}

function checkFinished(faults: Faults, change: Change): void {
  const { active = 0, ready, terminating = 0, startTime, uncountedTerminatedPods: uncounted } = change.status
  const isFinished = change.is('Complete') || change.is('Failed')
  const finishes = isFinished !== (change.was('Complete') || change.was('Failed'))
  const concerns = (name: keyof JobStatus): boolean => isFinished && (finishes || change.of(name))
  if (concerns('active') && active > 0) faults.invalid('active', active, 'active>0 is invalid for finished job')
  // A suspended Job with zero completions can complete without ever starting.
  const isEmpty = change.job.spec.suspend === true && change.job.spec.completions === 0
  if (concerns('startTime') && startTime === undefined && !isEmpty) faults.required('startTime', 'startTime is required for finished job')
  const uncountedPods = (uncounted?.failed ?? []).length + (uncounted?.succeeded ?? []).length
  if (concerns('uncountedTerminatedPods') && uncountedPods > 0) {
    faults.invalid('uncountedTerminatedPods', uncounted, 'must be empty for finished job')
  }
  if (concerns('terminating') && terminating > 0) faults.invalid('terminating', terminating, 'terminating>0 is invalid for finished job')
  if (ready !== undefined && ready > active && change.of('ready', 'active')) {
    faults.invalid('ready', ready, 'cannot set more ready pods than active')
  }
}

function checkIndexes(faults: Faults, change: Change): void {
  const { completedIndexes: completed = '', failedIndexes: failed } = change.status
  const { completions, completionMode, backoffLimitPerIndex: limit } = change.job.spec
  if (change.of('completedIndexes')) {
    const parsed = parseIndexes(completed, completions ?? Number.POSITIVE_INFINITY)
    if (completions !== undefined && !parsed.ok) {
      faults.invalid('completedIndexes', completed, `error parsing completedIndexes: ${parsed.fault}`)
    }
    if (completed !== '' && completionMode !== 'Indexed') {
      faults.invalid('completedIndexes', completed, 'cannot set non-empty completedIndexes when non-indexed completion mode')
    }
  }
  if (failed === undefined) return
  if (change.of('failedIndexes')) {
    const parsed = parseIndexes(failed, completions ?? Number.POSITIVE_INFINITY)
    if (completions !== undefined && limit !== undefined && !parsed.ok) {
      faults.invalid('failedIndexes', failed, `error parsing failedIndexes: ${parsed.fault}`)
    }
    if (limit === undefined) faults.invalid('failedIndexes', failed, 'cannot set non-null failedIndexes when backoffLimitPerIndex is null')
  }
  if (completions === undefined || !change.of('failedIndexes', 'completedIndexes')) return
  const common = commonIndex(completed, failed, completions)
  if (common !== undefined) faults.invalid('failedIndexes', failed, `failedIndexes and completedIndexes overlap at index: ${common}`)
}

/** Terminal conditions cannot be reverted, and counters cannot decrease. */
function checkTransitions(faults: Faults, change: Change): void {
  const { job, status, before, is, was } = change
  for (const type of ['Failed', 'Complete', 'FailureTarget'] as const) {
    if (was(type) && !is(type)) faults.wrong('conditions', `cannot disable the terminal ${type}=True condition`)
  }
  const { completionMode, completions, parallelism } = job.spec
  const mayShrink = completionMode === 'Indexed' && completions === parallelism
  for (const name of mayShrink ? (['failed'] as const) : (['failed', 'succeeded'] as const)) {
    const count = status[name] ?? 0
    if (count < (before[name] ?? 0)) faults.invalid(name, count, `cannot decrease the ${name} counter`)
  }
  const { completionTime: end, startTime: start } = status
  if (end !== undefined && before.completionTime !== undefined && msOf(end) !== msOf(before.completionTime)) {
    faults.invalid('completionTime', end, immutableFault)
  }
  // The start time is reset when a suspended Job is resumed.
  const resumes = isConditionTrue(before.conditions, 'Suspended') && findCondition(status.conditions, 'Suspended')?.status === 'False'
  if (before.startTime !== undefined && msOf(before.startTime) !== msOf(start) && job.spec.suspend !== true && !resumes) {
    if (faults.gates.has('ImmutableJobStartTime')) faults.invalid('startTime', start, 'field is immutable for unsuspended job once set')
    else faults.required('startTime', 'startTime cannot be removed for unsuspended job')
  }
  if (was('SuccessCriteriaMet') && !is('SuccessCriteriaMet')) {
    faults.wrong('conditions', 'cannot disable the SuccessCriteriaMet=True condition')
  }
  if (was('Complete') && !was('SuccessCriteriaMet') && is('SuccessCriteriaMet')) {
    faults.wrong('conditions', 'cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions')
  }
}
