// Detects more or fewer creations and deletions than in the reference. Even a correct final state can hide a lost claim
// or a stale pod.

import type { NormalizedRun, ObjectLifetime } from '../normalized-run.js'
import { describeMissingWrite, describeWrite } from '../offending-write.js'
import { type Oracle, type StepContext, type Symptom, symptomId } from '../oracle.js'
import type { RecordedStep, RunPhase } from '../recorded-run.js'

const rolledBackReason =
  'The operator acted on the stale state that it saw, then on the current one. It deleted no data itself.'
const garbageCollectedReason =
  'SetControllerReference or similar code pointed the children at a deleted owner, so they were garbage collected and then recreated.'

export const deletionCountsOracle: Oracle = context => {
  const { normalized, phase, step, fault, isFaultStep, isAfterUnseen } = context
  // The counts are not comparable after a `drift` fault, which also affects the dependents of its target, or after the
  // operator missed a step. Neither explains that the operator itself deletes data.
  if ((fault === 'drift' && isFaultStep) || isAfterUnseen) return checkLostData(context)
  const baseline =
    phase === step ? context.expected.samples.map(sample => deletionsIn(sample.normalized, sample.step)) : [[]]
  const deletions = deletionsIn(normalized, phase)
  const keys = new Set([...deletions, ...baseline.flat()].map(({ lifetime }) => lifetime.key))
  const countSymptoms = [...keys].flatMap(key => {
    const forKey = (all: readonly Deletion[]): Deletion[] => all.filter(({ lifetime }) => lifetime.key === key)
    return [
      ...checkTooFewDeletions(context, key, forKey(deletions), baseline.map(forKey)),
      ...checkTooManyDeletions(context, key, forKey(deletions), baseline.map(forKey))
    ]
  })
  return [...countSymptoms, ...checkChildrenOfDeletedOwner(context)]
}

interface Deletion {
  readonly lifetime: ObjectLifetime
  /** True if the object was created and deleted in the same phase. */
  readonly isTransient: boolean
}

const deletionsIn = (normalized: NormalizedRun, phase: RunPhase): Deletion[] =>
  normalized
    .deletedIn(phase)
    .flatMap(lifetime => (lifetime.isDoomed ? [] : [{ lifetime, isTransient: lifetime.born?.phase === phase }]))

const preexisting = (deletions: readonly Deletion[]): ObjectLifetime[] =>
  deletions.flatMap(({ lifetime, isTransient }) => (isTransient ? [] : [lifetime]))
const transient = (deletions: readonly Deletion[]): ObjectLifetime[] =>
  deletions.flatMap(({ lifetime, isTransient }) => (isTransient ? [lifetime] : []))

function checkLostData(context: StepContext): Symptom[] {
  const { normalized, phase, step, unseenStep, expected } = context
  const [{ normalized: reference, state }] = expected.samples
  const steps = reference.run.steps.filter(({ name }) => name === step.name || name === unseenStep?.name)
  const isKept = (key: string): boolean =>
    state.has(key) && !steps.some(item => reference.deletedIn(item).some(other => other.key === key))
  return normalized
    .deletedIn(phase)
    .filter(({ kind, key, deletion }) => kind === 'PersistentVolumeClaim' && deletion !== undefined && isKept(key))
    .flatMap(lifetime => checkTooManyDeletions(context, lifetime.key, [{ lifetime, isTransient: false }], [[]]))
}

function checkTooFewDeletions(
  context: StepContext,
  key: string,
  deletions: readonly Deletion[],
  baseline: readonly Deletion[][]
): Symptom[] {
  const { normalized, phase, step, differences } = context
  if (differences.some(difference => difference.key === key && difference.path === undefined)) return []
  const [first = []] = baseline
  const symptom = (category: string, title: string, write: ObjectLifetime['creation']): Symptom[] => {
    const describeCause = () => describeMissingWrite(context, write)
    return [
      {
        oracle: 'counts',
        id: symptomId(category, key),
        rank: 'effect',
        title,
        line: title,
        mayHeal: true,
        harm: describeCause
      }
    ]
  }
  const objects = normalized.state(phase).get(key)?.objects ?? []
  const isRetained = objects.some(object => normalized.lifetimeOf(object)?.born?.phase !== phase)
  if (isRetained && baseline.every(sample => preexisting(sample).length > preexisting(deletions).length))
    return symptom('kept', `${key} is never replaced`, preexisting(first)[0]?.deletion)
  const isAlwaysCreated =
    step.role !== 'delete' && baseline.every(sample => transient(sample).some(({ creation }) => creation !== undefined))
  const isCreated = deletions.length > 0 || objects.length > 0
  return isAlwaysCreated && !isCreated
    ? symptom('never-made', `${key} is never created`, transient(first)[0]?.creation)
    : []
}

function checkTooManyDeletions(
  context: StepContext,
  key: string,
  deletions: readonly Deletion[],
  baseline: readonly Deletion[][]
): Symptom[] {
  const { normalized, fault, isFaultStep, differences } = context
  if (differences.some(difference => difference.key === key && difference.path === undefined)) return []
  const excess = (select: (deletions: readonly Deletion[]) => ObjectLifetime[]): ObjectLifetime[] =>
    select(deletions).slice(Math.max(...baseline.map(sample => select(sample).length)))
  const symptom = (
    category: string,
    title: string,
    lifetimes: readonly ObjectLifetime[],
    noteReason: string | undefined
  ): Symptom[] => {
    if (lifetimes.length === 0) return []
    const line = `${title} (deletions: ${deletions.length}, expected ${baseline[0]?.length ?? 0})`
    const write = lifetimes
      .map(({ creation, deletion }) => (category === 'deleted' ? deletion : (creation ?? deletion)))
      .find(Boolean)
    const rank = write === undefined ? 'dependent' : category === 'deleted' ? 'object' : 'effect'
    return [
      {
        oracle: 'counts',
        id: symptomId(category, key),
        rank,
        title,
        line,
        mayHeal: false,
        excuse: noteReason,
        harm: () => describeWrite(normalized, write)
      }
    ]
  }
  const lostTitle = `${key} is deleted${normalized.state(context.phase).has(key) ? ' and recreated' : ''}`
  const transientTitle = `${key} is created and deleted unnecessarily`
  if (fault !== 'old-list' || !isFaultStep) {
    const lost = symptom('deleted', lostTitle, excess(preexisting).slice(surplusAtStart(context, key)), undefined)
    const isReplacedInReference = baseline.some(sample => preexisting(sample).length > 0)
    return lost.length > 0
      ? lost
      : symptom(
          'surplus',
          transientTitle,
          excess(transient),
          noteReasonForTransient(context, excess(transient), isReplacedInReference)
        )
  }
  // The cluster had settled before the fault began, so every later deletion is an extra one.
  const faultRevision = normalized.run.fired?.revision ?? 0
  const deletedAfterFault = deletions
    .map(({ lifetime }) => lifetime)
    .filter(({ ended }) => (ended?.revision ?? 0) > faultRevision)
  const lost = deletedAfterFault.filter(({ born }) => (born?.revision ?? 0) <= faultRevision)
  if (lost.length === 0) return symptom('surplus', transientTitle, deletedAfterFault, rolledBackReason)
  const isRollout = key.startsWith('Pod ') && (deletedAfterFault.length > lost.length || key.includes('*'))
  const isHarmful =
    key.startsWith('PersistentVolumeClaim ') || (!isRollout && lost.some(({ deletion }) => deletion !== undefined))
  const isCollected = lost.some(({ creation, deletion }) => creation !== undefined && deletion === undefined)
  const symptoms = symptom(
    'deleted',
    lostTitle,
    lost,
    isHarmful ? undefined : isCollected ? garbageCollectedReason : rolledBackReason
  )
  return context.step.role === 'user' ? symptoms.map(asCausedByOldSpec) : symptoms
}

/** The code that applies an old spec is not the finalizer that repeats an old deletion, so each is a bug of its own. */
const asCausedByOldSpec = (symptom: Symptom): Symptom => ({
  ...symptom,
  id: `${symptom.id}:old-spec`,
  title: `${symptom.title} for an old spec`
})

/**
 * Returns how many more objects with this key the run had than the reference at the start of the step. They were
 * checked in the previous step, and deleting them is not a loss.
 */
function surplusAtStart({ normalized, step, expected }: StepContext, key: string): number {
  const countBefore = (sample: NormalizedRun, currentStep: RecordedStep): number =>
    sample.stateBefore(currentStep)?.get(key)?.objects.length ?? 0
  const [baseline] = expected.samples
  return Math.max(0, countBefore(normalized, step) - countBefore(baseline.normalized, baseline.step))
}

function noteReasonForTransient(
  { fault, step }: StepContext,
  lifetimes: readonly ObjectLifetime[],
  isReplacedInReference: boolean
): string | undefined {
  const isPod = lifetimes[0]?.kind === 'Pod'
  if (!lifetimes.some(({ creation, deletion }) => creation !== undefined || (deletion !== undefined && !isPod)))
    return 'A rollout took a different path to the same result.'
  if (step.role === 'delete') return 'The operator had not seen the deletion yet, and cleaned up when it did.'
  if (isReplacedInReference && (isPod || fault !== 'late'))
    return 'The operator could not know that the work was done, so it repeated it.'
  const isGenerated = lifetimes[0]?.key.includes('*') === true
  const isResponseLost = fault === 'lose' || fault === 'lose-late'
  return isResponseLost && isGenerated
    ? 'The operator retried a create that had worked, then removed the duplicate.'
    : undefined
}

function checkChildrenOfDeletedOwner({ normalized, phase, fault }: StepContext): Symptom[] {
  const lifetimes = normalized
    .deletedIn(phase)
    .filter(({ isDoomed: hasDeletedOwner, creation }) => hasDeletedOwner && creation !== undefined)
  if (fault === undefined || lifetimes[0] === undefined) return []
  const title = 'The operator creates children for a deleted owner'
  const line = `the garbage collector removes ${lifetimes[0].key}${lifetimes.length > 1 ? ` and ${lifetimes.length - 1} more` : ''}`
  const noteReason = 'Its cache still showed the owner. No operator can prevent that, and nothing is left behind.'
  return [
    {
      oracle: 'counts',
      id: 'children-of-deleted-owner',
      rank: 'effect',
      title,
      line,
      mayHeal: false,
      excuse: noteReason
    }
  ]
}
