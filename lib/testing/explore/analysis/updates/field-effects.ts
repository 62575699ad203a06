// Decides whether a field has an effect that the API shows.

import { normalizeRun, type Reference, type StepSample } from '../fault-free-reference.js'
import { isUserKey } from './check-whether-spec-works.js'
import { differencesFromFreshStart, mayBeDigest } from './update-comparison.js'

/**
 * Returns whether `edited` differs from `original` in anything but the spec and metadata of the user's own objects.
 * A command that also runs when the edit is `reverted` does not depend on the value.
 */
export function hasEffect(
  reference: Reference,
  original: StepSample,
  edited: StepSample,
  reverted?: StepSample
): boolean {
  const isUsual = (command: string): boolean =>
    reverted?.normalized.commands(reverted.step).has(command) ||
    [original.normalized, ...reference.inputRuns.map(run => normalizeRun(reference, run))].some(normalized =>
      normalized.run.steps.some(step => step.name === original.step.name && normalized.commands(step).has(command))
    )
  // Within one run, a file with a random password in it changes only if the operator rewrites it.
  const isMasked = (field: string): boolean => original.normalized !== edited.normalized || !field.includes(' .data.')
  const maskedFields = new Set([...reference.maskedFields].filter(isMasked))
  return (
    differencesFromFreshStart({ ...reference, maskedFields }, [original], edited).some(
      item => item.path?.startsWith('.status') || !(isUserKey(edited, item.key) || mayBeDigest(item))
    ) || !edited.normalized.commands(edited.step).keys().every(isUsual)
  )
}
