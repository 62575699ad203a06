// Says how far back an object is among those that wait for a component's rate limit.

import { formatCount } from '../../../runtime/std/index.js'
import type { HoldEntry } from '../../../runtime/trace/index.js'
import type { History, Recorded } from './history.js'
import { parseObjectName } from './names.js'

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
  const isAhead = (other: Hold): boolean =>
    other.entry.line === entry.line ? other.position < position : other.entry.line === 'requests'
  const ahead = history.throttledBy(entry.holder).filter(isAhead)
  const objects = new Set(ahead.map(other => other.entry.object))
  if (objects.size === 0) return ''
  const arePods = [...objects].every(object => parseObjectName(object).kind === 'Pod')
  return `, and ${formatCount(objects.size, arePods ? 'pod' : 'object')} ${objects.size === 1 ? 'is' : 'are'} ahead`
}
