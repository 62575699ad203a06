// Detects status numbers that grow on a timer, such as a reconcile count. Like timestamps, they only reflect how long a run took.

import { addTo } from '../../runtime/std/index.js'
import type { Reading } from './reading.js'
import { type Fields, fieldsOf, isVital } from './state.js'

/**
 * A number is considered timer-driven after this many increments over at least `tickingMsMin`. A number that counts
 * real work grows along with other changes, or in one burst.
 */
const ticksMin = 4
const tickingMsMin = 3_000

/** Returns the `key path` of each number that kept growing while nothing else changed. */
export function countersOf(reading: Reading): string[] {
  const everybody = new Set(reading.lives.keys())
  const latest = new Map<string | undefined, Fields>()
  const ticks = new Map<string, number[]>()
  const counters = new Set<string>()
  for (const { object, revision } of reading.run.steps.flatMap(({ changes }) => changes)) {
    const life = reading.lifeOf(object)
    if (life === undefined) continue
    const fields = life.isCustom ? fieldsOf(object, text => reading.names.text(text, everybody)) : undefined
    const grown = grownIn(latest.get(object.metadata.uid), fields)
    if (fields !== undefined) latest.set(object.metadata.uid, fields)
    const atMs = reading.writerOf(revision)?.atMs
    if (grown === undefined || atMs === undefined) ticks.clear()
    else
      for (const field of grown.map(path => `${life.key} ${path}`)) {
        addTo(ticks, field, atMs)
        const all = ticks.get(field) ?? []
        if (all.length >= ticksMin && atMs - (all[0] ?? atMs) >= tickingMsMin) counters.add(field)
      }
  }
  return [...counters]
}

/** Returns the paths of the numbers that grew, or undefined if something else changed too. */
function grownIn(before: Fields | undefined, after: Fields | undefined): string[] | undefined {
  if (before === undefined || before.size !== after?.size) return undefined
  const changed = [...after].filter(([path, value]) => before.get(path) !== value)
  const grew = ([path, value]: readonly [string, string]): boolean =>
    path.startsWith('.status.') && !isVital(path, value) && Number(value) > Number(before.get(path))
  return changed.every(grew) ? changed.map(([path]) => path) : undefined
}
