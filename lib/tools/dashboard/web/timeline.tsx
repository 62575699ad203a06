// The timeline: the whole recording, with marks for important events and a handle for the displayed time. A forked
// run has two timelines on one axis.

import { Fragment } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import { abbreviateLongWords, formatDurationUs } from '../../../observability/history/story/index.js'
import { slotWidthsOf, snapToMark, TimelineAxis, type TimeWindow, windowContaining } from '../views/index.js'
import { AdvanceControl } from './advance-control.js'
import type { DashboardState } from './dashboard-state.js'
import { formatDisplayTime, formatElapsed } from './format-time.js'
import { LazyForkedTimelines } from './lazy-forked-timelines.js'
import { LazyProbeCalls } from './lazy-probe-calls.js'
import { Marks } from './timeline-marks.js'

const minuteUs = 60_000_000
const lengths: readonly (readonly [us: number, label: string])[] = [
  [Number.POSITIVE_INFINITY, 'all'],
  [10 * minuteUs, '10 min'],
  [minuteUs, '1 min'],
  [minuteUs / 6, '10 s'],
  [minuteUs / 60, '1 s']
]

const snapPixels = 4
const tooltipLinesMax = 6

export function Timeline({ dashboard }: { readonly dashboard: DashboardState }) {
  const [lengthUs, setLength] = useState(Number.POSITIVE_INFINITY)
  const previousRange = useRef<TimeWindow | undefined>(undefined)
  // Subscribe to changes, because the recording can grow while the displayed time stays the same.
  dashboard.historyVersion.value
  const us = dashboard.displayedUs.value
  const otherHistory = dashboard.forks.otherHistory.value
  const recorded = {
    fromUs: dashboard.history.sinceUs,
    toUs: Math.max(dashboard.history.untilUs, otherHistory?.untilUs ?? 0, dashboard.history.sinceUs + 1)
  }
  const visibleRange = windowContaining(lengthUs, us, recorded, previousRange.current)
  previousRange.current = visibleRange
  const { advances } = dashboard
  const axis = useMemo(
    () => new TimelineAxis(visibleRange, advances),
    [visibleRange.fromUs, visibleRange.toUs, advances.length, advances.at(-1)?.untilUs]
  )
  const widthUs = visibleRange.toUs - visibleRange.fromUs
  /** Returns how much trace time the few pixels around a place cover, which depends on the folds. */
  const snapUsAt = (placeUs: number, { clientWidth }: Element): number => {
    const marginUs = (snapPixels / clientWidth) * widthUs
    return (axis.usAt(placeUs + marginUs) - axis.usAt(placeUs - marginUs)) / 2
  }
  const percentAt = (at: number): string => percent(axis.fractionAt(at))
  const step = (event: KeyboardEvent): void => {
    const direction = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 }[event.key]
    if (direction === undefined || event.shiftKey) return
    event.preventDefault()
    dashboard.step(direction as 1 | -1)
  }
  const strip = (
    <div class="strip">
      <Folds axis={axis} />
      <Marks dashboard={dashboard} history={dashboard.history} visibleRange={visibleRange} axis={axis} />
      <input
        type="range"
        aria-label="Displayed time"
        aria-valuetext={formatDisplayTime(us)}
        min={visibleRange.fromUs}
        max={visibleRange.toUs}
        value={axis.placeOf(us)}
        onKeyDown={step}
        onMouseMove={({ offsetX, currentTarget }) => {
          const placeUs = visibleRange.fromUs + (offsetX / currentTarget.clientWidth) * widthUs
          currentTarget.title = tooltipAt(dashboard, axis.usAt(placeUs), snapUsAt(placeUs, currentTarget))
        }}
        onInput={({ currentTarget }) => {
          const placeUs = Number(currentTarget.value)
          dashboard.seekTo(snapToMark(dashboard.sentences(), axis.usAt(placeUs), snapUsAt(placeUs, currentTarget)))
        }}
      />
    </div>
  )
  return (
    <section
      class="time-line"
      aria-label="Time"
      style={{ '--from': percentAt(us - dashboard.spanUs.value), '--at': percentAt(us) }}
    >
      <button type="button" title="Previous event (←)" aria-label="Previous event" onClick={() => dashboard.step(-1)}>
        ‹
      </button>
      {otherHistory === undefined ? (
        strip
      ) : (
        <LazyForkedTimelines dashboard={dashboard} otherHistory={otherHistory} visibleRange={visibleRange} axis={axis}>
          {strip}
        </LazyForkedTimelines>
      )}
      <button type="button" title="Next event (→)" aria-label="Next event" onClick={() => dashboard.step(1)}>
        ›
      </button>
      <PlaybackStatus dashboard={dashboard} />
      <RangeSelector lengthUs={lengthUs} recordedUs={recorded.toUs - recorded.fromUs} choose={setLength} />
      <AdvanceControl dashboard={dashboard} />
      {dashboard.history.calls.length > 0 && (
        <LazyProbeCalls dashboard={dashboard} visibleRange={visibleRange} axis={axis} />
      )}
    </section>
  )
}

interface RangeSelectorProps {
  readonly lengthUs: number
  readonly recordedUs: number
  readonly choose: (lengthUs: number) => void
}

/** Selects how much time the timeline covers. It is hidden while the recording is too short to offer a choice. */
function RangeSelector({ lengthUs, recordedUs, choose }: RangeSelectorProps) {
  const shorter = lengths.filter(([length]) => length === Number.POSITIVE_INFINITY || length < recordedUs)
  if (shorter.length < 2) return null
  return (
    <select
      aria-label="Timeline range"
      value={String(lengthUs)}
      onChange={event => choose(Number(event.currentTarget.value))}
    >
      {shorter.map(([length, label]) => (
        <option key={label} value={String(length)}>
          {label}
        </option>
      ))}
    </select>
  )
}

/** Returns the tooltip that lists the events near the pointer. */
function tooltipAt(dashboard: DashboardState, us: number, withinUs: number): string {
  const near = dashboard.sentences().filter(({ atUs, tone }) => Math.abs(atUs - us) <= withinUs && tone !== 'soft')
  return near
    .slice(0, tooltipLinesMax)
    .map(({ atUs, text }) => `${formatDisplayTime(atUs)}  ${abbreviateLongWords(text)}`)
    .join('\n')
}

function PlaybackStatus({ dashboard }: { readonly dashboard: DashboardState }) {
  const heldUs = dashboard.playheadUs.value
  const { kind, timeControl } = dashboard.source
  if (heldUs === undefined && kind === 'live' && !dashboard.hasEnded.value)
    return <LagStatus lagMs={dashboard.lagMs.value} />
  if (heldUs === undefined || heldUs >= (dashboard.furthestDisplayedUs.value ?? Number.POSITIVE_INFINITY))
    return (
      <p class="where soft">
        {dashboard.hasEnded.value ? `ended after ${formatElapsed(0, dashboard.displayedUs.value)}` : 'now'}
      </p>
    )
  return (
    <p class="where">
      <button type="button" class="back" title="End" onClick={() => dashboard.follow()}>
        {dashboard.hasEnded.value ? 'Go to the end' : 'Back to now'}
      </button>
      <span class="soft">
        {formatElapsed(heldUs, dashboard.furthestDisplayedUs.value ?? dashboard.history.untilUs)} earlier
        {timeControl !== undefined && <span class="hint">. {describeFork(dashboard)}</span>}
      </span>
    </p>
  )
}

const describeFork = ({ forks }: DashboardState): string =>
  forks.otherHistory.value === undefined ? 'Acting here forks the run.' : 'Acting here replaces the fork.'

function LagStatus({ lagMs }: { readonly lagMs: number | undefined }) {
  if (lagMs === undefined || lagMs === 0) return <p class="where soft">{lagMs === 0 ? 'live' : 'loading'}</p>
  return (
    <p class="where lagging" title="The cluster may have changed since this state was recorded">
      {formatDurationUs(lagMs * 1000)} behind
    </p>
  )
}

function Folds({ axis: { bands } }: { readonly axis: TimelineAxis }) {
  const slotWidths = slotWidthsOf(bands.map(({ left, width }) => left + width / 2))
  return (
    <>
      {bands.map(({ left, width, advance }, index) => (
        <Fragment key={advance.sinceUs}>
          <span class="clock-fold" style={{ left: percent(left), width: percent(width) }} />
          <span class="fold-label" style={{ left: percent(left + width / 2), width: percent(slotWidths[index] ?? 0) }}>
            <span>+{formatDurationUs(advance.byUs)}</span>
          </span>
        </Fragment>
      ))}
    </>
  )
}

const percent = (fraction: number): string => `${fraction * 100}%`
