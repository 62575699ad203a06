// Finds the first important change that only one of two runs has. It is the comparison of a study, with one run on each
// side.
//
// One pair of runs cannot tell a rule from luck, and components act on periods of their own. So a change that both runs
// have is never named, however far apart its times are.

import type { History, Recorded } from '../why/index.js'
import { type ChangeSeries, changeSeriesOf, changeTimesOf, shiftMsMax } from './change-series.js'
import { withoutCounterparts } from './counterparts.js'
import { describeOccurrence } from './explain-occurrence.js'
import { type Occurrence, type Outline, outlineOf } from './outline.js'
import { separationOf, varies } from './separation.js'

type Side = 'left' | 'right'

export interface FirstDifference {
  /** The run that has the change. */
  readonly side: Side
  readonly atUs: number
  /** The object, as `Kind.group/namespace/name`, or the name of a replicated component, such as `store`. */
  readonly object: string
  readonly text: string
  readonly occurrence: Occurrence
}

export interface RunComparison {
  readonly difference: FirstDifference | undefined
  /** The longest delay among the changes that both runs have, and the run in which it comes later. */
  readonly delay: { readonly side: Side; readonly ms: number } | undefined
}

const otherSide = (side: Side): Side => (side === 'left' ? 'right' : 'left')
const leaderOf = (series: ChangeSeries): Side => (separationOf(series).lower === 'A' ? 'left' : 'right')
const gapMsOf = ({ a: [leftMs = 0], b: [rightMs = 0] }: ChangeSeries): number => Math.abs(leftMs - rightMs)

/** Both runs must have reached the end of the period. They have the same cluster, so their nodes are told apart. */
export function compareRuns(
  histories: Readonly<Record<Side, History>>,
  { fromUs, untilUs }: { readonly fromUs: number; readonly untilUs: number }
): RunComparison {
  const period = { fromMs: fromUs / 1000, untilMs: untilUs / 1000, timeOf: ({ atUs }: Recorded) => atUs / 1000 }
  const outlineOfSide = (side: Side): Outline => outlineOf(histories[side], period, { keepsNodesApart: true })
  const outlines = { left: outlineOfSide('left'), right: outlineOfSide('right') }
  const differing = changeSeriesOf([changeTimesOf(outlines.left)], [changeTimesOf(outlines.right)]).filter(varies)
  const lacking = differing.filter(series => !Number.isFinite(gapMsOf(series)))
  const delay = findLongestDelay(differing.filter(series => Number.isFinite(gapMsOf(series))))
  const first = findFirstUnshared(outlines, lacking)
  // The other run may still follow a change at the very end of the period.
  if (first === undefined || period.fromMs + first.occurrence.atMs + shiftMsMax > period.untilMs)
    return { difference: undefined, delay }
  const { side, occurrence } = first
  const atUs = Math.round(fromUs + occurrence.atMs * 1000)
  const text = describeOccurrence(histories[side], occurrence)
  return { difference: { side, atUs, object: occurrence.object, text, occurrence }, delay }
}

function findFirstUnshared(outlines: Readonly<Record<Side, Outline>>, lacking: readonly ChangeSeries[]) {
  const sidesByKey = new Map(lacking.map(series => [series.key, leaderOf(series)]))
  const unshared = [...sidesByKey].flatMap(([key, side]) => {
    const [occurrence] = withoutCounterparts(outlines[side].get(key) ?? [], outlines[otherSide(side)].get(key) ?? [])
    return occurrence === undefined ? [] : [{ side, occurrence }]
  })
  unshared.sort(({ occurrence: a }, { occurrence: b }) => a.atMs - b.atMs || a.record.position - b.record.position)
  return unshared[0]
}

function findLongestDelay(delayed: readonly ChangeSeries[]): RunComparison['delay'] {
  const [longest] = delayed.toSorted((a, b) => gapMsOf(b) - gapMsOf(a))
  return longest && { side: otherSide(leaderOf(longest)), ms: gapMsOf(longest) }
}
