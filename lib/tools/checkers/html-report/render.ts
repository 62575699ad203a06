// Renders violations as one HTML page: the violated guarantees, their evidence, and a timeline of the surrounding
// history.
//
// The page is self-contained, has no scripts, and escapes all text from the history.

import { escapeHtml } from '../../../runtime/std/index.js'
import { formatTimeUs } from '../format-store-operations.js'
import { pageStyle } from './style.js'
import {
  type AnyHistory,
  type AnyViolation,
  isApiHistory,
  isAuthHistory,
  isLeaseHistory,
  isRegisterHistory,
  layOutTimeline,
  type Timeline,
  type TimelineBar,
  type TimelineLane
} from './timeline.js'

export interface ViolationReport {
  readonly title: string
  readonly violations: readonly AnyViolation[]
  readonly history: AnyHistory
  /** The reason why the check was inconclusive, if it was. */
  readonly unknown?: string | undefined
}

const columnPx = 56
const rowPx = 26
const axisLabelsMax = 40

export function renderViolationReport({ title, violations, history, unknown }: ViolationReport): string {
  const timeline = layOutTimeline(history, violations)
  const subject = subjectOf(history)
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escapeHtml(title)}</title>
<style>${pageStyle}</style>
</head>
<body>
<h1>${escapeHtml(title)}</h1>
<p>${describeVerdict(violations, unknown)} ${describeItemCount(timeline, subject)}</p>
${violations.map(violationHtml).join('\n')}
${unknown === undefined ? '' : `<section class="violation unknown"><h2>undecided</h2><pre>${escapeHtml(unknown)}</pre></section>`}
<p class="legend">${legend} ${linkToMarked(timeline)}</p>
${timelineHtml(timeline)}
<h2>In order</h2>
<ol class="list">
${listHtml(timeline)}
</ol>
</body>
</html>
`
}

function subjectOf(history: AnyHistory): string {
  if (isApiHistory(history)) return 'the API’s clients'
  if (isLeaseHistory(history)) return 'leases'
  if (isAuthHistory(history)) return 'users and roles'
  return isRegisterHistory(history) ? 'registers' : 'a store'
}

const legend = [
  ['ok', 'succeeded'],
  ['refused', 'rejected: it had no effect'],
  ['doubt', 'in doubt: it may take effect at any later time'],
  ['seen', 'sent to a watch'],
  ['marked', 'named by a violation']
]
  .map(([name, text]) => `<span><i class="bar ${name}"></i>${text}</span>`)
  .join(' ')

/** Links to the last marked bar, which may be out of view because a wide timeline opens at its left end. */
function linkToMarked({ lanes }: Timeline): string {
  const marked = lanes.flatMap(({ bars }) => bars).filter(({ isMarked }) => isMarked)
  const last = marked.sort((a, b) => b.fromUs - a.fromUs)[0]
  return last === undefined ? '' : `<a href="#b${last.id}">jump to the last one</a>`
}

function describeVerdict(violations: readonly AnyViolation[], unknown: string | undefined): string {
  if (violations.length > 0) return `${violations.length} violation${violations.length === 1 ? '' : 's'}.`
  return unknown === undefined ? 'No violation.' : 'Undecided: this is not a pass.'
}

const describeItemCount = ({ shown, total }: Timeline, subject: string): string =>
  shown === total
    ? `The history of ${subject}, ${total} items.`
    : `The history of ${subject}: the nearest ${shown} of ${total} items.`

const violationHtml = ({ guarantee, excerpt }: AnyViolation): string =>
  `<section class="violation"><h2>${escapeHtml(guarantee)}</h2><pre>${escapeHtml(excerpt)}</pre></section>`

function timelineHtml({ lanes, columns }: Timeline): string {
  const width = (columns.length + 1) * columnPx
  const labelInterval = Math.max(1, Math.ceil(columns.length / axisLabelsMax), 2)
  const axis = columns
    .map((us, column) =>
      column % labelInterval === 0 ? `<span style="left:${column * columnPx}px">${formatTimeUs(us)}</span>` : ''
    )
    .join('')
  return `<div class="timeline"><div class="lane axis"><b></b><div style="width:${width}px">${axis}</div></div>
${lanes.map(lane => laneHtml(lane, width)).join('\n')}
</div>`
}

function laneHtml({ name, rows, bars }: TimelineLane, width: number): string {
  const barsHtml = bars.map(barHtml).join('')
  return `<div class="lane"><b>${escapeHtml(name)}</b><div style="width:${width}px;height:${rows * rowPx}px">${barsHtml}</div></div>`
}

function barHtml({ id, label, text, start, end, row, untilUs, ...bar }: TimelineBar): string {
  const style = `left:${start * columnPx}px;top:${row * rowPx}px;width:${(end - start) * columnPx - 4}px`
  const open = untilUs === Number.POSITIVE_INFINITY ? ' open' : ''
  return `<a class="bar ${classOf(bar)}${open}" id="b${id}" href="#i${id}" style="${style}" title="${escapeHtml(text)}">${escapeHtml(label)}</a>`
}

function listHtml({ lanes }: Timeline): string {
  return lanes
    .flatMap(({ bars }) => bars)
    .sort((a, b) => a.id - b.id)
    .map(bar => `<li id="i${bar.id}" class="${classOf(bar)}"><a href="#b${bar.id}">${escapeHtml(bar.text)}</a></li>`)
    .join('\n')
}

const classOf = ({ status, isMarked }: Pick<TimelineBar, 'status' | 'isMarked'>): string =>
  `${status === 'in doubt' ? 'doubt' : status}${isMarked ? ' marked' : ''}`
