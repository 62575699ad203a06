// Finds the operator's write that caused a difference, or the write from the reference that is missing and would have
// prevented it.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import { isExtra } from './differences-from-reference.js'
import type { NormalizedRun } from './normalized-run.js'
import { normalizedFieldsOf } from './normalized-state.js'
import type { StateDifference, StepContext } from './oracle.js'
import { phasesOf, type RunPhase } from './recorded-run.js'

const failuresMin = 3

export function describeOffendingWrite(context: StepContext, difference: StateDifference): string | undefined {
  const { normalized, phase, expected } = context
  const { key, path } = difference
  const [{ normalized: referenceRun, step }] = expected.samples
  const describeFailedOrMissing = (write: HistoryEntry | undefined) =>
    describeFailingRequest(normalized, phase) ?? describeMissingWrite(context, write)
  if (path !== undefined) {
    // If the reference also passed through this value, the problem is the missing write that would have replaced it.
    const isIntermediateValue = findWriteOfValue(referenceRun, step, key, path, difference.actual) !== undefined
    const write = isIntermediateValue ? undefined : findWriteOfValue(normalized, phase, key, path, difference.actual)
    return (
      describeWrite(normalized, write) ??
      describeFailedOrMissing(findWriteOfValue(referenceRun, step, key, path, difference.expected))
    )
  }
  const findCreation = (source: NormalizedRun, within: RunPhase) =>
    [...source.lifetimes.values()].findLast(
      lifetime => lifetime.key === key && lifetime.born?.phase === within && lifetime.ended?.phase !== within
    )?.creation
  const findDeletion = (source: NormalizedRun, within: RunPhase) => {
    const lifetime = source.deletedIn(within).findLast(candidate => candidate.key === key)
    return lifetime?.deletion ?? source.requestAtRevision(lifetime?.ended?.revision ?? 0)
  }
  return isExtra(difference)
    ? (describeWrite(normalized, findCreation(normalized, phase)) ??
        describeFailedOrMissing(findDeletion(referenceRun, step)))
    : (describeWrite(normalized, findDeletion(normalized, phase)) ??
        describeFailedOrMissing(findCreation(referenceRun, step)))
}

/**
 * Describes the request that the operator is stuck on: its last failed one, if that failed repeatedly with no success
 * since.
 */
export function describeFailingRequest(normalized: NormalizedRun, { requests }: RunPhase): string | undefined {
  const last = requests.findLast(({ code, fault }) => code >= 400 && fault === undefined)
  if (last === undefined) return undefined
  const text = normalized.formatRequest(last)
  const attempts = requests
    .slice(requests.findLastIndex(({ changed }) => changed) + 1)
    .filter(candidate => normalized.formatRequest(candidate) === text)
  return attempts.length >= failuresMin && attempts.every(({ code }) => code >= 400)
    ? `${text} keeps failing with ${last.code}`
    : undefined
}

export const describeWrite = (normalized: NormalizedRun, write: HistoryEntry | undefined): string | undefined =>
  write && normalized.formatRequest(write)

/** `write` is from the reference. If the run made it as often, its content was wrong. */
export function describeMissingWrite(
  { normalized, phase, expected }: StepContext,
  write: HistoryEntry | undefined
): string | undefined {
  if (write === undefined) return undefined
  const [sample] = expected.samples
  const firedAt = normalized.run.fired?.revision ?? Number.POSITIVE_INFINITY
  const text = sample.normalized.formatRequest(write)
  const countIn = (run: NormalizedRun, { requests }: RunPhase): number =>
    requests.filter(entry => entry.changed && run.formatRequest(entry) === text).length
  // The operator must repeat its write after someone else has undone it.
  if (normalized.run.plan?.child !== undefined && phase.changes.some(({ revision }) => revision > firedAt)) {
    const later = phase.requests.filter(({ revision = 0 }) => revision > firedAt)
    if (countIn(normalized, { ...phase, requests: later }) === 0) return `missing write after the fault: ${text}`
  }
  const [made, needed] = [countIn(normalized, phase), countIn(sample.normalized, sample.step)]
  return made === 0 ? `missing write: ${text}` : made < needed ? `${text}, made only ${made} of ${needed} times` : text
}

/**
 * Finds the operator's last write in the phase that set the field to this value. Creating an object without the field
 * does not count.
 */
function findWriteOfValue(
  normalized: NormalizedRun,
  phase: RunPhase,
  key: string,
  path: string,
  value: string | undefined
): HistoryEntry | undefined {
  const existingUids = new Set(phase.objects.map(({ metadata }) => metadata.uid ?? ''))
  const changes = phasesOf(normalized.run)
    .flatMap(runPhase => runPhase.changes)
    .filter(
      ({ object, revision }) =>
        revision <= (phase.changes.at(-1)?.revision ?? 0) && normalized.names.key(object) === key
    )
  const values = changes.map(({ object }) =>
    normalizedFieldsOf(object, text => normalized.names.normalizeText(text, existingUids)).get(path)
  )
  const last = changes.findLast(
    ({ type }, index) =>
      values[index] === value && (type === 'created' ? value !== undefined : values[index - 1] !== value)
  )
  return last !== undefined && phase.changes.includes(last) ? normalized.requestAtRevision(last.revision) : undefined
}
