// Converts an API history to timeline items: requests become bars, and watch events become points.

import { formatTimeUs } from '../format-store-operations.js'
import type { TimelineItem } from '../html-report/timeline.js'
import { describeApiOperation, describeEvent, describeSession } from './format.js'
import {
  type ApiHistory,
  type ApiOperation,
  type ApiWatch,
  type ApiWatchSession,
  isIndeterminate,
  isRejected
} from './history.js'

export function* apiTimelineItems({ operations, sessions }: ApiHistory, excerpt: string): Generator<TimelineItem> {
  for (const operation of operations) yield operationItem(operation, excerpt)
  for (const session of sessions) for (const watch of session.watches) yield* watchItems(session, watch, excerpt)
}

function operationItem(operation: ApiOperation, excerpt: string): TimelineItem {
  const { client, verb, key, invokedUs, returnedUs } = operation
  const text = describeApiOperation(operation)
  const status = isIndeterminate(operation) ? 'in doubt' : isRejected(operation) ? 'refused' : 'ok'
  return {
    lane: client,
    label: `${verb} ${key}`,
    text,
    status,
    isMarked: excerpt.includes(text),
    fromUs: invokedUs,
    untilUs: returnedUs
  }
}

function* watchItems(
  session: ApiWatchSession,
  { from, openedUs, events, ended }: ApiWatch,
  excerpt: string
): Generator<TimelineItem> {
  const text = describeSession(session)
  const isInExcerpt = excerpt.includes(text)
  const lane = `${session.client} watch ${session.prefix}`
  const point = (
    label: string,
    text: string,
    status: TimelineItem['status'],
    atUs: number,
    isMarked: boolean
  ): TimelineItem => ({
    lane,
    label,
    text,
    status,
    isMarked,
    fromUs: atUs,
    untilUs: atUs
  })
  yield point(`watch ${from}`, `${text}; opened at ${formatTimeUs(openedUs)} from ${from}`, 'ok', openedUs, isInExcerpt)
  for (const event of events) {
    const eventText = describeEvent(event)
    yield point(event.type, eventText, 'seen', event.atUs, isInExcerpt && excerpt.includes(eventText))
  }
  if (ended !== undefined)
    yield point('ended', `${text} ended: ${ended}`, 'ended', events.at(-1)?.atUs ?? openedUs, false)
}
