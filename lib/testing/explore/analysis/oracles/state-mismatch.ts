// Detects a state that differs from the reference: a missing or leftover object, a wrong field or a stuck finalizer.

import type { ApiObject } from '../../../../kubernetes/object/index.js'
import { directionOf, isExtra, isMissing } from '../differences-from-reference.js'
import type { NormalizedRun } from '../normalized-run.js'
import { describeOffendingWrite } from '../offending-write.js'
import { type Oracle, type StateDifference, type StepContext, type Symptom, symptomId } from '../oracle.js'
import { isBenign, noteReasonOf, workloadKindPattern } from './benign-differences.js'

const valueLengthMax = 60

export const stateOracle: Oracle = context =>
  context.differences
    .filter(difference => !isBenign(context, difference))
    .map(difference => ({
      mayHeal: true,
      difference,
      harm: () => describeOffendingWrite(context, difference),
      excuse: noteReasonOf(context, difference),
      mayNeedApplication: mayNeedApplication(context, difference),
      ...(difference.path === undefined
        ? describeObjectDifference(context, difference)
        : describeFieldDifference(context, difference, difference.path))
    }))

/** After it has replaced a pod, an operator may ask its application before it calls the rollout finished. */
export const isStatusAfterRollout = (normalized: NormalizedRun, { key, path = '' }: StateDifference): boolean =>
  path.startsWith('.status') &&
  !workloadKindPattern.test(key) &&
  normalized.run.steps
    .flatMap(step => (step.role === 'user' ? [step, step.restart ?? step] : []))
    .some(phase => normalized.deletedIn(phase).some(({ kind }) => kind === 'Pod'))

/**
 * The reference shows that the operator can do the steps without its application, but neither an upgrade nor a repair.
 */
function mayNeedApplication({ fault, normalized, phase }: StepContext, difference: StateDifference): boolean {
  const isHeldBack =
    fault === 'upgrade' &&
    workloadKindPattern.test(difference.key) &&
    !normalized.updatedKeys(phase).includes(difference.key)
  return isHeldBack || ((fault === 'upgrade' || fault === 'drift') && isStatusAfterRollout(normalized, difference))
}

type SymptomDescription = Pick<Symptom, 'oracle' | 'id' | 'rank' | 'title' | 'line'> & Partial<Symptom>

function describeObjectDifference(context: StepContext, difference: StateDifference): SymptomDescription {
  const { key, expected, actual } = difference
  const rank = isDependent(context, key) ? 'dependent' : 'object'
  const describe = (oracle: SymptomDescription['oracle'], category: string, title: string): SymptomDescription => {
    const line = Number(expected) + Number(actual) === 1 ? title : `${key}: found ${actual}, expected ${expected}`
    return { oracle, id: symptomId(category, key), rank, title, line }
  }
  // An object that existed before the run appears in the state only after a write. So "missing" means unchanged here,
  // and "extra" means changed.
  const lifetimes = [context.normalized, context.expected.samples[0].normalized].flatMap(({ lifetimes }) =>
    [...lifetimes.values()].filter(lifetime => lifetime.key === key)
  )
  if (lifetimes.every(({ born, ended }) => born === undefined && ended === undefined))
    return isMissing(difference)
      ? describe('state', 'unchanged', `${key} is never changed`)
      : describe('state', 'changed', `${key} is changed`)
  if (isMissing(difference)) return describe('state', 'missing', `${key} is missing`)
  const { normalized, phase, step } = context
  const objects = normalized.state(phase).get(key)?.objects ?? []
  const customFinalizers = stuckFinalizersOf(objects)
  if (customFinalizers.length > 0)
    return {
      ...describe('finalizer', 'stuck', `${key} is never deleted: finalizer ${customFinalizers[0]} is stuck`),
      rank: 'finalizer'
    }
  if (normalized.recreatedIn(phase).some(lifetime => lifetime.key === key))
    return {
      ...describe('state', 'extra', `${key} is recreated after its deletion`),
      rank: 'finalizer',
      mayHeal: false
    }
  if (step.role === 'delete') return describe('left-over', 'extra', `${key} is left over`)
  return describe('state', 'extra', expected === '0' ? `${key} should not exist` : `Duplicate ${key}`)
}

/** Built-in finalizers are left out, because they only wait for other objects. */
export const stuckFinalizersOf = (objects: readonly ApiObject[]): string[] =>
  objects
    .flatMap(({ metadata }) => (metadata.deletionTimestamp === undefined ? [] : (metadata.finalizers ?? [])))
    .filter(name => !/^(kubernetes\.io\/|foregroundDeletion$|orphan$)/.test(name))

function describeFieldDifference(context: StepContext, difference: StateDifference, path: string): SymptomDescription {
  const { key, actual } = difference
  const rank = path.startsWith('.status') ? 'status' : isDependent(context, key) ? 'dependent' : 'field'
  const id = symptomId('differs', key, path)
  if (path === '.metadata.deletionTimestamp' && actual !== undefined) {
    const deletion = context.normalized
      .state(context.phase)
      .get(key)
      ?.objects.map(object => context.normalized.lifetimeOf(object)?.deletion)[0]
    const title = `${key} is being deleted`
    // Use the same id as for a completed deletion, because it is the same bug.
    return {
      oracle: 'state',
      id: symptomId('deleted', key),
      rank: deletion === undefined ? rank : 'object',
      title,
      line: title
    }
  }
  const line = formatDifference(difference, context.normalized, context.expected.samples[0].normalized)
  return {
    oracle: 'state',
    id: `${id}:${directionOf(difference)}`,
    rank,
    title: fieldTitle(difference),
    line
  }
}

const fieldTitle = ({ key, path, expected, actual }: StateDifference): string =>
  `${key} ${actual === undefined ? 'is missing' : expected === undefined ? 'should not have' : 'has the wrong'} ${path}`

/** Describes a field that differs, without the value of any Secret. */
export function formatDifference(
  difference: StateDifference,
  normalized: NormalizedRun,
  baseline: NormalizedRun
): string {
  const { key, path = '', expected, actual } = difference
  if (key.startsWith('Secret ') && /^\.(data|metadata\.annotations)/.test(path)) return fieldTitle(difference)
  const [actualText, expectedText] = [actual, expected].map(
    value => value && baseline.names.withoutSecrets(normalized.names.withoutSecrets(value))
  )
  return `${key} ${path}: ${formatValue(actualText, expectedText)}, expected ${formatValue(expectedText, actualText)}`
}

/** Shortens a long value to the part where it starts to differ. */
function formatValue(value: string | undefined, other = ''): string {
  if (value === undefined) return 'absent'
  if (/^[\w<[][^\n]*$/.test(value) && value.length <= valueLengthMax) return value
  let commonLength = 0
  while (commonLength < value.length && value[commonLength] === other[commonLength]) commonLength++
  const from = value.length <= valueLengthMax ? 0 : Math.max(0, commonLength - valueLengthMax / 3)
  return `${from > 0 ? '...' : ''}${JSON.stringify(value.slice(from, from + valueLengthMax))}${from + valueLengthMax < value.length ? '...' : ''}`
}

/**
 * Returns whether a difference in this object is only a consequence of its owner. That is so if Kubernetes created it
 * for the owner, or if the owner is itself missing or extra.
 */
function isDependent({ normalized, phase, expected, differences }: StepContext, key: string): boolean {
  const [baseline] = expected.samples
  const actualObject = normalized.state(phase).get(key)?.objects[0]
  const [source, object] =
    actualObject === undefined ? [baseline.normalized, baseline.state.get(key)?.objects[0]] : [normalized, actualObject]
  const owners = (object?.metadata.ownerReferences ?? []).map(({ uid }) => source.lifetimes.get(uid)?.key)
  if (object === undefined || owners.length === 0) return false
  const isMissingOrExtra = (owner: string | undefined): boolean =>
    differences.some(difference => difference.key === owner && (isMissing(difference) || isExtra(difference)))
  return source.lifetimeOf(object)?.creation === undefined || owners.some(isMissingOrExtra)
}
