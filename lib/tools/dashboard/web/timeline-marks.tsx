// Draws the marks of one run's important events along the timeline.

import { useMemo } from 'preact/hooks'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { storyOf } from '../../../observability/history/story/index.js'
import { markPaths, type TimelineAxis, type TimeWindow } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { useThrottled } from './throttled-signal.js'

interface MarksProps {
  readonly dashboard: DashboardState
  /** It must be the same object for as long as the component is mounted. */
  readonly history: ClusterHistory
  readonly visibleRange: TimeWindow
  readonly axis: TimelineAxis
}

export function Marks({ dashboard, history, visibleRange, axis }: MarksProps) {
  const sentences = useThrottled(
    () => dashboard.historyVersion.value,
    () => storyOf(history)
  ).value
  const marks = useMemo(() => markPaths(sentences, visibleRange, us => axis.placeOf(us)), [sentences, axis])
  return (
    <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
      {Object.entries(marks).map(([name, path]) => (
        <path key={name} class={name} d={path} />
      ))}
    </svg>
  )
}
