// Says that the page's URL no longer describes the run, for as long as that lasts.

import type { DashboardState } from './dashboard-state.js'

export function LinkBanner({ dashboard }: { readonly dashboard: DashboardState }) {
  const obstacle = dashboard.url?.obstacle.value
  if (obstacle === undefined) return null
  return (
    <p class="link-banner" role="status">
      <b>The URL does not have this run.</b> {obstacle}
      {dashboard.source.controlPlane !== undefined && ' To keep or share the run, save it as an experiment.'}
    </p>
  )
}
