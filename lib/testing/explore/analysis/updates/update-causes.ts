// Decides which symptoms of different updates have one cause, from what all updates together have shown about an
// object.

import { isExtra } from '../differences-from-reference.js'
import { inMetadata } from './update-comparison.js'
import type { UpdateSymptom } from './update-versus-fresh-diff.js'

/** One or two fields may each have been forgotten. More suggest a merge that skips empty values. */
const unremovedFieldsMin = 3

/**
 * `updatedKeys` has the objects that the operator changed in any update. If it never changes one, that is one bug for
 * all its fields.
 */
export const isNeverUpdated = (
  { oracle, difference, isImmutable }: UpdateSymptom,
  updatedKeys: ReadonlySet<string>
): boolean => oracle === 'update' && !isImmutable && difference?.path !== undefined && !updatedKeys.has(difference.key)

/** Whether the update leaves something that should be gone. The opposite symptom never shares a finding with it. */
export const isLeftOver = ({ difference }: UpdateSymptom): boolean =>
  difference !== undefined && (difference.expected === undefined || isExtra(difference))

/** Labels and annotations have their own cause, because operators merge them on purpose. */
const isUnremoved = ({ difference, isImmutable }: UpdateSymptom): boolean =>
  difference?.path !== undefined &&
  difference.expected === undefined &&
  !isImmutable &&
  !inMetadata.test(difference.path)

/** Returns a function that names the cause of a symptom, given all symptoms of bugs so far. */
export function findCauses(
  all: readonly UpdateSymptom[],
  updatedKeys: ReadonlySet<string>
): (symptom: UpdateSymptom) => string {
  const byField = new Map<string | undefined, UpdateSymptom[]>()
  for (const symptom of all)
    if (symptom.oracle === 'update') byField.getOrInsert(symptom.fieldCause ?? symptom.cause, []).push(symptom)
  const unremoved = new Map<string | undefined, (string | undefined)[]>()
  for (const [field, symptoms] of byField)
    if (symptoms.every(isUnremoved)) unremoved.getOrInsert(symptoms[0]?.difference?.key, []).push(field)
  return own => {
    // A broken value that stays is no bug of recovery if a working value stays too.
    const working = own.oracle === 'recovery' ? byField.get(own.fieldCause) : undefined
    const symptom = working?.find(other => isLeftOver(other) === isLeftOver(own)) ?? own
    const key = symptom.difference?.key
    if (isNeverUpdated(symptom, updatedKeys)) return `never updated ${key} ${isLeftOver(symptom)}`
    const fields = unremoved.get(key) ?? []
    const isListed = symptom.oracle === 'update' && fields.includes(symptom.fieldCause)
    return fields.length >= unremovedFieldsMin && isListed ? `never removed ${key}` : symptom.cause
  }
}
