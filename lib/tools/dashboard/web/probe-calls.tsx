// The calls of an experiment's probes: a row for each probe along the timeline, and the failed calls at the displayed
// time.

import { useMemo } from 'preact/hooks'
import type { CallsRecord } from '../../../runtime/trace/index.js'
import {
  callPaths,
  describeFailure,
  failuresAt,
  nextFailureUs,
  type ProbeRow,
  probeRowsOf,
  snapToFailure,
  type TimelineAxis,
  type TimeWindow
} from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'

export interface ProbeCallsProps {
  readonly dashboard: DashboardState
  readonly visibleRange: TimeWindow
  readonly axis: TimelineAxis
}

const listedMax = 50

export function ProbeCalls({ dashboard, visibleRange, axis }: ProbeCallsProps) {
  const { calls } = dashboard.history
  const rows = useMemo(() => probeRowsOf(calls), [calls.length, calls.at(-1)])
  return (
    <>
      <div class="probe-rows" aria-hidden="true">
        {rows.map((row, index) => (
          <Row key={row.label} dashboard={dashboard} visibleRange={visibleRange} axis={axis} row={row} index={index} />
        ))}
      </div>
      <FailedCalls dashboard={dashboard} />
    </>
  )
}

function Row({
  dashboard,
  visibleRange,
  axis,
  row,
  index
}: ProbeCallsProps & { readonly row: ProbeRow; readonly index: number }) {
  const { fromUs, toUs } = visibleRange
  const paths = useMemo(() => callPaths(row.calls, visibleRange, us => axis.placeOf(us)), [row, axis])
  const seek = ({ clientX, currentTarget }: MouseEvent): void => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect()
    const us = axis.usAt(fromUs + ((clientX - left) / width) * (toUs - fromUs))
    dashboard.seekTo(snapToFailure(row.calls, us, visibleRange))
  }
  const style = { '--row': index + 1 }
  return (
    <>
      <button type="button" tabIndex={-1} style={style} title={row.label} onClick={seek}>
        <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
          {Object.entries(paths).map(([outcome, path]) => (
            <path key={outcome} class={outcome} d={path} />
          ))}
        </svg>
      </button>
      <span style={style}>{row.label}</span>
    </>
  )
}

function FailedCalls({ dashboard }: { readonly dashboard: DashboardState }) {
  const { calls } = dashboard.history
  const us = dashboard.displayedUs.value
  const failures = failuresAt(calls, us)
  const nextUs = nextFailureUs(calls, us)
  if (nextUs === undefined) return null
  return (
    <section class="failed-calls" aria-label="Failed calls">
      <ul class="plain">
        {failures.length === 0 && <li class="soft">No call fails at this moment.</li>}
        {failures.slice(0, listedMax).map(record => (
          <Failure key={JSON.stringify(record)} dashboard={dashboard} record={record} />
        ))}
        {failures.length > listedMax && <li class="soft">and {failures.length - listedMax} more</li>}
      </ul>
      <div>
        {' '}
        <button type="button" onClick={() => dashboard.seekTo(nextUs)}>
          Next failure
        </button>
        {failures.length > 1 && <span class="soft">{failures.length} in this list</span>}
      </div>
    </section>
  )
}

function Failure({ dashboard, record }: { readonly dashboard: DashboardState; readonly record: CallsRecord }) {
  const { before, after } = describeFailure(record)
  const openPod = (): void => {
    const key = `pods/${record.pod}`
    // Calls can still go to a pod that has been deleted. It is then shown in its last state.
    const lastVersion = dashboard.history.objectVersions(key).findLast(({ object }) => object !== null)
    if (lastVersion !== undefined && dashboard.history.objectAt(key, dashboard.displayedUs.value) === null)
      dashboard.seekTo(lastVersion.atUs)
    dashboard.selection.value = { what: 'object', name: key }
    dashboard.showView('objects')
  }
  return (
    <li>
      <b class="bad">{record.probe}</b> {before}
      {record.pod !== '' && (
        <button type="button" class="link" onClick={openPod}>
          {record.pod}
        </button>
      )}
      {after}
    </li>
  )
}
