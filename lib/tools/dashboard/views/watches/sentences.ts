// Says in words where a write stands: for a group of receivers, and for all its watchers together.

import { formatDurationUs, machineOf } from '../../../../observability/history/story/index.js'
import type { Arrival } from './arrivals.js'
import type { FanOut, Progress, Receiver } from './fan-out.js'
import { formatNumber, selectorNameOf } from './grouping.js'

/** A write is `coming` while it has not arrived and nothing stands in its way. */
export type RowState = Progress['state'] | 'coming' | 'effect'

export function stateOf(progress: Progress): RowState {
  if (progress.state === 'behind' && progress.obstacle === undefined) return 'coming'
  return progress.state === 'received' && progress.arrival.how === 'bound' ? 'unrecorded' : progress.state
}

/** `arrivals` are those of the group so far, in time order. */
export function describeProgress(
  fanOut: FanOut,
  group: readonly Receiver[],
  progress: Progress,
  arrivals: readonly Arrival[]
): string {
  switch (progress.state) {
    case 'filtered':
      return `filtered out: ${describeFilters(group)}`
    case 'gone':
      return 'stopped watching, with no arrival recorded'
    case 'behind':
      return progress.obstacle === undefined ? 'does not have it yet' : `behind: ${progress.obstacle.text}`
    case 'unrecorded':
      return progress.obstacle === undefined ? 'not recorded' : `not recorded, but ${progress.obstacle.text}`
    case 'received':
      return describeArrivals(fanOut, group[0] as Receiver, arrivals)
  }
}

function describeArrivals(fanOut: FanOut, receiver: Receiver, arrivals: readonly Arrival[]): string {
  const [first] = arrivals as [Arrival]
  const last = arrivals.at(-1) as Arrival
  const formatDelay = ({ atUs }: Arrival): string => formatDurationUs(Math.max(0, atUs - fanOut.committedUs))
  if (first.how === 'bound') return `not recorded, but had it within ${formatDelay(last)}`
  const verb = receiver.watcher.isExternal ? 'was sent it over HTTPS' : 'got it'
  const way = first.how === 'list' ? ' in a new list' : ''
  const source = first.from === receiver.source ? '' : ` from ${machineOf(first.from)}`
  const times = [...new Set([first, last].map(formatDelay))].join(' to ')
  const delay = fanOut.delayOf(receiver)
  return `${verb}${way}${source} after ${times}${delay === undefined ? '' : `: ${delay.past}`}`
}

function describeFilters(group: readonly Receiver[]): string {
  const [filter = '', other] = new Set(group.map(receiver => receiver.filter))
  if (other === undefined) return `${group.length === 1 ? 'it watches' : 'they watch'} only ${filter}`
  const isOwnNode = group.every(({ watcher, filter }) => filter?.endsWith(`=${machineOf(watcher.name)}`))
  return `each watches only ${selectorNameOf(filter)}${isOwnNode ? '<its node>' : '…'}`
}

const summaryPhrases: readonly (readonly [RowState, string, string])[] = [
  ['received', 'has it', 'have it'],
  ['coming', 'does not have it yet', 'do not have it yet'],
  ['behind', 'is behind', 'are behind'],
  ['filtered', 'is filtered out', 'are filtered out'],
  ['gone', 'has stopped watching', 'have stopped watching'],
  ['unrecorded', 'has no recorded arrival', 'have no recorded arrival']
]

/** An API server that is behind may have no watchers, but it serves old state to any client that reaches it. */
export function summarize(fanOut: FanOut, us: number): string {
  const servers = fanOut.behindAt(fanOut.servers, us).map(({ watcher }) => machineOf(watcher.name))
  const watchers = summarizeWatchers(fanOut, us)
  if (servers.length === 0) return watchers
  const subject = servers.length === 1 ? `The API server on ${servers[0]} is` : `${servers.length} API servers are`
  return `${subject} behind. ${watchers}`
}

function summarizeWatchers(fanOut: FanOut, us: number): string {
  const { watchers, write } = fanOut
  if (watchers.length === 0) return `The record has no watcher of ${write.resource}.`
  const states = watchers.map(receiver => stateOf(fanOut.progressAt(receiver, us)))
  const parts = summaryPhrases.flatMap(([state, one, several]) => {
    const count = states.filter(other => other === state).length
    return count === 0 ? [] : `${formatNumber(count)} ${count === 1 ? one : several}`
  })
  const list = [parts.slice(0, -1).join(', '), parts.at(-1)].filter(Boolean).join(' and ')
  return `Of ${formatNumber(watchers.length)} ${watchers.length === 1 ? 'watcher' : 'watchers'} of ${write.resource}, ${list}.`
}
