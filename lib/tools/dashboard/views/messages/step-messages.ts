// Finds the messages that carried out the writes of a recorded chain, and that delivered each write to the next author.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { Step } from '../../../../observability/history/why/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import { isDashboardMessage } from '../shorten-actor-names.js'
import { deliveredRevisionOf, findApiRequest, findWrite, watchRevisionsOf } from './message-revision-links.js'

/** Messages that stand out in the diagram, while all others are dimmed. */
export interface MessageHighlight {
  /** The messages in the order in which they were handled. */
  readonly messages: readonly MessageRecord[]
  readonly selected?: MessageRecord
}

const scannedMax = 4_000 // The number of messages after a request in which its effects are looked for.
const pauseUsMax = 50_000

/** A step has no messages if it was not a write, or if they were not recorded. */
export function messagesOfSteps(history: ClusterHistory, steps: readonly Step[]): MessageRecord[] {
  const found = new Set<MessageRecord>()
  for (const [index, step] of steps.entries()) {
    const readers = steps.filter(({ causes }) => causes.includes(index)).flatMap(({ address }) => address ?? [])
    for (const message of messagesOfStep(history, step, readers)) found.add(message)
  }
  return [...found].sort((a, b) => a.atUs - b.atUs)
}

/** Returns the request of a write, the messages that served it, and the watch events that brought it to the readers. */
export function messagesOfStep(
  history: ClusterHistory,
  { revision, atUs }: Step,
  readers: readonly string[] = []
): MessageRecord[] {
  const write = revision === undefined ? undefined : findWrite(history, { first: revision, last: revision }, atUs)
  if (revision === undefined || write === undefined) return []
  const request = findApiRequest(history, write) ?? write
  const found = [request]
  const serving = new Set([request.id])
  const first = history.messageCountAt(request.atUs - 1)
  let isAnswered = false
  for (const message of history.messages.slice(first, first + scannedMax)) {
    if (isDashboardMessage(message)) continue
    if (deliveredRevisionOf(message) === revision && readers.includes(message.to)) {
      found.push(...hopsTo(history, message, revision))
    } else if (!isAnswered && message.kind !== 'items' && serving.has(message.cause)) {
      serving.add(message.id)
      found.push(message)
      isAnswered = message.from === request.to && message.to === request.from
    }
  }
  return found
}

/** Returns a watch message after those that brought its revision to its sender. */
function hopsTo(history: ClusterHistory, message: MessageRecord, revision: number): MessageRecord[] {
  const cause = history.message(message.cause)
  return cause !== undefined && carriesRevision(cause, revision)
    ? [...hopsTo(history, cause, revision), message]
    : [message]
}

/**
 * Returns the last messages that follow each other closely. A chain can wait for minutes, and a diagram of all that
 * time would show no single message.
 */
export function lastBurstOf(messages: readonly MessageRecord[]): readonly MessageRecord[] {
  const start = messages.findLastIndex(
    ({ sentUs }, index) => sentUs - (messages[index - 1]?.atUs ?? sentUs) > pauseUsMax
  )
  return messages.slice(Math.max(0, start))
}

export function carriesRevision(watchMessage: MessageRecord, revision: number): boolean {
  const range = watchRevisionsOf(watchMessage)
  if (range === undefined) return deliveredRevisionOf(watchMessage) === revision
  return range.first <= revision && revision <= range.last
}
