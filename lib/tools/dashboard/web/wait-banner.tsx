// The line above the playground's cluster that says what it waits for after the loss of a node, and offers to advance.

import { formatDurationUs } from '../../../observability/history/story/index.js'
import { nodeWaitAt } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { useThrottled } from './throttled-signal.js'

/** A longer toleration takes several advances, because a simulation computes all of the time that passes. */
const advanceUsMax = 360_000_000

export function WaitBanner({ dashboard }: { readonly dashboard: DashboardState }) {
  const wait = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => nodeWaitAt(dashboard.history, dashboard.displayedUs.value)
  ).value
  if (wait === undefined) return null
  const byUs = Math.min(wait.advanceUs, advanceUsMax)
  return (
    <section class="wait-banner" aria-label="Wait">
      <p role="status">{wait.text}</p>
      <button
        type="button"
        aria-disabled={dashboard.runningAdvance.value !== undefined}
        onClick={() => dashboard.advanceClock(byUs / 1000)}
      >
        Advance {formatDurationUs(byUs)}
      </button>
    </section>
  )
}
