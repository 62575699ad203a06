// Broadcasts changes to watchers. Watchers with the same selectors and format form one group. Each event is filtered
// and encoded once per group, and all events of one turn are sent to the group in a single write.
//
// If work has a price, a group's watchers get their events in turn, as the cores get to them.

import { reject, type Sink } from '../../../runtime/actor/index.js'
import { concatBytes } from '../../../runtime/std/index.js'
import { exactField } from '../../object/index.js'
import type { ServerContext, WatchDescription } from '../context/actor-protocol.js'
import type { Watcher } from '../cpu/clients.js'
import { EventCosts, type MatchedEvents } from '../cpu/event-costs.js'
import { OrderedSender } from '../cpu/ordered-sender.js'
import type { ServerWork } from '../cpu/server-work.js'
import type { ResponseSerializer } from '../request/serializer.js'
import type { WatchEventType } from '../request/watch-event-json.js'
import type { Resource } from '../resources/catalogue.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { watcherBufferOf } from '../storage/watch-cache/history-capacity.js'
import type { CacheEvent, Cacher } from '../storage/watch-cache/watch-cache.js'
import { indexedFields, isSelected, type Selection } from './selector-matching.js'

export interface WatchOutput {
  /** Writes the same bytes to each of the HTTP streams. A stream that stops reading ends after `backlogBytesMax`. */
  write(ids: readonly number[], bytes: Uint8Array, backlogBytesMax?: number): void
  end(ids: readonly number[]): void
  /** Queues events that a conversion webhook must convert before they are sent. */
  convert(group: WatcherGroup, events: readonly CacheEvent[]): void
  /** Records in the metrics how many events of a resource were sent. */
  count(resource: Resource, events: number): void
  readonly nowMs: number
}

interface EncodedBatch extends MatchedEvents {
  readonly bytes: Uint8Array
}

interface Recipients {
  readonly ids: readonly number[]
  readonly sinks: Iterable<Sink<Uint8Array>>
}

/** The receiver of a watch, which is either an HTTP stream or an actor stream. */
export type WatchListener = { readonly id: number } | { readonly sink: Sink<Uint8Array> }

const nodeField = 'spec.nodeName'
/** A priced group gets its events in at most this many parts, each of which has at least this much work. */
const partsMax = 16
const partMsMin = 0.1
/** Upstream waits at most this long for watchers whose buffers are full (storage/cacher/time_budget.go). */
const dispatchBudgetMs = 100

export class WatcherGroup {
  readonly key: string
  readonly cacher: Cacher
  readonly selection: Selection
  readonly serializer: ResponseSerializer
  readonly watcher: Watcher
  /** How many events wait for a core on their way to each watcher. */
  pendingCount = 0
  /**
   * The IDs of the HTTP streams. The array is replaced rather than mutated, because a pending write may still refer to
   * it.
   */
  ids: readonly number[] = []
  readonly sinks = new Set<Sink<Uint8Array>>()
  /** The listeners that requested bookmarks, each with the revision at which its live events started. */
  readonly #bookmarked = new Map<WatchListener, number>()
  /** True once all watches of the group have been ended. */
  isClosed = false

  constructor(key: string, cacher: Cacher, selection: Selection, serializer: ResponseSerializer, watcher: Watcher) {
    this.watcher = watcher
    this.key = key
    this.cacher = cacher
    this.selection = selection
    this.serializer = serializer
  }

  get size(): number {
    return this.ids.length + this.sinks.size
  }

  /** How many events may wait for a client that does not read. */
  get bufferEventsMax(): number {
    const { historyCapacity, format } = this.cacher
    const { fields } = this.selection
    const isKindIndexed = format.kind.selectableFields.includes(nodeField)
    const selectsNode = isKindIndexed && fields !== undefined && exactField(fields, nodeField) !== undefined
    return watcherBufferOf(historyCapacity, isKindIndexed, selectsNode)
  }

  add(listener: WatchListener, bookmarksAfter: number | undefined): void {
    if ('id' in listener) this.ids = [...this.ids, listener.id]
    else this.sinks.add(listener.sink)
    if (bookmarksAfter !== undefined) this.#bookmarked.set(listener, bookmarksAfter)
  }

  remove(listener: WatchListener): void {
    if ('id' in listener) this.ids = this.ids.filter(id => id !== listener.id)
    else this.sinks.delete(listener.sink)
    this.#bookmarked.delete(listener)
  }

  /**
   * As upstream, a watch gets bookmarks only once the version of its kind is past the watch's start. Informers always
   * get them, because the dashboard counts a silent one as closed.
   */
  isDueBookmark(startRevision: number): boolean {
    return this.cacher.ownRevision > startRevision || this.serializer.accepted.light === true
  }

  /** The members of the group that are due a bookmark. */
  get bookmarked(): Recipients {
    const ids: number[] = []
    const sinks = new Set<Sink<Uint8Array>>()
    for (const [listener, startRevision] of this.#bookmarked) {
      if (!this.isDueBookmark(startRevision)) continue
      if ('id' in listener) ids.push(listener.id)
      else sinks.add(listener.sink)
    }
    return { ids, sinks }
  }

  /** Encodes and counts the events that match this group. Returns undefined if none matches. */
  encodeEvents(
    events: readonly CacheEvent[],
    nowMs: number,
    eventCache = new EncodedEventCache()
  ): EncodedBatch | undefined {
    const encoded: Uint8Array[] = []
    let jsonBytes = 0
    for (const event of events) {
      const eventBytes = this.#encodeEvent(event, nowMs, eventCache)
      if (eventBytes === undefined) continue
      encoded.push(eventBytes)
      jsonBytes += event.entry.jsonBytes
    }
    return encoded.length === 0 ? undefined : { bytes: concatBytes(encoded), count: encoded.length, jsonBytes }
  }

  #encodeEvent(event: CacheEvent, nowMs: number, eventCache: EncodedEventCache): Uint8Array | undefined {
    const { selection, serializer } = this
    const { entry, prev } = event
    if (!entry.key.startsWith(selection.prefix)) return undefined
    const isSelectedNow = event.type !== 'DELETED' && isSelected(selection, serializer, entry)
    const wasSelected = prev !== undefined && isSelected(selection, serializer, prev)
    if (!isSelectedNow && !wasSelected) return undefined
    const type = isSelectedNow ? (wasSelected ? 'MODIFIED' : 'ADDED') : 'DELETED'
    // An object that stops matching the selector is reported as deleted, with its previous state and the revision of
    // the change.
    const eventEntry =
      isSelectedNow || event.type === 'DELETED' ? entry : (prev as CacheEntry).atRevision(event.revision)
    if (!serializer.isRaw) return serializer.event(type, eventEntry, nowMs)
    return eventCache.encode(serializer, type, eventEntry, nowMs, wasSelected ? prev : undefined)
  }
}

export class WatchBroadcaster {
  /** The watches that have been sent all events so far. */
  readonly watches = new Map<WatchListener, WatchDescription>()
  readonly #groups = new Map<Cacher, Map<string, WatcherGroup>>()
  /**
   * The watcher groups of each cacher, indexed by the node or object name that they select, so that an event need not
   * be checked against every group.
   */
  readonly #indexed = new Map<Cacher, Map<string, Set<WatcherGroup>>>()
  readonly sender: OrderedSender
  readonly #work: ServerWork | undefined

  constructor(ctx: ServerContext, work: ServerWork | undefined) {
    this.sender = new OrderedSender(ctx)
    this.#work = work
  }

  get size(): number {
    let size = 0
    for (const groups of this.#groups.values()) for (const group of groups.values()) size += group.size
    return size
  }

  /** Returns the request of each watch in `watches`. */
  watchRequests(): WatchDescription[] {
    return [...this.watches].map(([listener, request]) =>
      'sink' in listener ? { ...request, stream: listener.sink.id } : request
    )
  }

  /** Returns the group for a watch, to which the caller must add it at once. */
  groupFor(cacher: Cacher, selection: Selection, serializer: ResponseSerializer, watcher: Watcher): WatcherGroup {
    const key = `${serializer.key}\n${selection.key}\n${watcher.encoding} ${watcher.payer} ${watcher.isTool}`
    const groups = this.#groups.getOrInsertComputed(cacher, () => new Map())
    const group = groups.getOrInsertComputed(key, () => new WatcherGroup(key, cacher, selection, serializer, watcher))
    this.#index(cacher, indexKeyOf(group)).add(group)
    return group
  }

  leave(group: WatcherGroup, listener: WatchListener): void {
    this.watches.delete(listener)
    group.remove(listener)
    if (group.size === 0) this.#forget(group)
  }

  #forget(group: WatcherGroup): void {
    const groups = this.#groups.get(group.cacher)
    if (groups?.get(group.key) !== group) return
    groups.delete(group.key)
    const index = indexKeyOf(group)
    const set = this.#index(group.cacher, index)
    set.delete(group)
    if (set.size === 0) this.#indexed.get(group.cacher)?.delete(index)
  }

  /**
   * Ends all watches of a group, after the events that are on their way. If `finalEvent` is provided, it is sent last,
   * to give the reason.
   */
  end(group: WatcherGroup, output: WatchOutput, finalEvent?: Uint8Array): void {
    group.isClosed = true
    this.#forget(group)
    this.sender.enqueue(() => {
      const { ids } = group
      if (ids.length > 0) {
        if (finalEvent !== undefined) output.write(ids, finalEvent)
        output.end(ids)
      }
      for (const sink of [...group.sinks]) {
        this.leave(group, { sink })
        if (finalEvent !== undefined) sink.push(finalEvent)
        sink.end()
      }
    })
  }

  watcherGroups(): WatcherGroup[] {
    return [...this.#groups.values()].flatMap(groups => [...groups.values()])
  }

  /**
   * Counts the watches that may be interested in a write, as upstream's flow control does. It looks at no selector but
   * that of a name, and leaves out the watches of one node's pods (pkg/util/flowcontrol/watch_tracker.go).
   */
  countInterested(cacher: Cacher, namespace: string, name: string): number {
    const indexed = this.#indexed.get(cacher)
    if (indexed === undefined) return 0
    const namespacePrefix = `${cacher.prefix}${namespace}/`
    let count = 0
    for (const key of [unindexed, `${nodeField}=`, `metadata.name=${name}`])
      for (const { selection, watcher, size } of indexed.get(key) ?? none) {
        if (watcher.isTool || (selection.prefix !== cacher.prefix && selection.prefix !== namespacePrefix)) continue
        count += size
      }
    return count
  }

  /** Returns the account for one batch of changes, if work has a price. */
  costsOf(cacher: Cacher): EventCosts | undefined {
    return this.#work && new EventCosts(this.#work, cacher.format.kind.plural)
  }

  publish(cacher: Cacher, events: readonly CacheEvent[], output: WatchOutput): void {
    const eventCache = new EncodedEventCache()
    const costs = this.costsOf(cacher)
    costs?.decode(events)
    for (const [group, groupEvents] of this.#candidateGroups(cacher, events)) {
      if (group.serializer.resource.convert?.webhook !== undefined) output.convert(group, groupEvents)
      else this.send(group, groupEvents, output, costs, eventCache)
    }
    costs?.finish()
  }

  /** Sends a group those events that match its selectors. */
  send(
    group: WatcherGroup,
    events: readonly CacheEvent[],
    output: WatchOutput,
    costs: EventCosts | undefined,
    eventCache?: EncodedEventCache
  ): void {
    const encoded = group.encodeEvents(events, output.nowMs, eventCache)
    const work = costs && workOf(group, events, encoded, costs)
    if (encoded === undefined) {
      if (work !== undefined) costs?.charge(work.encodeMs + work.watcherMs * group.size)
      return
    }
    if (this.#hasFallenBehind(group)) return this.end(group, output)
    output.count(group.serializer.resource, encoded.count * group.size)
    const backlogBytesMax = (group.bufferEventsMax * encoded.bytes.length) / encoded.count
    if (costs === undefined || work === undefined) return sendToWatchers(group, encoded.bytes, output, backlogBytesMax)

    const partSize = Math.ceil(Math.max(group.size / partsMax, partMsMin / work.watcherMs))
    const { ids, size } = group
    const sinks = [...group.sinks]
    group.pendingCount += encoded.count
    for (let from = 0; from < size; from += partSize) {
      const to = Math.min(size, from + partSize)
      const part = {
        ids: ids.slice(from, to),
        sinks: sinks.slice(Math.max(0, from - ids.length), Math.max(0, to - ids.length))
      }
      const sendPart = (): void => {
        sendToWatchers(part, encoded.bytes, output, backlogBytesMax)
        if (to === size) group.pendingCount -= encoded.count
      }
      const workMs = (from === 0 ? work.encodeMs : 0) + work.watcherMs * (to - from)
      this.sender.enqueue(sendPart, costs.charge(workMs), events[0]?.revision)
    }
  }

  sendBookmark(group: WatcherGroup, bytes: Uint8Array, output: WatchOutput): void {
    const recipients = group.bookmarked
    this.sender.enqueue(() => sendToWatchers(recipients, bytes, output))
  }

  /** Upstream ends a watch whose two channels are full. Its client then resumes from the last event that it got. */
  #hasFallenBehind(group: WatcherGroup): boolean {
    return (
      group.pendingCount > 0 && group.pendingCount >= 2 * group.bufferEventsMax && this.sender.lagMs > dispatchBudgetMs
    )
  }

  /** Returns each group together with the events that may match its selectors. */
  #candidateGroups(
    cacher: Cacher,
    events: readonly CacheEvent[]
  ): Iterable<readonly [WatcherGroup, readonly CacheEvent[]]> {
    const indexed = this.#indexed.get(cacher)
    if (indexed === undefined) return []
    const unindexedGroups = [...(indexed.get(unindexed) ?? none)].map(group => [group, events] as const)
    if (indexed.size === (unindexedGroups.length > 0 ? 1 : 0)) return unindexedGroups
    const eventsByGroup = new Map<WatcherGroup, CacheEvent[]>()
    const add = (key: string, event: CacheEvent): void => {
      for (const group of indexed.get(key) ?? none) eventsByGroup.getOrInsert(group, []).push(event)
    }
    const fields = indexedFields.filter(name => cacher.format.kind.selectableFields.includes(name))
    for (const event of events) {
      const { type, entry, prev } = event
      add(`metadata.name=${entry.name}`, event)
      for (const name of fields) {
        const value = type === 'DELETED' ? undefined : entry.field(name)
        const old = prev?.field(name)
        if (value !== undefined) add(`${name}=${value}`, event)
        if (old !== undefined && old !== value) add(`${name}=${old}`, event)
      }
    }
    return [...unindexedGroups, ...eventsByGroup]
  }

  #index(cacher: Cacher, key: string): Set<WatcherGroup> {
    const indexed = this.#indexed.getOrInsertComputed(cacher, () => new Map())
    return indexed.getOrInsertComputed(key, () => new Set())
  }
}

const none: readonly never[] = []

const unindexed = ''

function indexKeyOf({ selection, serializer }: WatcherGroup): string {
  if (selection.fields === undefined || serializer.resource.convert !== undefined) return unindexed
  for (const name of [...indexedFields, 'metadata.name']) {
    const value = exactField(selection.fields, name)
    if (value !== undefined) return `${name}=${value}`
  }
  return unindexed
}

/** Charges for the events that a group skips, and returns the work for the others. It is undefined if there is none. */
function workOf(
  group: WatcherGroup,
  events: readonly CacheEvent[],
  matched: MatchedEvents | undefined,
  costs: EventCosts
): { readonly encodeMs: number; readonly watcherMs: number } | undefined {
  const { watcher, size } = group
  if (watcher.encoding === undefined) return undefined
  costs.skip(size * (countInScope(group, events) - (matched?.count ?? 0)))
  return matched && { encodeMs: costs.encodeMs(watcher.encoding, matched), watcherMs: costs.sendMs(watcher, matched) }
}

/** Upstream offers an event only to the watchers of its namespace. */
function countInScope({ selection }: WatcherGroup, events: readonly CacheEvent[]): number {
  let count = 0
  for (const { entry } of events) if (entry.key.startsWith(selection.prefix)) count++
  return count
}

function sendToWatchers(group: Recipients, bytes: Uint8Array, output: WatchOutput, backlogBytesMax?: number): void {
  if (group.ids.length > 0) output.write(group.ids, bytes, backlogBytesMax)
  for (const sink of group.sinks) {
    // End the watch of a slow reader. Like a slow HTTP client, it resumes from the last revision that it received.
    if (!sink.push(bytes)) sink.end(reject('slow', 'the watcher does not read'))
  }
}

/** Caches encoded events during one broadcast, so that other groups can reuse the bytes. */
class EncodedEventCache {
  readonly #byVariant: (Map<CacheEntry, EncodedEvent> | undefined)[] = []

  encode(
    serializer: ResponseSerializer,
    type: WatchEventType,
    entry: CacheEntry,
    nowMs: number,
    previous: CacheEntry | undefined
  ): Uint8Array {
    const events = this.#byVariant[serializer.variant] ?? new Map<CacheEntry, EncodedEvent>()
    this.#byVariant[serializer.variant] = events
    const cached = events.get(entry)
    if (cached?.type === type) return cached.bytes
    const bytes = serializer.event(type, entry, nowMs, previous)
    events.set(entry, { type, bytes })
    return bytes
  }
}

interface EncodedEvent {
  readonly type: WatchEventType
  readonly bytes: Uint8Array
}
