// The cluster history holds a cluster's trace records. Every view queries it for one moment or one time range.
//
// Records may arrive in any order, and queries behave as if they had arrived in time order. The history keeps at most
// `messagesMax` messages, `eventsMax` events and `statesMax` past states, and drops the oldest first. Everything except
// messages is complete from `sinceUs` on. Dropped messages are replaced by a gap record that counts them.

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
/** Old detail records are evicted independently of other records, because the views work without them. */
const detailsMax = 100_000
const forgottenShare = 0.25 // The fraction that is evicted when a limit is exceeded.
/**
 * Few messages are in flight for longer than this, such as those to a paused or distant actor. They are indexed
 * separately, so that a range query does not have to scan all later messages.
 */
const flightUsMax = 200_000
const vote = /vote/i
const streamKinds: ReadonlySet<string> = new Set(['open', 'opened', 'items', 'end', 'failure', 'cancel'])
const streamTypes: ReadonlySet<string> = new Set(['httpRequest', 'httpClosed', 'write', 'end', 'abort'])

/** A record of a momentary event, as opposed to a state. */
export type EventRecord = NoteRecord | ActionRecord | VerdictRecord | WatchRecord

export class Chronicle {
  /** The history is complete from `sinceUs` to `untilUs`. */
  sinceUs = 0
  untilUs = 0
  /** Incremented whenever the history is extended or truncated. */
  changes = 0
  /** Incremented whenever the whole history is replaced. */
  rewrites = 0
  /** Sorted by the time at which each message was handled. */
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

  /** Extends the history to this time, even if there are no new records. */
  reach(us: number): void {
    if (us <= this.untilUs) return
    this.untilUs = us
    this.changes++
  }

  /** Marks the history as starting with a snapshot at this time, with no record of earlier changes. */
  startAt(us: number): void {
    this.sinceUs = us
    this.reach(us)
  }

  /** Takes over the contents of a history that was built separately. `other` must not be used afterwards. */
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

  /** Discards everything after this time, so that a rewound run can continue from there. */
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

  /** Returns the number of messages that were handled at or before this time. */
  placeOf(us: number): number {
    return after(this.messages, us)
  }

  /** Returns the messages that were in flight at any time in the range. */
  messagesBetween(fromUs: number, toUs: number): MessageRecord[] {
    const isSent = ({ sentUs }: MessageRecord): boolean => sentUs <= toUs
    const lastUs = toUs + flightUsMax
    const found = this.messages.slice(after(this.messages, fromUs - 1), after(this.messages, lastUs)).filter(isSent)
    return found.concat(this.#late.slice(after(this.#late, Math.max(lastUs, fromUs - 1))).filter(isSent))
  }

  /**
   * Returns up to `max` of the latest Raft vote messages sent by this time, however old they are. This includes
   * messages that were still in flight.
   */
  votesBefore(us: number, max: number): readonly MessageRecord[] {
    const until = after(this.#votes, us + flightUsMax)
    return this.#votes.slice(Math.max(0, until - max), until).filter(({ sentUs }) => sentUs <= us)
  }

  /** Returns all messages up to this time that open, feed or close a stream, whether between actors or over HTTP. */
  streamMessages(us: number): readonly MessageRecord[] {
    return this.#streams.slice(0, after(this.#streams, us))
  }

  eventsBetween(fromUs: number, toUs: number): EventRecord[] {
    return this.events.slice(after(this.events, fromUs - 1), after(this.events, toUs))
  }

  /** Includes actors that are down, until their records are evicted. */
  actorsAt(us: number): ActorRecord[] {
    return this.#actors.allAt(us)
  }

  actorAt(address: string, us: number): ActorRecord | undefined {
    return this.#actors.at(address, us)
  }

  actorStates(address: string): readonly ActorRecord[] {
    return this.#actors.of(address)
  }

  /** Returns undefined if the source does not report details, or if they have been evicted. */
  detailAt(address: string, us: number): DetailRecord | undefined {
    return us < this.#detailsSinceUs ? undefined : this.#details.at(address, us)
  }

  detailsBetween(address: string, fromUs: number, toUs: number): DetailRecord[] {
    const details = this.#details.of(address)
    return details.slice(after(details, fromUs - 1), after(details, toUs))
  }

  /** Returns the objects whose key starts with `prefix`, such as `pods/` or `pods/default/`. */
  objectsAt(us: number, prefix = ''): TracedObject[] {
    return this.#objects.allAt(us, prefix).flatMap(({ object }) => (object === null ? [] : [object]))
  }

  /** Like `objectsAt`, but returns the records with their keys, and includes deleted objects. */
  objectRecordsAt(us: number, prefix = ''): ObjectRecord[] {
    return this.#objects.allAt(us, prefix)
  }

  /** Returns null if the object had been deleted by this time, and undefined if it had not existed yet. */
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

  /** Returns each thread's latest load report at this time. */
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
