// The model of the message diagram for a time range: arrows, actor states and time ticks. If there are too many messages for one arrow
// each, it counts them per column and pair of lanes.

import { firstPlace } from '../../../runtime/std/index.js'
import { type ActorRecord, type GapRecord, hasWords, type MessageRecord, wordsOf } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { clockText, machineOf } from '../naming.js'
import { isClients, isOfPage } from '../short-names.js'
import { type Lane, othersKey, type Talk } from './lanes.js'
import { type Topic, topicOf } from './message-words.js'

export interface Span {
  readonly fromUs: number
  readonly toUs: number
}

/** Returns the diagram participant for an address. A port counts as part of its actor, unless it represents external clients. */
export const speakerOf = (address: string): string => {
  const colon = address.indexOf(':')
  return colon < 0 || isClients(address) ? address : address.slice(0, colon)
}

// Filtering

export interface Wish {
  readonly topics: ReadonlySet<Topic>
  /** Search terms that must all occur in the message's addresses, type or text. */
  readonly text: string
  /** An actor or machine that must be the sender or the receiver. */
  readonly party?: string | undefined
}

/** Returns a predicate for the filter. It always excludes messages between an actor and itself or its ports. */
export function wisher({ topics, text, party }: Wish): (message: MessageRecord) => boolean {
  const words = wordsOf(text)
  const takesPart = (address: string): boolean => address === party || speakerOf(address) === party || address.startsWith(`${party}/`)
  return message => {
    const { from, to } = message
    if (speakerOf(from) === speakerOf(to) || isOfPage(message) || !topics.has(topicOf(message))) return false
    if (party !== undefined && !takesPart(from) && !takesPart(to)) return false
    return hasWords(message, words)
  }
}

/** Returns the last matching message up to this time, or else the first one after it. */
export function nearest({ messages }: Chronicle, wish: Wish, us: number): MessageRecord | undefined {
  const wants = wisher(wish)
  return messages.findLast(message => message.atUs <= us && wants(message)) ?? messages.find(message => message.atUs > us && wants(message))
}

const sampleMax = 5_000

/**
 * Counts each actor's matching messages between two indexes, using a sample if there are very many. Exit notifications
 * count only if there are no other messages.
 */
export function talkIn(messages: readonly MessageRecord[], first: number, last: number, wants: (message: MessageRecord) => boolean): Talk {
  const [talk, losses] = [new Map<string, number>(), new Map<string, number>()]
  // The step is odd, so that sampling does not hide one side of an alternating pattern.
  const step = Math.floor((last - first) / sampleMax) | 1
  for (let at = first; at < last; at += step) {
    const message = messages[at] as MessageRecord
    if (!wants(message)) continue
    const counts = topicOf(message) === 'loss' ? losses : talk
    for (const actor of [speakerOf(message.from), speakerOf(message.to)]) counts.set(actor, (counts.get(actor) ?? 0) + step)
  }
  return talk.size > 0 ? talk : losses
}

const struckMax = 3

/**
 * Returns the actors that died or were paused in the span, which get a lane even without messages. Returns none if
 * there are many, as when a whole machine fails, because the machine list shows those.
 */
export function struckIn(chronicle: Chronicle, { fromUs, toUs }: Span): string[] {
  const struck = chronicle
    .actorsAt(toUs)
    .filter(({ actor, atUs }) => actor !== 'supervisor' && atUs >= fromUs)
    .filter(({ address }) =>
      chronicle.actorStates(address).some(({ state, atUs }) => state !== 'running' && atUs >= fromUs && atUs <= toUs)
    )
  return struck.length <= struckMax ? struck.map(({ address }) => address) : []
}

// Arrows ------------------------------------------------------------------------------------------------------

export interface Arrow {
  readonly message: MessageRecord
  /** `from` and `to` are lane indexes, counted from the top. */
  readonly from: number
  readonly to: number
  readonly topic: Topic
}

/** Maps each actor address and each lane key to its lane index. */
export type Places = ReadonlyMap<string, number>

export const placesOf = (lanes: readonly Lane[]): Places =>
  new Map(lanes.flatMap(({ key, actors }, place) => [key, ...actors].map(name => [name, place])))

/** An actor that was not assigned a lane falls back to its machine's lane, and then to the "others" lane. */
function placeOf(places: Places, address: string): number | undefined {
  const speaker = speakerOf(address)
  return places.get(speaker) ?? places.get(machineOf(speaker)) ?? places.get(othersKey)
}

/** Returns an arrow for each message between two lanes. Messages within one lane are not drawn. */
export function arrowsOf(messages: readonly MessageRecord[], places: Places): Arrow[] {
  return messages.flatMap(message => {
    const from = placeOf(places, message.from)
    const to = placeOf(places, message.to)
    return from === undefined || to === undefined || from === to ? [] : [{ message, from, to, topic: topicOf(message) }]
  })
}

/** Aggregates the messages between two lanes in one time column. */
export interface Stroke {
  readonly column: number
  readonly from: number
  readonly to: number
  readonly topic: Topic
  count: number
}

/** `arrows` must be sorted by arrival time, and all must arrive after `fromUs`. */
export function strokesOf(arrows: readonly Arrow[], fromUs: number, columnUs: number): Stroke[] {
  const strokes: Stroke[] = []
  let own = new Map<string, Stroke>()
  for (const { message, from, to, topic } of arrows) {
    const column = Math.floor((message.atUs - fromUs) / columnUs)
    if (column !== strokes.at(-1)?.column) own = new Map()
    const key = from < to ? `${from} ${to} ${topic}` : `${to} ${from} ${topic}`
    const known = own.get(key)
    if (known !== undefined) known.count++
    else {
      const stroke = { column, from: Math.min(from, to), to: Math.max(from, to), topic, count: 1 }
      own.set(key, stroke)
      strokes.push(stroke)
    }
  }
  return strokes
}

// Actor states

export interface Phase extends Span {
  readonly look: 'up' | 'leads' | 'paused' | 'down'
}

const leads = ({ facts }: ActorRecord): boolean => facts.role === 'leader' || facts.leader === true

const lookOf = (record: ActorRecord): Phase['look'] =>
  record.state === 'down' ? 'down' : record.state === 'paused' ? 'paused' : leads(record) ? 'leads' : 'up'

/**
 * Divides the span into periods in which the actor's status is constant. `states` must be in time order. There is no
 * period before the first state.
 */
export function phasesOf(states: readonly ActorRecord[], { fromUs, toUs }: Span): Phase[] {
  const phases: Phase[] = []
  const first = firstPlace(states.length, at => (states[at] as ActorRecord).atUs > fromUs)
  for (let at = Math.max(0, first - 1); at < states.length; at++) {
    const state = states[at] as ActorRecord
    if (state.atUs > toUs) break
    const look = lookOf(state)
    const since = Math.max(fromUs, state.atUs)
    const until = Math.min(toUs, states[at + 1]?.atUs ?? toUs)
    const last = phases.at(-1)
    if (last?.look === look) phases[phases.length - 1] = { ...last, toUs: until }
    else phases.push({ fromUs: since, toUs: until, look })
  }
  return phases
}

/** Returns the gaps that overlap the span. `gaps` must be sorted by end time. */
export function gapsIn(gaps: readonly GapRecord[], { fromUs, toUs }: Span): GapRecord[] {
  const found: GapRecord[] = []
  for (let at = gaps.length - 1; at >= 0; at--) {
    const gap = gaps[at] as GapRecord
    if (gap.atUs < fromUs) break
    if (gap.sinceUs < toUs) found.push(gap)
  }
  return found.reverse()
}

// Time --------------------------------------------------------------------------------------------------------

/** Formats a tick label with enough digits to distinguish it from the next tick. See `momentText` for `originUs`. */
export function tickText(us: number, ticks: readonly number[], originUs?: number): string {
  const [first, second] = ticks
  // Ticks are round numbers, so trailing zeros are dropped.
  if (first === undefined || second === undefined) return clockText(us, 6, originUs).replace(/\.?0+$/, '')
  const step = second - first
  return clockText(us, Math.max(0, Math.min(6, 6 - Math.floor(Math.log10(Math.max(1, step))))), originUs)
}

/** Returns up to about `ticksMax` times that are round numbers when displayed. */
export function ticksIn({ fromUs, toUs }: Span, ticksMax: number, originUs = 0): number[] {
  const least = (toUs - fromUs) / Math.max(1, ticksMax)
  const power = 10 ** Math.floor(Math.log10(Math.max(1, least)))
  const step = [1, 2, 5, 10].map(digit => digit * power).find(size => size >= least) ?? 10 * power
  const shift = originUs % step
  const ticks: number[] = []
  for (let us = Math.ceil((fromUs + shift) / step) * step - shift; us <= toUs; us += step) ticks.push(us)
  return ticks
}
