// Plots the cumulative distributions of a measure, and its median or a check's failures against the first varied field.

import * as Plot from '@observablehq/plot'
import { parseDuration, truncateToWidth } from '../../../runtime/std/index.js'
import { assignedTextsOf, type FailureRates, type Plotted, statisticOf } from '../index.js'
import type { Statistic, VariantReport } from '../report/index.js'
import { centered, colors, draw, labelLengthMax, shorten, ticksUpTo } from './drawing.js'

/** Against the first field, only the dashes tell the lines apart, so that each colour keeps one meaning. */
const seriesColor = 'currentColor'
const dashes = ['none', '7 3', '2 3', '9 3 2 3']
/** A curve has at most about this many corners, however many runs there are. */
const cornersMax = 400
const ticksMax = 8
const tickLengthMin = 5

export interface Figure {
  readonly svg: string
  readonly legend: readonly LegendEntry[]
}

export interface LegendEntry {
  readonly label: string
  readonly color: string
  readonly dash: string
}

type Row = Plotted['rows'][number]

interface VariantRow {
  readonly variant: VariantReport
}

const shareScale = (label: string): Plot.ScaleOptions => ({
  label,
  labelArrow: 'none',
  domain: [0, 1],
  tickFormat: '.0%',
  ticks: 5,
  grid: true
})

/** Long times are plotted in seconds. */
function axisOf({ name, unit, rows }: Plotted): { label: string; divisor: number } {
  if (unit === 'count') return { label: name, divisor: 1 }
  const isLong = rows.some(({ distribution }) => distribution.values.some(value => (value ?? 0) >= 2_000))
  return isLong ? { label: `${name} (s)`, divisor: 1000 } : { label: `${name} (ms)`, divisor: 1 }
}

const firstOf = ({ variant }: VariantRow): string => assignedTextsOf(variant)[0] ?? ''
const othersOf = ({ variant }: VariantRow): string => assignedTextsOf(variant).slice(1).join(', ')
const distinct = (texts: readonly string[]): string[] => [...new Set(texts)]
const cycle = (list: readonly string[], index: number): string => list[index % list.length] as string

/**
 * The colour shows the first varied field, and the dashes show the others. A curve stays below 100% if runs timed out.
 */
export function plotDistributions(measure: Plotted): Figure {
  const { rows } = measure
  const { label, divisor } = axisOf(measure)
  const [firsts, others] = [distinct(rows.map(firstOf)), distinct(rows.map(othersOf))]
  const curves = rows.map(row => ({
    label: assignedTextsOf(row.variant).join(', '),
    color: cycle(colors, firsts.indexOf(firstOf(row))),
    dash: cycle(dashes, others.indexOf(othersOf(row))),
    points: cumulativePoints(row.distribution.values).map(([value, share]) => [value / divisor, share])
  }))
  const lines = curves.map(({ points, color, dash }) =>
    Plot.line(points, { curve: 'step-after', stroke: color, strokeDasharray: dash, strokeWidth: 1.8 })
  )
  const svg = draw({
    x: { ...centered(label), zero: true, nice: true, ticks: 5 },
    y: shareScale('runs with at most this value'),
    marks: [Plot.ruleY([0]), ...lines]
  })
  return { svg, legend: rows.length > 1 ? curves : [] }
}

function cumulativePoints(values: readonly (number | null)[]): [number, number][] {
  const sorted = values.filter(value => value !== null).sort((a, b) => a - b)
  const stride = Math.ceil(sorted.length / cornersMax)
  const points = sorted
    .map((value, index): [number, number] => [value, (index + 1) / values.length])
    .filter((_, index) => index % stride === 0 || index === sorted.length - 1)
  return points[0] === undefined ? [] : [[points[0][0], 0], ...points]
}

/** Returns the position of each value of the field on a numeric axis, if all are numbers, shares or durations. */
function numericAxisOf(texts: readonly string[]): { positions: number[]; suffix: string } | undefined {
  if (texts.every(text => /^-?\d+(\.\d+)?$/.test(text))) return { positions: texts.map(Number), suffix: '' }
  if (texts.every(text => /^\d+(\.\d+)?%$/.test(text)))
    return { positions: texts.map(Number.parseFloat), suffix: ' (%)' }
  const durationsMs = texts.flatMap(text => parseDuration(text) ?? [])
  return durationsMs.length < texts.length ? undefined : { positions: durationsMs.map(ms => ms / 1000), suffix: ' (s)' }
}

/** Returns the scale of the first varied field, and the position of a variant on it. */
function fieldAxisOf(rows: readonly VariantRow[], fieldName: string) {
  const firsts = distinct(rows.map(firstOf))
  const numeric = numericAxisOf(firsts)
  const tickLength = Math.max(tickLengthMin, Math.floor(labelLengthMax / firsts.length))
  const ticks = firsts.filter((_, index) => index % Math.ceil(firsts.length / ticksMax) === 0)
  const tickFormat = (text: string): string => truncateToWidth(text, tickLength)
  const scale =
    numeric === undefined
      ? ({ type: 'point', domain: firsts, ticks, tickFormat } as const)
      : { zero: true, nice: true, ticks: 5 }
  return {
    scale: { ...centered(`${fieldName}${numeric?.suffix ?? ''}`), ...scale },
    positionOf: (row: VariantRow) => numeric?.positions[firsts.indexOf(firstOf(row))] ?? firstOf(row)
  }
}

/** Returns one line for each combination of the other fields. Its points are in the order of the axis. */
function linesOf<R extends VariantRow>(rows: readonly R[], positionOf: (row: R) => number | string) {
  return distinct(rows.map(othersOf)).map(label => {
    const points = rows.filter(row => othersOf(row) === label).map(row => ({ ...row, x: positionOf(row) }))
    return { label, points: points.sort((a, b) => (typeof a.x === 'number' ? a.x - Number(b.x) : 0)) }
  })
}

/** The band covers all runs. A variant whose median is unknown has no point, and one with a timeout has no band. */
export function plotAgainstField(measure: Plotted, fieldName: string): Figure {
  const { label, divisor } = axisOf(measure)
  const { scale, positionOf } = fieldAxisOf(measure.rows, fieldName)
  const channelOf = (name: Statistic) => (row: Row) => (statisticOf(row.distribution, name) ?? Number.NaN) / divisor
  const lines = linesOf(measure.rows, positionOf).map((line, index) => ({
    ...line,
    color: seriesColor,
    dash: cycle(dashes, index)
  }))
  const marks = lines.flatMap(({ points, color, dash }) => [
    Plot.areaY(points, { x: 'x', y1: channelOf('min'), y2: channelOf('max'), fill: color, fillOpacity: 0.09 }),
    Plot.line(points, { x: 'x', y: channelOf('median'), stroke: color, strokeDasharray: dash, strokeWidth: 1.8 }),
    Plot.dot(points, { x: 'x', y: channelOf('median'), fill: color, r: 3.5 })
  ])
  const top = Math.max(...measure.rows.map(row => channelOf('max')(row) || channelOf('median')(row) || 0))
  const svg = draw({
    x: scale,
    y: { label: shorten(label), labelArrow: 'none', zero: true, nice: true, grid: true, ticks: 5, ...ticksUpTo(top) },
    marks: [Plot.ruleY([0]), ...marks]
  })
  return { svg, legend: lines.length > 1 ? lines : [] }
}

/** Lines often coincide at 0% and 100%, so each has its own colour, dashes and size of dots. */
export function plotFailureRates({ rows }: FailureRates, fieldName: string): Figure {
  const { scale, positionOf } = fieldAxisOf(rows, fieldName)
  const y = ({ failed, judged }: FailureRates['rows'][number]): number => failed / judged
  const lines = linesOf(rows, positionOf).map((line, index) => ({
    ...line,
    color: cycle(colors, index),
    dash: cycle(dashes, index),
    radius: 3 + 2 * (index % 3)
  }))
  const marks = lines.flatMap(({ points, color, dash, radius }) => [
    Plot.line(points, { x: 'x', y, stroke: color, strokeDasharray: dash, strokeWidth: 1.8 }),
    Plot.dot(points, { x: 'x', y, stroke: color, r: radius })
  ])
  const svg = draw({ x: scale, y: shareScale('runs that fail'), marks: [Plot.ruleY([0]), ...marks] })
  return { svg, legend: lines.length > 1 ? lines : [] }
}
