// A chronicle holds a cluster's trace records. Every view queries it for one moment or one time range.
//
// Records may arrive in any order; queries behave as if they had arrived in time order. The chronicle keeps at most `messagesMax` messages,
// `eventsMax` events and `statesMax` past states, and drops the oldest first. Everything except messages is complete from `sinceUs` on.
// Dropped messages are replaced by a gap record that counts them.

import type {
  ActionRecord,
  ActorRecord,
  ClockRecord,
  DetailRecord,
  GapRecord,
  LoadRecord,
  MessageRecord,
  NetworkRecord,
  NoteRecord,
  ObjectRecord,
  TracedObject,
  TraceRecord,
  VerdictRecord,
  WatchRecord
} from '../../runtime/trace/index.js'
import { after, Versions } from './versions.js'

export const messagesMax = 400_000
export const eventsMax = 50_000
export const statesMax = 200_000
/** Older details are forgotten by themselves: views do without them. */
const detailsMax = 100_000
const forgottenShare = 0.25 // At a time.
/** Longer under way are few: those to somebody who is paused, or far away. They are found apart, so that nobody looks through all others for them. */
const flightUsMax = 200_000
const vote = /vote/i
const streamKinds: ReadonlySet<string> = new Set(['open', 'opened', 'items', 'end', 'failure', 'cancel'])
const streamTypes: ReadonlySet<string> = new Set(['httpRequest', 'httpClosed', 'write', 'end', 'abort'])

/** What happened at one moment and has no state. */
export type EventRecord = NoteRecord | ActionRecord | VerdictRecord | WatchRecord

export class Chronicle {
  /** Since when it knows everything, and until when. */
  sinceUs = 0
  untilUs = 0
  /** Grows with everything that is added or taken back. */
  changes = 0
  /** Grows whenever the past is replaced. */
  rewrites = 0
  /** In the order of their handling. */
  messages: MessageRecord[] = []
  events: EventRecord[] = []
  gaps: GapRecord[] = []
  #byId = new Map<number, MessageRecord>()
  #actors = new Versions<ActorRecord>()
  #details = new Versions<DetailRecord>()
  #detailsSinceUs = 0
  #objects = new Versions<ObjectRecord>()
  #network = new Versions<NetworkRecord>()
  #clock = new Versions<ClockRecord>()
  #loads = new Versions<LoadRecord>()
  /** Subsets of `messages`: those with a long flight time, election messages and watch messages. */
  #late: MessageRecord[] = []
  #votes: MessageRecord[] = []
  #streams: MessageRecord[] = []
  #statesMax = statesMax

  add(records: readonly TraceRecord[]): void {
    for (const record of records) this.#take(record)
    if (records.length > 0) this.changes++
    if (this.messages.length > messagesMax)
      this.#forgetMessages((this.messages[Math.ceil(messagesMax * forgottenShare)] as MessageRecord).atUs)
    if (this.events.length > eventsMax) this.#forget((this.events[Math.ceil(eventsMax * forgottenShare)] as EventRecord).atUs)
    if (sum(this.#versions, ({ size }) => size) > this.#statesMax) this.#forgetStates()
    if (this.#details.size > detailsMax) this.#forgetDetails()
  }

  /** It is that time by now, though nothing may have happened. */
  reach(us: number): void {
    if (us <= this.untilUs) return
    this.untilUs = us
    this.changes++
  }

  /** It knows only the state at that moment, and nothing of how it came about. */
  startAt(us: number): void {
    this.sinceUs = us
    this.reach(us)
  }

  /** Replaces its contents with those of a chronicle that was built aside. The other must not be used afterwards. */
  adopt(other: Chronicle): void {
    this.sinceUs = other.sinceUs
    this.messages = other.messages
    this.events = other.events
    this.gaps = other.gaps
    this.#byId = other.#byId
    this.#actors = other.#actors
    this.#details = other.#details
    this.#detailsSinceUs = other.#detailsSinceUs
    this.#objects = other.#objects
    this.#network = other.#network
    this.#clock = other.#clock
    this.#loads = other.#loads
    this.#late = other.#late
    this.#votes = other.#votes
    this.#streams = other.#streams
    this.#statesMax = other.#statesMax
    this.reach(other.untilUs)
    this.changes++
    this.rewrites++
  }

  /** What happened after that did not: somebody goes on from there. */
  truncate(us: number): void {
    for (const message of this.messages.splice(after(this.messages, us))) this.#byId.delete(message.id)
    this.#late.length = after(this.#late, us)
    this.#votes.length = after(this.#votes, us)
    this.#streams.length = after(this.#streams, us)
    this.events.length = after(this.events, us)
    this.gaps.length = after(this.gaps, us)
    for (const versions of this.#versions) versions.truncate(us)
    this.#details.truncate(us)
    this.#detailsSinceUs = Math.min(this.#detailsSinceUs, us)
    this.untilUs = Math.min(this.untilUs, us)
    this.sinceUs = Math.max(0, Math.min(this.sinceUs, us))
    this.changes++
  }

  message(id: number): MessageRecord | undefined {
    return this.#byId.get(id)
  }

  /** How many messages were handled by then. */
  placeOf(us: number): number {
    return after(this.messages, us)
  }

  /** Those that were under way at any time between. */
  messagesBetween(fromUs: number, toUs: number): MessageRecord[] {
    const isSent = ({ sentUs }: MessageRecord): boolean => sentUs <= toUs
    const lastUs = toUs + flightUsMax
    const found = this.messages.slice(after(this.messages, fromUs - 1), after(this.messages, lastUs)).filter(isSent)
    return found.concat(this.#late.slice(after(this.#late, Math.max(lastUs, fromUs - 1))).filter(isSent))
  }

  /** The last of those by which leaders were elected by then, however long ago; those that were asked and not yet heard are among them. */
  votesBefore(us: number, max: number): readonly MessageRecord[] {
    const until = after(this.#votes, us + flightUsMax)
    return this.#votes.slice(Math.max(0, until - max), until).filter(({ sentUs }) => sentUs <= us)
  }

  /** All by then that open, feed or close a stream, between actors and over HTTP. */
  streamMessages(us: number): readonly MessageRecord[] {
    return this.#streams.slice(0, after(this.#streams, us))
  }

  eventsBetween(fromUs: number, toUs: number): EventRecord[] {
    return this.events.slice(after(this.events, fromUs - 1), after(this.events, toUs))
  }

  /** Also those that are down: who ran once stays until it is forgotten. */
  actorsAt(us: number): ActorRecord[] {
    return this.#actors.allAt(us)
  }

  actorAt(address: string, us: number): ActorRecord | undefined {
    return this.#actors.at(address, us)
  }

  actorStates(address: string): readonly ActorRecord[] {
    return this.#actors.of(address)
  }

  /** Undefined: the source tells none, or they are forgotten. */
  detailAt(address: string, us: number): DetailRecord | undefined {
    return us < this.#detailsSinceUs ? undefined : this.#details.at(address, us)
  }

  detailsBetween(address: string, fromUs: number, toUs: number): DetailRecord[] {
    const details = this.#details.of(address)
    return details.slice(after(details, fromUs - 1), after(details, toUs))
  }

  /** Those whose key begins so: `pods/`, `pods/default/`. */
  objectsAt(us: number, prefix = ''): TracedObject[] {
    return this.#objects.allAt(us, prefix).flatMap(({ object }) => (object === null ? [] : [object]))
  }

  /** The same with their keys, and with those that were deleted by then. */
  objectRecordsAt(us: number, prefix = ''): ObjectRecord[] {
    return this.#objects.allAt(us, prefix)
  }

  /** Null: it was deleted. Undefined: it was never there. */
  objectAt(key: string, us: number): TracedObject | null | undefined {
    return this.#objects.at(key, us)?.object
  }

  objectVersions(key: string): readonly ObjectRecord[] {
    return this.#objects.of(key)
  }

  networkAt(us: number): NetworkRecord {
    return this.#network.at('', us) ?? { what: 'network', atUs: 0, cuts: [], slowMs: {} }
  }

  clockAt(us: number): ClockRecord | undefined {
    return this.#clock.at('', us)
  }

  /** What each thread last told of itself by then. */
  loadsAt(us: number): LoadRecord[] {
    return this.#loads.allAt(us)
  }

  loadsOf(thread: string): readonly LoadRecord[] {
    return this.#loads.of(thread)
  }

  get #versions(): readonly Versions<{ readonly atUs: number }>[] {
    return [this.#actors, this.#objects, this.#network, this.#clock, this.#loads]
  }

  #take(record: TraceRecord): void {
    this.untilUs = Math.max(this.untilUs, record.atUs)
    switch (record.what) {
      case 'message':
        insert(this.messages, record)
        this.#byId.set(record.id, record)
        if (record.atUs - record.sentUs > flightUsMax) insert(this.#late, record)
        if (streamKinds.has(record.kind) || streamTypes.has(record.type)) insert(this.#streams, record)
        if (record.type === 'raft' && vote.test(record.text)) insert(this.#votes, record)
        return
      case 'actor':
        return this.#actors.set(record.address, record)
      case 'detail':
        return this.#details.set(record.address, record)
      case 'object':
        return this.#objects.set(record.key, record)
      case 'network':
        return this.#network.set('', record)
      case 'clock':
        return this.#clock.set('', record)
      case 'load':
        return this.#loads.set(record.thread, record)
      case 'gap':
        return insert(this.gaps, record)
      default:
        return insert(this.events, record)
    }
  }

  /** If the current state alone exceeds the limit, the limit grows to twice that size. */
  #forgetStates(): void {
    this.#forget(Math.ceil(this.sinceUs + (this.untilUs - this.sinceUs) * forgottenShare))
    this.#statesMax = Math.max(statesMax, 2 * sum(this.#versions, ({ things }) => things))
  }

  #forgetDetails(): void {
    this.#detailsSinceUs += Math.ceil((this.untilUs - this.#detailsSinceUs) * forgottenShare)
    this.#details.forget(this.#detailsSinceUs, () => false)
  }

  #forgetMessages(us: number): void {
    const forgotten = this.messages.splice(0, after(this.messages, us - 1))
    for (const { id } of forgotten) this.#byId.delete(id)
    this.#late.splice(0, after(this.#late, us - 1))
    this.#votes.splice(0, after(this.#votes, us - 1))
    this.#streams.splice(0, after(this.#streams, us - 1))
    const gaps = this.gaps.splice(0, after(this.gaps, us - 1))
    const sinceUs = Math.min(us, forgotten[0]?.atUs ?? us, ...gaps.map(gap => gap.sinceUs))
    if (forgotten.length + gaps.length === 0) return
    this.gaps.unshift({ what: 'gap', atUs: us - 1, sinceUs, messages: forgotten.length + sum(gaps, ({ messages }) => messages) })
  }

  #forget(us: number): void {
    this.#forgetMessages(us)
    this.events.splice(0, after(this.events, us - 1))
    this.gaps.splice(0, after(this.gaps, us - 1))
    this.#actors.forget(us, ({ state, thread, address }) => state === 'down' && thread !== address)
    this.#objects.forget(us, ({ object }) => object === null)
    for (const versions of [this.#network, this.#clock, this.#loads] as readonly Versions<{ readonly atUs: number }>[])
      versions.forget(us, () => false)
    this.sinceUs = us
  }
}

const sum = <T>(of: readonly T[], count: (one: T) => number): number => of.reduce((all, one) => all + count(one), 0)

function insert<T extends { readonly atUs: number }>(sorted: T[], record: T): void {
  const at = after(sorted, record.atUs)
  if (at === sorted.length) sorted.push(record)
  else sorted.splice(at, 0, record)
}
