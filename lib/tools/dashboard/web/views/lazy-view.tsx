// Loads a view's code when the user opens it. Most views are also preloaded soon after the first render, because the
// server may be gone later.

import { type Signal, signal } from '@preact/signals'
import type { DashboardState } from '../dashboard-state.js'
import type { View } from './view.js'

const preloadDelayMs = 3000

/** Creates a view that loads its code on demand. `name` and `title` must match those of the loaded view. */
export function lazyView(name: string, title: string, load: () => Promise<View>, isPreloaded = true): View {
  const loaded: Signal<View | string | undefined> = signal(undefined)
  let isRequested = false
  const startLoading = (): void => {
    if (isRequested) return
    isRequested = true
    load().then(
      view => {
        loaded.value = view
      },
      () => {
        loaded.value = 'This view could not be loaded. Reload the page.'
      }
    )
  }
  if (isPreloaded && document.documentElement.dataset.source !== 'system') setTimeout(startLoading, preloadDelayMs)
  function LazyView({ dashboard }: { readonly dashboard: DashboardState }) {
    startLoading()
    const { value: view } = loaded
    if (typeof view === 'object') return <view.Component dashboard={dashboard} />
    return <p role="status">{view}</p>
  }
  return { name, title, Component: LazyView }
}
