// Puts the series of a variant's runs on one time axis. A step comes at another time in each run, and a median by
// absolute time would mix runs that are before a fault with runs that are after it.
//
// Each mark is put at its median time. The points from a mark to the next one are those that follow it in each run.

import type { Points, SeriesMark } from '../chaos/experiment/index.js'
import type { MarkReport } from './report/index.js'
import type { Value } from './statistics.js'

interface Anchor {
  /** The time of a mark on the common axis. */
  readonly axisMs: number
  /** Its time in the run. */
  readonly runMs: number
}

/** The value at the index i belongs to the time i * everyMs on the common axis. It is null where the run has none. */
export function alignPoints(
  { everyMs, values }: Points,
  marks: readonly SeriesMark[],
  axis: readonly MarkReport[]
): Value[] {
  const anchors = anchorsOf(marks, axis)
  const aligned: Value[] = []
  for (const [position, { axisMs, runMs }] of anchors.entries()) {
    const next = anchors[position + 1]
    // A point covers the time up to its own, so the one at or before a mark is the last that does not show it.
    const firstOf = (atMs: number): number => (position === 0 ? 0 : Math.floor(atMs / everyMs) + 1)
    const segment = values.slice(firstOf(runMs), next && Math.floor(next.runMs / everyMs) + 1)
    const start = firstOf(axisMs)
    const end = next === undefined ? start + segment.length : Math.floor(next.axisMs / everyMs) + 1
    for (let index = start; index < end; index++) aligned[index] = segment[index - start] ?? null
  }
  return Array.from(aligned, value => value ?? null)
}

/** Concurrent steps can come in another order in a run. Only the marks that keep the order count. */
function anchorsOf(marks: readonly SeriesMark[], axis: readonly MarkReport[]): Anchor[] {
  const anchors: Anchor[] = [{ axisMs: 0, runMs: 0 }]
  for (const { path, atMs: axisMs } of axis) {
    const runMs = marks.find(mark => mark.path === path)?.atMs
    if (runMs !== undefined && runMs >= (anchors.at(-1) as Anchor).runMs) anchors.push({ axisMs, runMs })
  }
  return anchors
}
