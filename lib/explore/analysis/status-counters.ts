// Detects status numbers that grow on a timer, such as a reconcile count. Like timestamps, they only reflect how long a run took.

import { addToMultimap } from '../../runtime/std/index.js'
import type { NormalizedRun } from './normalized-run.js'
import { type FlatFields, isProgressField, normalizedFieldsOf } from './normalized-state.js'

/**
 * A number is considered timer-driven after this many increments over at least `tickingMsMin`. A number that counts
 * real work grows along with other changes, or in one burst.
 */
const ticksMin = 4
const tickingMsMin = 3_000

/** Returns the `key path` of each number that kept growing while nothing else changed. */
export function findStatusCounters(normalized: NormalizedRun): string[] {
  const allUids = new Set(normalized.lifetimes.keys())
  const latest = new Map<string | undefined, FlatFields>()
  const ticks = new Map<string, number[]>()
  const counters = new Set<string>()
  for (const { object, revision } of normalized.run.steps.flatMap(({ changes }) => changes)) {
    const lifetime = normalized.lifetimeOf(object)
    if (lifetime === undefined) continue
    const fields = lifetime.isCustom ? normalizedFieldsOf(object, text => normalized.names.normalizeText(text, allUids)) : undefined
    const increased = increasedPaths(latest.get(object.metadata.uid), fields)
    if (fields !== undefined) latest.set(object.metadata.uid, fields)
    const atMs = normalized.requestAtRevision(revision)?.atMs
    if (increased === undefined || atMs === undefined) ticks.clear()
    else
      for (const field of increased.map(path => `${lifetime.key} ${path}`)) {
        addToMultimap(ticks, field, atMs)
        const tickTimes = ticks.get(field) ?? []
        if (tickTimes.length >= ticksMin && atMs - (tickTimes[0] ?? atMs) >= tickingMsMin) counters.add(field)
      }
  }
  return [...counters]
}

/** Returns the paths of the numbers that grew, or undefined if something else changed too. */
function increasedPaths(before: FlatFields | undefined, after: FlatFields | undefined): string[] | undefined {
  if (before === undefined || before.size !== after?.size) return undefined
  const changed = [...after].filter(([path, value]) => before.get(path) !== value)
  const hasIncreased = ([path, value]: readonly [string, string]): boolean =>
    path.startsWith('.status.') && !isProgressField(path, value) && Number(value) > Number(before.get(path))
  return changed.every(hasIncreased) ? changed.map(([path]) => path) : undefined
}
