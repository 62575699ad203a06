// Checks masked values within their own run instead of against the reference: a password must stay the same, and its copies must match it.

import { idOf, type Oracle, type StepContext, type Symptom } from '../oracle.js'
import type { State } from '../state.js'

/** Shorter values are not checked, because they are too often equal by chance. */
const lengthMin = 8

interface Place {
  readonly key: string
  readonly path: string
}

export const masked: Oracle = context => {
  const { reference, reading, phase, fault, unseen } = context
  if (fault === undefined || fault === 'drift' || unseen !== undefined) return []
  const state = reading.state(phase)
  const places = [...state].flatMap(([key, { objects, fields }]) =>
    [...fields]
      .filter(([path, value]) => objects.length === 1 && value.length >= lengthMin && reference.anyValue.has(`${key} ${path}`))
      // Skip fields that the operator writes at startup, such as a webhook certificate. Each new process may replace them.
      .filter(([path]) => !reference.steps.values().next().value?.samples[0].state.get(key)?.fields.has(path))
      .map(([path]): Place => ({ key, path }))
  )
  return [...places.flatMap(place => changed(context, place)), ...places.flatMap(place => apart(context, place, places))]
}

const valueAt = (state: State | undefined, { key, path }: Place): string | undefined => state?.get(key)?.fields.get(path)

function changed({ reading, step, phase, expected }: StepContext, place: Place): Symptom[] {
  // Recreated objects are skipped here, because the oracle in `counts.ts` reports them.
  const isNew = reading
    .state(phase)
    .get(place.key)
    ?.objects.some(object => reading.lifeOf(object)?.born?.phase === phase)
  if (isNew || /^\.(status|metadata)\./.test(place.path)) return []
  const isKept =
    phase !== step || expected.samples.every(one => valueAt(one.reading.stateBefore(one.step), place) === valueAt(one.state, place))
  const was = valueAt(phase === step ? reading.stateBefore(step) : reading.state(step), place)
  if (!isKept || was === undefined || was === valueAt(reading.state(phase), place)) return []
  const title = `${place.key} gets a new value for ${place.path}`
  return [{ oracle: 'state', id: idOf('renewed', place.key, place.path), rank: 'field', title, line: title, mayHeal: false }]
}

function apart({ reading, phase, expected }: StepContext, source: Place, places: readonly Place[]): Symptom[] {
  // Skip labels and annotations, which may identify the process or the reconcile that wrote them.
  if (source.path.startsWith('.metadata.')) return []
  const has = (state: State, copy: Place): boolean => valueAt(state, copy)?.includes(valueAt(state, source) ?? '\0') === true
  return places
    .filter(copy => !has(reading.state(phase), copy) && expected.samples.every(({ state }) => has(state, copy)))
    .map(copy => {
      const title = `${copy.key} ${copy.path} does not match ${source.key} ${source.path}`
      return { oracle: 'state', id: idOf('mismatch', copy.key, copy.path), rank: 'field', title, line: title, mayHeal: true }
    })
}
