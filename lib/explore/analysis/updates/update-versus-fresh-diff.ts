// Compares the state after an update with the state after a fresh start with the same spec.
//
// The two may differ in their history, such as the time of the last restart. They must not differ in what the spec asks for.

import { type ApiObject, controllerOf } from '../../../kubernetes/object/index.js'
import { differencesOf, isExtra } from '../differences-from-reference.js'
import type { Reference, StepSample } from '../fault-free-reference.js'
import { timePlaceholder } from '../name-normalizer.js'
import { isProgressField } from '../normalized-state.js'
import { describeFailingRequest } from '../offending-write.js'
import { type StateDifference, symptomId } from '../oracle.js'
import { formatDifference } from '../oracles/state-mismatch.js'
import { errorTextPattern, findNewStatusError, isUserObject, lastRejectedRequest, userObjectsIn } from './check-whether-spec-works.js'
import { isImmutableField, retentionReasonOf } from './immutable-fields.js'

export interface UpdateComparison {
  readonly updated: StepSample
  /** The results of runs that started directly with the new spec. Values that differ between them are masked. */
  readonly fresh: readonly [StepSample, ...StepSample[]]
  /** The state for the spec before the update. */
  readonly previous: StepSample
  /** True if the spec before the update could not work, so that the update should repair the state. */
  readonly isRecovery: boolean
}

export interface UpdateSymptom {
  readonly oracle: 'update' | 'recovery' | 'crash' | 'restless'
  readonly id: string
  /** Identifies the underlying bug. Symptoms with the same cause are merged into one finding. */
  readonly cause: string
  readonly title: string
  readonly line: string
  readonly harm?: string | undefined
  /** If set, the symptom is reported as a note instead of a finding, and this text explains why. */
  readonly excuse?: string | undefined
  readonly difference?: StateDifference
}

const inMetadata = /\.metadata\.(labels|annotations)\./
const inAnnotations = /\.metadata\.annotations\./

/** Returns the symptoms, most significant first. */
export function findUpdateSymptoms(reference: Reference, comparison: UpdateComparison): UpdateSymptom[] {
  const { updated, fresh, previous } = comparison
  const all = differencesFromFreshStart(reference, fresh, updated).filter(difference => !isUpdateArtifact(comparison, difference))
  const levels = all.map(difference => levelOf(comparison, difference))
  const level = Math.min(...levels)
  // Report only the differences closest to the spec. Pods derive from their template, and statuses derive from both.
  const differences = all.filter((_, index) => levels[index] === level).sort((a, b) => sortOrderOf(a) - sortOrderOf(b))
  const statusError = findNewStatusError(updated, fresh[0], previous)
  const isBlocked =
    lastRejectedRequest(updated) !== undefined && differences.some(item => isImmutableField(objectOf(comparison, item), item))
  const sharedNoteReason =
    (level === 0 && 'The API server or the operator stored another spec than it does for a new object.') ||
    (statusError !== undefined && `The status explains it: ${statusError}`) ||
    (isBlocked && 'Kubernetes does not allow this change to an existing object.') ||
    undefined
  const symptoms = differences.map(item => ({ ...symptomOf(comparison, item), excuse: sharedNoteReason ?? noteReasonOf(comparison, item) }))
  return symptoms.sort((a, b) => Number(a.excuse !== undefined) - Number(b.excuse !== undefined))
}

export function differencesFromFreshStart(
  reference: Reference,
  fresh: UpdateComparison['fresh'],
  { state }: StepSample
): StateDifference[] {
  const isOptional = (field: string): boolean => [...reference.steps.values()].some(expected => expected.isOptional(field))
  return differencesOf(reference, { samples: fresh, isOptional }, state).filter(item =>
    fresh.every(sample => valueIn(sample, item) === item.expected)
  )
}

export const valueIn = ({ state }: StepSample, { key, path }: StateDifference): string | undefined =>
  path === undefined ? String(state.get(key)?.objects.length ?? 0) : state.get(key)?.fields.get(path)

const objectOf = ({ updated, fresh }: UpdateComparison, { key }: StateDifference): ApiObject =>
  (updated.state.get(key) ?? fresh[0].state.get(key))?.objects[0] as ApiObject

/** Whether the difference only records that an update took place. */
function isUpdateArtifact(comparison: UpdateComparison, difference: StateDifference): boolean {
  const { path, expected, actual } = difference
  const isStale = actual === valueIn(comparison.previous, difference)
  if (objectOf(comparison, difference).kind === 'ControllerRevision') return true
  if (path === undefined) return false
  if (path.startsWith('.status')) {
    if (expected === undefined) return !(actual === 'True' && errorTextPattern.test(path))
    return !isProgressField(path, expected) || (expected === 'False' && actual === undefined)
  }
  const values = [expected, actual].filter(value => value !== undefined)
  if (values.every(value => value.includes(timePlaceholder))) return true
  return inMetadata.test(path) && (!isStale || (inAnnotations.test(path) && values.every(value => /^\d+$/.test(value))))
}

/**
 * Returns 0 for the user's own spec, 1 for what the operator writes, 2 for what Kubernetes derives from that (including
 * the statuses of children), and 3 for the status of the user's object.
 */
function levelOf(comparison: UpdateComparison, difference: StateDifference): number {
  const { key, path } = difference
  const { normalized } = comparison.updated.state.has(key) ? comparison.updated : comparison.fresh[0]
  const object = objectOf(comparison, difference)
  if (isUserObject(normalized, object) && path !== undefined) return path.startsWith('.status') ? 3 : path.startsWith('.metadata') ? 1 : 0
  const isDerived =
    normalized.lifetimeOf(object)?.creation === undefined && (controllerOf(object) !== undefined || retentionReasonOf(object) !== undefined)
  return isDerived || path?.startsWith('.status') ? 2 : 1
}

/** Sorts missing or extra objects before field differences, and workloads before their pods. */
const sortOrderOf = ({ key, path }: StateDifference): number =>
  (key.startsWith('Pod ') ? 4 : 0) + (path === undefined ? 0 : inMetadata.test(path) ? 2 : 1)

function noteReasonOf(comparison: UpdateComparison, difference: StateDifference): string | undefined {
  const { path, expected, actual } = difference
  const object = objectOf(comparison, difference)
  if (path === undefined) {
    if (!isExtra(difference)) return undefined
    const isNew = expected === '0' && valueIn(comparison.previous, difference) === '0'
    return retentionReasonOf(object) ?? (isNew ? 'Only an update creates it, so it may be part of the update.' : undefined)
  }
  const isStuck = comparison.isRecovery && object.kind === 'Pod'
  if (!isStuck && isImmutableField(object, difference)) return 'Kubernetes does not allow this change to an existing object.'
  // If a fresh start with the old spec has the annotation and one with the new spec does not, the annotation depends on the spec.
  const isFromFreshStart = expected === undefined && comparison.previous.normalized !== comparison.updated.normalized
  if (!inAnnotations.test(path) || isFromFreshStart) return undefined
  const specs = JSON.stringify(
    [comparison.updated, comparison.previous].flatMap(userObjectsIn).map(item => ({ ...item, status: undefined }))
  )
  const isFromSpec = [path.replace(/.*?\.metadata\.annotations\./, ''), expected, actual].some(text => text && specs.includes(text))
  return isFromSpec ? undefined : 'The annotation does not come from the spec, so it may record how the object began.'
}

function symptomOf(comparison: UpdateComparison, difference: StateDifference): UpdateSymptom {
  const { updated, fresh, previous } = comparison
  const { key, path, expected, actual } = difference
  // A stale `observedGeneration` is reported as the same bug for every kind of update.
  const isUnobserved = path?.endsWith('.observedGeneration') === true
  const isRecovery = comparison.isRecovery && !isUnobserved
  const isStale = isUnobserved || actual === valueIn(previous, difference)
  const isLeftBehind = path === undefined ? isExtra(difference) : expected === undefined
  const category = isRecovery ? 'unrecovered' : isLeftBehind ? 'left-behind' : isStale ? 'not-applied' : 'misapplied'
  const id = path === undefined ? symptomId(category, key) : symptomId(category, key, path)
  const subject = path === undefined ? key : `${key} ${path}`
  const titles = {
    unrecovered: `Going back to a spec that worked does not repair ${key}`,
    'left-behind': `An update leaves ${subject} behind`,
    'not-applied': `An update is not applied to ${subject}`,
    misapplied: `An update gives ${subject} the wrong value`
  }
  const writes = updated.step.requests.filter(({ changes }) =>
    changes.some(({ revision }) =>
      updated.step.changes.some(item => item.revision === revision && updated.normalized.names.key(item.object) === key)
    )
  )
  const isRolloutStuck = isRecovery && controllerOf(objectOf(comparison, difference))?.kind === 'StatefulSet'
  return {
    oracle: isRecovery ? 'recovery' : 'update',
    id,
    // If the operator never writes the object, that is a single bug, regardless of how many fields differ.
    cause: isRecovery || writes.length === 0 ? symptomId(category, key) : id,
    title: titles[category],
    line:
      path === undefined
        ? `${key}: found ${actual}, expected ${expected}`
        : formatDifference(difference, updated.normalized, fresh[0].normalized),
    harm:
      describeFailingRequest(updated.normalized, updated.step) ??
      (isRolloutStuck ? 'A StatefulSet does not replace a pod that is not ready, and the operator does not delete the pod.' : undefined),
    difference
  }
}
