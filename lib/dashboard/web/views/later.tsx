// Loads a view's code when the user opens it, or soon after the first render, because the server may be gone later.

import { type Signal, signal } from '@preact/signals'
import type { Play } from '../play.js'
import type { View } from './view.js'

const soonMs = 3000

/** Creates a view that loads its code on demand. `name` and `title` must match those of the loaded view. */
export function later(name: string, title: string, load: () => Promise<View>, isPreloaded = true): View {
  const loaded: Signal<View | string | undefined> = signal(undefined)
  let isAsked = false
  const ask = (): void => {
    if (isAsked) return
    isAsked = true
    load().then(
      view => {
        loaded.value = view
      },
      () => {
        loaded.value = 'This view could not be loaded. Reload the page.'
      }
    )
  }
  if (isPreloaded && document.documentElement.dataset.source !== 'system') setTimeout(ask, soonMs)
  function Later({ play }: { readonly play: Play }) {
    ask()
    const { value: view } = loaded
    if (typeof view === 'object') return <view.Component play={play} />
    return <p role="status">{view}</p>
  }
  return { name, title, Component: Later }
}
