// Marks a cluster that has stopped or does not respond, for as long as that lasts.

import type { DashboardState } from './dashboard-state.js'
import { formatDisplayTime } from './format-time.js'
import { LiveSource } from './live-source.js'

export const isClusterStopped = ({ source }: DashboardState): boolean =>
  source instanceof LiveSource && source.isInterrupted.value

/** Whether the page shows the present, and has only old statuses for it. The statuses of a past moment remain true. */
export const isStatusUnknown = (dashboard: DashboardState): boolean =>
  isClusterStopped(dashboard) && dashboard.playheadUs.value === undefined

export function StoppedBanner({ dashboard }: { readonly dashboard: DashboardState }) {
  const next = dashboard.hasEnded.value ? 'This page cannot reconnect.' : 'This page reconnects when it runs again.'
  return (
    <div class="banner" role="alert">
      <p>
        <b>The cluster has stopped, or does not respond.</b> It was last seen at{' '}
        {formatDisplayTime(dashboard.history.untilUs)}. {next}
      </p>
    </div>
  )
}
