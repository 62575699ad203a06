// Lays out the time axis of a run's charts. Skipped time has no calls to show, so it is folded into a narrow strip, and
// the time on both sides keeps its room. Positions come from the host's times, and labels show the cluster's.

import { formatDuration } from '../../../runtime/std/index.js'
import { type RunClock, skipsOf, toClusterMs } from '../probe/index.js'

export interface TimeAxis {
  xOf(hostMs: number): number
  readonly labels: readonly { readonly x: number; readonly text: string }[]
}

interface Segment {
  readonly fromMs: number
  readonly toMs: number
  readonly isFolded: boolean
}

export interface AxisRange {
  readonly fromMs: number
  readonly toMs: number
  readonly left: number
  readonly right: number
}

const foldWidthMax = 56
const foldedShareMax = 0.4
const labelsMax = 12
const labelWidth = 48
const labelStepsMs = [1, 2, 5, 10, 30, 60, 300, 600, 3_600, 21_600].map(seconds => seconds * 1000)
const labelStepMsMax = 86_400_000

const lengthOf = ({ fromMs, toMs }: Segment): number => toMs - fromMs

/** Advances that overlap share a fold. */
function segmentsOf(clock: RunClock, range: AxisRange): Segment[] {
  const segments: Segment[] = []
  let fromMs = range.fromMs
  for (const { atMs, untilMs } of skipsOf(clock).sort((a, b) => a.atMs - b.atMs)) {
    if (atMs > fromMs) segments.push({ fromMs, toMs: atMs, isFolded: false })
    if (untilMs > fromMs) segments.push({ fromMs: Math.max(fromMs, atMs), toMs: untilMs, isFolded: true })
    fromMs = Math.max(fromMs, untilMs)
  }
  return [...segments, { fromMs, toMs: Math.max(range.toMs, fromMs + 1), isFolded: false }]
}

export function layOutTimeAxis(clock: RunClock, range: AxisRange): TimeAxis {
  const segments = segmentsOf(clock, range)
  const open = segments.filter(({ isFolded }) => !isFolded)
  const openMs = open.reduce((sum, segment) => sum + lengthOf(segment), 0)
  const foldCount = segments.length - open.length
  const width = range.right - range.left
  const foldWidth = Math.min(foldWidthMax, (foldedShareMax * width) / foldCount)
  const widthPerMs = (width - foldCount * foldWidth) / openMs
  const xOf = (hostMs: number): number => {
    let x = range.left
    for (const segment of segments) {
      if (hostMs <= segment.fromMs) break
      const coveredMs = Math.min(hostMs, segment.toMs) - segment.fromMs
      x += coveredMs * (segment.isFolded ? foldWidth / lengthOf(segment) : widthPerMs)
    }
    return Math.round(x)
  }
  const stepMs = labelStepsMs.find(step => step * labelsMax >= openMs * clock.scale) ?? labelStepMsMax
  const labels: { x: number; text: string }[] = []
  for (const segment of open)
    for (const { hostMs, clusterMs } of ticksOf(clock, segment, stepMs)) {
      const label = { x: xOf(hostMs), text: clusterMs < 10_000 ? `${clusterMs / 1000}s` : formatDuration(clusterMs) }
      const previous = labels.at(-1)
      if (previous === undefined || (label.x - previous.x >= labelWidth && label.text !== previous.text))
        labels.push(label)
    }
  return { xOf, labels }
}

/** Returns the moments in a segment at which the cluster's time is a multiple of the step. */
function* ticksOf(clock: RunClock, segment: Segment, stepMs: number): Generator<{ hostMs: number; clusterMs: number }> {
  const startMs = toClusterMs(clock, segment.fromMs)
  const endMs = toClusterMs(clock, segment.toMs)
  for (let clusterMs = Math.ceil(Math.max(0, startMs) / stepMs) * stepMs; clusterMs <= endMs; clusterMs += stepMs)
    yield { hostMs: segment.fromMs + (clusterMs - startMs) / clock.scale, clusterMs }
}
