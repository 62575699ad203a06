// The log and terminal panes. They stay open when the view changes, and always show the present. Their code and styles are loaded on first
// use.

import { signal, useSignal } from '@preact/signals'
import type { Play } from '../play.js'
import { loadStyle } from '../style-sheet.js'
import type { ConsoleKind, Pane } from './pane.js'

const titles: Readonly<Record<ConsoleKind, string>> = { logs: 'Logs', terminal: 'Terminal' }
const kinds = Object.keys(titles) as ConsoleKind[]
const whyNone = {
  playground: 'Containers in the playground are simulated, so they have no logs and no shell. Use `kabuki up` to get both.',
  file: 'A trace does not include logs or a terminal. Use the dashboard of a running cluster to get both.'
}

/** For each open console, the key of its pod and the button that opened it. */
const opened = signal<Partial<Record<ConsoleKind, { readonly name: string; readonly opener: HTMLElement } | undefined>>>({})
const loaded = signal<typeof Pane | undefined>(undefined)

/** The buttons that open a pod's logs or terminal. `name` is the pod's key in the store. */
export function ConsoleButtons({ play, name }: { readonly play: Play; readonly name: string }) {
  const refusal = useSignal('')
  const open = async (kind: ConsoleKind, opener: HTMLElement): Promise<void> => {
    refusal.value = play.source.kind === 'live' ? '' : whyNone[play.source.kind]
    if (refusal.value !== '') return
    try {
      loaded.value ??= (await Promise.all([import('./pane.js'), loadStyle('console.css')]))[0].Pane
      opened.value = { ...opened.value, [kind]: { name, opener } }
      // Focus the pane in case it was already open.
      document.querySelector<HTMLElement>(kind === 'logs' ? '.console-log' : '.console textarea')?.focus()
    } catch {
      refusal.value = 'The console could not be loaded. Reload the page.'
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
        {refusal.value}
      </p>
    </>
  )
}

export function Consoles({ play }: { readonly play: Play }) {
  const { value: Loaded } = loaded
  if (Loaded === undefined || play.source.kind !== 'live') return null
  const panes = kinds.flatMap(kind => {
    const { [kind]: one } = opened.value
    if (one === undefined) return []
    const close = (): void => {
      opened.value = { ...opened.value, [kind]: undefined }
      requestAnimationFrame(() => one.opener.focus()) // Wait a frame, because the button may be hidden until the pane has closed.
    }
    return [<Loaded key={`${kind} ${one.name}`} play={play} kind={kind} title={titles[kind]} name={one.name} close={close} />]
  })
  return panes.length === 0 ? null : <div class="consoles">{panes}</div>
}
