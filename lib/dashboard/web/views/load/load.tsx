// The Load view: charts on a shared time axis, with marks for actions. A click jumps to that time.

import { type Signal, useSignal } from '@preact/signals'
import { amount, type Chart, loadOf, type Mark } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import type { View } from '../view.js'

const second = 1_000_000
const spans = [
  { title: '10 s', us: 10 * second },
  { title: '1 min', us: 60 * second },
  { title: '10 min', us: 600 * second },
  { title: 'All', us: Number.POSITIVE_INFINITY }
]

function LoadView({ play }: { readonly play: Play }) {
  const spanUs = useSignal(60 * second)
  const pointed = useSignal<number | undefined>(undefined)
  const known = useCalm(
    () => [play.momentUs.value, play.changes.value, spanUs.value],
    () => {
      const { sinceUs } = play.chronicle
      const toUs = Math.max(play.momentUs.value, sinceUs + 1)
      return loadOf(play.chronicle, Math.max(sinceUs, toUs - spanUs.value), toUs)
    }
  )
  const { fromUs, toUs, charts, marks } = known.value
  const hasThreads = charts.some(({ unit }) => unit === 'share')
  return (
    <div class="load">
      <div class="load-tools">
        <fieldset class="choice" aria-label="Time range">
          {spans.map(({ title, us }) => (
            <button key={title} type="button" aria-pressed={us === spanUs.value} onClick={() => (spanUs.value = us)}>
              {title}
            </button>
          ))}
        </fieldset>
        <span class="soft number">
          {moment(fromUs, toUs - fromUs)} to {moment(toUs, toUs - fromUs)}
        </span>
      </div>
      {charts.map(chart => (
        <Graph key={chart.title} play={play} chart={chart} fromUs={fromUs} toUs={toUs} marks={marks} pointed={pointed} />
      ))}
      {!hasThreads && (
        <p class="soft">
          Only a running cluster reports threads, mailboxes and memory. In a simulation, computation takes no time, so these charts show
          only network and disk latency.
        </p>
      )}
    </div>
  )
}

interface GraphProps {
  readonly play: Play
  readonly chart: Chart
  readonly fromUs: number
  readonly toUs: number
  readonly marks: readonly Mark[]
  /** The pointer's position as a fraction of the time range. All charts share it. */
  readonly pointed: Signal<number | undefined>
}

const width = 1000
const height = 100

function Graph({ play, chart, fromUs, toUs, marks, pointed }: GraphProps) {
  const { title, unit, lines, summary } = chart
  const scale = scaleOf(chart)
  const shareOf = (event: MouseEvent): number => {
    const { left, width: pixels } = (event.currentTarget as Element).getBoundingClientRect()
    return Math.min(1, Math.max(0, (event.clientX - left) / pixels))
  }
  const at = pointed.value
  return (
    <figure>
      <figcaption>
        <b>{title}</b> <span class="soft number">{at === undefined ? summary : saidAt(at, chart, fromUs, toUs, marks)}</span>
      </figcaption>
      <div class="plot">
        <span class="most soft number">{amount(scale.most, unit)}</span>
        {scale.least > 0 && <span class="least soft number">{amount(scale.least, unit)}</span>}
        {/* biome-ignore lint/a11y/useKeyWithClickEvents: the slider below the page goes to every moment by keys. */}
        <svg
          viewBox={`0 0 ${width} ${height}`}
          preserveAspectRatio="none"
          role="img"
          aria-label={`${title}: ${summary}`}
          onPointerMove={event => {
            pointed.value = shareOf(event)
          }}
          onPointerLeave={() => {
            pointed.value = undefined
          }}
          onClick={event => play.lookAt(fromUs + shareOf(event) * (toUs - fromUs))}
        >
          {marks.map((mark, index) => (
            <path
              key={`${mark.atUs} ${index}`}
              class={mark.isHarm ? 'mark harm' : 'mark'}
              d={`M${(((mark.atUs - fromUs) / (toUs - fromUs)) * width).toFixed(1)} 0V${height}`}
            />
          ))}
          {unit === 'time' ? (
            <path class="spans" d={spansOf(lines, scale.yOf)} />
          ) : (
            lines.map(({ name, values }, index) => <path key={name} class={`line line-${index}`} d={pathOf(values, scale.yOf)} />)
          )}
          {unit === 'time' && <path class="halves" d={pathOf(lines[1]?.values ?? [], scale.yOf)} />}
          {at !== undefined && <path class="pointer" d={`M${at * width} 0V${height}`} />}
        </svg>
      </div>
    </figure>
  )
}

/** Formats the value of each line at the given position, together with any action near that time. */
function saidAt(at: number, { lines, unit }: Chart, fromUs: number, toUs: number, marks: readonly Mark[]): string {
  const atUs = fromUs + at * (toUs - fromUs)
  const values = lines.flatMap(({ name, values }) => {
    const value = values[Math.min(values.length - 1, Math.floor(at * values.length))]
    return value === undefined ? [] : [`${name} ${amount(value, unit)}`]
  })
  const near = marks.find(mark => Math.abs(mark.atUs - atUs) < (toUs - fromUs) / 150)
  return [moment(atUs, toUs - fromUs), ...values, ...(near === undefined ? [] : [near.text])].join(' · ')
}

interface Scale {
  readonly least: number
  readonly most: number
  readonly yOf: (value: number) => number
}

/** Returns the chart's vertical scale. Durations use a logarithmic scale, because they differ by orders of magnitude. */
function scaleOf({ lines, unit }: Chart): Scale {
  const values = lines.flatMap(line => line.values.filter(value => value !== undefined))
  const most = Math.max(unit === 'share' ? 1 : 0, ...values) || 1
  const low = height - 1
  if (unit !== 'time') return { least: 0, most, yOf: value => low - (value / most) * (height - 4) }
  const last = Math.log10(Math.max(10, most))
  const first = Math.min(last - 1, Math.log10(Math.max(1, Math.min(...values))))
  const yOf = (value: number): number => low - ((Math.log10(Math.max(1, value)) - first) / (last - first)) * (height - 4)
  return { least: 10 ** first, most: 10 ** last, yOf } // The scale covers at least one order of magnitude.
}

/** Returns an SVG path of vertical bars from the median to the 99th percentile. */
function spansOf([most, half]: Chart['lines'], yOf: Scale['yOf']): string {
  const step = width / (half?.values.length ?? 1)
  return (half?.values ?? [])
    .map((value, index) => {
      const high = most?.values[index]
      return value === undefined || high === undefined
        ? ''
        : `M${((index + 0.5) * step).toFixed(1)} ${yOf(value).toFixed(1)}V${(yOf(high) - 1).toFixed(1)}`
    })
    .join('')
}

/** Returns the SVG path of a line, with gaps where there is no data. */
function pathOf(values: readonly (number | undefined)[], yOf: Scale['yOf']): string {
  const step = width / values.length
  let path = ''
  let isDrawing = false
  values.forEach((value, index) => {
    if (value !== undefined) path += `${isDrawing ? 'V' : `M${(index * step).toFixed(1)} `}${yOf(value).toFixed(1)}h${step.toFixed(1)}`
    isDrawing = value !== undefined
  })
  return path
}

export const load: View = { name: 'load', title: 'Load', Component: LoadView }
