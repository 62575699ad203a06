// The cluster history holds a cluster's trace records. Every view queries it for one moment or one time range.
//
// Records may arrive in any order, and queries behave as if they had arrived in time order. The history keeps at most
// `messagesMax` messages, `eventsMax` events and `statesMax` past states, and drops the oldest first. Everything except
// messages is complete from `sinceUs` on, and `causes` reaches further back. Dropped messages are replaced by a gap
// record that counts them.

import type {
  ActionRecord,
  ActorRecord,
  CallsRecord,
  DetailRecord,
  GapRecord,
  HistoryRecord,
  LoadRecord,
  MessageRecord,
  NetworkRecord,
  NoteRecord,
  ObjectRecord,
  TracedObject,
  TraceRecord,
  VerdictRecord,
  WatchRecord
} from '../../../runtime/trace/index.js'
import { actionOfEntry, entryOfAction } from './actions.js'
import { ClusterTime } from './cluster-time.js'
import { RecordedCauses } from './recorded-causes.js'
import { countUpTo, VersionedMap } from './versioned-map.js'

export const messagesMax = 400_000
export const eventsMax = 50_000
export const statesMax = 200_000
/** Old detail records are evicted independently of other records, because the views work without them. */
const detailsMax = 100_000
const evictionFraction = 0.25 // The fraction that is evicted when a limit is exceeded.
/**
 * Messages that are in flight for longer than this, such as those to a paused or distant actor, are rare. They are
 * indexed separately, so that a range query does not have to scan all later messages.
 */
const flightUsMax = 200_000
const votePattern = /vote/i
const streamKinds: ReadonlySet<string> = new Set(['open', 'opened', 'items', 'end', 'failure', 'cancel'])
const streamTypes: ReadonlySet<string> = new Set(['httpRequest', 'httpClosed', 'write', 'end', 'abort'])

/** A record of a momentary event, as opposed to a state. */
export type EventRecord = NoteRecord | ActionRecord | VerdictRecord | WatchRecord

export class ClusterHistory {
  /** The history is complete from `sinceUs` to `untilUs`. */
  sinceUs = 0
  untilUs = 0
  /** Incremented whenever the history is extended or truncated. */
  changeCount = 0
  /** Incremented whenever the history is replaced or truncated. */
  rewriteCount = 0
  /** Sorted by the time at which each message was handled. */
  messages: MessageRecord[] = []
  events: EventRecord[] = []
  gaps: GapRecord[] = []
  calls: CallsRecord[] = []
  causes = new RecordedCauses()
  /** Converts the records' times to the cluster's. It covers the evicted part of the history too. */
  time = new ClusterTime()
  #byId = new Map<number, MessageRecord>()
  #actors = new VersionedMap<ActorRecord>()
  #details = new VersionedMap<DetailRecord>()
  #detailsSinceUs = 0
  #objects = new VersionedMap<ObjectRecord>()
  #network = new VersionedMap<NetworkRecord>()
  #loads = new VersionedMap<LoadRecord>()
  /**
   * Subsets of `messages`: those with a long flight time, Raft vote messages, and those that open, feed or close a
   * stream.
   */
  #slowMessages: MessageRecord[] = []
  #votes: MessageRecord[] = []
  #streams: MessageRecord[] = []
  #statesMax = statesMax

  add(records: readonly TraceRecord[]): void {
    for (const record of records) this.#addRecord(record)
    if (records.length > 0) this.changeCount++
    if (this.messages.length > messagesMax)
      this.#evictMessages((this.messages[Math.ceil(messagesMax * evictionFraction)] as MessageRecord).atUs)
    if (this.events.length > eventsMax)
      this.#evictBefore((this.events[Math.ceil(eventsMax * evictionFraction)] as EventRecord).atUs)
    if (this.calls.length > eventsMax)
      this.#evictBefore((this.calls[Math.ceil(eventsMax * evictionFraction)] as CallsRecord).atUs)
    if (sum(this.#versions, ({ size }) => size) > this.#statesMax) this.#evictStates()
    if (this.#details.size > detailsMax) this.#evictDetails()
  }

  /** Extends the history to this time, even if there are no new records. */
  advanceTo(us: number): void {
    if (us <= this.untilUs) return
    this.untilUs = us
    this.changeCount++
  }

  /** Marks the history as starting with a snapshot at this time, with no record of earlier changes. */
  startAt(us: number): void {
    this.sinceUs = us
    this.advanceTo(us)
  }

  /** Takes over the contents of a history that was built separately. `other` must not be used afterwards. */
  replaceWith(other: ClusterHistory): void {
    this.sinceUs = other.sinceUs
    this.messages = other.messages
    this.events = other.events
    this.gaps = other.gaps
    this.calls = other.calls
    this.causes = other.causes
    this.time = other.time
    this.#byId = other.#byId
    this.#actors = other.#actors
    this.#details = other.#details
    this.#detailsSinceUs = other.#detailsSinceUs
    this.#objects = other.#objects
    this.#network = other.#network
    this.#loads = other.#loads
    this.#slowMessages = other.#slowMessages
    this.#votes = other.#votes
    this.#streams = other.#streams
    this.#statesMax = other.#statesMax
    this.advanceTo(other.untilUs)
    this.changeCount++
    this.rewriteCount++
  }

  /** Exchanges the contents of two histories. */
  swapWith(other: ClusterHistory): void {
    const own = new ClusterHistory()
    own.replaceWith(this)
    // A replaced history keeps its end if that is later.
    this.untilUs = 0
    this.replaceWith(other)
    other.untilUs = 0
    other.replaceWith(own)
  }

  /** Returns a history with the same records, which changes independently of this one. */
  copy(): ClusterHistory {
    const copy = new ClusterHistory()
    copy.replaceWith(this)
    copy.messages = [...this.messages]
    copy.events = [...this.events]
    copy.gaps = [...this.gaps]
    copy.calls = [...this.calls]
    copy.causes = new RecordedCauses()
    for (const record of this.causes.records) copy.causes.add(record)
    copy.causes.isComplete = this.causes.isComplete
    copy.time = this.time.copy()
    copy.#byId = new Map(this.#byId)
    copy.#actors = this.#actors.copy()
    copy.#details = this.#details.copy()
    copy.#objects = this.#objects.copy()
    copy.#network = this.#network.copy()
    copy.#loads = this.#loads.copy()
    copy.#slowMessages = [...this.#slowMessages]
    copy.#votes = [...this.#votes]
    copy.#streams = [...this.#streams]
    return copy
  }

  /** Discards everything after this time, so that a rewound run can continue from there. */
  truncate(us: number): void {
    for (const message of this.messages.splice(countUpTo(this.messages, us))) this.#byId.delete(message.id)
    this.#slowMessages.length = countUpTo(this.#slowMessages, us)
    this.#votes.length = countUpTo(this.#votes, us)
    this.#streams.length = countUpTo(this.#streams, us)
    this.events.length = countUpTo(this.events, us)
    this.gaps.length = countUpTo(this.gaps, us)
    this.calls.length = countUpTo(this.calls, us)
    for (const versions of this.#versions) versions.truncate(us)
    this.causes.truncate(us)
    this.time.truncate(us)
    this.#details.truncate(us)
    this.#detailsSinceUs = Math.min(this.#detailsSinceUs, us)
    this.untilUs = Math.min(this.untilUs, us)
    this.sinceUs = Math.max(0, Math.min(this.sinceUs, us))
    this.changeCount++
    this.rewriteCount++
  }

  message(id: number): MessageRecord | undefined {
    return this.#byId.get(id)
  }

  /** Returns the number of messages that were handled at or before this time. */
  messageCountAt(us: number): number {
    return countUpTo(this.messages, us)
  }

  /** Returns the messages that were in flight at any time in the range. */
  messagesBetween(fromUs: number, toUs: number): MessageRecord[] {
    const isSent = ({ sentUs }: MessageRecord): boolean => sentUs <= toUs
    const lastUs = toUs + flightUsMax
    const found = this.messages
      .slice(countUpTo(this.messages, fromUs - 1), countUpTo(this.messages, lastUs))
      .filter(isSent)
    return found.concat(
      this.#slowMessages.slice(countUpTo(this.#slowMessages, Math.max(lastUs, fromUs - 1))).filter(isSent)
    )
  }

  /**
   * Returns up to `max` of the latest Raft vote messages sent by this time, however old they are. This includes
   * messages that were still in flight.
   */
  votesBefore(us: number, max: number): readonly MessageRecord[] {
    const until = countUpTo(this.#votes, us + flightUsMax)
    return this.#votes.slice(Math.max(0, until - max), until).filter(({ sentUs }) => sentUs <= us)
  }

  /** Returns all messages up to this time that open, feed or close a stream, whether between actors or over HTTP. */
  streamMessages(us: number): readonly MessageRecord[] {
    return this.#streams.slice(0, countUpTo(this.#streams, us))
  }

  eventsBetween(fromUs: number, toUs: number): EventRecord[] {
    return this.events.slice(countUpTo(this.events, fromUs - 1), countUpTo(this.events, toUs))
  }

  /** Includes actors that are down, until their records are evicted. */
  actorsAt(us: number): ActorRecord[] {
    return this.#actors.allAt(us)
  }

  actorAt(address: string, us: number): ActorRecord | undefined {
    return this.#actors.at(address, us)
  }

  actorStates(address: string): readonly ActorRecord[] {
    return this.#actors.versionsOf(address)
  }

  /** Returns undefined if the source does not report details, or if they have been evicted. */
  detailAt(address: string, us: number): DetailRecord | undefined {
    return us < this.#detailsSinceUs ? undefined : this.#details.at(address, us)
  }

  detailsBetween(address: string, fromUs: number, toUs: number): DetailRecord[] {
    const details = this.#details.versionsOf(address)
    return details.slice(countUpTo(details, fromUs - 1), countUpTo(details, toUs))
  }

  /** Returns the objects whose key starts with `prefix`, such as `pods/` or `pods/default/`. */
  objectsAt(us: number, prefix = ''): TracedObject[] {
    return this.#objects.allAt(us, prefix).flatMap(({ object }) => (object === null ? [] : [object]))
  }

  /** Like `objectsAt`, but returns the records with their keys, and includes deleted objects. */
  objectRecordsAt(us: number, prefix = ''): ObjectRecord[] {
    return this.#objects.allAt(us, prefix)
  }

  /**
   * Returns null if the object had been deleted by this time, and undefined if it did not exist yet or its records were
   * evicted.
   */
  objectAt(key: string, us: number): TracedObject | null | undefined {
    return this.#objects.at(key, us)?.object
  }

  objectVersions(key: string): readonly ObjectRecord[] {
    return this.#objects.versionsOf(key)
  }

  networkAt(us: number): NetworkRecord {
    return this.#network.at('', us) ?? { what: 'network', atUs: 0, cuts: [], slowMs: {} }
  }

  /** Returns each thread's latest load report at this time. */
  loadsAt(us: number): LoadRecord[] {
    return this.#loads.allAt(us)
  }

  loadsOf(thread: string): readonly LoadRecord[] {
    return this.#loads.versionsOf(thread)
  }

  get #versions(): readonly VersionedMap<{ readonly atUs: number }>[] {
    return [this.#actors, this.#objects, this.#network, this.#loads]
  }

  #addRecord(record: TraceRecord): void {
    this.untilUs = Math.max(this.untilUs, record.atUs)
    switch (record.what) {
      case 'message':
        insertByTime(this.messages, record)
        this.#byId.set(record.id, record)
        if (record.atUs - record.sentUs > flightUsMax) insertByTime(this.#slowMessages, record)
        if (streamKinds.has(record.kind) || streamTypes.has(record.type)) insertByTime(this.#streams, record)
        if (record.type === 'raft' && votePattern.test(record.text)) insertByTime(this.#votes, record)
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
        return this.time.add(record)
      case 'load':
        return this.#loads.set(record.thread, record)
      case 'history':
        return this.#addEntry(record)
      case 'deed':
        return this.#addEntry(entryOfAction(record, this.time.msAt(record.atUs)))
      case 'snapshot':
        return this.startAt(Math.max(this.sinceUs, record.atUs))
      case 'gap':
        return insertByTime(this.gaps, record)
      case 'calls':
        return insertByTime(this.calls, record)
      default:
        return insertByTime(this.events, record)
    }
  }

  #addEntry(record: HistoryRecord): void {
    this.causes.add(record)
    const action = actionOfEntry(record)
    if (action !== undefined) insertByTime(this.events, action)
  }

  /**
   * Evicts the oldest part of the history. The current state cannot be evicted, so the limit is then set to at least
   * twice the number of keys.
   */
  #evictStates(): void {
    this.#evictBefore(Math.ceil(this.sinceUs + (this.untilUs - this.sinceUs) * evictionFraction))
    this.#statesMax = Math.max(statesMax, 2 * sum(this.#versions, ({ keyCount }) => keyCount))
  }

  #evictDetails(): void {
    this.#detailsSinceUs += Math.ceil((this.untilUs - this.#detailsSinceUs) * evictionFraction)
    this.#details.compact(this.#detailsSinceUs, () => false)
  }

  #evictMessages(us: number): void {
    const evicted = this.messages.splice(0, countUpTo(this.messages, us - 1))
    for (const { id } of evicted) this.#byId.delete(id)
    this.#slowMessages.splice(0, countUpTo(this.#slowMessages, us - 1))
    this.#votes.splice(0, countUpTo(this.#votes, us - 1))
    this.#streams.splice(0, countUpTo(this.#streams, us - 1))
    const gaps = this.gaps.splice(0, countUpTo(this.gaps, us - 1))
    const sinceUs = Math.min(us, evicted[0]?.atUs ?? us, ...gaps.map(gap => gap.sinceUs))
    if (evicted.length + gaps.length === 0) return
    this.gaps.unshift({
      what: 'gap',
      atUs: us - 1,
      sinceUs,
      messages: evicted.length + sum(gaps, ({ messages }) => messages)
    })
  }

  #evictBefore(us: number): void {
    this.#evictMessages(us)
    this.events.splice(0, countUpTo(this.events, us - 1))
    this.gaps.splice(0, countUpTo(this.gaps, us - 1))
    this.calls.splice(0, countUpTo(this.calls, us - 1))
    this.#actors.compact(us, ({ state, thread, address }) => state === 'down' && thread !== address)
    this.#objects.compact(us, ({ object }) => object === null)
    for (const versions of [this.#network, this.#loads] as readonly VersionedMap<{
      readonly atUs: number
    }>[])
      versions.compact(us, () => false)
    this.sinceUs = us
  }
}

const sum = <T>(items: readonly T[], count: (item: T) => number): number =>
  items.reduce((total, item) => total + count(item), 0)

function insertByTime<T extends { readonly atUs: number }>(sorted: T[], record: T): void {
  const index = countUpTo(sorted, record.atUs)
  if (index === sorted.length) sorted.push(record)
  else sorted.splice(index, 0, record)
}
