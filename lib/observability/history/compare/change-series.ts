// Lines up the changes of two sides, each of which has one run or many.
//
// The objects of a group are interchangeable, so a change is known by its kind and by how often it has occurred.

import type { Outline } from './outline.js'
import type { Series } from './separation.js'

/** When each kind of change occurred in one run. */
export type ChangeTimes = ReadonlyMap<string, readonly number[]>

/** A value is the time of the occurrence in one run. It is infinite if that run has fewer occurrences. */
export interface ChangeSeries extends Series {
  readonly key: string
  readonly index: number
}

/** Changes that are at most this far apart count as simultaneous. */
export const shiftMsMax = 1_000

export const changeTimesOf = (outline: Outline): ChangeTimes =>
  new Map([...outline].map(([key, occurrences]) => [key, occurrences.map(({ atMs }) => atMs)]))

/** Returns a series for the first occurrence of each kind of change, one for the second, and so on. */
export function changeSeriesOf(a: readonly ChangeTimes[], b: readonly ChangeTimes[]): ChangeSeries[] {
  const counts = new Map<string, number>()
  for (const run of [...a, ...b])
    for (const [key, { length }] of run) counts.set(key, Math.max(length, counts.get(key) ?? 0))
  return [...counts].flatMap(([key, length]) =>
    Array.from({ length }, (_, index) => {
      const timeOf = (run: ChangeTimes): number => run.get(key)?.[index] ?? Number.POSITIVE_INFINITY
      return { key, index, a: a.map(timeOf), b: b.map(timeOf), margin: shiftMsMax }
    })
  )
}
