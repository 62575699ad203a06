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

/** A port is part of its actor, unless clients from elsewhere speak through it. */
export const speakerOf = (address: string): string => {
  const colon = address.indexOf(':')
  return colon < 0 || isClients(address) ? address : address.slice(0, colon)
}

// What is wanted ----------------------------------------------------------------------------------------------

export interface Wish {
  readonly topics: ReadonlySet<Topic>
  /** Words that all have to occur in its names, its kind or what it says. */
  readonly text: string
  /** An actor or a machine that has to take part. */
  readonly party?: string | undefined
}

/** What an actor says to itself and its ports is no line's affair. */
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

/** The last that is wanted before that time, else the first after it. */
export function nearest({ messages }: Chronicle, wish: Wish, us: number): MessageRecord | undefined {
  const wants = wisher(wish)
  return messages.findLast(message => message.atUs <= us && wants(message)) ?? messages.find(message => message.atUs > us && wants(message))
}

const sampleMax = 5_000

/** Who took part from one place to another; of very many messages as far as a sample tells. To be told of a death is no part, unless that is all. */
export function talkIn(messages: readonly MessageRecord[], first: number, last: number, wants: (message: MessageRecord) => boolean): Talk {
  const [talk, losses] = [new Map<string, number>(), new Map<string, number>()]
  const step = Math.floor((last - first) / sampleMax) | 1 // Odd: what repeats itself does not hide.
  for (let at = first; at < last; at += step) {
    const message = messages[at] as MessageRecord
    if (!wants(message)) continue
    const counts = topicOf(message) === 'loss' ? losses : talk
    for (const actor of [speakerOf(message.from), speakerOf(message.to)]) counts.set(actor, (counts.get(actor) ?? 0) + step)
  }
  return talk.size > 0 ? talk : losses
}

const struckMax = 3

/** Who died or was paused in that time takes part, though it says nothing. Not so all actors of a large machine: the stage shows those. */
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
  /** Lines, from the top. */
  readonly from: number
  readonly to: number
  readonly topic: Topic
}

/** The line of each actor, and by their keys those that actors share. */
export type Places = ReadonlyMap<string, number>

export const placesOf = (lanes: readonly Lane[]): Places =>
  new Map(lanes.flatMap(({ key, actors }, place) => [key, ...actors].map(name => [name, place])))

/** Who speaks so seldom that nobody thought of them belongs to the others. */
function placeOf(places: Places, address: string): number | undefined {
  const speaker = speakerOf(address)
  return places.get(speaker) ?? places.get(machineOf(speaker)) ?? places.get(othersKey)
}

/** Those between lines: what is said within one is not drawn. */
export function arrowsOf(messages: readonly MessageRecord[], places: Places): Arrow[] {
  return messages.flatMap(message => {
    const from = placeOf(places, message.from)
    const to = placeOf(places, message.to)
    return from === undefined || to === undefined || from === to ? [] : [{ message, from, to, topic: topicOf(message) }]
  })
}

/** Messages of one column of time between two lines. */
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

// Lines -------------------------------------------------------------------------------------------------------

export interface Phase extends Span {
  readonly look: 'up' | 'leads' | 'paused' | 'down'
}

const leads = ({ facts }: ActorRecord): boolean => facts.role === 'leader' || facts.leader === true

const lookOf = (record: ActorRecord): Phase['look'] =>
  record.state === 'down' ? 'down' : record.state === 'paused' ? 'paused' : leads(record) ? 'leads' : 'up'

/** How an actor was from one moment to the next, from its states in the order of time. Before the first it was not there. */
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

/** A moment as it stands at a tick: with as many digits as tell it from the next. `originUs`: as for `momentText`. */
export function tickText(us: number, ticks: readonly number[], originUs?: number): string {
  const [first, second] = ticks
  if (first === undefined || second === undefined) return clockText(us, 6, originUs).replace(/\.?0+$/, '') // It is round.
  const step = second - first
  return clockText(us, Math.max(0, Math.min(6, 6 - Math.floor(Math.log10(Math.max(1, step))))), originUs)
}

/** Moments that are round as they are written, at most so many. */
export function ticksIn({ fromUs, toUs }: Span, ticksMax: number, originUs = 0): number[] {
  const least = (toUs - fromUs) / Math.max(1, ticksMax)
  const power = 10 ** Math.floor(Math.log10(Math.max(1, least)))
  const step = [1, 2, 5, 10].map(digit => digit * power).find(size => size >= least) ?? 10 * power
  const shift = originUs % step
  const ticks: number[] = []
  for (let us = Math.ceil((fromUs + shift) / step) * step - shift; us <= toUs; us += step) ticks.push(us)
  return ticks
}
