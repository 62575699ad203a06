// Evaluates the runs of an update plan. One run reaches a spec through an update, and another starts directly with that spec.

import { idOf } from '../oracle.js'
import { crashIn } from '../oracles/crash.js'
import { restlessIn } from '../oracles/rest.js'
import { type Reference, readingOf, type Sample } from '../reference.js'
import type { Run } from '../run.js'
import { differencesFrom, symptomsOf, type UpdateSymptom } from './compare.js'
import { isBroken, isCutShort, isUsers } from './health.js'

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
  readonly fresh: readonly Run[]
  readonly updated?: Run
}

export interface UpdateVerdict {
  /** The symptoms of the first step that shows a bug. If no step does, these are the symptoms that are only notes. */
  readonly symptoms: readonly UpdateSymptom[]
  /** The run in which the symptoms occur, at `step`. */
  readonly run: Run
  readonly step: string
  /** If set, the plan was inconclusive, and this text explains why. */
  readonly skipped?: string
  readonly hasNoEffect?: boolean
  /** True if the step's state was not compared with a fresh start. */
  readonly isUnchecked?: boolean
}

/** Matches the function that called Go's `panic`, in a stack that was logged after recovering from it. */
const panicking = /^panic\(.*\n\t.*\n(?:runtime\..*\n\t.*\n)*(\S+)\(/m

export const isReal = ({ excuse }: UpdateSymptom): boolean => excuse === undefined

/** Evaluates the runs, which may still be in progress. Without `updated`, only the fresh runs are checked. */
export function verdictOf(reference: Reference, steps: UpdateSteps, { fresh, updated }: UpdateRuns): UpdateVerdict {
  const latest = fresh.at(-1) as Run
  const failure = failureIn(reference, latest) ?? (updated && failureIn(reference, updated))
  if (failure !== undefined) return failure
  const [first, ...others] = fresh.flatMap(run => sampleOf(reference, run, steps.fresh) ?? [])
  if (first === undefined) return skippedIn(reference, latest)
  if (updated === undefined) return { symptoms: [], run: latest, step: steps.fresh }
  const at = updated.steps.findIndex(({ name }) => name === steps.update)
  const [before, after, back] = [updated.steps[at - 1]?.name, steps.update, steps.undo].map(name => sampleOf(reference, updated, name))
  if (before === undefined || after === undefined) return skippedIn(reference, updated)
  const isRecovery = isBroken(first, before)
  const isUnchecked = isRecovery || isCutShort(first, before, steps.isGuess === true) || steps.isPausing === true
  const forward = isUnchecked
    ? []
    : symptomsOf(reference, { updated: after, fresh: [first, ...others], previous: before, isRecovery: isBroken(before, first) })
  const verdict = { symptoms: forward, run: updated, step: steps.update }
  if (isUnchecked && steps.undo === undefined) return { ...verdict, skipped: 'its spec does not work from a fresh start either' }
  if (forward.some(isReal) || back === undefined) return { ...verdict, isUnchecked }
  const backward = symptomsOf(reference, { updated: back, fresh: [before], previous: isRecovery ? after : first, isRecovery })
  if (backward.some(isReal) || (forward.length === 0 && backward.length > 0))
    return { ...verdict, symptoms: backward, step: back.step.name }
  return { ...verdict, hasNoEffect: ![first, after].some(one => hasEffect(reference, before, one)) && after.step.commands.length === 0 }
}

/** Whether a run can leave `step`. `hasWaited` means that the operator has been idle for as long as in the reference. */
export function isOver({ symptoms, step: judged, isUnchecked }: UpdateVerdict, step: string, hasWaited: boolean): boolean {
  if (judged !== step) return true
  return symptoms.length === 0 && !isUnchecked ? true : hasWaited && !symptoms.some(isReal)
}

function sampleOf(reference: Reference, run: Run, name: string | undefined): Sample | undefined {
  const step = run.steps.find(one => one.name === name && one.refusal === undefined)
  const reading = readingOf(reference, run)
  return step && { reading, step, state: reading.state(step) }
}

function failureIn(reference: Reference, run: Run): UpdateVerdict | undefined {
  const reading = readingOf(reference, run)
  const step = run.steps.at(-1)
  if (step === undefined) return undefined
  const [symptom] = [...crashIn(reference, reading, step, true), ...(step.isAtRest ? [] : [restlessIn(reading, step)])]
  if (symptom === undefined) return undefined
  const { id, title, line } = symptom
  const oracle = symptom.oracle === 'crash' ? 'crash' : 'restless'
  // Every nil pointer dereference has the same message, so the name of the panicking function is used to distinguish bugs.
  const place = oracle === 'crash' ? panicking.exec(run.log.replaceAll('\\n', '\n').replaceAll('\\t', '\t'))?.[1] : undefined
  const cause = place === undefined ? id : idOf(id, place.replace(/.*\//, ''))
  return { symptoms: [{ oracle, id: cause, cause, title, line, harm: place && `panic in ${place}` }], run, step: step.name }
}

function skippedIn(reference: Reference, run: Run): UpdateVerdict {
  const { name = 'start', refusal } = run.steps.at(-1) ?? {}
  const why =
    refusal === undefined ? 'ended in an unexpected state' : `was rejected: ${readingOf(reference, run).names.withoutSecrets(refusal)}`
  return { symptoms: [], run, step: name, skipped: `step ${name} ${why}` }
}

/** Returns whether the update changed anything other than the spec or metadata of the user's own objects. */
const hasEffect = (reference: Reference, before: Sample, after: Sample): boolean =>
  differencesFrom(reference, [before], after).some(
    ({ key, path }) => path?.startsWith('.status') || !after.state.get(key)?.objects.some(object => isUsers(after.reading, object))
  )
