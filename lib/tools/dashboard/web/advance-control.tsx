// The control that advances the cluster's clock, and shows how far that has got.

import { useEffect, useState } from 'preact/hooks'
import { formatDurationUs } from '../../../observability/history/story/index.js'
import type { DashboardState } from './dashboard-state.js'
import { LiveSource } from './live-source.js'

/** With Kubernetes' defaults, these outlast a leader's Lease, a node's grace period, and a pod's toleration. */
const simulatedDurationsMs = [20_000, 60_000, 360_000]
/** A simulation computes all of the time that passes, and its links end after an hour. */
const liveDurationsMs = [...simulatedDurationsMs, 3_600_000]
const durationMsDefault = 60_000

export function AdvanceControl({ dashboard }: { readonly dashboard: DashboardState }) {
  const [byMs, setDuration] = useState(durationMsDefault)
  const { source } = dashboard
  useEffect(() => {
    if (source instanceof LiveSource) void source.findAdvance(advanceMs => dashboard.advanceClock(advanceMs))
  }, [dashboard])
  if (source.advanceClock === undefined || source.isSystem === true || dashboard.hasEnded.value) return null
  const running = dashboard.runningAdvance.value
  const durationsMs = source.kind === 'live' ? liveDurationsMs : simulatedDurationsMs
  // One button starts and stops an advance, so that it keeps the focus.
  return (
    <div class="advance">
      <button
        type="button"
        title={running === undefined ? 'Let this much time pass in the cluster' : 'Stop at the time reached so far'}
        aria-disabled={running?.isStopping === true}
        onClick={() => (running === undefined ? dashboard.advanceClock(byMs) : dashboard.stopAdvance())}
      >
        {running === undefined ? 'Advance' : 'Stop'}
      </button>
      {running === undefined ? (
        <select
          aria-label="Time to advance by"
          value={String(byMs)}
          onChange={event => setDuration(Number(event.currentTarget.value))}
        >
          {durationsMs.map(ms => (
            <option key={ms} value={String(ms)}>
              {formatDurationUs(ms * 1000)}
            </option>
          ))}
        </select>
      ) : (
        <progress aria-label="Progress of the advance" max={running.byMs} value={running.doneMs} />
      )}
    </div>
  )
}
