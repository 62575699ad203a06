// Breaks down a request's latency into the time that each actor worked on it and the time that it waited in a mailbox.
//
// It follows the critical path backwards from the response. Work outside that path delayed nothing and is ignored.

import type { MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { shortNames } from '../short-names.js'
import { speakerOf } from './diagram.js'

export interface Wait {
  /**
   * Names the actor that was working, or the actor in whose mailbox a message waited. Working time includes waits that
   * no message shows, such as for a disk.
   */
  readonly text: string
  readonly us: number
}

export interface Answered {
  readonly tookUs: number
  /** The contributions, longest first. Very short ones are left out. */
  readonly waits: readonly Wait[]
}

const legsMax = 1_000
const messagesMax = 20_000 // The maximum number of messages to scan for each response.
const waitsMax = 6
const shareMin = 0.02
const askerNumber = / by \S+ \((\d+)\)$/

/** Returns undefined if the message is not a request or has no response yet. */
export function waitsOf(chronicle: Chronicle, request: MessageRecord): Answered | undefined {
  const answer = answerTo(chronicle, request)
  if (answer === undefined) return undefined
  const name = shortNames(chronicle, answer.atUs)
  const sums = new Map<string, Wait>()
  const add = (text: string, us: number): void => void sums.set(text, { text, us: (sums.get(text)?.us ?? 0) + Math.max(0, us) })
  const taking = ({ to }: MessageRecord): string => (to === request.from ? 'on the way back' : `waiting for ${name(speakerOf(to))}`)
  let message = answer
  for (let legs = 0; legs < legsMax && message !== request; legs++) {
    add(taking(message), message.atUs - message.sentUs)
    const before = whyOf(chronicle, message, request)
    add(name(speakerOf(message.from)), message.sentUs - before.atUs)
    message = before
  }
  add(taking(request), request.atUs - request.sentUs)
  const tookUs = answer.atUs - request.sentUs
  const waits = [...sums.values()].filter(({ us }) => us >= tookUs * shareMin).sort((a, b) => b.us - a.us)
  return { tookUs, waits: waits.slice(0, waitsMax) }
}

/** Returns the last related message that the sender received before it sent this one. The result is never earlier than `request`. */
function whyOf(chronicle: Chronicle, message: MessageRecord, request: MessageRecord): MessageRecord {
  const cause = chronicle.message(message.cause)
  if (cause === undefined || cause.atUs < request.atUs) return request
  return message.kind === 'answer' || message.kind === 'failure' ? (lastHeard(chronicle, cause, message) ?? cause) : cause
}

/**
 * The recorded cause of a response is its request. This finds what the responder actually waited for, which is the last
 * message that it received as a consequence of that request.
 */
function lastHeard(chronicle: Chronicle, request: MessageRecord, answer: MessageRecord): MessageRecord | undefined {
  const { messages } = chronicle
  const ids = new Set([request.id])
  const first = chronicle.placeOf(request.atUs - 1)
  let last: MessageRecord | undefined
  for (let at = first; at < Math.min(messages.length, first + messagesMax); at++) {
    const message = messages[at] as MessageRecord
    if (message.atUs > answer.sentUs) break
    if (!ids.has(message.cause)) continue
    ids.add(message.id)
    if (message.to === answer.from) last = message
  }
  return last
}

function answerTo(chronicle: Chronicle, request: MessageRecord): MessageRecord | undefined {
  const { id, kind, type, from, to, text, atUs } = request
  const number = askerNumber.exec(text)?.[1]
  if (kind !== 'ask' && (type !== 'httpRequest' || number === undefined)) return undefined
  const isAnswer = (message: MessageRecord): boolean =>
    kind === 'ask'
      ? message.cause === id && (message.kind === 'answer' || message.kind === 'failure')
      : message.type === 'respond' && message.text.startsWith(`id ${number},`)
  const { messages } = chronicle
  for (let at = chronicle.placeOf(atUs - 1); at < messages.length; at++) {
    const message = messages[at] as MessageRecord
    if (message.from === to && message.to === from && isAnswer(message)) return message
  }
  return undefined
}
