// Loads the Why panel lazily, so that the first render does not wait for its explanations.

import { signal } from '@preact/signals'
import type { DashboardState } from './dashboard-state.js'
import type { WhyPanel } from './why-panel.js'

const preloadDelayMs = 3000

const loaded = signal<typeof WhyPanel | 'failed' | undefined>(undefined)

async function load(): Promise<void> {
  loaded.value = await import('./why-panel.js').then(
    module => module.WhyPanel,
    () => 'failed' as const
  )
}

setTimeout(load, preloadDelayMs) // Preload the code, because the server may have stopped by the time it is needed.

export function LazyWhyPanel({ dashboard }: { readonly dashboard: DashboardState }) {
  const { value: Panel } = loaded
  if (Panel === 'failed') return <p class="bad">The explanation could not be loaded. Reload the page.</p>
  if (Panel === undefined) void load()
  return Panel === undefined ? null : <Panel dashboard={dashboard} />
}
