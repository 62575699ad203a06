// Converts a history and its violations to trace records, so that the playground can show it. Each operation becomes
// one message from request to response, because its arrival time was not recorded. An indeterminate operation becomes a
// lost message.

import type { ActorRecord, MessageRecord, TraceRecord, VerdictRecord } from '../../../runtime/trace/index.js'
import { formatTimeUs } from '../format-store-operations.js'
import { type AnyHistory, type AnyViolation, type TimelineItem, timelineItemsOf } from './timeline.js'

const textLengthMax = 400

/** Returns the trace records sorted by time. */
export function historyRecords(history: AnyHistory, violations: readonly AnyViolation[]): TraceRecord[] {
  const items = timelineItemsOf(history, violations.map(({ excerpt }) => excerpt).join('\n'))
  const endUs = items.reduce(
    (last, { fromUs, untilUs }) => Math.max(last, untilUs === Number.POSITIVE_INFINITY ? fromUs : untilUs),
    0
  )
  const messages = items.map((item, index) => messageOf(item, index + 1, endUs))
  const actors = [...new Set(messages.flatMap(({ from, to }) => [from, to]))].sort().map(actorOf)
  const verdicts = violations.map(violation => verdictOf(violation, items, endUs))
  return [...actors, ...[...messages, ...verdicts].sort((a, b) => a.atUs - b.atUs)]
}

function messageOf(
  { lane, label, text, status, fromUs, untilUs }: TimelineItem,
  id: number,
  endUs: number
): MessageRecord {
  const [, client = lane, server = 'all'] = /^(\S+) > (\S+) /.exec(text) ?? []
  const [clientAddress, serverAddress] = [toActorAddress('clients', client), toActorAddress('servers', server)]
  const isFromServer = status === 'seen' || status === 'ended'
  const isLost = untilUs === Number.POSITIVE_INFINITY
  return {
    what: 'message',
    atUs: isLost ? endUs : untilUs,
    sentUs: fromUs,
    id,
    cause: 0,
    from: isFromServer ? serverAddress : clientAddress,
    to: isFromServer ? clientAddress : serverAddress,
    kind: isFromServer ? 'items' : 'ask',
    type: label.split(' ', 1)[0] ?? '',
    text: text.replace(clientAndTimePrefix, '').slice(0, textLengthMax),
    ...(isLost ? { isLost } : {})
  }
}

/** Matches the client and time at the start of a line. They are removed because the dashboard shows them separately. */
const clientAndTimePrefix = /^\S+(?: > \S+)? (?:\[[^\]]*\]|at \S+ ms,?) /

/** Returns an actor address, which has the form `machine/name`. */
const toActorAddress = (machine: string, name: string): string => (name.includes('/') ? name : `${machine}/${name}`)

const actorOf = (address: string): ActorRecord => ({
  what: 'actor',
  atUs: 0,
  address,
  actor: address.slice(address.indexOf('/') + 1),
  thread: address,
  state: 'running',
  reason: '',
  facts: {}
})

/** Builds the record of a violation, timed at the last response that the violation refers to. */
function verdictOf({ guarantee, excerpt }: AnyViolation, items: readonly TimelineItem[], endUs: number): VerdictRecord {
  const inExcerpt = items.filter(({ isMarked, fromUs }) => isMarked && excerpt.includes(formatTimeUs(fromUs)))
  const atUs = inExcerpt.reduce(
    (last, { fromUs, untilUs }) => Math.max(last, untilUs === Number.POSITIVE_INFINITY ? fromUs : untilUs),
    0
  )
  return { what: 'verdict', atUs: inExcerpt.length === 0 ? endUs : atUs, guarantee, excerpt }
}
