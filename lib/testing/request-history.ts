// Fetches the requests that a cluster has served, and the ones that are still open.

import type { HistoryOptions, RequestFilter } from '../hosts/threads/index.js'
import { callControl, controlSocketPath } from '../io/control/node/index.js'
import type { HistoryEntry, OpenRequest } from '../kubernetes/apiserver/index.js'

interface ClusterLocation {
  readonly dataDir: string
}

const responseTimeoutMs = 60_000
const optionTypes: Readonly<Record<string, string>> = {
  user: 'string',
  group: 'string',
  after: 'number',
  reads: 'boolean'
}

export async function fetchRequestHistory(
  { dataDir }: ClusterLocation,
  options: HistoryOptions
): Promise<HistoryEntry[]> {
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(optionTypes, name))
      throw new Error(`history() has no option ${name}: it takes ${Object.keys(optionTypes).join(', ')}`)
    if (value !== undefined && (typeof value !== optionTypes[name] || Number.isNaN(value)))
      throw new Error(`history(): ${name} must be a ${optionTypes[name]}`)
  }
  return (await callControl(
    controlSocketPath(dataDir),
    { method: 'history', params: options },
    responseTimeoutMs
  )) as HistoryEntry[]
}

/** Returns open resource requests, except for the watches of built-in components. */
export async function fetchOpenRequests(
  { dataDir }: ClusterLocation,
  filter: RequestFilter = {}
): Promise<OpenRequest[]> {
  return (await callControl(
    controlSocketPath(dataDir),
    { method: 'open', params: filter },
    responseTimeoutMs
  )) as OpenRequest[]
}
