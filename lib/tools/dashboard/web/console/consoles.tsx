// The log and terminal panes. They stay open when the view changes, and always show the present. Their code and styles
// are loaded on first use.

import { signal, useSignal } from '@preact/signals'
import type { DashboardState } from '../dashboard-state.js'
import { loadStyle } from '../load-style-sheet.js'
import type { ConsoleKind, ConsolePane } from './pane.js'

const titles: Readonly<Record<ConsoleKind, string>> = { logs: 'Logs', terminal: 'Terminal' }
const kinds = Object.keys(titles) as ConsoleKind[]
const unavailableReasons = {
  playground:
    'Containers in the playground are simulated, so they have no logs and no shell. Use `kabuki up` to get both.',
  file: 'A trace does not include logs or a terminal. Use the dashboard of a running cluster to get both.'
}

/** For each open console, the key of its pod and the button that opened it. */
const openConsoles = signal<
  Partial<Record<ConsoleKind, { readonly name: string; readonly opener: HTMLElement } | undefined>>
>({})
const loadedPane = signal<typeof ConsolePane | undefined>(undefined)

/** The buttons that open a pod's logs or terminal. `name` is the pod's key in the store. */
export function ConsoleButtons({ dashboard, name }: { readonly dashboard: DashboardState; readonly name: string }) {
  const errorMessage = useSignal('')
  const open = async (kind: ConsoleKind, opener: HTMLElement): Promise<void> => {
    errorMessage.value = dashboard.source.kind === 'live' ? '' : unavailableReasons[dashboard.source.kind]
    if (errorMessage.value !== '') return
    try {
      loadedPane.value ??= (await Promise.all([import('./pane.js'), loadStyle('console.css')]))[0].ConsolePane
      openConsoles.value = { ...openConsoles.value, [kind]: { name, opener } }
      // Focus the pane in case it was already open.
      document.querySelector<HTMLElement>(kind === 'logs' ? '.console-log' : '.console textarea')?.focus()
    } catch {
      errorMessage.value = 'The console could not be loaded. Reload the page.'
    }
  }
  return (
    <>
      <div class="actions">
        {kinds.map(kind => (
          <button key={kind} type="button" onClick={event => void open(kind, event.currentTarget)}>
            {titles[kind]}
          </button>
        ))}
      </div>
      <p class="soft" role="status">
        {errorMessage.value}
      </p>
    </>
  )
}

export function Consoles({ dashboard }: { readonly dashboard: DashboardState }) {
  const { value: LoadedPane } = loadedPane
  if (LoadedPane === undefined || dashboard.source.kind !== 'live') return null
  const panes = kinds.flatMap(kind => {
    const { [kind]: entry } = openConsoles.value
    if (entry === undefined) return []
    const close = (): void => {
      openConsoles.value = { ...openConsoles.value, [kind]: undefined }
      // Wait a frame, because the button may be hidden until the pane has closed.
      requestAnimationFrame(() => entry.opener.focus())
    }
    return [
      <LoadedPane
        key={`${kind} ${entry.name}`}
        dashboard={dashboard}
        kind={kind}
        title={titles[kind]}
        name={entry.name}
        close={close}
      />
    ]
  })
  return panes.length === 0 ? null : <div class="consoles">{panes}</div>
}
