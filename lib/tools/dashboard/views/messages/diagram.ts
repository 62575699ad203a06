// The model of the message diagram for a time range: arrows, actor states and time ticks. If there are too many
// messages for one arrow each, it counts them per column and pair of lanes.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { machineOf } from '../../../../observability/history/story/index.js'
import { binarySearch } from '../../../../runtime/std/index.js'
import {
  type ActorRecord,
  type GapRecord,
  type MessageRecord,
  matchesSearchTerms,
  parseSearchTerms
} from '../../../../runtime/trace/index.js'
import { formatClock } from '../formatting.js'
import { isClientPort, isDashboardMessage } from '../shorten-actor-names.js'
import { type Lane, type MessageCounts, othersKey } from './lanes.js'
import { type MessageTopic, topicOf } from './message-descriptions.js'

export interface TimeSpan {
  readonly fromUs: number
  readonly toUs: number
}

/**
 * Returns the diagram participant for an address. An actor's I/O port, such as `store:disk`, counts as part of the
 * actor, unless it represents external clients.
 */
export const participantOf = (address: string): string => {
  const colon = address.indexOf(':')
  return colon < 0 || isClientPort(address) ? address : address.slice(0, colon)
}

// Filtering

export interface MessageFilter {
  readonly topics: ReadonlySet<MessageTopic>
  /** Search terms that must all occur in the message's addresses, type or text. */
  readonly text: string
  /** An actor or machine that must be the sender or the receiver. */
  readonly party?: string | undefined
}

/**
 * Returns a predicate for the filter. It always excludes the dashboard's own messages, and messages within one
 * participant (see `participantOf`).
 */
export function compileMessageFilter({ topics, text, party }: MessageFilter): (message: MessageRecord) => boolean {
  const words = parseSearchTerms(text)
  const isParty = (address: string): boolean =>
    address === party || participantOf(address) === party || address.startsWith(`${party}/`)
  return message => {
    const { from, to } = message
    if (participantOf(from) === participantOf(to) || isDashboardMessage(message) || !topics.has(topicOf(message)))
      return false
    if (party !== undefined && !isParty(from) && !isParty(to)) return false
    return matchesSearchTerms(message, words)
  }
}

/** Returns the last matching message up to this time, or else the first one after it. */
export function findNearestMessage(
  { messages }: ClusterHistory,
  filter: MessageFilter,
  us: number
): MessageRecord | undefined {
  const matches = compileMessageFilter(filter)
  return (
    messages.findLast(message => message.atUs <= us && matches(message)) ??
    messages.find(message => message.atUs > us && matches(message))
  )
}

const sampleMax = 5_000

/**
 * Counts each actor's matching messages between two indexes, using a sample if there are very many. Exit notifications
 * count only if there are no other messages.
 */
export function countMessagesByActor(
  messages: readonly MessageRecord[],
  first: number,
  last: number,
  matches: (message: MessageRecord) => boolean
): MessageCounts {
  const [traffic, losses] = [new Map<string, number>(), new Map<string, number>()]
  // The step is odd, so that sampling does not hide one side of an alternating pattern.
  const step = Math.floor((last - first) / sampleMax) | 1
  for (let index = first; index < last; index += step) {
    const message = messages[index] as MessageRecord
    if (!matches(message)) continue
    const counts = topicOf(message) === 'loss' ? losses : traffic
    for (const actor of [participantOf(message.from), participantOf(message.to)])
      counts.set(actor, (counts.get(actor) ?? 0) + step)
  }
  return traffic.size > 0 ? traffic : losses
}

const disruptedActorsMax = 3

/**
 * Returns the actors that died or were paused in the span, which get a lane even without messages. Returns none if
 * there are many, as when a whole machine fails, because the machine list shows those.
 */
export function disruptedActorsIn(history: ClusterHistory, { fromUs, toUs }: TimeSpan): string[] {
  const disrupted = history
    .actorsAt(toUs)
    .filter(({ actor, atUs }) => actor !== 'supervisor' && atUs >= fromUs)
    .filter(({ address }) =>
      history.actorStates(address).some(({ state, atUs }) => state !== 'running' && atUs >= fromUs && atUs <= toUs)
    )
  return disrupted.length <= disruptedActorsMax ? disrupted.map(({ address }) => address) : []
}

// Arrows ------------------------------------------------------------------------------------------------------

export interface Arrow {
  readonly message: MessageRecord
  /** `from` and `to` are lane indexes, counted from the top. */
  readonly from: number
  readonly to: number
  readonly topic: MessageTopic
}

/** Maps each actor address and each lane key to its lane index. */
export type LaneIndexes = ReadonlyMap<string, number>

export const indexLanes = (lanes: readonly Lane[]): LaneIndexes =>
  new Map(lanes.flatMap(({ key, actors }, index) => [key, ...actors].map(name => [name, index])))

/** An actor that was not assigned a lane falls back to its machine's lane, and then to the "others" lane. */
function laneIndexOf(laneIndexes: LaneIndexes, address: string): number | undefined {
  const participant = participantOf(address)
  return laneIndexes.get(participant) ?? laneIndexes.get(machineOf(participant)) ?? laneIndexes.get(othersKey)
}

/** Returns an arrow for each message between two lanes. Messages within one lane are not drawn. */
export function arrowsOf(messages: readonly MessageRecord[], laneIndexes: LaneIndexes): Arrow[] {
  return messages.flatMap(message => {
    const from = laneIndexOf(laneIndexes, message.from)
    const to = laneIndexOf(laneIndexes, message.to)
    return from === undefined || to === undefined || from === to ? [] : [{ message, from, to, topic: topicOf(message) }]
  })
}

/** Aggregates the messages between two lanes in one time column. */
export interface Stroke {
  readonly column: number
  readonly from: number
  readonly to: number
  readonly topic: MessageTopic
  count: number
}

/** `arrows` must be sorted by arrival time, and all must arrive after `fromUs`. */
export function strokesOf(arrows: readonly Arrow[], fromUs: number, columnUs: number): Stroke[] {
  const strokes: Stroke[] = []
  let columnStrokes = new Map<string, Stroke>()
  for (const { message, from, to, topic } of arrows) {
    const column = Math.floor((message.atUs - fromUs) / columnUs)
    if (column !== strokes.at(-1)?.column) columnStrokes = new Map()
    const key = from < to ? `${from} ${to} ${topic}` : `${to} ${from} ${topic}`
    const existing = columnStrokes.get(key)
    if (existing !== undefined) existing.count++
    else {
      const stroke = { column, from: Math.min(from, to), to: Math.max(from, to), topic, count: 1 }
      columnStrokes.set(key, stroke)
      strokes.push(stroke)
    }
  }
  return strokes
}

// Actor states

export interface ActorPhase extends TimeSpan {
  readonly status: 'up' | 'leads' | 'paused' | 'down'
}

const isLeader = ({ facts }: ActorRecord): boolean => facts.role === 'leader' || facts.leader === true

const statusOf = (record: ActorRecord): ActorPhase['status'] =>
  record.state === 'down' ? 'down' : record.state === 'paused' ? 'paused' : isLeader(record) ? 'leads' : 'up'

/**
 * Divides the span into periods in which the actor's status is constant. `states` must be in time order. There is no
 * period before the first state.
 */
export function phasesOf(states: readonly ActorRecord[], { fromUs, toUs }: TimeSpan): ActorPhase[] {
  const phases: ActorPhase[] = []
  const first = binarySearch(states.length, index => (states[index] as ActorRecord).atUs > fromUs)
  for (let index = Math.max(0, first - 1); index < states.length; index++) {
    const state = states[index] as ActorRecord
    if (state.atUs > toUs) break
    const status = statusOf(state)
    const since = Math.max(fromUs, state.atUs)
    const until = Math.min(toUs, states[index + 1]?.atUs ?? toUs)
    const last = phases.at(-1)
    if (last?.status === status) phases[phases.length - 1] = { ...last, toUs: until }
    else phases.push({ fromUs: since, toUs: until, status })
  }
  return phases
}

/** Returns the gaps that overlap the span. `gaps` must be sorted by end time. */
export function gapsIn(gaps: readonly GapRecord[], { fromUs, toUs }: TimeSpan): GapRecord[] {
  const found: GapRecord[] = []
  for (let index = gaps.length - 1; index >= 0; index--) {
    const gap = gaps[index] as GapRecord
    if (gap.atUs < fromUs) break
    if (gap.sinceUs < toUs) found.push(gap)
  }
  return found.reverse()
}

/** Whether every message of the span is in the history. */
export const hasAllMessages = (history: ClusterHistory, span: TimeSpan): boolean =>
  Math.max(0, span.fromUs) >= history.sinceUs && gapsIn(history.gaps, span).length === 0

// Time --------------------------------------------------------------------------------------------------------

/** Formats a tick label with enough digits to distinguish it from the next tick. See `formatMoment` for `originUs`. */
export function formatTick(us: number, ticks: readonly number[], originUs?: number): string {
  const [first, second] = ticks
  // Ticks are round numbers, so trailing zeros are dropped.
  if (first === undefined || second === undefined) return formatClock(us, 6, originUs).replace(/\.?0+$/, '')
  const step = second - first
  return formatClock(us, Math.max(0, Math.min(6, 6 - Math.floor(Math.log10(Math.max(1, step))))), originUs)
}

/** Returns up to about `ticksMax` times that are round numbers when displayed. */
export function ticksIn({ fromUs, toUs }: TimeSpan, ticksMax: number, originUs = 0): number[] {
  const stepMin = (toUs - fromUs) / Math.max(1, ticksMax)
  const power = 10 ** Math.floor(Math.log10(Math.max(1, stepMin)))
  const step = [1, 2, 5, 10].map(digit => digit * power).find(size => size >= stepMin) ?? 10 * power
  const shift = originUs % step
  const ticks: number[] = []
  for (let us = Math.ceil((fromUs + shift) / step) * step - shift; us <= toUs; us += step) ticks.push(us)
  return ticks
}
