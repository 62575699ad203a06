// Finds the bounds of a probe whose result could be another for a real client.

import { callsMin, couldBeWorse, type ProbeDoubt, type ProbeReport } from '../probe/index.js'
import type { Bounds, ProbeWithBounds } from './experiment.js'
import { isBounded, isWithin } from './value-parsers.js'

interface Figure {
  readonly bounds: Bounds
  readonly value: number | undefined
  /** The most extreme values that the figure can have. */
  readonly worse: number
  readonly better: number
  /** How much the figure changes if the calls of one more millisecond fail. */
  readonly changePerLostMs: number
  readonly doubts: readonly ProbeDoubt[]
}

const durationLimits = { worse: Number.MAX_SAFE_INTEGER, better: 0 }

const singleCallDoubt = couldBeWorse('the run ended before its second call: lower `every`, or add a `wait` step')
const freeCallsDoubt = couldBeWorse(
  'with quick timing, a simulated server computes in no time: remove that bound, or use the timing `kubernetes`'
)

/** Whether the bounds give different results between the measured value and the extreme one. */
function isOpen(figure: Figure, { couldBe, lostMs }: ProbeDoubt): boolean {
  const { bounds, value, changePerLostMs } = figure
  if (value === undefined) return false
  const extreme = lostMs === undefined ? figure[couldBe] : Math.max(0, value + lostMs * changePerLostMs)
  if (isWithin(value, bounds)) return !isWithin(extreme, bounds)
  const range = { atLeast: Math.min(value, extreme), atMost: Math.max(value, extreme) }
  return [bounds.atLeast, bounds.atMost].some(bound => bound !== undefined && isWithin(bound, range))
}

/**
 * Returns, for each check of `checkProbeBounds` and in the same order, the reasons why it has no verdict. A check
 * without a reason has one.
 */
export function doubtsAboutBounds(probe: ProbeWithBounds, report: ProbeReport, areCallsFree = false): string[][] {
  const doubts = report.calls < callsMin ? [singleCallDoubt, ...report.doubts] : report.doubts
  // The API's work has a price with either timing.
  const latencyDoubts = areCallsFree && typeof probe.call !== 'string' ? [...doubts, freeCallsDoubt] : doubts
  const figures: Figure[] = [
    {
      bounds: probe.answered,
      value: report.share,
      worse: 0,
      better: 1,
      changePerLostMs: -1 / (report.calls * probe.everyMs),
      doubts
    },
    { bounds: probe.longestOutageMs, value: report.longestOutageMs, ...durationLimits, changePerLostMs: 1, doubts },
    ...probe.latencyMs.map(({ percentile, bounds }) => ({
      bounds,
      value: report.latencyMs?.[percentile],
      ...durationLimits,
      changePerLostMs: 0,
      doubts: latencyDoubts
    }))
  ]
  return figures
    .filter(({ bounds }) => isBounded(bounds))
    .map(figure => figure.doubts.filter(doubt => isOpen(figure, doubt)).map(({ text }) => text))
}
