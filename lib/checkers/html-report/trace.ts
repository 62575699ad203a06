// Converts a history and its violations to trace records, so that the playground can show it. Each operation becomes
// one message from request to response, because its arrival time was not recorded. An indeterminate operation becomes a
// lost message.

import type { ActorRecord, MessageRecord, TraceRecord, VerdictRecord } from '../../runtime/trace/index.js'
import { timeOf } from '../excerpt.js'
import { type AnyHistory, type AnyViolation, type Item, itemsOf } from './timeline.js'

const textLengthMax = 400

/** Returns the trace records sorted by time. */
export function historyRecords(history: AnyHistory, violations: readonly AnyViolation[]): TraceRecord[] {
  const items = itemsOf(history, violations.map(({ excerpt }) => excerpt).join('\n'))
  const endUs = items.reduce((last, { fromUs, untilUs }) => Math.max(last, untilUs === Number.POSITIVE_INFINITY ? fromUs : untilUs), 0)
  const messages = items.map((item, at) => messageOf(item, at + 1, endUs))
  const actors = [...new Set(messages.flatMap(({ from, to }) => [from, to]))].sort().map(actorOf)
  const verdicts = violations.map(violation => verdictOf(violation, items, endUs))
  return [...actors, ...[...messages, ...verdicts].sort((a, b) => a.atUs - b.atUs)]
}

function messageOf({ lane, label, text, came, fromUs, untilUs }: Item, id: number, endUs: number): MessageRecord {
  const [, client = lane, server = 'all'] = /^(\S+) > (\S+) /.exec(text) ?? []
  const [asks, answers] = [placed('clients', client), placed('servers', server)]
  const isTold = came === 'seen' || came === 'ended'
  const isLost = untilUs === Number.POSITIVE_INFINITY
  return {
    what: 'message',
    atUs: isLost ? endUs : untilUs,
    sentUs: fromUs,
    id,
    cause: 0,
    from: isTold ? answers : asks,
    to: isTold ? asks : answers,
    kind: isTold ? 'items' : 'ask',
    type: label.split(' ', 1)[0] ?? '',
    text: text.replace(whoAndWhen, '').slice(0, textLengthMax),
    ...(isLost ? { isLost } : {})
  }
}

/** Matches the client and time at the start of a line. They are removed because the dashboard shows them separately. */
const whoAndWhen = /^\S+(?: > \S+)? (?:\[[^\]]*\]|at \S+ ms,?) /

/** Returns an actor address, which has the form `machine/name`. */
const placed = (machine: string, name: string): string => (name.includes('/') ? name : `${machine}/${name}`)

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
function verdictOf({ guarantee, excerpt }: AnyViolation, items: readonly Item[], endUs: number): VerdictRecord {
  const named = items.filter(({ isMarked, fromUs }) => isMarked && excerpt.includes(timeOf(fromUs)))
  const atUs = named.reduce((last, { fromUs, untilUs }) => Math.max(last, untilUs === Number.POSITIVE_INFINITY ? fromUs : untilUs), 0)
  return { what: 'verdict', atUs: named.length === 0 ? endUs : atUs, guarantee, excerpt }
}
