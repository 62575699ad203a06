// Validates status updates of a Job, from the built-in controller or any other (`ValidateJobStatusUpdate` in
// pkg/apis/batch/validation).
//
// Most rules are checked only if their fields change, so that a status that predates a rule does not block other
// updates.

import type { Gates } from '../../feature-gates/index.js'
import {
  type FieldError,
  findCondition,
  immutableMessage,
  isConditionTrue,
  parseTime,
  semanticEqual
} from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import type { Job, JobStatus } from './job.js'
import { commonIndex, parseIndexes } from './job-index-lists.js'

export function validateJobStatus(job: Job, old: Job, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('status', gates)
  const [status, before] = [job.status ?? {}, old.status ?? {}]
  for (const name of ['active', 'succeeded', 'failed', 'ready', 'terminating'] as const)
    validator.nonNegative(name, status[name])
  checkUncounted(validator, status)
  const change = new StatusChange(job, status, before)
  checkConditions(validator, change)
  checkTimes(validator, change)
  checkFinished(validator, change)
  checkIndexes(validator, change)
  checkTransitions(validator, change)
  return validator.errors
}

type TerminalCondition = 'Complete' | 'Failed' | 'FailureTarget' | 'SuccessCriteriaMet'

class StatusChange {
  readonly job: Job
  readonly status: JobStatus
  readonly before: JobStatus

  constructor(job: Job, status: JobStatus, before: JobStatus) {
    this.job = job
    this.status = status
    this.before = before
  }

  is = (type: TerminalCondition): boolean => isConditionTrue(this.status.conditions, type)
  was = (type: TerminalCondition): boolean => isConditionTrue(this.before.conditions, type)
  /** Returns whether any of the named conditions or fields has changed. */
  hasChanged = (...names: readonly (TerminalCondition | keyof JobStatus)[]): boolean =>
    names.some(name =>
      isTerminal(name) ? this.is(name) !== this.was(name) : !semanticEqual(this.status[name], this.before[name])
    )
}

const isTerminal = (name: string): name is TerminalCondition =>
  ['Complete', 'Failed', 'FailureTarget', 'SuccessCriteriaMet'].includes(name)

function checkUncounted(validator: FieldValidator, { uncountedTerminatedPods: pods }: JobStatus): void {
  const seen = new Set<string>()
  for (const list of ['succeeded', 'failed'] as const) {
    validator.each(`uncountedTerminatedPods.${list}`, pods?.[list], (_validator, uid) => {
      if (uid === '') validator.invalid('', uid, 'must not be empty')
      else if (seen.has(uid)) validator.duplicate('', uid)
      seen.add(uid)
    })
  }
}

function checkConditions(validator: FieldValidator, change: StatusChange): void {
  const { is } = change
  const reject = (description: string): void => validator.invalidWithoutValue('conditions', `cannot set ${description}`)
  if (is('Complete') && is('Failed') && change.hasChanged('Complete', 'Failed'))
    reject('Complete=True and Failed=true conditions')
  if (is('Complete') && is('FailureTarget') && change.hasChanged('Complete', 'FailureTarget')) {
    reject('Complete=True and FailureTarget=true conditions')
  }
  if (is('Failed') && !is('FailureTarget') && change.hasChanged('Failed', 'failedIndexes')) {
    reject('Failed=True condition without the FailureTarget=true condition')
  }
  if (is('Complete') && !is('SuccessCriteriaMet') && change.hasChanged('Complete', 'SuccessCriteriaMet')) {
    reject('Complete=True condition without the SuccessCriteriaMet=true condition')
  }
  if (is('SuccessCriteriaMet') && is('Failed')) reject('SuccessCriteriaMet=True and Failed=true conditions')
  if (is('SuccessCriteriaMet') && is('FailureTarget'))
    reject('SuccessCriteriaMet=True and FailureTarget=true conditions')
  if (change.job.spec.successPolicy !== undefined && is('Complete') && !is('SuccessCriteriaMet')) {
    reject('Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True')
  }
}

const msOf = (time: string | undefined): number => parseTime(time ?? '') ?? 0

function checkTimes(validator: FieldValidator, change: StatusChange): void {
  const { completionTime: end, startTime: start } = change.status
  if (change.hasChanged('Complete', 'completionTime')) {
    if (end !== undefined && !change.is('Complete')) {
      validator.invalid('completionTime', end, 'cannot set completionTime when there is no Complete=True condition')
    }
    if (end === undefined && change.is('Complete'))
      validator.required('completionTime', 'completionTime is required for Complete jobs')
  }
  if (
    start !== undefined &&
    end !== undefined &&
    msOf(end) < msOf(start) &&
    change.hasChanged('startTime', 'completionTime')
  ) {
    validator.invalid('completionTime', end, 'must be equal to or after `startTime`')
  }
}

function checkFinished(validator: FieldValidator, change: StatusChange): void {
  const { active = 0, ready, terminating = 0, startTime, uncountedTerminatedPods: uncounted } = change.status
  const isFinished = change.is('Complete') || change.is('Failed')
  const finishedChanged = isFinished !== (change.was('Complete') || change.was('Failed'))
  const shouldCheck = (name: keyof JobStatus): boolean => isFinished && (finishedChanged || change.hasChanged(name))
  if (shouldCheck('active') && active > 0) validator.invalid('active', active, 'active>0 is invalid for finished job')
  // A suspended Job with zero completions can complete without ever starting.
  const isEmpty = change.job.spec.suspend === true && change.job.spec.completions === 0
  if (shouldCheck('startTime') && startTime === undefined && !isEmpty)
    validator.required('startTime', 'startTime is required for finished job')
  const uncountedPods = (uncounted?.failed ?? []).length + (uncounted?.succeeded ?? []).length
  if (shouldCheck('uncountedTerminatedPods') && uncountedPods > 0) {
    validator.invalid('uncountedTerminatedPods', uncounted, 'must be empty for finished job')
  }
  if (shouldCheck('terminating') && terminating > 0)
    validator.invalid('terminating', terminating, 'terminating>0 is invalid for finished job')
  if (ready !== undefined && ready > active && change.hasChanged('ready', 'active')) {
    validator.invalid('ready', ready, 'cannot set more ready pods than active')
  }
}

function checkIndexes(validator: FieldValidator, change: StatusChange): void {
  const { completedIndexes: completed = '', failedIndexes: failed } = change.status
  const { completions, completionMode, backoffLimitPerIndex: limit } = change.job.spec
  if (change.hasChanged('completedIndexes')) {
    const parsed = parseIndexes(completed, completions ?? Number.POSITIVE_INFINITY)
    if (completions !== undefined && !parsed.ok) {
      validator.invalid('completedIndexes', completed, `error parsing completedIndexes: ${parsed.error}`)
    }
    if (completed !== '' && completionMode !== 'Indexed') {
      validator.invalid(
        'completedIndexes',
        completed,
        'cannot set non-empty completedIndexes when non-indexed completion mode'
      )
    }
  }
  if (failed === undefined) return
  if (change.hasChanged('failedIndexes')) {
    const parsed = parseIndexes(failed, completions ?? Number.POSITIVE_INFINITY)
    if (completions !== undefined && limit !== undefined && !parsed.ok) {
      validator.invalid('failedIndexes', failed, `error parsing failedIndexes: ${parsed.error}`)
    }
    if (limit === undefined)
      validator.invalid('failedIndexes', failed, 'cannot set non-null failedIndexes when backoffLimitPerIndex is null')
  }
  if (completions === undefined || !change.hasChanged('failedIndexes', 'completedIndexes')) return
  const common = commonIndex(completed, failed, completions)
  if (common !== undefined)
    validator.invalid('failedIndexes', failed, `failedIndexes and completedIndexes overlap at index: ${common}`)
}

/**
 * Terminal conditions cannot be reverted, and the `failed` count cannot decrease. Neither can `succeeded`, except in an
 * Indexed Job whose `completions` equals its `parallelism`, because such a Job can be scaled down.
 */
function checkTransitions(validator: FieldValidator, change: StatusChange): void {
  const { job, status, before, is, was } = change
  for (const type of ['Failed', 'Complete', 'FailureTarget'] as const) {
    if (was(type) && !is(type))
      validator.invalidWithoutValue('conditions', `cannot disable the terminal ${type}=True condition`)
  }
  const { completionMode, completions, parallelism } = job.spec
  const mayShrink = completionMode === 'Indexed' && completions === parallelism
  for (const name of mayShrink ? (['failed'] as const) : (['failed', 'succeeded'] as const)) {
    const count = status[name] ?? 0
    if (count < (before[name] ?? 0)) validator.invalid(name, count, `cannot decrease the ${name} counter`)
  }
  const { completionTime: end, startTime: start } = status
  if (end !== undefined && before.completionTime !== undefined && msOf(end) !== msOf(before.completionTime)) {
    validator.invalid('completionTime', end, immutableMessage)
  }
  // The start time is reset when a suspended Job is resumed.
  const resumes =
    isConditionTrue(before.conditions, 'Suspended') && findCondition(status.conditions, 'Suspended')?.status === 'False'
  if (
    before.startTime !== undefined &&
    msOf(before.startTime) !== msOf(start) &&
    job.spec.suspend !== true &&
    !resumes
  ) {
    if (validator.gates.has('ImmutableJobStartTime'))
      validator.invalid('startTime', start, 'field is immutable for unsuspended job once set')
    else validator.required('startTime', 'startTime cannot be removed for unsuspended job')
  }
  if (was('SuccessCriteriaMet') && !is('SuccessCriteriaMet')) {
    validator.invalidWithoutValue('conditions', 'cannot disable the SuccessCriteriaMet=True condition')
  }
  if (was('Complete') && !was('SuccessCriteriaMet') && is('SuccessCriteriaMet')) {
    validator.invalidWithoutValue(
      'conditions',
      'cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions'
    )
  }
}
