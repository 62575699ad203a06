// Breaks down a request's latency into the time that each actor worked on it and the time that it waited in a mailbox.
//
// It follows the critical path backwards from the response. Work outside that path delayed nothing and is ignored.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import { createNameShortener } from '../shorten-actor-names.js'
import { gapsIn, participantOf } from './diagram.js'
import { httpRequestIdOf } from './parse-api-request.js'

export interface LatencyShare {
  /**
   * Names the actor that was working, or the actor in whose mailbox a message waited. Working time includes waits that
   * no message shows, such as for a disk.
   */
  readonly text: string
  readonly us: number
}

export interface LatencyBreakdown {
  readonly totalUs: number
  /** The contributions, longest first. Very short ones are left out, and all are if the path is not known. */
  readonly waits: readonly LatencyShare[]
}

const hopsMax = 1_000
const waitsMax = 6
const shareMin = 0.02

/** Returns undefined if the message is not a request or has no response yet. */
export function breakDownLatency(history: ClusterHistory, request: MessageRecord): LatencyBreakdown | undefined {
  const response = findResponse(history, request)
  if (response === undefined) return undefined
  const totalUs = history.time.latencyUs(request.sentUs, response.atUs)
  if (gapsIn(history.gaps, { fromUs: request.sentUs, toUs: response.atUs }).length > 0) return { totalUs, waits: [] }
  const name = createNameShortener(history, response.atUs)
  const sums = new Map<string, LatencyShare>()
  const add = (text: string, fromUs: number, toUs: number): void => {
    const us = Math.max(0, history.time.latencyUs(fromUs, toUs))
    sums.set(text, { text, us: (sums.get(text)?.us ?? 0) + us })
  }
  const deliveryLabel = ({ to }: MessageRecord): string =>
    to === request.from ? 'on the way back' : `waiting for ${name(participantOf(to))}`
  let message = response
  for (let hops = 0; hops < hopsMax && message !== request; hops++) {
    add(deliveryLabel(message), message.sentUs, message.atUs)
    const previous = criticalPredecessorOf(history, message, request)
    add(name(participantOf(message.from)), previous.atUs, message.sentUs)
    message = previous
  }
  add(deliveryLabel(request), request.sentUs, request.atUs)
  if (message !== request) return { totalUs, waits: [] }
  const waits = [...sums.values()].filter(({ us }) => us >= totalUs * shareMin).sort((a, b) => b.us - a.us)
  return { totalUs, waits: waits.slice(0, waitsMax) }
}

/**
 * Returns the last related message that the sender received before it sent this one. The result is never earlier than
 * `request`.
 */
function criticalPredecessorOf(history: ClusterHistory, message: MessageRecord, request: MessageRecord): MessageRecord {
  const cause = history.message(message.cause)
  if (cause === undefined || cause.atUs < request.atUs) return request
  return message.kind === 'answer' || message.kind === 'failure'
    ? (lastReceivedBeforeResponse(history, cause, message) ?? cause)
    : cause
}

/**
 * The recorded cause of a response is its request. This finds what the responder actually waited for, which is the last
 * message that it received as a consequence of that request.
 */
function lastReceivedBeforeResponse(
  history: ClusterHistory,
  request: MessageRecord,
  response: MessageRecord
): MessageRecord | undefined {
  const { messages } = history
  const ids = new Set([request.id])
  const first = history.messageCountAt(request.atUs - 1)
  let last: MessageRecord | undefined
  for (let index = first; index < messages.length; index++) {
    const message = messages[index] as MessageRecord
    if (message.atUs > response.sentUs) break
    if (!ids.has(message.cause)) continue
    ids.add(message.id)
    if (message.to === response.from) last = message
  }
  return last
}

function findResponse(history: ClusterHistory, request: MessageRecord): MessageRecord | undefined {
  const { id, kind, type, from, to, atUs } = request
  const httpRequestId = httpRequestIdOf(request)
  if (kind !== 'ask' && (type !== 'httpRequest' || httpRequestId === undefined)) return undefined
  const isResponse = (message: MessageRecord): boolean =>
    kind === 'ask'
      ? message.cause === id && (message.kind === 'answer' || message.kind === 'failure')
      : message.type === 'respond' && httpRequestIdOf(message) === httpRequestId
  const { messages } = history
  for (let index = history.messageCountAt(atUs - 1); index < messages.length; index++) {
    const message = messages[index] as MessageRecord
    if (message.from === to && message.to === from && isResponse(message)) return message
  }
  return undefined
}
