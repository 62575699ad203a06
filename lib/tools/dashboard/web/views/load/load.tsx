// The Load view: charts on a shared time axis, with marks for actions. A click jumps to that time.

import { type Signal, useSignal } from '@preact/signals'
import { buildLoadCharts, type Chart, type ChartMarker, formatChartValue } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime } from '../../format-time.js'
import { useThrottled } from '../../throttled-signal.js'
import type { View } from '../view.js'

const second = 1_000_000
const spans = [
  { title: '10 s', us: 10 * second },
  { title: '1 min', us: 60 * second },
  { title: '10 min', us: 600 * second },
  { title: 'All', us: Number.POSITIVE_INFINITY }
]

function LoadView({ dashboard }: { readonly dashboard: DashboardState }) {
  const spanUs = useSignal(60 * second)
  const hoverPosition = useSignal<number | undefined>(undefined)
  const loadData = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value, spanUs.value],
    () => {
      const { sinceUs } = dashboard.history
      const toUs = Math.max(dashboard.displayedUs.value, sinceUs + 1)
      return buildLoadCharts(dashboard.history, Math.max(sinceUs, toUs - spanUs.value), toUs)
    }
  )
  const { fromUs, toUs, charts, marks } = loadData.value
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
          {formatDisplayTime(fromUs, toUs - fromUs)} to {formatDisplayTime(toUs, toUs - fromUs)}
        </span>
      </div>
      {charts.map(chart => (
        <Graph
          key={chart.title}
          dashboard={dashboard}
          chart={chart}
          fromUs={fromUs}
          toUs={toUs}
          marks={marks}
          hoverPosition={hoverPosition}
        />
      ))}
      {charts.some(({ gaps }) => gaps !== undefined) && (
        <p class="soft">
          A shaded period lacks some messages or their contents, so it has no percentiles. Its dotted line is the
          average rate, or the slowest response that was recorded.
        </p>
      )}
      {!hasThreads && (
        <p class="soft">
          Only a running cluster reports threads, mailboxes and memory. In a simulation, these charts show the time in
          the network, on disks and on the simulated cores.
        </p>
      )}
    </div>
  )
}

interface GraphProps {
  readonly dashboard: DashboardState
  readonly chart: Chart
  readonly fromUs: number
  readonly toUs: number
  readonly marks: readonly ChartMarker[]
  /** The pointer's position as a fraction of the time range. All charts share it. */
  readonly hoverPosition: Signal<number | undefined>
}

const width = 1000
const height = 100

function Graph({ dashboard, chart, fromUs, toUs, marks, hoverPosition }: GraphProps) {
  const { title, unit, lines, gaps, summary } = chart
  const scale = scaleOf(chart)
  const pointerFraction = (event: MouseEvent): number => {
    const { left, width: pixels } = (event.currentTarget as Element).getBoundingClientRect()
    return Math.min(1, Math.max(0, (event.clientX - left) / pixels))
  }
  const at = hoverPosition.value
  return (
    <figure>
      <figcaption title={summary}>
        <b>{title}</b>{' '}
        <span class="soft number">{at === undefined ? summary : describeValuesAt(at, chart, fromUs, toUs, marks)}</span>
      </figcaption>
      <div class="plot">
        <span class="most soft number">{formatChartValue(scale.max, unit)}</span>
        {scale.min > 0 && <span class="least soft number">{formatChartValue(scale.min, unit)}</span>}
        {/* biome-ignore lint/a11y/useKeyWithClickEvents: the slider below the page goes to every moment by keys. */}
        <svg
          viewBox={`0 0 ${width} ${height}`}
          preserveAspectRatio="none"
          role="img"
          aria-label={`${title}: ${summary}`}
          onPointerMove={event => {
            hoverPosition.value = pointerFraction(event)
          }}
          onPointerLeave={() => {
            hoverPosition.value = undefined
          }}
          onClick={event => dashboard.seekTo(fromUs + pointerFraction(event) * (toUs - fromUs))}
        >
          {gaps !== undefined && <path class="gaps" d={gapsPath(gaps.isGap)} />}
          {marks.map((mark, index) => (
            <path
              key={`${mark.atUs} ${index}`}
              class={mark.isHarm ? 'mark harm' : 'mark'}
              d={`M${(((mark.atUs - fromUs) / (toUs - fromUs)) * width).toFixed(1)} 0V${height}`}
            />
          ))}
          {unit === 'time' ? (
            <path class="spans" d={latencyBarsPath(lines, scale.yOf)} />
          ) : (
            lines.map(({ name, values }, index) => (
              <path key={name} class={`line line-${index}`} d={pathOf(values, scale.yOf)} />
            ))
          )}
          {unit === 'time' && <path class="halves" d={pathOf(lines[1]?.values ?? [], scale.yOf)} />}
          {gaps !== undefined && <path class="in-gaps" d={pathOf(gaps.line.values, scale.yOf)} />}
          {at !== undefined && <path class="pointer" d={`M${at * width} 0V${height}`} />}
        </svg>
      </div>
    </figure>
  )
}

/** Formats the value of each line at the given position, together with any action near that time. */
function describeValuesAt(
  at: number,
  chart: Chart,
  fromUs: number,
  toUs: number,
  marks: readonly ChartMarker[]
): string {
  const atUs = fromUs + at * (toUs - fromUs)
  const valueAt = <T,>(values: readonly T[]): T | undefined =>
    values[Math.min(values.length - 1, Math.floor(at * values.length))]
  const values = allLinesOf(chart).flatMap(({ name, values }) => {
    const value = valueAt(values)
    return value === undefined ? [] : [`${name} ${formatChartValue(value, chart.unit)}`]
  })
  if (valueAt(chart.gaps?.isGap ?? [])) values.unshift('not fully recorded')
  const nearbyMark = marks.find(mark => Math.abs(mark.atUs - atUs) < (toUs - fromUs) / 150)
  return [
    formatDisplayTime(atUs, toUs - fromUs),
    ...values,
    ...(nearbyMark === undefined ? [] : [nearbyMark.text])
  ].join(' · ')
}

const allLinesOf = ({ lines, gaps }: Chart): Chart['lines'] => (gaps === undefined ? lines : [...lines, gaps.line])

interface Scale {
  readonly min: number
  readonly max: number
  readonly yOf: (value: number) => number
}

/**
 * Returns the chart's vertical scale. Durations use a logarithmic scale, because they differ by orders of magnitude.
 */
function scaleOf(chart: Chart): Scale {
  const { unit } = chart
  const values = allLinesOf(chart).flatMap(line => line.values.filter(value => value !== undefined))
  const max = Math.max(unit === 'share' ? 1 : 0, ...values) || 1
  const low = height - 1
  if (unit !== 'time') return { min: 0, max, yOf: value => low - (value / max) * (height - 4) }
  const last = Math.log10(Math.max(10, max))
  const first = Math.min(last - 1, Math.log10(Math.max(1, Math.min(...values))))
  const yOf = (value: number): number =>
    low - ((Math.log10(Math.max(1, value)) - first) / (last - first)) * (height - 4)
  return { min: 10 ** first, max: 10 ** last, yOf } // The scale covers at least one order of magnitude.
}

/** Returns an SVG path of vertical bars from the median to the 99th percentile. */
function latencyBarsPath([p99, median]: Chart['lines'], yOf: Scale['yOf']): string {
  const step = width / (median?.values.length ?? 1)
  return (median?.values ?? [])
    .map((value, index) => {
      const high = p99?.values[index]
      return value === undefined || high === undefined
        ? ''
        : `M${((index + 0.5) * step).toFixed(1)} ${yOf(value).toFixed(1)}V${(yOf(high) - 1).toFixed(1)}`
    })
    .join('')
}

/** Returns the SVG path that fills the buckets of the gaps. */
function gapsPath(isGap: readonly boolean[]): string {
  const step = width / isGap.length
  return isGap.map((isFilled, index) => (isFilled ? `M${index * step} 0h${step}V${height}h${-step}z` : '')).join('')
}

/** Returns the SVG path of a line, with gaps where there is no data. */
function pathOf(values: readonly (number | undefined)[], yOf: Scale['yOf']): string {
  const step = width / values.length
  let path = ''
  let isDrawing = false
  values.forEach((value, index) => {
    if (value !== undefined)
      path += `${isDrawing ? 'V' : `M${(index * step).toFixed(1)} `}${yOf(value).toFixed(1)}h${step.toFixed(1)}`
    isDrawing = value !== undefined
  })
  return path
}

export const load: View = { name: 'load', title: 'Load', Component: LoadView }
