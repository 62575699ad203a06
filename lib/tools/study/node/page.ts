// Lays out the page of a study: the plots of its measures, series and failures. The page is self-contained,
// has no scripts, and escapes all text.

import { escapeHtml, firstNames } from '../../../runtime/std/index.js'
import {
  assignedTextsOf,
  comparisonLines,
  describeMissing,
  describeRuns,
  describeStudy,
  failureRatesOf,
  fieldNamesOf,
  formatStatistic,
  hasPassed,
  isVerdict,
  type Plotted,
  type PlottedSeries,
  plottedMeasures,
  plottedSeries,
  statistics
} from '../index.js'
import type { RunReference, Statistic, StudyReport } from '../report/index.js'
import { type Figure, plotAgainstField, plotDistributions, plotFailureRates } from './plots.js'
import { plotSeries } from './series-plots.js'

const style = `
:root { color-scheme: light dark; --background: light-dark(white, #16181c); --rule: light-dark(#ddd, #3a3f47) }
body { font: 15px/1.5 system-ui, sans-serif; color: light-dark(#1a1a1a, #e6e6e6); background: var(--background); max-width: 1100px; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
h1 { font-size: 1.6rem; line-height: 1.25; margin-bottom: 0 }
h2 { font-size: 1.2rem; margin: 2rem 0 0.5rem }
.figures { display: flex; flex-wrap: wrap; gap: 1rem 2rem }
figure { margin: 0; width: 344px; max-width: 100%; break-inside: avoid }
figure > svg { width: 100%; --plot-background: var(--background) }
.large figure { width: 440px }
h3 { font-size: 14px; margin: 0 }
.marks { list-style: none; padding: 0; margin: 0 }
.marks b { color: #d55e00 }
.table { overflow-x: auto }
figcaption, .note { color: light-dark(#555, #a8adb5); font-size: 13px }
.legend { font-size: 13px; display: flex; flex-wrap: wrap; gap: 0 1rem; margin-top: 0.4rem }
.legend svg { margin-right: 0.3rem; vertical-align: middle }
table { border-collapse: collapse; margin: 1rem 0; font-variant-numeric: tabular-nums }
th, td { padding: 0.15rem 0.8rem; text-align: right; border-bottom: 1px solid var(--rule); overflow-wrap: normal }
pre { font-size: 13px; overflow-x: auto }
code { font-size: 13px; overflow-wrap: anywhere }
.warning { border-left: 3px solid #e69f00; padding-left: 0.7rem }
@media (max-width: 480px) {
  table, tbody { display: block; width: 100% }
  tr { display: flex; flex-wrap: wrap; gap: 0 0.8rem; padding: 0.3rem 0; border-bottom: 1px solid var(--rule) }
  tr:first-child { display: none }
  td { padding: 0.1rem 0; border: 0; text-align: left; overflow-wrap: anywhere }
  td::before { content: attr(data-label); display: block; font-size: 12px; color: light-dark(#555, #a8adb5) }
}
@media print { details { display: none } }`

const comparisonWidth = 120
const plottedChecksMax = 24
const checkNamesMax = 3

export function renderStudyPage(report: StudyReport): string {
  const title = escapeHtml(report.question || report.file)
  return [
    '<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">',
    `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">`,
    `<title>${title}</title><style>${style}</style><h1>${title}</h1>`,
    `<p><code>${escapeHtml(report.file)}</code>: ${escapeHtml(describeRuns(report))}</p>`,
    ...report.warnings.map(warning => `<p class="warning">Warning: ${escapeHtml(warning)}</p>`),
    comparisonHtml(report),
    ...plottedMeasures(report).map(measure => measureHtml(measure, fieldNamesOf(report))),
    ...plottedSeries(report).map(series => seriesHtml(series, fieldNamesOf(report))),
    checksHtml(report),
    '</html>\n'
  ].join('\n')
}

function comparisonHtml(report: StudyReport): string {
  if (report.sides === undefined) return ''
  const sides = describeStudy(report).map(text => `<p>${escapeHtml(text)}</p>`)
  return `${sides.join('')}<pre>${escapeHtml(comparisonLines(report, comparisonWidth).join('\n'))}</pre>`
}

function measureHtml(measure: Plotted, fields: readonly string[]): string {
  const [first, ...others] = fields
  const figures = [figureHtml(plotDistributions(measure), fields, 'The cumulative distribution of the runs.')]
  if (first !== undefined)
    figures.push(figureHtml(plotAgainstField(measure, first), others, 'The median, and the range of all runs.'))
  const names = Object.keys(statistics) as Statistic[]
  const hasMissing = measure.rows.some(({ distribution }) => describeMissing(distribution) !== '')
  const table = tableHtml(
    [...fields, 'runs', ...names, ...(hasMissing ? ['without a value'] : [])],
    measure.rows.map(({ variant, distribution }) => [
      ...assignedTextsOf(variant),
      String(distribution.values.length),
      ...names.map(name => formatStatistic(distribution, name)),
      ...(hasMissing ? [describeMissing(distribution)] : [])
    ])
  )
  const extremes = measure.rows.flatMap(({ variant, distribution }) => [
    runHtml([...assignedTextsOf(variant), 'min'].join(', '), distribution.lowest),
    runHtml([...assignedTextsOf(variant), 'max'].join(', '), distribution.highest)
  ])
  return `<section><h2>${escapeHtml(measure.name)}</h2><div class="figures large">${figures.join('')}</div>${table}
<details><summary>Open an extreme run</summary><ul>${extremes.join('')}</ul></details></section>`
}

function seriesHtml(plotted: PlottedSeries, fields: readonly string[]): string {
  const title = `<h2>${escapeHtml(plotted.name)}</h2>`
  if (plotted.rows.every(({ series }) => series.median.every(value => value === null)))
    return `<section>${title}<p>At no time did half of the runs have a value.</p></section>`
  const figures = plotted.rows.map(({ variant, series }) => {
    const label = assignedTextsOf(variant).map((text, index) => `${fields[index]}: ${text}`)
    const marks = variant.marks.map((mark, index) => ({ ...mark, number: index + 1 }))
    const items = marks.map(({ number, name }) => `<li><b>${number}</b> ${escapeHtml(name)}</li>`)
    const runCount = series.runs.length
    const scope = runCount < variant.seeds.length ? `This shows ${runCount} of ${variant.seeds.length} runs.` : ''
    const caption = `<figcaption><ul class="marks">${items.join('')}</ul>${scope}</figcaption>`
    return `<figure>${headingHtml(label.join(', '))}${plotSeries(plotted, series, marks)}${caption}</figure>`
  })
  const note =
    'The line is the median, and the band holds 80% of the runs. The runs are aligned at the orange faults and other changes.'
  return `<section>${title}<p class="note">${note}</p><div class="figures">${figures.join('')}</div></section>`
}

const headingHtml = (text: string): string => (text === '' ? '' : `<h3>${escapeHtml(text)}</h3>`)

function failureRatesHtml(report: StudyReport): string {
  const [first, ...others] = fieldNamesOf(report)
  if (first === undefined) return ''
  const checks = failureRatesOf(report)
  const figures = checks.slice(0, plottedChecksMax).map(rates => {
    const caption = 'How often the check fails, among the runs with a verdict.'
    return figureHtml(plotFailureRates(rates, first), others, caption, firstNames(rates.names, checkNamesMax))
  })
  const note = checks.length > plottedChecksMax ? `<p>Only the first ${plottedChecksMax} checks are plotted.</p>` : ''
  return `<div class="figures large">${figures.join('')}</div>${note}`
}

function figureHtml({ svg, legend }: Figure, fields: readonly string[], caption: string, heading = ''): string {
  const entries = legend.map(({ label, color, dash }) => {
    const line = `<path d="M0 5H26" stroke="${color}" stroke-width="2" stroke-dasharray="${dash}"/>`
    return `<span><svg width="26" height="10">${line}</svg>${escapeHtml(label)}</span>`
  })
  const key =
    entries.length === 0 ? '' : `<div class="legend"><b>${escapeHtml(fields.join(', '))}</b>${entries.join('')}</div>`
  return `<figure>${headingHtml(heading)}${svg}${key}<figcaption>${caption}</figcaption></figure>`
}

function tableHtml(head: readonly string[], rows: readonly (readonly string[])[]): string {
  // On a phone, each row wraps, and each cell shows the name of its column.
  const cellHtml = (cell: string, column: number): string =>
    `<td data-label="${escapeHtml(head[column] ?? '')}">${escapeHtml(cell)}</td>`
  const headRow = `<tr>${head.map(name => `<th>${escapeHtml(name)}</th>`).join('')}</tr>`
  const bodyRows = rows.map(row => `<tr>${row.map(cellHtml).join('')}</tr>`)
  return `<div class="table"><table>${headRow}${bodyRows.join('')}</table></div>`
}

const runHtml = (label: string, run: RunReference | undefined): string =>
  run === undefined
    ? ''
    : `<li>${escapeHtml(label)}: <code>${escapeHtml(run.command ?? `seed ${run.seed}`)}</code></li>`

function checksHtml(report: StudyReport): string {
  const items = report.variants.flatMap(variant =>
    variant.failures.map(failure => {
      const count = `${isVerdict(failure.name) ? 'failed in' : 'in'} ${failure.seeds.length} of ${variant.seeds.length} runs`
      return runHtml([...assignedTextsOf(variant), `${failure.name} ${count}`].join(', '), failure)
    })
  )
  if (items.length === 0) return hasPassed(report.variants) ? '<p>No check failed in any run.</p>' : ''
  return `<h2>Failures</h2>${failureRatesHtml(report)}<ul>${items.join('')}</ul>`
}
