// Compares the state after an update with the state after a fresh start with the same spec.
//
// The two may differ in their history, such as the time of the last restart. They must not differ in what the spec asks for.

import { type ApiObject, controllerOf } from '../../../kubernetes/object/index.js'
import { differencesOf, isExtra } from '../differences.js'
import { keepsFailing } from '../harm.js'
import { time } from '../names.js'
import { type Difference, idOf } from '../oracle.js'
import { differenceLine } from '../oracles/state.js'
import type { Reference, Sample } from '../reference.js'
import { isVital } from '../state.js'
import { complaintOf, isUsers, rejectedIn, trouble, usersIn } from './health.js'
import { isImmutable, whyKept } from './limits.js'

export interface Comparison {
  readonly updated: Sample
  /** The results of runs that started directly with the new spec. Values that differ between them are masked. */
  readonly fresh: readonly [Sample, ...Sample[]]
  /** The state for the spec before the update. */
  readonly previous: Sample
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
  readonly difference?: Difference
}

const inMetadata = /\.metadata\.(labels|annotations)\./
const inAnnotations = /\.metadata\.annotations\./

/** Returns the symptoms, most significant first. */
export function symptomsOf(reference: Reference, comparison: Comparison): UpdateSymptom[] {
  const { updated, fresh, previous } = comparison
  const all = differencesFrom(reference, fresh, updated).filter(difference => !isHistory(comparison, difference))
  const levels = all.map(difference => levelOf(comparison, difference))
  const level = Math.min(...levels)
  // Report only the differences closest to the spec. Pods derive from their template, and statuses derive from both.
  const differences = all.filter((_, at) => levels[at] === level).sort((a, b) => placeOf(a) - placeOf(b))
  const complaint = complaintOf(updated, fresh[0], previous)
  const isBlocked = rejectedIn(updated) !== undefined && differences.some(one => isImmutable(objectOf(comparison, one), one))
  const common =
    (level === 0 && 'The API server or the operator stored another spec than it does for a new object.') ||
    (complaint !== undefined && `The status explains it: ${complaint}`) ||
    (isBlocked && 'Kubernetes does not allow this change to an existing object.') ||
    undefined
  const symptoms = differences.map(one => ({ ...symptomOf(comparison, one), excuse: common ?? excuseOf(comparison, one) }))
  return symptoms.sort((a, b) => Number(a.excuse !== undefined) - Number(b.excuse !== undefined))
}

export function differencesFrom(reference: Reference, fresh: Comparison['fresh'], { state }: Sample): Difference[] {
  const isOptional = (field: string): boolean => [...reference.steps.values()].some(expected => expected.isOptional(field))
  return differencesOf(reference, { samples: fresh, isOptional }, state).filter(one =>
    fresh.every(sample => valueIn(sample, one) === one.expected)
  )
}

export const valueIn = ({ state }: Sample, { key, path }: Difference): string | undefined =>
  path === undefined ? String(state.get(key)?.objects.length ?? 0) : state.get(key)?.fields.get(path)

const objectOf = ({ updated, fresh }: Comparison, { key }: Difference): ApiObject =>
  (updated.state.get(key) ?? fresh[0].state.get(key))?.objects[0] as ApiObject

/** Whether the difference only records that an update took place. */
function isHistory(comparison: Comparison, difference: Difference): boolean {
  const { path, expected, actual } = difference
  const isStale = actual === valueIn(comparison.previous, difference)
  if (objectOf(comparison, difference).kind === 'ControllerRevision') return true
  if (path === undefined) return false
  if (path.startsWith('.status')) {
    if (expected === undefined) return !(actual === 'True' && trouble.test(path))
    return !isVital(path, expected) || (expected === 'False' && actual === undefined)
  }
  const values = [expected, actual].filter(value => value !== undefined)
  if (values.every(value => value.includes(time))) return true
  return inMetadata.test(path) && (!isStale || (inAnnotations.test(path) && values.every(value => /^\d+$/.test(value))))
}

/** Returns 0 for the user's own spec, 1 for what the operator writes, 2 for what Kubernetes derives from that, and 3 for a status. */
function levelOf(comparison: Comparison, difference: Difference): number {
  const { key, path } = difference
  const { reading } = comparison.updated.state.has(key) ? comparison.updated : comparison.fresh[0]
  const object = objectOf(comparison, difference)
  if (isUsers(reading, object) && path !== undefined) return path.startsWith('.status') ? 3 : path.startsWith('.metadata') ? 1 : 0
  const isDerived = reading.lifeOf(object)?.creation === undefined && (controllerOf(object) !== undefined || whyKept(object) !== undefined)
  return isDerived || path?.startsWith('.status') ? 2 : 1
}

/** Sorts missing or extra objects before field differences, and workloads before their pods. */
const placeOf = ({ key, path }: Difference): number =>
  (key.startsWith('Pod ') ? 4 : 0) + (path === undefined ? 0 : inMetadata.test(path) ? 2 : 1)

function excuseOf(comparison: Comparison, difference: Difference): string | undefined {
  const { path, expected, actual } = difference
  const object = objectOf(comparison, difference)
  if (path === undefined) {
    if (!isExtra(difference)) return undefined
    const isNew = expected === '0' && valueIn(comparison.previous, difference) === '0'
    return whyKept(object) ?? (isNew ? 'Only an update creates it, so it may be part of the update.' : undefined)
  }
  const isStuck = comparison.isRecovery && object.kind === 'Pod'
  if (!isStuck && isImmutable(object, difference)) return 'Kubernetes does not allow this change to an existing object.'
  // If a fresh start with the old spec has the annotation and one with the new spec does not, the annotation depends on the spec.
  const isOfFreshStart = expected === undefined && comparison.previous.reading !== comparison.updated.reading
  if (!inAnnotations.test(path) || isOfFreshStart) return undefined
  const specs = JSON.stringify([comparison.updated, comparison.previous].flatMap(usersIn).map(one => ({ ...one, status: undefined })))
  const isFromSpec = [path.replace(/.*?\.metadata\.annotations\./, ''), expected, actual].some(text => text && specs.includes(text))
  return isFromSpec ? undefined : 'The annotation does not come from the spec, so it may record how the object began.'
}

function symptomOf(comparison: Comparison, difference: Difference): UpdateSymptom {
  const { updated, fresh, previous } = comparison
  const { key, path, expected, actual } = difference
  // A stale `observedGeneration` is reported as the same bug for every kind of update.
  const isUnobserved = path?.endsWith('.observedGeneration') === true
  const isRecovery = comparison.isRecovery && !isUnobserved
  const isStale = isUnobserved || actual === valueIn(previous, difference)
  const isLeft = path === undefined ? isExtra(difference) : expected === undefined
  const what = isRecovery ? 'unrecovered' : isLeft ? 'left-behind' : isStale ? 'not-applied' : 'misapplied'
  const id = path === undefined ? idOf(what, key) : idOf(what, key, path)
  const subject = path === undefined ? key : `${key} ${path}`
  const titles = {
    unrecovered: `Going back to a spec that worked does not repair ${key}`,
    'left-behind': `An update leaves ${subject} behind`,
    'not-applied': `An update is not applied to ${subject}`,
    misapplied: `An update gives ${subject} the wrong value`
  }
  const writes = updated.step.requests.filter(({ changes }) =>
    changes.some(({ revision }) =>
      updated.step.changes.some(one => one.revision === revision && updated.reading.names.key(one.object) === key)
    )
  )
  const isRolloutStuck = isRecovery && controllerOf(objectOf(comparison, difference))?.kind === 'StatefulSet'
  return {
    oracle: isRecovery ? 'recovery' : 'update',
    id,
    // If the operator never writes the object, that is a single bug, regardless of how many fields differ.
    cause: isRecovery || writes.length === 0 ? idOf(what, key) : id,
    title: titles[what],
    line:
      path === undefined ? `${key}: found ${actual}, expected ${expected}` : differenceLine(difference, updated.reading, fresh[0].reading),
    harm:
      keepsFailing(updated.reading, updated.step) ??
      (isRolloutStuck ? 'A StatefulSet does not replace a pod that is not ready, and the operator does not delete the pod.' : undefined),
    difference
  }
}
