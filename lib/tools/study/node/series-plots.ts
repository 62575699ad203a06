// Plots a series over time: its median, the band from p10 to p90, and the faults. All variants of a series have the
// same scales.

import * as Plot from '@observablehq/plot'
import type { PlottedSeries } from '../index.js'
import type { MarkReport, SeriesReport } from '../report/index.js'
import { centered, colors, draw, ticksUpTo } from './drawing.js'

const [lineColor, markColor] = colors
const unitLabels = { count: 'count', value: 'value', perSecond: 'per second', seconds: 'seconds' }
const minutesFromMs = 600_000
/** Marks that begin within this share of the axis have one label. */
const labelShare = 0.08
/** A plot begins this share of its length before the first fault or change. */
const leadShare = 0.15
const height = 210

export interface NumberedMark extends MarkReport {
  readonly number: number
}

export function plotSeries(
  { rows, unit = 'value', lengthMs }: PlottedSeries,
  { everyMs, p10, median, p90 }: SeriesReport,
  marks: readonly NumberedMark[]
): string {
  const endMs = Math.max(everyMs, lengthMs)
  const startMs = findStartMs(rows, endMs)
  const time = endMs > minutesFromMs ? { unitMs: 60_000, label: 'min' } : { unitMs: 1_000, label: 's' }
  const positionOf = (ms: number): number => Math.max(startMs, Math.min(ms, endMs)) / time.unitMs
  const top = Math.max(...rows.map(({ series }) => Math.max(0, ...series.p90.map(Number))))
  const points = median.map((value, index) => ({
    x: positionOf(index * everyMs),
    median: value,
    p10: p10[index],
    p90: p90[index]
  }))
  // A line does not show a point between two gaps.
  const lonely = points.filter((_, index) => (median[index - 1] ?? median[index + 1] ?? null) === null)
  const shown = marks.filter(({ atMs }) => atMs >= startMs && atMs <= endMs)
  const startOf = ({ atMs }: { readonly atMs: number }): number => positionOf(atMs)
  return draw({
    height,
    marginTop: 36,
    x: { ...centered(`time (${time.label})`), domain: [positionOf(startMs), positionOf(endMs)], ticks: 6 },
    y: {
      label: unitLabels[unit],
      labelArrow: 'none',
      domain: [0, top || 1],
      nice: true,
      grid: true,
      ticks: unit === 'count' ? Math.min(4, Math.ceil(top || 1)) : 4,
      ...ticksUpTo(top)
    },
    marks: [
      Plot.rectX(shown, { x1: startOf, x2: mark => positionOf(mark.untilMs), fill: markColor, fillOpacity: 0.1 }),
      Plot.ruleX(shown, { x: startOf, stroke: markColor, strokeOpacity: 0.7 }),
      Plot.text(labelsOf(shown, endMs - startMs), {
        x: startOf,
        text: 'text',
        frameAnchor: 'top',
        dy: -14,
        fill: markColor
      }),
      Plot.ruleY([0]),
      Plot.areaY(points, { x: 'x', y1: 'p10', y2: 'p90', fill: lineColor, fillOpacity: 0.2 }),
      Plot.line(points, { x: 'x', y: 'median', stroke: lineColor, strokeWidth: 1.8 }),
      Plot.dot(lonely, { x: 'x', y: 'median', fill: lineColor, r: 1.8 })
    ]
  })
}

/** A plot leaves out a long set-up, in which there is no fault and no median changes. */
function findStartMs(rows: PlottedSeries['rows'], endMs: number): number {
  const startsMs = rows.flatMap(({ variant, series: { everyMs, median } }) => {
    const firstChange = median.findIndex(value => (value ?? 0) !== (median[0] ?? 0))
    const faultsMs = variant.marks.filter(({ isFault }) => isFault).map(({ atMs }) => atMs)
    return firstChange < 0 ? faultsMs : [firstChange * everyMs, ...faultsMs]
  })
  const firstMs = Math.min(endMs, ...startsMs)
  return firstMs === endMs ? 0 : Math.max(0, firstMs - leadShare * (endMs - firstMs))
}

function labelsOf(marks: readonly NumberedMark[], lengthMs: number): { atMs: number; text: string }[] {
  const groups: { readonly atMs: number; readonly numbers: number[] }[] = []
  for (const { atMs, number } of marks) {
    const last = groups.at(-1)
    if (last !== undefined && atMs - last.atMs < labelShare * lengthMs) last.numbers.push(number)
    else groups.push({ atMs, numbers: [number] })
  }
  return groups.map(({ atMs, numbers }) => ({
    atMs,
    text: numbers.length > 2 ? `${numbers[0]}…` : numbers.join(',')
  }))
}
