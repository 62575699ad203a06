// Compares the state after an update with the state after a fresh start with the same spec.
//
// The two may differ in their history, such as the time of the last restart. They must not differ in what the spec asks
// for.

import { controllerOf } from '../../../../kubernetes/object/index.js'
import { directionOf, isExtra } from '../differences-from-reference.js'
import { describeFailedCalls } from '../failed-calls.js'
import type { Reference } from '../fault-free-reference.js'
import { describeFailingRequest } from '../offending-write.js'
import { type StateDifference, type Symptom, symptomId } from '../oracle.js'
import { workloadKindPattern } from '../oracles/benign-differences.js'
import { formatDifference, isStatusAfterRollout } from '../oracles/state-mismatch.js'
import { findRejection, isUpdateArtifact, noteReasonOf } from './benign-update-differences.js'
import { lastRejectedRequest } from './check-whether-spec-works.js'
import { isImmutableField } from './immutable-fields.js'
import { describeUnreadySample } from './unready-sample.js'
import {
  differencesFromFreshStart,
  inMetadata,
  isStale,
  layerOf,
  layers,
  mayBeDigest,
  objectOf,
  type UpdateComparison
} from './update-comparison.js'

export interface UpdateSymptom extends Omit<Symptom, 'rank' | 'mayHeal' | 'harm'> {
  /** Identifies the underlying bug. Symptoms with the same cause are merged into one finding. */
  readonly cause: string
  /** Identifies the field that code sets as a whole, whichever way it is wrong. */
  readonly fieldCause?: string | undefined
  readonly harm?: string | undefined
  readonly isImmutable?: boolean
  /** True if only a run with the application can tell whether this is a bug. */
  readonly isBlocked?: true
}

export interface UpdateDiff {
  /** The most significant symptom comes first. */
  readonly symptoms: readonly UpdateSymptom[]
  /** The differences that a rule excused, with or without a note, each as `key path`. */
  readonly excused?: readonly string[]
  /** True if the update stored another spec than a fresh start does. */
  readonly hasOtherSpec?: boolean
  /**
   * True if the operator or the API rejected the update, so that it shows nothing about the other fields that it
   * changes.
   */
  readonly isRejected?: boolean
  /** All differences, including those that only follow from a symptom. */
  readonly differences?: readonly StateDifference[]
}

type DifferenceSymptom = UpdateSymptom & { readonly difference: StateDifference }

export function diffUpdate(reference: Reference, input: UpdateComparison): UpdateDiff {
  const all = differencesFromFreshStart(reference, input.fresh, input.updated)
  const differences = all.filter(item => !isUpdateArtifact(input, item)).sort((a, b) => sortOrderOf(a) - sortOrderOf(b))
  const hasOtherSpec = differences.some(item => layerOf(input, item) === 'spec')
  const comparison = hasOtherSpec ? input : { ...input, storedFresh: undefined }
  const rejection = findRejection(comparison)
  const isWriteRejected = lastRejectedRequest(comparison.updated) !== undefined
  const symptoms: DifferenceSymptom[] = []
  for (const layer of layers) {
    // Pods derive from their template, and statuses derive from both. So a bug explains the later layers.
    if (symptoms.some(({ excuse, isBlocked }) => excuse === undefined || isBlocked)) break
    const earlier = symptoms.filter(({ difference }) => layerOf(comparison, difference) !== 'spec')
    const own = differences
      .filter(
        item =>
          layerOf(comparison, item) === layer &&
          !earlier.some(({ difference }) => followsFrom(comparison, item, difference))
      )
      .map(item => ({ ...symptomOf(comparison, item), excuse: noteReasonOf(comparison, item, rejection) }))
      .map(symptom => accountForApplication(reference, comparison, symptom))
    symptoms.push(...own.map(symptom => withSharedCause(symptom, own, isWriteRejected)))
  }
  const excused = [
    ...all.filter(item => !differences.includes(item)),
    ...symptoms.flatMap(item => (item.excuse ? item.difference : []))
  ]
  return {
    symptoms: symptoms.sort((a, b) => Number(a.excuse !== undefined) - Number(b.excuse !== undefined)),
    excused: excused.map(({ key, path = '' }) => `${key} ${path}`.trim()),
    differences,
    hasOtherSpec,
    isRejected: rejection !== undefined || isWriteRejected
  }
}

/** An operator that waits for its application may neither start a rollout, nor call one finished. */
function accountForApplication(
  reference: Reference,
  comparison: UpdateComparison,
  symptom: DifferenceSymptom
): DifferenceSymptom {
  const { updated, fresh } = comparison
  const { difference, isImmutable } = symptom
  if (symptom.excuse !== undefined) return symptom
  const isHeldBack =
    workloadKindPattern.test(difference.key) &&
    !isImmutable &&
    !mayBeDigest(difference) &&
    isStale(comparison, difference)
  const notStarted =
    isHeldBack && lastRejectedRequest(updated) === undefined && describeUnreadySample(reference, fresh[0])
  const excuse =
    notStarted || (isStatusAfterRollout(updated.normalized, difference) && describeFailedCalls([updated.step])[0])
  return excuse ? { ...symptom, excuse, isBlocked: true } : symptom
}

/**
 * Whether a difference only repeats one from an earlier layer: it has the same values, or its object belongs to the
 * other.
 */
function followsFrom(comparison: UpdateComparison, difference: StateDifference, earlier: StateDifference): boolean {
  if (difference.path !== undefined)
    return difference.expected === earlier.expected && difference.actual === earlier.actual
  const [name = '', earlierName = ''] = [difference, earlier].map(item => objectOf(comparison, item).metadata.name)
  return name.includes(earlierName) && (earlier.path?.startsWith('.spec.volumeClaimTemplates') ?? true)
}

/** A digest differs because its object does, and one immutable field makes the API reject the whole write. */
function withSharedCause(
  symptom: DifferenceSymptom,
  all: readonly DifferenceSymptom[],
  isWriteRejected: boolean
): DifferenceSymptom {
  const siblings = all.filter(({ difference }) => difference.key === symptom.difference.key && !mayBeDigest(difference))
  const isDigest = mayBeDigest(symptom.difference) && (symptom.difference.actual?.length ?? 0) >= digestLengthMin
  const lead =
    siblings.find(({ isImmutable }) => isImmutable && isWriteRejected) ?? (isDigest ? siblings[0] : undefined)
  if (lead === undefined || symptom.excuse !== undefined) return symptom
  return { ...lead, line: symptom.line, difference: symptom.difference }
}

const digestLengthMin = 8

/** Sorts missing or extra objects before field differences, and workloads before their pods. */
const sortOrderOf = ({ key, path }: StateDifference): number =>
  (key.startsWith('Pod ') ? 4 : 0) + (path === undefined ? 0 : inMetadata.test(path) ? 2 : 1)

/** Matches the start of a path up to the field that code usually sets as a whole, such as a container's `resources`. */
const wholeFieldPattern =
  /^(\.(spec|template|jobTemplate|metadata|status|\w*[cC]ontainers\[[^\]]*\])(?=\.))*\.(data\..*|\w*)/

function symptomOf(comparison: UpdateComparison, difference: StateDifference): DifferenceSymptom {
  const { updated, fresh } = comparison
  const { key, path, expected, actual } = difference
  const object = objectOf(comparison, difference)
  // A stale `observedGeneration` is reported as the same bug for every kind of update.
  const isUnobserved = path?.endsWith('.observedGeneration') === true
  const isRecovery = comparison.isRecovery && !isUnobserved
  const isIgnored = isUnobserved || isStale(comparison, difference)
  const isLeftBehind = path === undefined ? isExtra(difference) : expected === undefined
  const category = isRecovery ? 'unrecovered' : isLeftBehind ? 'left-behind' : isIgnored ? 'not-applied' : 'misapplied'
  const direction = directionOf(difference)
  const subject = path === undefined ? key : `${key} ${path}`
  const titles = {
    unrecovered: `Going back to a spec that worked does not repair ${key}`,
    'left-behind': `An update leaves ${subject} behind`,
    'not-applied': `An update is not applied to ${subject}`,
    misapplied: `An update gives ${subject} the wrong value`
  }
  const isImmutable = !isRecovery && isImmutableField(object, difference)
  const isRolloutStuck = isRecovery && controllerOf(object)?.kind === 'StatefulSet'
  const harm = isRolloutStuck
    ? 'A StatefulSet does not replace a pod that is not ready, and the operator does not delete the pod.'
    : isImmutable &&
      'Kubernetes cannot change this field. No validation rejects the update, and no status or Event says so.'
  const fieldCause = path && symptomId('field', key, wholeFieldPattern.exec(path)?.[0] ?? path)
  const cause = (!isRecovery && fieldCause) || symptomId(category, key)
  const id = path === undefined ? symptomId(category, key) : symptomId(category, key, path)
  // The other categories already say whether something is missing or left over.
  const isImplied = direction === 'wrong' || (!isRecovery && (isLeftBehind || actual === undefined))
  const suffix = path === undefined || isImplied ? '' : `:${direction}`
  return {
    oracle: isRecovery ? 'recovery' : 'update',
    id: `${id}${suffix}`,
    cause: isRolloutStuck ? 'stuck rollout' : `${category}${suffix} ${cause}`,
    fieldCause,
    title: titles[category],
    line:
      path === undefined
        ? `${key}: found ${actual}, expected ${expected}`
        : formatDifference(difference, updated.normalized, fresh[0].normalized),
    harm: describeFailingRequest(updated.normalized, updated.step) ?? (harm || undefined),
    isImmutable,
    difference
  }
}
