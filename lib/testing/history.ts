// Fetches the requests that a cluster has served, and the ones that are still open.

import type { HistoryOptions, Whose } from '../cluster/index.js'
import { callControl, controlSocketPath } from '../io/control/node/index.js'
import type { HistoryEntry, OpenRequest } from '../kubernetes/apiserver/index.js'

interface Located {
  readonly dataDir: string
}

const answerTimeoutMs = 60_000
const types: Readonly<Record<string, string>> = { user: 'string', group: 'string', after: 'number', reads: 'boolean' }

export async function history({ dataDir }: Located, options: HistoryOptions): Promise<HistoryEntry[]> {
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name)) throw new Error(`history() has no option ${name}: it takes ${Object.keys(types).join(', ')}`)
    if (value !== undefined && (typeof value !== types[name] || Number.isNaN(value)))
      throw new Error(`history(): ${name} must be a ${types[name]}`)
  }
  return (await callControl(controlSocketPath(dataDir), { method: 'history', params: options }, answerTimeoutMs)) as HistoryEntry[]
}

/** Returns open resource requests, except for the watches of built-in components. */
export async function openRequests({ dataDir }: Located, whose: Whose = {}): Promise<OpenRequest[]> {
  return (await callControl(controlSocketPath(dataDir), { method: 'open', params: whose }, answerTimeoutMs)) as OpenRequest[]
}
