// Shows the first violation in a user's system, with a link to the time when it happened.

import { verdictAt } from '../../../observability/history/story/index.js'
import type { VerdictRecord } from '../../../runtime/trace/index.js'
import type { DashboardState } from './dashboard-state.js'
import { formatDisplayTime } from './format-time.js'
import { useThrottled } from './throttled-signal.js'

/** The banner is empty while the sequence diagram is visible, because the diagram itself ends with the violation. */
export function VerdictBanner({ dashboard }: { readonly dashboard: DashboardState }) {
  const verdict = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => verdictAt(dashboard.history, dashboard.displayedUs.value)
  ).value
  const isInDiagram = dashboard.spacing.value === 'order' && dashboard.view.value !== 'stage'
  return (
    <div class="banner" role="alert">
      {verdict !== undefined && !isInDiagram && <Violation dashboard={dashboard} verdict={verdict} />}
    </div>
  )
}

export function Violation({
  dashboard,
  verdict
}: {
  readonly dashboard: DashboardState
  readonly verdict: VerdictRecord
}) {
  return (
    <div class="verdict">
      <p>
        <button type="button" class="link" title="Go to this time" onClick={() => dashboard.seekTo(verdict.atUs)}>
          {formatDisplayTime(verdict.atUs)}
        </button>{' '}
        <b>Violation: {verdict.guarantee}</b>
      </p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also by keys */}
      {verdict.excerpt !== '' && <pre tabIndex={0}>{verdict.excerpt}</pre>}
    </div>
  )
}
