// The entry point: opens the source that the URL names and shows it. A valid trace file that the user drops or opens
// replaces that source.

import { type Signal, signal } from '@preact/signals'
import { render } from 'preact'
import { App } from './app.js'
import { DashboardState } from './dashboard-state.js'
import { Welcome } from './empty-state-screen.js'
import { installTextEscaping } from './text-escaping.js'
import { maybeStartTour } from './tour-state.js'
import { openTrace } from './trace-file-source.js'
import type { DashboardSource } from './trace-source.js'
import { openTraceFromUrl, sourceOpeners } from './trace-source-openers.js'

interface Session {
  readonly dashboard: DashboardState
  /** A unique component key, so that the app is mounted afresh for each source. */
  readonly key: number
}

/** The displayed session or, until there is one, a message that explains why. */
const current: Signal<Session | string> = signal('')
let sessionCount = 0

function displaySource(source: DashboardSource): void {
  const dashboard = new DashboardState(source)
  if (maybeStartTour(source)) dashboard.showView('raft')
  current.value = { dashboard, key: sessionCount++ }
  dashboard.start()
  dashboard.nextSource.subscribe(next => {
    if (next === undefined) return
    // Make the browser's Back button return to the source that the URL names.
    history.pushState(null, '')
    addEventListener('popstate', () => location.reload())
    displaySource(next)
  })
}

const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** Opens a trace file. If it cannot be read, the current source stays on display. */
async function openFile(file: Blob): Promise<void> {
  const { value: before } = current
  const notify = (text: string, isError: boolean): void => {
    if (typeof before === 'object') before.dashboard.notice.value = { text, isError }
    else current.value = text
  }
  notify('Reading the trace…', false)
  try {
    displaySource(await openTrace(file))
  } catch (error) {
    notify(`Cannot open this file: ${reasonOf(error)}.`, true)
  }
}

function Root() {
  const { value } = current
  if (typeof value === 'string') return <Welcome reason={value} openFile={openFile} />
  return <App key={value.key} dashboard={value.dashboard} openFile={openFile} />
}

addEventListener('dragover', event => event.preventDefault())
addEventListener('drop', event => {
  event.preventDefault()
  const file = event.dataTransfer?.files[0]
  if (file !== undefined) void openFile(file)
})

installTextEscaping()
const root = document.querySelector('#page') as HTMLElement
root.replaceChildren()
render(<Root />, root)

/** The HTML document specifies which source to open. */
const { source = 'trace' } = document.documentElement.dataset
const open = sourceOpeners[source] ?? openTraceFromUrl
open().then(displaySource, (error: unknown) => {
  current.value = reasonOf(error)
})
