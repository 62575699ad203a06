// Computes, zooms and pans the time range that the message diagram shows.

import type { TimeSpan } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'

export const spanUsMin = 1_000
export const spanUsMax = 60_000_000
const margin = 0.05

const clampSpan = (us: number): number => Math.max(spanUsMin, Math.min(spanUsMax, us))

/**
 * Returns the visible range, which ends at the displayed time. It starts before the recording only if it would
 * otherwise be shorter than `spanUsMin`.
 */
export function visibleSpan(dashboard: DashboardState): TimeSpan {
  const toUs = dashboard.displayedUs.value
  return {
    fromUs: Math.max(Math.min(dashboard.history.sinceUs, toUs - spanUsMin), toUs - dashboard.spanUs.value),
    toUs
  }
}

/** Zooms around `anchorUs`. While the dashboard follows the present, it zooms around the displayed time instead. */
export function zoom(dashboard: DashboardState, factor: number, anchorUs = dashboard.displayedUs.value): void {
  const before = dashboard.spanUs.value
  const span = clampSpan(before * factor)
  dashboard.spanUs.value = span
  if (dashboard.playheadUs.value === undefined && !dashboard.hasEnded.value) return
  const toUs = anchorUs + (dashboard.displayedUs.value - anchorUs) * (span / before)
  if (toUs !== dashboard.displayedUs.value) dashboard.seekTo(toUs)
}

/** Moves the displayed time forward, or backward if `us` is negative. */
export function panBy(dashboard: DashboardState, us: number): void {
  dashboard.seekTo(Math.max(dashboard.history.sinceUs, dashboard.displayedUs.value + us))
}

/** Zooms to the given range, or to as much of it as the maximum span allows. */
export function zoomToFit(dashboard: DashboardState, fromUs: number, toUs: number): void {
  const span = clampSpan((toUs - fromUs) * (1 + 2 * margin))
  dashboard.spanUs.value = span
  dashboard.seekTo(Math.min(toUs, fromUs + span) + span * margin)
}
