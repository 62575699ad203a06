// Recognizes the differences between an update and a fresh start that are not bugs. Each rule covers only the field
// that it explains.

import { isExtra } from '../differences-from-reference.js'
import { timePlaceholder } from '../name-normalizer.js'
import { isProgressField } from '../normalized-state.js'
import type { StateDifference } from '../oracle.js'
import { errorTextPattern, findNewStatusError } from './check-whether-spec-works.js'
import { isImmutableField, retentionReasonOf } from './immutable-fields.js'
import { inMetadata, isStale, layerOf, objectOf, type UpdateComparison, valueIn } from './update-comparison.js'

const zeroValues = [undefined, 'false', '0', '']
const refusalPattern =
  /immutable|unsupported|not (supported|allowed|permitted|possible)|cannot be|refus|reject|ignor|forbid|chang|remov|unset|modif|downgrad/i
const inVariable = /\.env\[[^\]]*\]\./

/** A typed Go client drops a field with a zero value when it writes the object. */
export const isDroppedZeroValue = ({ expected, actual }: StateDifference): boolean =>
  zeroValues.includes(expected) && zeroValues.includes(actual)

/** Whether the difference only records that an update took place. It is counted, but gets no note. */
export function isUpdateArtifact(comparison: UpdateComparison, difference: StateDifference): boolean {
  const { path, expected, actual } = difference
  if (objectOf(comparison, difference).kind === 'ControllerRevision') return true
  if (path === undefined) return false
  if (layerOf(comparison, difference) === 'spec') return isDroppedZeroValue(difference)
  const oldValue = valueIn(comparison.oldFresh, difference)
  if (path.startsWith('.status')) {
    if (expected === undefined) return !(actual === 'True' && (errorTextPattern.test(path) || oldValue === actual))
    if (actual === undefined) return expected === 'False' || !isProgressField(path, expected)
    return !isProgressField(path, expected) && oldValue !== actual
  }
  if (oldValue !== expected) return false
  // Both fresh starts agree, so the value does not come from the spec. It may trigger a restart, or count the updates.
  if (expected === undefined) return inMetadata.test(path) || inVariable.test(path) || actual === timePlaceholder
  return expected === timePlaceholder || (inMetadata.test(path) && actual !== undefined)
}

/** Returns how the operator tells its user that it does not apply the update, if it does. */
export function findRejection({ updated, fresh, previous, undoesGuess }: UpdateComparison): string | undefined {
  const error = findNewStatusError(updated, fresh[0], previous)
  // A mere error then means that the operator has accepted a bad value, and cannot get rid of it.
  if (undoesGuess && !refusalPattern.test(error ?? '')) return undefined
  return error && `The status explains it: ${error}`
}

export function noteReasonOf(
  comparison: UpdateComparison,
  difference: StateDifference,
  rejection: string | undefined
): string | undefined {
  const { path, expected, actual } = difference
  const { storedFresh, oldFresh } = comparison
  const object = objectOf(comparison, difference)
  const layer = layerOf(comparison, difference)
  if (layer === 'spec' || (storedFresh !== undefined && valueIn(storedFresh, difference) === actual))
    return 'The API server or the operator stored another spec than it does for a new object.'
  if (rejection !== undefined && (layer === 'status' || isStale(comparison, difference))) return rejection
  if (path === undefined) {
    if (!isExtra(difference)) return undefined
    const isNew = expected === '0' && valueIn(oldFresh, difference) === '0'
    return (
      retentionReasonOf(object) ?? (isNew ? 'Only an update creates it, so it may be part of the update.' : undefined)
    )
  }
  if (isImmutableField(object, difference)) return immutableReasonOf(comparison, difference)
  return path.includes('.metadata.annotations.') && actual !== undefined && !isStale(comparison, difference)
    ? 'Neither fresh start has this value, so the annotation may record the history of the object.'
    : undefined
}

/** An operator cannot change such a field, but it must not accept the change and then ignore it without a word. */
function immutableReasonOf(comparison: UpdateComparison, difference: StateDifference): string | undefined {
  const { updated, fresh, isRecovery } = comparison
  const { kind } = objectOf(comparison, difference)
  const reason = 'Kubernetes does not allow this change to an existing object.'
  if (kind === 'Pod' && isRecovery) return undefined
  // The next pod or Job gets the new value. The claims of a StatefulSet are judged by its template.
  if (kind === 'Pod' || kind === 'Job' || layerOf(comparison, difference) === 'derived') return reason
  const warning = updated.step.warnings?.find(text => fresh.every(({ step }) => !step.warnings?.includes(text)))
  if (warning !== undefined)
    return `${reason} The operator warns in an Event: ${updated.normalized.names.withoutSecrets(warning)}`
  const path = /^\.spec\.volumeClaimTemplates\[\](?:#\d+)?(.*)/.exec(difference.path ?? '')?.[1]
  const claims = [...fresh[0].state.keys()].filter(key => key.startsWith('PersistentVolumeClaim '))
  if (path === undefined || claims.length === 0) return undefined
  const isUpdated = (key: string): boolean =>
    updated.state.has(key) &&
    valueIn(updated, { ...difference, key, path }) === valueIn(fresh[0], { ...difference, key, path })
  return claims.every(isUpdated) ? `${reason} The claims themselves are right.` : undefined
}
