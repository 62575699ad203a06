// Says how far back an object is among those that wait for a component's rate limit, or for a kubelet to write
// their status.

import { formatCount } from '../../../runtime/std/index.js'
import type { HoldEntry } from '../../../runtime/trace/index.js'
import type { History, Recorded } from './history.js'
import { describeObject, parseObjectName } from './names.js'

type Hold = Recorded<HoldEntry>

/** An object whose own request waits has left the work queue. */
export const nearestInLine = (holds: readonly Hold[]): Hold[] =>
  holds.filter(
    ({ entry: { line, holder } }) =>
      line !== 'queue' || !holds.some(({ entry }) => entry.holder === holder && entry.line === 'requests')
  )

/** Returns a clause such as `, and 340 pods are ahead`, or an empty string. */
export function describeLine(history: History, { entry, position }: Hold): string {
  if (entry.line === undefined) return ''
  if (entry.line === 'statuses') return describeStatusLine(history, entry.holder, position)
  const isAhead = (other: Hold): boolean =>
    other.entry.line === entry.line ? other.position < position : other.entry.line === 'requests'
  const ahead = history.linesOf(entry.holder).filter(isAhead)
  const objects = new Set(ahead.map(other => other.entry.object))
  if (objects.size === 0) return ''
  const arePods = objects.values().every(object => parseObjectName(object).kind === 'Pod')
  return `, and ${formatCount(objects.size, arePods ? 'pod' : 'object')} ${objects.size === 1 ? 'is' : 'are'} ahead`
}

function describeStatusLine(history: History, kubelet: string, position: number): string {
  const [first, ...others] = history
    .linesOf(kubelet)
    .filter(other => other.entry.line === 'statuses' && other.position < position)
    .sort((a, b) => a.position - b.position)
  if (first === undefined) return ', because its request is still open'
  const more = others.length === 0 ? '' : ` and ${others.length} more`
  return `: it writes one status at a time, and this one waits behind that of ${describeObject(first.entry.object, '')}${more}`
}
