// The help panel: a legend of colours and symbols, and the keyboard shortcuts.

import type { DashboardState } from './dashboard-state.js'
import { shortcutsFor } from './keyboard.js'

const clusterLegend: readonly (readonly [className: string, sign: string, meaning: string])[] = [
  ['part store leads', 'store', 'is the leader'],
  ['part believes', 'store', 'is a stale leader: it was replaced, and is paused or can no longer commit'],
  ['part down', 'store', 'is down'],
  ['part paused', 'store ‖', 'is paused'],
  ['pod ready', '', 'ready pod'],
  ['pod starting', '', 'starting pod'],
  ['pod not-ready', '', 'running pod that is not ready'],
  ['pod terminating', '', 'terminating pod'],
  ['pod failed', '', 'failing pod']
]

const systemLegend: typeof clusterLegend = [
  ['part down', 'actor', 'is down'],
  ['part paused', 'actor ‖', 'is paused']
]

/** The help opens in the side panel, so that the elements it explains stay visible. */
export function Help({ dashboard }: { readonly dashboard: DashboardState }) {
  const isSystem = dashboard.source.isSystem === true
  return (
    <section class="panel help" aria-label="Legend and shortcuts">
      <header>
        <h2>Legend</h2>
        <button
          type="button"
          class="quiet"
          aria-label="Close"
          title="Close (Esc)"
          onClick={() => (dashboard.isHelpOpen.value = false)}
        >
          ×
        </button>
      </header>
      <dl>
        {(isSystem ? systemLegend : clusterLegend).map(([className, label, meaning]) => (
          <div key={meaning}>
            <dt>
              <span class={className}>{label}</span>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <h2>Keyboard shortcuts</h2>
      <dl>
        {shortcutsFor(isSystem).map(({ name, description }) => (
          <div key={name}>
            <dt>
              <kbd>{name}</kbd>
            </dt>
            <dd>{description}</dd>
          </div>
        ))}
      </dl>
    </section>
  )
}
