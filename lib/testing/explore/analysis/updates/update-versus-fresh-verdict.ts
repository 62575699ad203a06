// Evaluates the runs of an update plan. One run reaches a spec through an update, and another starts directly with that
// spec.

import type { ApiObject } from '../../../../kubernetes/object/index.js'
import { normalizeRun, type Reference, type StepSample, sampleOf } from '../fault-free-reference.js'
import type { Symptom } from '../oracle.js'
import { findCrashSymptoms } from '../oracles/crash.js'
import { findViolations } from '../oracles/invariants.js'
import { unsettledSymptom } from '../oracles/unfinished-step.js'
import type { RecordedRun } from '../recorded-run.js'
import { findNewDefects } from '../step-defects.js'
import {
  describeSilentFailure,
  isSpecBroken,
  lastRejectedRequest,
  mayHaveGivenUp,
  userObjectsIn
} from './check-whether-spec-works.js'
import { hasEffect } from './field-effects.js'
import { diffUpdate, type UpdateDiff, type UpdateSymptom } from './update-versus-fresh-diff.js'

export interface UpdateSteps {
  /** The step that applies the update. It is never the first. */
  readonly update: string
  /** The step that returns to the spec before the update. */
  readonly undo?: string
  /** The last step of the fresh run. */
  readonly fresh: string
  readonly isGuess?: boolean
}

export interface UpdateRuns {
  readonly fresh: readonly RecordedRun[]
  readonly updated?: RecordedRun | undefined
  /** A fresh start with the old spec. It is needed only if the updated run did not begin with that spec. */
  readonly oldFresh?: RecordedRun | undefined
  /** A fresh start with the objects from `storedObjectsOf`. */
  readonly storedFresh?: RecordedRun | undefined
  /** Compares the states even if the update never settles. An operator may keep trying a change that it cannot make. */
  readonly mayBeUnsettled?: boolean
}

/** Describes the first step that shows a bug. If no step does, the symptoms are only notes. */
export interface UpdateVerdict extends UpdateDiff {
  /** The run in which the symptoms occur, at `step`. */
  readonly run: RecordedRun
  readonly step: string
  /** If set, the plan was inconclusive, and this text explains why. */
  readonly skipReason?: string
  readonly hasNoEffect?: boolean
  /** True if the step's state was not compared with a fresh start. */
  readonly isUnchecked?: boolean
  /** Why the fresh start failed. */
  readonly problem?: string | undefined
}

export const isBugSymptom = ({ excuse: noteReason }: UpdateSymptom): boolean => noteReason === undefined

/** Evaluates the runs, which may still be in progress. Without `updated`, only the fresh runs are checked. */
export function evaluateUpdate(reference: Reference, steps: UpdateSteps, runs: UpdateRuns): UpdateVerdict {
  const { fresh, updated } = runs
  const latest = fresh.at(-1) as RecordedRun
  const failure = failureIn(reference, latest) ?? (updated && failureIn(reference, updated))
  const isTolerated = runs.mayBeUnsettled && failure?.run === updated && failure?.symptoms[0]?.oracle === 'restless'
  if (failure === undefined || isTolerated) return withDefects(reference, steps, compareRuns(reference, steps, runs))
  // A crash on the way back must not hide what the update did wrong.
  const earlier = failure.step === steps.undo ? compareRuns(reference, steps, runs) : undefined
  return earlier?.step === steps.update && earlier.symptoms.some(isBugSymptom) && updated?.exits.length
    ? earlier
    : failure
}

/**
 * Checks an edit and its undoing as the user's own steps are checked. A spec that does not work explains all but a
 * denied request.
 */
function withDefects(
  reference: Reference,
  { fresh, update, undo }: UpdateSteps,
  verdict: UpdateVerdict
): UpdateVerdict {
  const before = sampleOf(reference, verdict.run, fresh)
  if (undo === undefined || before === undefined || verdict.skipReason !== undefined) return verdict
  for (const name of verdict.symptoms.some(isBugSymptom) ? [verdict.step] : [update, undo]) {
    const sample = sampleOf(reference, verdict.run, name)
    if (sample === undefined) continue
    const { normalized, step } = sample
    const all = [...findNewDefects(reference, normalized, step), ...findViolations(reference, normalized, step, true)]
    const defects = all
      .filter(({ oracle }) => oracle === 'refusal' || !isSpecBroken(sample, before))
      .map(asUpdateSymptom)
    if (defects.length > 0) return { ...verdict, step: name, symptoms: [...verdict.symptoms, ...defects] }
  }
  return verdict
}

function compareRuns(reference: Reference, steps: UpdateSteps, runs: UpdateRuns): UpdateVerdict {
  const { fresh, updated } = runs
  const latest = fresh.at(-1) as RecordedRun
  const [first, ...others] = fresh.flatMap(run => sampleOf(reference, run, steps.fresh) ?? [])
  if (first === undefined) return skippedVerdict(reference, latest)
  const [oldFresh, storedFresh] = [runs.oldFresh, runs.storedFresh].map(
    run => run && sampleOf(reference, run, run.steps.at(-1)?.name)
  )
  if (updated === undefined) {
    const comparison = oldFresh && {
      hasNoEffect: !hasEffect(reference, oldFresh, first),
      isUnchecked: isUnusable(steps, first, oldFresh),
      problem: describeSilentFailure(first, oldFresh)
    }
    return { symptoms: [], run: latest, step: steps.fresh, ...comparison }
  }
  const updateIndex = updated.steps.findIndex(({ name }) => name === steps.update)
  const [before, after, reverted] = [updated.steps[updateIndex - 1]?.name, steps.update, steps.undo].map(name =>
    sampleOf(reference, updated, name)
  )
  if (before === undefined || after === undefined) return skippedVerdict(reference, updated)
  const isRecovery = isSpecBroken(first, before)
  const isUnchecked = isUnusable(steps, first, before)
  const states = {
    updated: after,
    fresh: [first, ...others],
    previous: before,
    oldFresh: oldFresh ?? before,
    storedFresh
  } as const
  const forward: UpdateDiff = isUnchecked
    ? { symptoms: [] }
    : diffUpdate(reference, { ...states, isRecovery: isSpecBroken(before, first) })
  const verdict = { ...forward, run: updated, step: steps.update }
  if (isUnchecked && steps.undo === undefined)
    return { ...verdict, skipReason: 'its spec does not work from a fresh start either' }
  if (forward.symptoms.some(isBugSymptom) || reverted === undefined) return { ...verdict, isUnchecked }
  const previous = isRecovery ? after : first
  const backward = diffUpdate(reference, {
    updated: reverted,
    fresh: [before],
    previous,
    oldFresh: first,
    storedFresh,
    isRecovery,
    undoesGuess: steps.isGuess
  })
  const excused = [forward, backward].flatMap(diff => diff.excused ?? [])
  if (backward.symptoms.some(isBugSymptom) || (forward.symptoms.length === 0 && backward.symptoms.length > 0))
    return { ...verdict, ...backward, excused, step: reverted.step.name }
  return {
    ...verdict,
    excused,
    hasNoEffect: ![first, after].some(candidate => hasEffect(reference, before, candidate, reverted))
  }
}

/**
 * Tells what an update and its undoing show by themselves. That is no verdict, because there is no fresh start to
 * compare with.
 */
export function previewUpdate(
  reference: Reference,
  steps: UpdateSteps,
  run: RecordedRun
): 'wrong' | 'ignored' | 'applied' {
  const [before, after, reverted] = [steps.fresh, steps.update, steps.undo].map(name => sampleOf(reference, run, name))
  if (before === undefined || after === undefined || reverted === undefined || failureIn(reference, run)) return 'wrong'
  const backward = diffUpdate(reference, {
    updated: reverted,
    fresh: [before],
    previous: after,
    oldFresh: after,
    isRecovery: false,
    undoesGuess: steps.isGuess
  })
  if (backward.symptoms.some(isBugSymptom) || lastRejectedRequest(after) !== undefined) return 'wrong'
  return hasEffect(reference, before, after, reverted) ? 'applied' : 'ignored'
}

/** Whether a fresh start with the new spec failed or stopped early, so that an update cannot be compared with it. */
const isUnusable = ({ isGuess }: UpdateSteps, fresh: StepSample, old: StepSample): boolean =>
  isSpecBroken(fresh, old) || mayHaveGivenUp(fresh, old, isGuess === true)

/** Returns the manifests of the user's custom objects, with the specs that were stored at the verdict's step. */
export function storedObjectsOf(
  reference: Reference,
  { run, step }: UpdateVerdict,
  manifests: readonly ApiObject[]
): ApiObject[] {
  const stored = userObjectsIn(sampleOf(reference, run, step) as StepSample)
  return manifests.flatMap(({ kind, metadata }) =>
    stored
      .filter(object => object.kind === kind && object.metadata.name === metadata.name)
      .filter(object => (object.metadata.namespace ?? 'default') === (metadata.namespace ?? 'default'))
      .map(object => ({ ...object, metadata, status: undefined }))
  )
}

/**
 * Whether a run can leave `step`. `hasWaited` means that the operator has been idle for as long as in the reference.
 */
export function canLeaveStep(
  { symptoms, step: verdictStep, isUnchecked }: UpdateVerdict,
  step: string,
  hasWaited: boolean
): boolean {
  if (verdictStep !== step) return true
  return symptoms.length === 0 && !isUnchecked ? true : hasWaited && !symptoms.some(isBugSymptom)
}

const asUpdateSymptom = ({ harm: _, ...symptom }: Symptom): UpdateSymptom => ({ ...symptom, cause: symptom.id })

function failureIn(reference: Reference, run: RecordedRun): UpdateVerdict | undefined {
  const normalized = normalizeRun(reference, run)
  const step = run.steps.at(-1)
  if (step === undefined) return undefined
  const crashes = findCrashSymptoms(reference, normalized, step, true)
  const symptoms = (crashes.length > 0 || step.isAtRest ? crashes : [unsettledSymptom(normalized, step)]).map(
    asUpdateSymptom
  )
  return symptoms.length === 0 ? undefined : { symptoms, run, step: step.name }
}

function skippedVerdict(reference: Reference, run: RecordedRun): UpdateVerdict {
  const { name = 'start', refusal } = run.steps.at(-1) ?? {}
  const reason =
    refusal === undefined
      ? 'ended in an unexpected state'
      : `was rejected: ${normalizeRun(reference, run).names.withoutSecrets(refusal)}`
  return { symptoms: [], run, step: name, skipReason: `step ${name} ${reason}` }
}
