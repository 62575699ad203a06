// Finds what keeps changing while the operator makes no progress, such as a counter or a condition that flips. Like a
// timestamp, its value only reflects how long a run took.

import type { NormalizedRun } from './normalized-run.js'
import { changedFieldsOf, isProgressField, wholeListOf } from './normalized-state.js'
import type { RecordedStep, StoreChange } from './recorded-run.js'

/** A field keeps changing if this many polls have seen it change again, over at least `changingMsMin`. */
const repeatsMin = 3
const changingMsMin = 3_000

/** Returns `key path` for a field, and `key` for an object that is recreated without end. */
export const findChangingFields = (normalized: NormalizedRun): string[] =>
  normalized.run.steps.flatMap(step => changingIn(normalized, step))

/**
 * Progress is what happens for the first time. Until the step is overdue, it is also whatever a rollout could explain.
 */
function changingIn(
  normalized: NormalizedRun,
  { changes, overdueAtMs = Number.POSITIVE_INFINITY }: RecordedStep
): string[] {
  const polls = new Map<number, StoreChange[]>()
  for (const change of changes)
    if (normalized.lifetimeOf(change.object) !== undefined) polls.getOrInsert(change.polledMs, []).push(change)
  const seen = new Set<string>()
  const repeats = new Map<string, number[]>()
  const changing = new Set<string>()
  for (const [polledMs, polled] of polls) {
    const events = eventsOf(normalized, polled)
    for (const [field, event] of events) if (seen.has(event)) repeats.getOrInsert(field, []).push(polledMs)
    const isProgress =
      events.values().some(event => !seen.has(event)) || polled.some(change => mayBeRollout(normalized, change))
    if (isProgress && polledMs < overdueAtMs) repeats.clear()
    for (const event of events.values()) seen.add(event)
    for (const [field, times] of repeats)
      if (times.length >= repeatsMin && polledMs - (times[0] as number) >= changingMsMin) changing.add(field)
  }
  return [...changing].filter(field => !normalized.isIgnoredByUser(field) && !normalized.isScheduled(field))
}

const mayBeRollout = (normalized: NormalizedRun, { type, revision, object }: StoreChange): boolean =>
  type !== 'updated' || (normalized.requestAtRevision(revision) === undefined && object.apiVersion !== 'apps/v1')

/** Maps what changed between two polls to an event. Each value of a field that indicates progress is another event. */
function eventsOf(normalized: NormalizedRun, changes: readonly StoreChange[]): Map<string, string> {
  const uids = new Set(normalized.lifetimes.keys())
  const events = new Map<string, string>()
  const valuesByField = new Map<string, (string | undefined)[]>()
  for (const change of changes) {
    const key = normalized.names.key(change.object)
    if (change.type === 'created') events.set(key, key)
    if (change.type !== 'updated' || normalized.requestAtRevision(change.revision) === undefined) continue
    for (const { path, before, after } of changedFieldsOf(change, text => normalized.names.normalizeText(text, uids))) {
      const values = valuesByField.getOrInsertComputed(`${key} ${path}`, () => [before])
      values.push(after)
      const field = `${key} ${wholeListOf(path)}`
      // A value that one reconcile sets and takes back is not visible at rest.
      if (values.length === 3 && values[0] === after) events.delete(field)
      else events.set(field, isProgressField(path, after) ? `${field} ${after}` : field)
    }
  }
  return events
}
