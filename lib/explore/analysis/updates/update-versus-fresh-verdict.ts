// Evaluates the runs of an update plan. One run reaches a spec through an update, and another starts directly with that spec.

import { normalizeRun, type Reference, type StepSample } from '../fault-free-reference.js'
import { symptomId } from '../oracle.js'
import { findCrashSymptoms } from '../oracles/crash.js'
import { unsettledSymptom } from '../oracles/unfinished-step.js'
import type { RecordedRun } from '../recorded-run.js'
import { isSpecBroken, isUserObject, mayHaveGivenUp } from './check-whether-spec-works.js'
import { differencesFromFreshStart, findUpdateSymptoms, type UpdateSymptom } from './update-versus-fresh-diff.js'

export interface UpdateSteps {
  /** The step that applies the update. It is never the first. */
  readonly update: string
  /** The step that returns to the spec before the update. */
  readonly undo?: string
  /** The last step of the fresh run. */
  readonly fresh: string
  readonly isGuess?: boolean
  /** True if the new spec pauses the operator. The updated run may then keep objects that a fresh start never creates. */
  readonly isPausing?: boolean
}

export interface UpdateRuns {
  readonly fresh: readonly RecordedRun[]
  readonly updated?: RecordedRun
}

export interface UpdateVerdict {
  /** The symptoms of the first step that shows a bug. If no step does, these are the symptoms that are only notes. */
  readonly symptoms: readonly UpdateSymptom[]
  /** The run in which the symptoms occur, at `step`. */
  readonly run: RecordedRun
  readonly step: string
  /** If set, the plan was inconclusive, and this text explains why. */
  readonly skipReason?: string
  readonly hasNoEffect?: boolean
  /** True if the step's state was not compared with a fresh start. */
  readonly isUnchecked?: boolean
}

/** Matches the function that called Go's `panic`, in a stack that was logged after recovering from it. */
const panicCallerPattern = /^panic\(.*\n\t.*\n(?:runtime\..*\n\t.*\n)*(\S+)\(/m

export const isBugSymptom = ({ excuse: noteReason }: UpdateSymptom): boolean => noteReason === undefined

/** Evaluates the runs, which may still be in progress. Without `updated`, only the fresh runs are checked. */
export function evaluateUpdate(reference: Reference, steps: UpdateSteps, { fresh, updated }: UpdateRuns): UpdateVerdict {
  const latest = fresh.at(-1) as RecordedRun
  const failure = failureIn(reference, latest) ?? (updated && failureIn(reference, updated))
  if (failure !== undefined) return failure
  const [first, ...others] = fresh.flatMap(run => sampleOf(reference, run, steps.fresh) ?? [])
  if (first === undefined) return skippedVerdict(reference, latest)
  if (updated === undefined) return { symptoms: [], run: latest, step: steps.fresh }
  const updateIndex = updated.steps.findIndex(({ name }) => name === steps.update)
  const [before, after, reverted] = [updated.steps[updateIndex - 1]?.name, steps.update, steps.undo].map(name =>
    sampleOf(reference, updated, name)
  )
  if (before === undefined || after === undefined) return skippedVerdict(reference, updated)
  const isRecovery = isSpecBroken(first, before)
  const isUnchecked = isRecovery || mayHaveGivenUp(first, before, steps.isGuess === true) || steps.isPausing === true
  const forward = isUnchecked
    ? []
    : findUpdateSymptoms(reference, {
        updated: after,
        fresh: [first, ...others],
        previous: before,
        isRecovery: isSpecBroken(before, first)
      })
  const verdict = { symptoms: forward, run: updated, step: steps.update }
  if (isUnchecked && steps.undo === undefined) return { ...verdict, skipReason: 'its spec does not work from a fresh start either' }
  if (forward.some(isBugSymptom) || reverted === undefined) return { ...verdict, isUnchecked }
  const backward = findUpdateSymptoms(reference, { updated: reverted, fresh: [before], previous: isRecovery ? after : first, isRecovery })
  if (backward.some(isBugSymptom) || (forward.length === 0 && backward.length > 0))
    return { ...verdict, symptoms: backward, step: reverted.step.name }
  return {
    ...verdict,
    hasNoEffect: ![first, after].some(candidate => hasEffect(reference, before, candidate)) && after.step.commands.length === 0
  }
}

/** Whether a run can leave `step`. `hasWaited` means that the operator has been idle for as long as in the reference. */
export function canLeaveStep({ symptoms, step: verdictStep, isUnchecked }: UpdateVerdict, step: string, hasWaited: boolean): boolean {
  if (verdictStep !== step) return true
  return symptoms.length === 0 && !isUnchecked ? true : hasWaited && !symptoms.some(isBugSymptom)
}

function sampleOf(reference: Reference, run: RecordedRun, name: string | undefined): StepSample | undefined {
  const step = run.steps.find(candidate => candidate.name === name && candidate.refusal === undefined)
  const normalized = normalizeRun(reference, run)
  return step && { normalized, step, state: normalized.state(step) }
}

function failureIn(reference: Reference, run: RecordedRun): UpdateVerdict | undefined {
  const normalized = normalizeRun(reference, run)
  const step = run.steps.at(-1)
  if (step === undefined) return undefined
  const [symptom] = [
    ...findCrashSymptoms(reference, normalized, step, true),
    ...(step.isAtRest ? [] : [unsettledSymptom(normalized, step)])
  ]
  if (symptom === undefined) return undefined
  const { id, title, line } = symptom
  const oracle = symptom.oracle === 'crash' ? 'crash' : 'restless'
  // Every nil pointer dereference has the same message, so the name of the panicking function is used to distinguish bugs.
  const functionName =
    oracle === 'crash' ? panicCallerPattern.exec(run.log.replaceAll('\\n', '\n').replaceAll('\\t', '\t'))?.[1] : undefined
  const cause = functionName === undefined ? id : symptomId(id, functionName.replace(/.*\//, ''))
  return { symptoms: [{ oracle, id: cause, cause, title, line, harm: functionName && `panic in ${functionName}` }], run, step: step.name }
}

function skippedVerdict(reference: Reference, run: RecordedRun): UpdateVerdict {
  const { name = 'start', refusal } = run.steps.at(-1) ?? {}
  const reason =
    refusal === undefined ? 'ended in an unexpected state' : `was rejected: ${normalizeRun(reference, run).names.withoutSecrets(refusal)}`
  return { symptoms: [], run, step: name, skipReason: `step ${name} ${reason}` }
}

/** Returns whether the update changed anything other than the spec or metadata of the user's own objects. */
const hasEffect = (reference: Reference, before: StepSample, after: StepSample): boolean =>
  differencesFromFreshStart(reference, [before], after).some(
    ({ key, path }) => path?.startsWith('.status') || !after.state.get(key)?.objects.some(object => isUserObject(after.normalized, object))
  )
