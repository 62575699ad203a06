// Renders experiment runs as one HTML page. It begins with the verdict and the findings, and then plots latency and
// failures over time, with the faults as bands. Its times are the cluster's.
//
// The page is self-contained, has no scripts, and escapes all text.

import { escapeHtml, formatDuration } from '../../../runtime/std/index.js'
import { findingsHtml, type Judgement, verdictWords } from '../../findings/index.js'
import { type ClockAdvance, describeFailurePeriod, type RunClock, toClusterMs } from '../probe/index.js'
import { type ExperimentReport, reportLines } from './report.js'
import { layOutTimeAxis, type TimeAxis } from './time-axis.js'
import { type FaultPeriod, formatSeconds, type Sample, type Timeline, type TimelineSeries } from './timeline.js'

export interface HtmlReport {
  readonly title: string
  readonly judgement: Judgement &
    Pick<ExperimentReport, 'errors' | 'warnings'> & { readonly assumptions?: readonly string[] | undefined }
  /** Sentences that follow the verdict. */
  readonly remarks?: readonly string[]
  /** A row for each run. */
  readonly table?: readonly [head: readonly string[], rows: readonly (readonly string[])[]]
  readonly tableNotes?: readonly string[]
  /** A run has charts if its experiment had `recordsTimeline`. */
  readonly runs: readonly ExperimentReport[]
}

const style = `
:root { --back: #fff; --text: #1b1f24; --faint: #59636e; --line: #d5d9de; --good: #1a7f37; --call: #2f74c0; --warn: #a86500; --bad: #d1242f; --band: #8250df }
@media (prefers-color-scheme: dark) {
  :root { --back: #14171b; --text: #e3e6ea; --faint: #98a0aa; --line: #333a42; --good: #56d364; --call: #6cb0f5; --warn: #e3b341; --bad: #ff6b5e; --band: #b392f0 }
}
body { max-width: 62rem; margin: 1.5rem auto; padding: 0 1rem; background: var(--back); color: var(--text); font: 15px/1.45 system-ui, sans-serif; overflow-wrap: anywhere }
h1 { font-size: 1.4rem } h2 { font-size: 1.15rem; border-top: 1px solid var(--line); padding-top: 1rem }
pre { white-space: pre-wrap; font: 13px/1.5 ui-monospace, monospace }
.verdict { border-left: 4px solid var(--color); padding: 0.2rem 0.8rem; white-space: pre-line } .verdict b { color: var(--color) }
h2 span { color: var(--color) } h3 { font-size: 1rem; margin: 0.6rem 0 } code { font: 13px ui-monospace, monospace } .verdict b { font-size: 1.2rem }
.finding { border: 1px solid var(--line); border-radius: 6px; padding: 0 1rem; margin: 0.8rem 0 } .finding td:first-child { width: 22rem }
table { border-collapse: collapse } th, td { text-align: left; vertical-align: top; padding: 0.15rem 1.5rem 0.15rem 0; white-space: pre-line } th { color: var(--faint); font-size: 12px }
.result-passed { --color: var(--good) } .result-failed { --color: var(--bad) } .result-error { --color: var(--warn) }
figure { margin: 1rem 0; overflow-x: auto } figure > svg { min-width: 40rem } figcaption span { margin-left: 1.2rem; color: var(--faint) }
text { fill: var(--faint); font-size: 12px } line { stroke: var(--line) }
.band { fill: var(--band); fill-opacity: 0.15; stroke: var(--band); stroke-opacity: 0.4 } .band-number, li::marker { fill: var(--band); color: var(--band); font-weight: bold }
.fold, .advance { stroke: var(--faint) } .fold { fill: var(--back); fill-opacity: 0.8; stroke-dasharray: 3 3 } .advance { fill: none }
.succeeded { fill: var(--call); opacity: 0.7 } .failed { stroke: var(--warn); stroke-width: 1.5 } .lost, .nonlinearizable { fill: var(--bad); stroke: var(--back) }
`

/** Each outcome has its own shape, so that colour is not needed. Later ones are drawn on top. */
const markers = {
  succeeded: { label: 'succeeded', shape: 'm-2.5 0a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0' },
  failed: { label: 'failed', shape: 'm-3-3l6 6m0-6l-6 6' },
  lost: { label: 'acknowledged, but lost', shape: 'm0-6l6 6l-6 6l-6-6z' },
  nonlinearizable: { label: 'not linearizable', shape: 'm0-8l8 8l-8 8l-8-8z' }
} as const satisfies Record<Sample['outcome'], object>
const plot = { width: 960, height: 230, left: 56, right: 940, top: 20, bottom: 204 }
const digitWidth = 8
const bandWidthMin = 3
const letterWidth = 9
const listedPeriodsMax = 5
const textWidth = 110

export function renderHtmlReport({ title, judgement, remarks = [], table, tableNotes = [], runs }: HtmlReport): string {
  const tagged = (tag: string, texts: readonly string[]): string =>
    texts.map(text => `<${tag}>${escapeHtml(text)}</${tag}>`).join('')
  const rows = table === undefined ? [] : [tagged('th', table[0]), ...table[1].map(cells => tagged('td', cells))]
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}</title>
<style>${style}</style>
</head>
<body>
<h1>${escapeHtml(title)}</h1>
${findingsHtml(judgement, [...judgement.errors, ...remarks])}
${rows.length < 2 ? '' : `<h2>Scenarios</h2><table>${rows.map(row => `<tr>${row}</tr>`).join('')}</table>`}
${tagged('p', tableNotes)}
${judgement.assumptions === undefined ? '' : `<h2>Assumptions</h2><ul>${tagged('li', judgement.assumptions)}</ul>`}
${judgement.warnings.length === 0 ? '' : `<h2>Limits of this run</h2><ul>${tagged('li', judgement.warnings)}</ul>`}
${runs.map(run => renderRun(run, title, runs.length === 1)).join('\n')}
</body>
</html>
`
}

function renderRun(run: ExperimentReport, title: string, isOnlyRun: boolean): string {
  const { question, file, result, workload, timeline } = run
  const heading = question || file
  return `<section>
<h2>${heading === title ? 'Timeline' : `${escapeHtml(heading)} <span class="result-${result}">${verdictWords[result]}</span>`}</h2>
${workload === undefined ? '' : `<p>${escapeHtml(workload.summary)}</p>`}
${timeline === undefined ? '' : renderTimeline(timeline, run)}
<details${isOnlyRun ? ' open' : ''}><summary>Full report</summary><pre>${escapeHtml(reportLines(run, textWidth).slice(1).join('\n').trim())}</pre></details>
</section>`
}

const describeSpan = (clock: RunClock, atMs: number, untilMs: number): string =>
  [...new Set([atMs, untilMs].map(ms => formatSeconds(toClusterMs(clock, ms))))].join(' to ')

const describePeriod = (clock: RunClock, { description, atMs, untilMs }: FaultPeriod): string =>
  escapeHtml(`${describeSpan(clock, atMs, untilMs)}: ${description}`)

function describeAdvance(clock: RunClock, { atMs, untilMs, byMs, isSkipped }: ClockAdvance): string {
  const remark = isSkipped ? '. No probe called during that time, so the charts fold it' : ''
  return `${describeSpan(clock, atMs, untilMs)}: the clock advanced by ${formatDuration(byMs)}${remark}`
}

/** A folded advance covers the bands behind it. Any other is a bracket above the calls that were made during it. */
function renderAdvance(clock: RunClock, advance: ClockAdvance, { xOf }: TimeAxis): string {
  const x = xOf(advance.atMs)
  const width = xOf(advance.untilMs) - x
  const title = `<title>${describeAdvance(clock, advance)}</title>`
  const shape = advance.isSkipped
    ? `<rect class="fold" x="${x}" y="${plot.top}" width="${width}" height="${plot.bottom - plot.top}">${title}</rect>`
    : `<path class="advance" d="M${x} ${plot.top + 8}v-8h${width}v8">${title}</path>`
  const text = `+${formatDuration(advance.byMs)}`
  if (width < text.length * letterWidth) return shape
  return `${shape}<text x="${x + width / 2}" y="${plot.top + 14}" text-anchor="middle">${text}</text>`
}

function renderTimeline({ faults, series }: Timeline, { clock, probes }: ExperimentReport): string {
  const times = [
    ...[...faults, ...clock.advances].map(({ untilMs }) => untilMs),
    ...series.flatMap(({ samples }) => samples.map(({ atMs }) => atMs))
  ]
  const range = { fromMs: Math.min(0, ...times), toMs: Math.max(1_000, ...times), left: plot.left, right: plot.right }
  const axis = layOutTimeAxis(clock, range)
  const { xOf } = axis
  let numberX = 0
  const bands = faults.map((fault, index) => {
    const [x, width] = [xOf(fault.atMs), Math.max(bandWidthMin, xOf(fault.untilMs) - xOf(fault.atMs))]
    // The numbers of close faults must not overlap.
    numberX = Math.max(x, numberX + digitWidth * (String(index).length + 0.5))
    const band = `<rect class="band" x="${x}" y="${plot.top}" width="${width}" height="${plot.bottom - plot.top}">`
    return `${band}<title>${describePeriod(clock, fault)}</title></rect><text class="band-number" x="${numberX}" y="${plot.top - 6}">${index + 1}</text>`
  })
  const advances = clock.advances.map(advance => renderAdvance(clock, advance, axis))
  const labels = axis.labels.map(
    ({ x, text }) => `<text x="${x}" y="${plot.bottom + 20}" text-anchor="middle">${text}</text>`
  )
  const charts = series.map(one => renderChart(one, clock, xOf, [...bands, ...advances, ...labels].join('')))
  const failures = probes.flatMap(({ name, periods }) =>
    periods
      .filter(({ outageCount }) => outageCount > 1)
      .slice(0, listedPeriodsMax)
      .map(period => escapeHtml(`${name} ${describeFailurePeriod(period)}`))
  )
  const list = (tag: string, items: readonly string[]): string =>
    items.length === 0 ? '' : `<${tag}>${items.map(item => `<li>${item}</li>`).join('')}</${tag}>`
  const faultItems = faults.map(fault => describePeriod(clock, fault))
  const otherItems = [...failures, ...clock.advances.map(advance => describeAdvance(clock, advance))]
  return `${charts.join('\n') || '<p>Add a probe or a workload to see latency and failures over time.</p>'}\n${list('ol', faultItems)}${list('ul', otherItems)}`
}

/** Draws each call at its start time and its latency, which has a logarithmic scale. */
function renderChart(
  { name, samples }: TimelineSeries,
  clock: RunClock,
  xOf: (ms: number) => number,
  background: string
): string {
  const decades = Math.ceil(Math.log10(Math.max(100, ...samples.map(({ tookMs }) => tookMs))))
  const yOf = (ms: number): number =>
    Math.round(plot.bottom - (Math.log10(Math.max(1, ms)) / decades) * (plot.bottom - plot.top))
  const grid = Array.from({ length: decades + 1 }, (_, power) => 10 ** power).map(ms => {
    const label = `<text x="${plot.left - 10}" y="${yOf(ms) + 4}" text-anchor="end">${ms < 1000 ? `${ms}ms` : `${ms / 1000}s`}</text>`
    return `<line x1="${plot.left}" x2="${plot.right}" y1="${yOf(ms)}" y2="${yOf(ms)}"/>${label}`
  })
  const [legend, points]: [string[], string[]] = [[], []]
  for (const [outcome, { label, shape }] of Object.entries(markers)) {
    const matching = samples.filter(sample => sample.outcome === outcome)
    const total = matching.reduce((sum, { count }) => sum + count, 0)
    if (total > 0)
      legend.push(
        `<span><svg width="16" height="14"><path class="${outcome}" d="M8 8${shape}"/></svg> ${total} ${label}</span>`
      )
    for (const { atMs, tookMs, detail, count } of matching) {
      const text = `${formatSeconds(toClusterMs(clock, atMs))}: ${label}, took ${formatDuration(tookMs)}${count > 1 ? ` (the slowest of ${count})` : ''}\n${detail}`
      points.push(
        `<path class="${outcome}" d="M${xOf(atMs)} ${yOf(tookMs)}${shape}"><title>${escapeHtml(text.trim())}</title></path>`
      )
    }
  }
  return `<figure><figcaption><b>${escapeHtml(name)}</b>: latency over time${legend.join('')}</figcaption>
<svg viewBox="0 0 ${plot.width} ${plot.height}" role="img" aria-label="Latency over time">${grid.join('')}${background}${points.join('')}</svg></figure>`
}
