// Lists the differences between a state and the reference, ignoring masked values.

import type { ExpectedStep, Reference } from './fault-free-reference.js'
import type { NormalizedState } from './normalized-state.js'
import type { StateDifference } from './oracle.js'
import type { RecordedStep } from './recorded-run.js'

export function differencesOf(
  { maskedFields }: Reference,
  { samples, isOptional }: ExpectedStep,
  state: NormalizedState
): StateDifference[] {
  const differences: StateDifference[] = []
  for (const key of new Set([...samples[0].state.keys(), ...state.keys()])) {
    const expectedGroup = samples[0].state.get(key)
    const actualGroup = state.get(key)
    if (
      expectedGroup === undefined ||
      actualGroup === undefined ||
      expectedGroup.objects.length !== actualGroup.objects.length
    ) {
      differences.push({
        key,
        expected: String(expectedGroup?.objects.length ?? 0),
        actual: String(actualGroup?.objects.length ?? 0)
      })
      continue
    }
    for (const path of new Set([...expectedGroup.fields.keys(), ...actualGroup.fields.keys()])) {
      const actual = actualGroup.fields.get(path)
      if (actual === expectedGroup.fields.get(path)) continue
      const expected = samples.map(sample => sample.state.get(key)?.fields.get(path)).find(value => value !== undefined)
      const field = `${key} ${path}`
      const isMasked =
        expected === undefined || actual === undefined
          ? isOptional(field)
          : expected === actual || maskedFields.has(field)
      if (!isMasked) differences.push({ key, path, expected, actual })
    }
  }
  return differences
}

/** Removes the differences in which the run is right and the reference is not. */
export function withoutReferenceErrors(
  { knownErrors }: Reference,
  { name }: RecordedStep,
  differences: StateDifference[]
): StateDifference[] {
  const stepErrors = knownErrors?.get(name) ?? []
  return differences.filter(
    ({ key, path, actual }) =>
      !stepErrors.some(error => error.key === key && error.path === path && error.expected === actual)
  )
}

/** Tells in which direction a field is wrong. The result is part of an id, so opposite symptoms never share one. */
export function directionOf({ expected, actual }: StateDifference): string {
  if (actual === undefined) return 'absent'
  if (expected === undefined) return 'unexpected'
  if (/^(true|false)$/i.test(actual)) return actual.toLowerCase()
  const hasSameUnit = /^\d+(m|[kMGT]|[KMGT]i)? \d+\1$/.test(`${actual} ${expected}`)
  if (!hasSameUnit) return 'wrong'
  return Number.parseInt(actual, 10) > Number.parseInt(expected, 10) ? 'higher' : 'lower'
}

export const isMissing = ({ path, expected, actual }: StateDifference): boolean =>
  path === undefined && Number(actual) < Number(expected)
export const isExtra = ({ path, expected, actual }: StateDifference): boolean =>
  path === undefined && Number(actual) > Number(expected)
/** Whether an extra object has the name of a missing one, apart from its number. */
export const mayReplace = (extra: StateDifference, missing: StateDifference): boolean =>
  isExtra(extra) && isMissing(missing) && extra.key.replace(/\d+/g, '') === missing.key.replace(/\d+/g, '')
