// Maps the document's `data-source` attribute to the function that opens that source.

import { openTrace } from './file-source.js'
import { LiveSource } from './live-source.js'
import type { Source } from './source.js'
import { openPlayground } from './world-source.js'

/** Opens the trace that `?trace=FILE` names, relative to the dashboard's URL. */
export async function openTraceBeside(): Promise<Source> {
  const name = new URLSearchParams(location.search).get('trace')
  if (name === null) throw new Error('Drop a trace file here. To create one, run `kabuki trace save` or `kabuki sim --trace`.')
  const answer = await fetch(new URL(name, location.href))
  if (!answer.ok) throw new Error(`${name}: ${answer.status} ${answer.statusText}`)
  return openTrace(await answer.blob())
}

export const openers: Readonly<Record<string, () => Promise<Source>>> = {
  live: async () => new LiveSource(),
  trace: openTraceBeside,
  system: () => openPlayground(document.documentElement.dataset.title ?? 'The system'),
  playground: () => (new URLSearchParams(location.search).has('trace') ? openTraceBeside() : openPlayground())
}
