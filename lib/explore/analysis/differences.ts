// Lists the differences between a state and the reference, ignoring masked values.

import type { Difference } from './oracle.js'
import type { Expected, Reference } from './reference.js'
import type { RecordedStep } from './run.js'
import type { State } from './state.js'

export function differencesOf({ anyValue }: Reference, { samples, isOptional }: Expected, state: State): Difference[] {
  const found: Difference[] = []
  for (const key of new Set([...samples[0].state.keys(), ...state.keys()])) {
    const wanted = samples[0].state.get(key)
    const given = state.get(key)
    if (wanted === undefined || given === undefined || wanted.objects.length !== given.objects.length) {
      found.push({ key, expected: String(wanted?.objects.length ?? 0), actual: String(given?.objects.length ?? 0) })
      continue
    }
    for (const path of new Set([...wanted.fields.keys(), ...given.fields.keys()])) {
      const actual = given.fields.get(path)
      if (actual === wanted.fields.get(path)) continue
      const expected = samples.map(sample => sample.state.get(key)?.fields.get(path)).find(value => value !== undefined)
      const field = `${key} ${path}`
      const isMasked = expected === undefined || actual === undefined ? isOptional(field) : expected === actual || anyValue.has(field)
      if (!isMasked) found.push({ key, path, expected, actual })
    }
  }
  return found
}

/** Removes the differences in which the run is right and the reference is not. */
export function withoutMistakes({ mistakes }: Reference, { name }: RecordedStep, differences: Difference[]): Difference[] {
  const known = mistakes?.get(name) ?? []
  return differences.filter(({ key, path, actual }) => !known.some(one => one.key === key && one.path === path && one.expected === actual))
}

export const isMissing = ({ path, expected, actual }: Difference): boolean => path === undefined && Number(actual) < Number(expected)
export const isExtra = ({ path, expected, actual }: Difference): boolean => path === undefined && Number(actual) > Number(expected)
