// Stateless functions that paint the diagram's lanes and messages on a canvas.

import type { GapRecord } from '../../../../../runtime/trace/index.js'
import {
  type ActorPhase,
  type Arrow,
  formatTick,
  type MessageTopic,
  type Segment,
  type Stroke,
  ticksIn
} from '../../../views/index.js'
import { shownOriginUs, shownUsAt } from '../../format-time.js'
import { type Colours, type DiagramGeometry, headerPx, rightMarginPx, topicColour, xOf } from './geometry.js'

export const font = '11.5px ui-sans-serif, system-ui, sans-serif'
export const dotPx = 2.2
const arrowheadsMax = 400 // Above this count, arrowheads would overlap, so cheaper squares are drawn.
const arrowHeadPx = 8
const lostGapPx = 18 // The arrow of a lost message ends this far before the receiver's lane.
const crossPx = 4
const topicAlpha: Readonly<Record<MessageTopic, number>> = { log: 0.8, loss: 0.55, watch: 0.9, request: 0.9, vote: 1 }
const fullHeightMarksMax = 8 // Above this count, marks are drawn as short ticks so that they do not hide messages.
const tickPx = 64 // The width reserved for each label on the time axis.
const dayTickPx = 92 // The width reserved for each label if the axis shows times of day.
const fadedAlpha = 0.13

export type CanvasContext = CanvasRenderingContext2D | OffscreenCanvasRenderingContext2D

export interface DiagramMark {
  readonly atUs: number
  readonly text: string
  readonly colour: keyof Colours
}

/** Paints the time axis and the marks for actions and events. */
export function paintTimeAxis(
  context: CanvasContext,
  geometry: DiagramGeometry,
  colours: Colours,
  marks: readonly DiagramMark[]
): void {
  context.font = font
  context.textBaseline = 'middle'
  context.textAlign = 'center'
  context.lineWidth = 1
  const originUs = shownOriginUs()
  const ticksMax = Math.floor(geometry.width / (originUs === undefined ? tickPx : dayTickPx))
  // The ticks after the last advance are round numbers. Each earlier one still has its own time as its label.
  const shiftUs = shownUsAt(geometry.span.toUs) - geometry.span.toUs
  const ticks = ticksIn({ ...geometry.span, fromUs: Math.max(0, geometry.span.fromUs) }, ticksMax, shiftUs)
  const precisionUs = 10 ** Math.floor(Math.log10(Math.max(1, (geometry.span.toUs - geometry.span.fromUs) / 100)))
  for (const us of ticks) {
    const x = Math.round(xOf(geometry, us)) + 0.5
    drawLine(context, colours.line, x, headerPx - 4, x, geometry.height)
    const text = formatTick(Math.round(shownUsAt(us) / precisionUs) * precisionUs, ticks, originUs)
    const half = context.measureText(text).width / 2
    context.fillStyle = colours.soft
    if (x - half >= 0 && x + half <= geometry.width) context.fillText(text, x, 9)
  }
  context.textAlign = 'left'
  const isMany = marks.length > fullHeightMarksMax
  const placed = marks.map(({ atUs, text, colour }) => ({
    x: Math.round(xOf(geometry, atUs)) + 0.5,
    text,
    colour: colours[colour]
  }))
  for (const { x, colour } of placed)
    drawLine(context, colour, x, headerPx - 4, x, isMany ? headerPx + 6 : geometry.height)
  if (!isMany) paintMarkLabels(context, geometry, colours, placed)
}

const rowPx = 13

/**
 * Paints each mark's label next to its line, using two rows and skipping labels that do not fit. Leader changes matter
 * most, so they are placed first.
 */
function paintMarkLabels(
  context: CanvasContext,
  { width: canvasWidth, height }: DiagramGeometry,
  { paper, lead }: Colours,
  labels: readonly { readonly x: number; readonly text: string; readonly colour: string }[]
): void {
  const rows = [height - 6, height - 6 - rowPx].map(y => ({
    y,
    taken: [] as { readonly from: number; readonly to: number }[]
  }))
  context.lineWidth = 4
  context.lineJoin = 'round'
  context.strokeStyle = paper
  for (const { x, text, colour } of labels.toSorted((a, b) => Number(b.colour === lead) - Number(a.colour === lead))) {
    const { width } = context.measureText(text)
    const left = x + 5 + width > canvasWidth ? x - 5 - width : x + 5
    const row = rows.find(({ taken }) => taken.every(({ from, to }) => left >= to || left + width + 7 <= from))
    if (row === undefined) continue
    context.strokeText(text, left, row.y)
    context.fillStyle = colour
    context.fillText(text, left, row.y)
    row.taken.push({ from: left, to: left + width + 7 })
  }
  context.lineWidth = 1
}

const gapAlpha = 0.35
const gapTextPx = 120

/** Shades the periods in which some messages were not recorded. */
export function paintGaps(
  context: CanvasContext,
  geometry: DiagramGeometry,
  colours: Colours,
  gaps: readonly GapRecord[]
): void {
  for (const { sinceUs, atUs, messages } of gaps) {
    const x = Math.max(0, xOf(geometry, sinceUs))
    const width = Math.min(geometry.width - rightMarginPx, xOf(geometry, atUs)) - x
    context.globalAlpha = gapAlpha
    context.fillStyle = colours.line
    context.fillRect(x, headerPx, Math.max(1, width), geometry.height - headerPx)
    context.globalAlpha = 1
    context.fillStyle = colours.soft
    if (width > gapTextPx) context.fillText(`${messages} more not recorded`, x + 5, headerPx + 6)
  }
}

/** Paints an actor's lane. The line is highlighted while the actor is a leader, and dashed while it is down. */
export function paintLane(
  context: CanvasContext,
  geometry: DiagramGeometry,
  colours: Colours,
  y: number,
  phases: readonly ActorPhase[]
): void {
  for (const { fromUs, toUs, status } of phases) {
    const isLeader = status === 'leads'
    context.lineWidth = isLeader ? 2.5 : status === 'up' ? 1 : 2
    context.setLineDash(status === 'down' ? [6, 5] : status === 'paused' ? [2, 3] : [])
    drawLine(
      context,
      isLeader ? colours.lead : status === 'down' ? colours.bad : colours.soft,
      xOf(geometry, fromUs),
      y,
      xOf(geometry, toUs),
      y
    )
  }
  context.setLineDash([])
}

function drawLine(context: CanvasContext, colour: string, x1: number, y1: number, x2: number, y2: number): void {
  context.strokeStyle = colour
  context.beginPath()
  context.moveTo(x1, y1)
  context.lineTo(x2, y2)
  context.stroke()
}

/** Returns the end points of an arrow. A lost message ends shortly before the receiver's lane. */
export function arrowSegment(geometry: DiagramGeometry, { message, from, to }: Arrow): Segment {
  const [x1, y1] = [xOf(geometry, message.sentUs), geometry.ys[from] as number]
  const [dx, dy] = [xOf(geometry, message.atUs) - x1, (geometry.ys[to] as number) - y1]
  const fraction = message.isLost === true ? Math.max(0.6, 1 - lostGapPx / Math.abs(dy)) : 1
  return { x1, y1, x2: x1 + dx * fraction, y2: y1 + dy * fraction }
}

/** The order in which topics are painted. Log traffic comes first, so that rarer messages appear on top of it. */
const paintOrder: readonly MessageTopic[] = ['log', 'watch', 'request', 'loss', 'vote']

export function paintArrows(
  context: CanvasContext,
  geometry: DiagramGeometry,
  colours: Colours,
  arrows: readonly Arrow[],
  faded: boolean
): void {
  const byTopic = new Map<MessageTopic, Arrow[]>(paintOrder.map(topic => [topic, []]))
  for (const arrow of arrows) byTopic.get(arrow.topic)?.push(arrow)
  for (const [topic, topicArrows] of byTopic) {
    if (topicArrows.length === 0) continue
    context.globalAlpha = faded ? fadedAlpha : topicAlpha[topic]
    context.strokeStyle = context.fillStyle = colours[topicColour[topic]]
    context.lineWidth = topic === 'vote' ? 2 : 1.2
    const shafts = new Path2D()
    const heads = new Path2D()
    for (const arrow of topicArrows)
      addArrow(
        shafts,
        heads,
        arrowSegment(geometry, arrow),
        arrow.message.isLost === true,
        topicArrows.length > arrowheadsMax
      )
    context.stroke(shafts)
    context.fill(heads)
  }
  context.globalAlpha = 1
}

function addArrow(
  shafts: Path2D,
  heads: Path2D,
  { x1, y1, x2, y2 }: Segment,
  isLost: boolean,
  isSquare: boolean
): void {
  shafts.moveTo(x1, y1)
  if (isLost) {
    shafts.lineTo(x2, y2)
    for (const side of [crossPx, -crossPx]) {
      shafts.moveTo(x2 - crossPx, y2 - side)
      shafts.lineTo(x2 + crossPx, y2 + side)
    }
  } else if (isSquare) {
    shafts.lineTo(x2, y2)
    heads.rect(x2 - dotPx / 2, y2 - dotPx / 2, dotPx, dotPx)
  } else {
    const scale = arrowHeadPx / Math.hypot(x2 - x1, y2 - y1)
    const [dx, dy] = [(x2 - x1) * scale, (y2 - y1) * scale]
    shafts.lineTo(x2 - dx, y2 - dy)
    heads.moveTo(x2, y2)
    heads.lineTo(x2 - dx - dy * 0.42, y2 - dy + dx * 0.42)
    heads.lineTo(x2 - dx + dy * 0.42, y2 - dy - dx * 0.42)
  }
}

export function paintFocus(context: CanvasContext, geometry: DiagramGeometry, colours: Colours, arrow: Arrow): void {
  const { x1, y1, x2, y2 } = arrowSegment(geometry, arrow)
  context.lineWidth = 6
  context.globalAlpha = 0.25
  drawLine(context, colours.ink, x1, y1, x2, y2)
  context.globalAlpha = 1
  context.lineWidth = 2.5
  drawLine(context, colours[topicColour[arrow.topic]], x1, y1, x2, y2)
  context.fillStyle = colours.ink
  context.beginPath()
  context.arc(x2, y2, dotPx + 1.5, 0, Math.PI * 2)
  context.fill()
}

/** Paints many messages as one stroke for each time column and pair of lanes. More messages give a darker stroke. */
export function paintStrokes(
  context: CanvasContext,
  ys: readonly number[],
  colours: Colours,
  strokes: readonly Stroke[],
  columnPx: number
): void {
  const paths = new Map<string, Path2D>()
  for (const { topic, count, column, from, to } of strokes) {
    const key = `${topic} ${Math.min(6, Math.floor(Math.log2(count)))}`
    const path = paths.getOrInsertComputed(key, () => new Path2D())
    const x = (column + 0.5) * columnPx
    path.moveTo(x, ys[from] as number)
    path.lineTo(x, ys[to] as number)
  }
  for (const topic of paintOrder)
    for (let weight = 0; weight <= 6; weight++) {
      const path = paths.get(`${topic} ${weight}`)
      if (path === undefined) continue
      context.strokeStyle = colours[topicColour[topic]]
      context.globalAlpha = (topic === 'log' ? 0.16 : 0.25) + weight * 0.06
      context.lineWidth = Math.min(columnPx, 1 + weight * 0.25)
      context.stroke(path)
    }
  context.globalAlpha = 1
}
