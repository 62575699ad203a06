// The entry point: opens the source that the URL names and shows it. A valid trace file that the user drops or opens replaces that source.

import { type Signal, signal } from '@preact/signals'
import { render } from 'preact'
import { App } from './app.js'
import { openTrace } from './file-source.js'
import { openers, openTraceBeside } from './openers.js'
import { showAsText } from './plain-text.js'
import { Play } from './play.js'
import type { Source } from './source.js'
import { beginTour } from './tour-state.js'
import { Welcome } from './welcome.js'

interface Shown {
  readonly play: Play
  /** A unique component key, so that the app is mounted afresh for each source. */
  readonly key: number
}

/** The displayed session or, until there is one, a message that explains why. */
const shown: Signal<Shown | string> = signal('')
let playsShown = 0

function show(source: Source): void {
  const play = new Play(source)
  if (beginTour(source)) play.show('raft')
  shown.value = { play, key: playsShown++ }
  play.start()
  play.successor.subscribe(next => {
    if (next === undefined) return
    // Make the browser's Back button return to the source that the URL names.
    history.pushState(null, '')
    addEventListener('popstate', () => location.reload())
    show(next)
  })
}

const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** Opens a trace file. If it cannot be read, the current source stays on display. */
async function openFile(file: Blob): Promise<void> {
  const { value: before } = shown
  const tell = (text: string, isBad: boolean): void => {
    if (typeof before === 'object') before.play.notice.value = { text, isBad }
    else shown.value = text
  }
  tell('Reading the trace…', false)
  try {
    show(await openTrace(file))
  } catch (error) {
    tell(`Cannot open this file: ${reasonOf(error)}.`, true)
  }
}

function Page() {
  const { value } = shown
  if (typeof value === 'string') return <Welcome reason={value} openFile={openFile} />
  return <App key={value.key} play={value.play} openFile={openFile} />
}

addEventListener('dragover', event => event.preventDefault())
addEventListener('drop', event => {
  event.preventDefault()
  const file = event.dataTransfer?.files[0]
  if (file !== undefined) void openFile(file)
})

showAsText()
const root = document.querySelector('#page') as HTMLElement
root.replaceChildren()
render(<Page />, root)

/** The HTML document specifies which source to open. */
const { source = 'trace' } = document.documentElement.dataset
const open = openers[source] ?? openTraceBeside
open().then(show, (error: unknown) => {
  shown.value = reasonOf(error)
})
