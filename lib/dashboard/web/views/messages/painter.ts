// Stateless functions that paint the diagram's lanes and messages on a canvas.

import type { GapRecord } from '../../../../runtime/trace/index.js'
import { type Arrow, type Phase, type Segment, type Stroke, type Topic, ticksIn, tickText } from '../../../views/index.js'
import { originUsAt } from '../../clock.js'
import { type Colours, endPx, type Ground, headPx, topicColour, xOf } from './ground.js'

export const font = '11.5px ui-sans-serif, system-ui, sans-serif'
export const dotPx = 2.2
const headsMax = 400 // Above this count, arrowheads would overlap, so cheaper squares are drawn.
const arrowHeadPx = 8
const lostPx = 18 // The arrow of a lost message ends this far before the receiver's lane.
const crossPx = 4
const topicAlpha: Readonly<Record<Topic, number>> = { log: 0.8, loss: 0.55, watch: 0.9, request: 0.9, vote: 1 }
const marksWhole = 8 // Above this count, marks are drawn as short ticks so that they do not hide messages.
const tickPx = 64 // The width reserved for each label on the time axis.
const dayTickPx = 92 // The width reserved for each label if the axis shows times of day.
const fadedAlpha = 0.13

export type Pen = CanvasRenderingContext2D | OffscreenCanvasRenderingContext2D

export interface Mark {
  readonly atUs: number
  readonly text: string
  readonly colour: keyof Colours
}

/** Paints the time axis and the marks for actions and events. */
export function paintTime(pen: Pen, ground: Ground, colours: Colours, marks: readonly Mark[]): void {
  pen.font = font
  pen.textBaseline = 'middle'
  pen.textAlign = 'center'
  pen.lineWidth = 1
  const originUs = originUsAt(ground.span.toUs)
  const ticksMax = Math.floor(ground.width / (originUs === undefined ? tickPx : dayTickPx))
  const ticks = ticksIn({ ...ground.span, fromUs: Math.max(0, ground.span.fromUs) }, ticksMax, originUs)
  for (const us of ticks) {
    const x = Math.round(xOf(ground, us)) + 0.5
    line(pen, colours.line, x, headPx - 4, x, ground.height)
    const text = tickText(us, ticks, originUs)
    const half = pen.measureText(text).width / 2
    pen.fillStyle = colours.soft
    if (x - half >= 0 && x + half <= ground.width) pen.fillText(text, x, 9)
  }
  pen.textAlign = 'left'
  const isMany = marks.length > marksWhole
  const placed = marks.map(({ atUs, text, colour }) => ({ x: Math.round(xOf(ground, atUs)) + 0.5, text, colour: colours[colour] }))
  for (const { x, colour } of placed) line(pen, colour, x, headPx - 4, x, isMany ? headPx + 6 : ground.height)
  if (!isMany) paintWords(pen, ground, colours, placed)
}

const rowPx = 13

/**
 * Paints each mark's label next to its line, using two rows and skipping labels that do not fit. Leader changes matter
 * most, so they are placed first.
 */
function paintWords(
  pen: Pen,
  { width: room, height }: Ground,
  { paper, lead }: Colours,
  words: readonly { readonly x: number; readonly text: string; readonly colour: string }[]
): void {
  const rows = [height - 6, height - 6 - rowPx].map(y => ({ y, taken: [] as { readonly from: number; readonly to: number }[] }))
  pen.lineWidth = 4
  pen.lineJoin = 'round'
  pen.strokeStyle = paper
  for (const { x, text, colour } of [...words].sort((a, b) => Number(b.colour === lead) - Number(a.colour === lead))) {
    const { width } = pen.measureText(text)
    const left = x + 5 + width > room ? x - 5 - width : x + 5
    const row = rows.find(({ taken }) => taken.every(({ from, to }) => left >= to || left + width + 7 <= from))
    if (row === undefined) continue
    pen.strokeText(text, left, row.y)
    pen.fillStyle = colour
    pen.fillText(text, left, row.y)
    row.taken.push({ from: left, to: left + width + 7 })
  }
  pen.lineWidth = 1
}

const gapAlpha = 0.35
const gapTextPx = 120

/** Shades the periods in which some messages were not recorded. */
export function paintGaps(pen: Pen, ground: Ground, colours: Colours, gaps: readonly GapRecord[]): void {
  for (const { sinceUs, atUs, messages } of gaps) {
    const x = Math.max(0, xOf(ground, sinceUs))
    const width = Math.min(ground.width - endPx, xOf(ground, atUs)) - x
    pen.globalAlpha = gapAlpha
    pen.fillStyle = colours.line
    pen.fillRect(x, headPx, Math.max(1, width), ground.height - headPx)
    pen.globalAlpha = 1
    pen.fillStyle = colours.soft
    if (width > gapTextPx) pen.fillText(`${messages} more not recorded`, x + 5, headPx + 6)
  }
}

/** Paints an actor's lane. The line is highlighted while the actor is a leader, and dashed while it is down. */
export function paintLane(pen: Pen, ground: Ground, colours: Colours, y: number, phases: readonly Phase[]): void {
  for (const { fromUs, toUs, look } of phases) {
    const leads = look === 'leads'
    pen.lineWidth = leads ? 2.5 : look === 'up' ? 1 : 2
    pen.setLineDash(look === 'down' ? [6, 5] : look === 'paused' ? [2, 3] : [])
    line(pen, leads ? colours.lead : look === 'down' ? colours.bad : colours.soft, xOf(ground, fromUs), y, xOf(ground, toUs), y)
  }
  pen.setLineDash([])
}

function line(pen: Pen, colour: string, x1: number, y1: number, x2: number, y2: number): void {
  pen.strokeStyle = colour
  pen.beginPath()
  pen.moveTo(x1, y1)
  pen.lineTo(x2, y2)
  pen.stroke()
}

/** Returns the end points of an arrow. A lost message ends shortly before the receiver's lane. */
export function endsOf(ground: Ground, { message, from, to }: Arrow): Segment {
  const [x1, y1] = [xOf(ground, message.sentUs), ground.ys[from] as number]
  const [dx, dy] = [xOf(ground, message.atUs) - x1, (ground.ys[to] as number) - y1]
  const share = message.isLost === true ? Math.max(0.6, 1 - lostPx / Math.abs(dy)) : 1
  return { x1, y1, x2: x1 + dx * share, y2: y1 + dy * share }
}

/** The order in which topics are painted. Log traffic comes first, so that rarer messages appear on top of it. */
const order: readonly Topic[] = ['log', 'watch', 'request', 'loss', 'vote']

export function paintArrows(pen: Pen, ground: Ground, colours: Colours, arrows: readonly Arrow[], faded: boolean): void {
  const byTopic = new Map<Topic, Arrow[]>(order.map(topic => [topic, []]))
  for (const arrow of arrows) byTopic.get(arrow.topic)?.push(arrow)
  for (const [topic, own] of byTopic) {
    if (own.length === 0) continue
    pen.globalAlpha = faded ? fadedAlpha : topicAlpha[topic]
    pen.strokeStyle = pen.fillStyle = colours[topicColour[topic]]
    pen.lineWidth = topic === 'vote' ? 2 : 1.2
    const ways = new Path2D()
    const heads = new Path2D()
    for (const arrow of own) addArrow(ways, heads, endsOf(ground, arrow), arrow.message.isLost === true, own.length > headsMax)
    pen.stroke(ways)
    pen.fill(heads)
  }
  pen.globalAlpha = 1
}

function addArrow(ways: Path2D, heads: Path2D, { x1, y1, x2, y2 }: Segment, isLost: boolean, isSquare: boolean): void {
  ways.moveTo(x1, y1)
  if (isLost) {
    ways.lineTo(x2, y2)
    for (const side of [crossPx, -crossPx]) {
      ways.moveTo(x2 - crossPx, y2 - side)
      ways.lineTo(x2 + crossPx, y2 + side)
    }
  } else if (isSquare) {
    ways.lineTo(x2, y2)
    heads.rect(x2 - dotPx / 2, y2 - dotPx / 2, dotPx, dotPx)
  } else {
    const scale = arrowHeadPx / Math.hypot(x2 - x1, y2 - y1)
    const [dx, dy] = [(x2 - x1) * scale, (y2 - y1) * scale]
    ways.lineTo(x2 - dx, y2 - dy)
    heads.moveTo(x2, y2)
    heads.lineTo(x2 - dx - dy * 0.42, y2 - dy + dx * 0.42)
    heads.lineTo(x2 - dx + dy * 0.42, y2 - dy - dx * 0.42)
  }
}

export function paintFocus(pen: Pen, ground: Ground, colours: Colours, arrow: Arrow): void {
  const { x1, y1, x2, y2 } = endsOf(ground, arrow)
  pen.lineWidth = 6
  pen.globalAlpha = 0.25
  line(pen, colours.ink, x1, y1, x2, y2)
  pen.globalAlpha = 1
  pen.lineWidth = 2.5
  line(pen, colours[topicColour[arrow.topic]], x1, y1, x2, y2)
  pen.fillStyle = colours.ink
  pen.beginPath()
  pen.arc(x2, y2, dotPx + 1.5, 0, Math.PI * 2)
  pen.fill()
}

/** Paints many messages as one stroke for each time column and pair of lanes. More messages give a darker stroke. */
export function paintStrokes(pen: Pen, ys: readonly number[], colours: Colours, strokes: readonly Stroke[], columnPx: number): void {
  const paths = new Map<string, Path2D>()
  for (const { topic, count, column, from, to } of strokes) {
    const key = `${topic} ${Math.min(6, Math.floor(Math.log2(count)))}`
    const path = paths.get(key) ?? new Path2D()
    paths.set(key, path)
    const x = (column + 0.5) * columnPx
    path.moveTo(x, ys[from] as number)
    path.lineTo(x, ys[to] as number)
  }
  for (const topic of order)
    for (let weight = 0; weight <= 6; weight++) {
      const path = paths.get(`${topic} ${weight}`)
      if (path === undefined) continue
      pen.strokeStyle = colours[topicColour[topic]]
      pen.globalAlpha = (topic === 'log' ? 0.16 : 0.25) + weight * 0.06
      pen.lineWidth = Math.min(columnPx, 1 + weight * 0.25)
      pen.stroke(path)
    }
  pen.globalAlpha = 1
}
