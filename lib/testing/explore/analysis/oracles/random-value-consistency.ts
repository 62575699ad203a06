// Checks masked values within their own run instead of against the reference: a password must stay the same, and its
// copies must match it.

import type { NormalizedState } from '../normalized-state.js'
import { type Oracle, type StepContext, type Symptom, symptomId } from '../oracle.js'

/** Shorter values are not checked, because they are too often equal by chance. */
const lengthMin = 8

interface FieldLocation {
  readonly key: string
  readonly path: string
}

export const maskedValuesOracle: Oracle = context => {
  const { reference, normalized, phase, fault, unseenStep } = context
  if (fault === undefined || unseenStep !== undefined) return []
  // A child that is recreated gets new random values, and so do their copies. That explains no new password in another
  // Secret.
  const isChecked = (key: string): boolean =>
    fault !== 'drift' ||
    (key.startsWith('Secret ') && !['secrets', 'services', 'pods'].includes(normalized.run.plan?.child?.resource ?? ''))
  const state = [...normalized.state(phase)].filter(([key]) => isChecked(key))
  const locations = state.flatMap(([key, { objects, fields }]) =>
    [...fields]
      .filter(
        ([path, value]) =>
          objects.length === 1 && value.length >= lengthMin && reference.maskedFields.has(`${key} ${path}`)
      )
      // Skip fields that the operator writes at startup, such as a webhook certificate. Each new process may replace
      // them.
      .filter(([path]) => !reference.steps.values().next().value?.samples[0].state.get(key)?.fields.has(path))
      .map(([path]): FieldLocation => ({ key, path }))
  )
  return [
    ...locations.flatMap(location => checkUnchanged(context, location)),
    ...locations.flatMap(location => checkCopiesMatch(context, location, locations))
  ]
}

const valueAt = (state: NormalizedState | undefined, { key, path }: FieldLocation): string | undefined =>
  state?.get(key)?.fields.get(path)

function checkUnchanged({ normalized, step, phase, expected }: StepContext, location: FieldLocation): Symptom[] {
  // Recreated objects are skipped here, because the oracle in `deletion-counts.ts` reports them.
  const isNew = normalized
    .state(phase)
    .get(location.key)
    ?.objects.some(object => normalized.lifetimeOf(object)?.born?.phase === phase)
  if (isNew || /^\.(status|metadata)\./.test(location.path)) return []
  const mustStayEqual =
    phase !== step ||
    expected.samples.every(
      sample => valueAt(sample.normalized.stateBefore(sample.step), location) === valueAt(sample.state, location)
    )
  const previous = valueAt(phase === step ? normalized.stateBefore(step) : normalized.state(step), location)
  if (!mustStayEqual || previous === undefined || previous === valueAt(normalized.state(phase), location)) return []
  const title = `${location.key} gets a new value for ${location.path}`
  return [
    {
      oracle: 'state',
      id: symptomId('renewed', location.key, location.path),
      rank: 'field',
      title,
      line: title,
      mayHeal: false
    }
  ]
}

function checkCopiesMatch(
  { normalized, phase, expected }: StepContext,
  source: FieldLocation,
  locations: readonly FieldLocation[]
): Symptom[] {
  // Skip labels and annotations, which may identify the process or the reconcile that wrote them.
  if (source.path.startsWith('.metadata.')) return []
  const containsSource = (state: NormalizedState, copy: FieldLocation): boolean =>
    valueAt(state, copy)?.includes(valueAt(state, source) ?? '\0') === true
  return locations
    .filter(
      copy =>
        !containsSource(normalized.state(phase), copy) &&
        expected.samples.every(({ state }) => containsSource(state, copy))
    )
    .map(copy => {
      const title = `${copy.key} ${copy.path} does not match ${source.key} ${source.path}`
      return {
        oracle: 'state',
        id: symptomId('mismatch', copy.key, copy.path),
        rank: 'field',
        title,
        line: title,
        mayHeal: true
      }
    })
}
