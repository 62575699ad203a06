// Defines the states that an update is compared with, and classifies their differences.

import { type ApiObject, controllerOf } from '../../../../kubernetes/object/index.js'
import { differencesOf } from '../differences-from-reference.js'
import type { Reference, StepSample } from '../fault-free-reference.js'
import type { StateDifference } from '../oracle.js'
import { isUserObject } from './check-whether-spec-works.js'
import { retentionReasonOf } from './immutable-fields.js'

export interface UpdateComparison {
  readonly updated: StepSample
  /** The results of runs that started directly with the new spec. Values that differ between them are masked. */
  readonly fresh: readonly [StepSample, ...StepSample[]]
  /**
   * The result of a run that started directly with the old spec. A value comes from the spec if it differs from
   * `fresh`.
   */
  readonly oldFresh: StepSample
  /** The state before the update. */
  readonly previous: StepSample
  /**
   * The result of a run that started with the spec that the update stored, if that is not the spec that a fresh start
   * stores.
   */
  readonly storedFresh?: StepSample | undefined
  /** True if the spec before the update could not work, so that the update should repair the state. */
  readonly isRecovery: boolean
  /** True if the update takes back an arbitrary text. */
  readonly undoesGuess?: boolean | undefined
}

export function differencesFromFreshStart(
  reference: Reference,
  fresh: UpdateComparison['fresh'],
  { state }: StepSample
): StateDifference[] {
  const isOptional = (field: string): boolean => reference.steps.values().some(expected => expected.isOptional(field))
  return differencesOf(reference, { samples: fresh, isOptional }, state).filter(item =>
    fresh.every(sample => valueIn(sample, item) === item.expected)
  )
}

export const valueIn = ({ state }: StepSample, { key, path }: StateDifference): string | undefined =>
  path === undefined ? String(state.get(key)?.objects.length ?? 0) : state.get(key)?.fields.get(path)

export const objectOf = ({ updated, fresh }: UpdateComparison, { key }: StateDifference): ApiObject =>
  (updated.state.get(key) ?? fresh[0].state.get(key))?.objects[0] as ApiObject

/** Whether the value is still the one that belongs to the old spec. */
export const isStale = ({ previous, oldFresh }: UpdateComparison, difference: StateDifference): boolean =>
  [previous, oldFresh].some(sample => valueIn(sample, difference) === difference.actual)

export const inMetadata = /\.metadata\.(labels|annotations)\./

/**
 * Operators often keep a hash or a copy of an object in one of its annotations, which then differs whenever the object
 * does.
 */
export const mayBeDigest = ({ path = '', expected, actual }: StateDifference): boolean =>
  path.startsWith('.metadata.annotations.') && expected !== undefined && actual !== undefined

/**
 * Each layer follows from the one before: the user's spec, what the operator writes, what Kubernetes derives, and the
 * user's status.
 */
export const layers = ['spec', 'written', 'derived', 'status'] as const

export function layerOf(comparison: UpdateComparison, difference: StateDifference): (typeof layers)[number] {
  const { key, path } = difference
  const { normalized } = comparison.updated.state.has(key) ? comparison.updated : comparison.fresh[0]
  const object = objectOf(comparison, difference)
  if (isUserObject(normalized, object) && path !== undefined)
    return path.startsWith('.status') ? 'status' : path.startsWith('.metadata') ? 'written' : 'spec'
  const isDerived =
    normalized.lifetimeOf(object)?.creation === undefined &&
    (controllerOf(object) !== undefined || retentionReasonOf(object) !== undefined)
  return isDerived || path?.startsWith('.status') ? 'derived' : 'written'
}
