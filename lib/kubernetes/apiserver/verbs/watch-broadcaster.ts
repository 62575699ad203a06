// Broadcasts changes to watchers. Watchers with the same selectors and format form one group. Each event is filtered
// and encoded once per group, and all events of one turn are sent to the group in a single write.

import { reject, type Sink } from '../../../runtime/actor/index.js'
import { addToMultimap, concatBytes } from '../../../runtime/std/index.js'
import { exactField } from '../../object/index.js'
import type { WatchDescription } from '../context/actor-protocol.js'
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

interface EncodedBatch {
  readonly bytes: Uint8Array
  readonly count: number
}

/** The receiver of a watch, which is either an HTTP stream or an actor stream. */
export type WatchListener = { readonly id: number } | { readonly sink: Sink<Uint8Array> }

const nodeField = 'spec.nodeName'

export class WatcherGroup {
  readonly key: string
  readonly cacher: Cacher
  readonly selection: Selection
  readonly serializer: ResponseSerializer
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

  constructor(key: string, cacher: Cacher, selection: Selection, serializer: ResponseSerializer) {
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
  get bookmarked(): Pick<WatcherGroup, 'ids' | 'sinks'> {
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
    for (const event of events) {
      const eventBytes = this.#encodeEvent(event, nowMs, eventCache)
      if (eventBytes !== undefined) encoded.push(eventBytes)
    }
    return encoded.length === 0 ? undefined : { bytes: concatBytes(encoded), count: encoded.length }
  }

  #encodeEvent(event: CacheEvent, nowMs: number, eventCache: EncodedEventCache): Uint8Array | undefined {
    const { selection, serializer } = this
    const { entry, prev } = event
    if (!entry.key.startsWith(selection.prefix)) return undefined
    const isSelectedNow = event.type !== 'DELETED' && isSelected(selection, serializer, entry)
    const wasSelected = prev !== undefined && isSelected(selection, serializer, prev)
    if (!isSelectedNow && !wasSelected) return undefined
    if (selection.tied && isSelectedNow && !entry.gcFieldsDifferFrom(wasSelected ? prev : undefined)) return undefined
    const type = isSelectedNow ? (wasSelected ? 'MODIFIED' : 'ADDED') : 'DELETED'
    // An object that stops matching the selector is reported as deleted, with its previous state and the revision of
    // the change.
    const eventEntry =
      isSelectedNow || event.type === 'DELETED' ? entry : (prev as CacheEntry).atRevision(event.revision)
    if (!serializer.isRaw) return serializer.event(type, eventEntry, nowMs)
    // A watch for owner and finalizer changes skips other updates, so it cannot be sent a delta from the previous
    // state.
    return eventCache.encode(serializer, type, eventEntry, nowMs, wasSelected && !selection.tied ? prev : undefined)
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

  join(
    cacher: Cacher,
    selection: Selection,
    serializer: ResponseSerializer,
    listener: WatchListener,
    bookmarksAfter: number | undefined
  ): WatcherGroup {
    const key = `${serializer.key}\n${selection.key}`
    const groups = this.#groups.get(cacher) ?? new Map<string, WatcherGroup>()
    this.#groups.set(cacher, groups)
    const group = groups.get(key) ?? new WatcherGroup(key, cacher, selection, serializer)
    groups.set(key, group)
    group.add(listener, bookmarksAfter)
    this.#index(cacher, indexKeyOf(group)).add(group)
    return group
  }

  leave(group: WatcherGroup, listener: WatchListener): void {
    this.watches.delete(listener)
    group.remove(listener)
    if (group.size > 0) return
    this.#groups.get(group.cacher)?.delete(group.key)
    const index = indexKeyOf(group)
    const set = this.#index(group.cacher, index)
    set.delete(group)
    if (set.size === 0) this.#indexed.get(group.cacher)?.delete(index)
  }

  /** Ends all watches of a group. If `finalEvent` is provided, it is sent first, to give the reason. */
  end(group: WatcherGroup, output: WatchOutput, finalEvent?: Uint8Array): void {
    const { ids } = group
    group.isClosed = true
    if (ids.length > 0) {
      if (finalEvent !== undefined) output.write(ids, finalEvent)
      output.end(ids)
    }
    for (const sink of [...group.sinks]) {
      this.leave(group, { sink })
      if (finalEvent !== undefined) sink.push(finalEvent)
      sink.end()
    }
  }

  watcherGroups(): WatcherGroup[] {
    return [...this.#groups.values()].flatMap(groups => [...groups.values()])
  }

  publish(cacher: Cacher, events: readonly CacheEvent[], output: WatchOutput): void {
    const eventCache = new EncodedEventCache()
    for (const [group, groupEvents] of this.#candidateGroups(cacher, events)) {
      if (group.serializer.resource.convert?.webhook !== undefined) {
        output.convert(group, groupEvents)
        continue
      }
      const encoded = group.encodeEvents(groupEvents, output.nowMs, eventCache)
      if (encoded === undefined) continue
      output.count(group.serializer.resource, encoded.count * group.size)
      const eventBytes = encoded.bytes.length / encoded.count
      sendToWatchers(group, encoded.bytes, output, group.bufferEventsMax * eventBytes)
    }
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
      for (const group of indexed.get(key) ?? none) addToMultimap(eventsByGroup, group, event)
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
    const indexed = this.#indexed.get(cacher) ?? new Map<string, Set<WatcherGroup>>()
    this.#indexed.set(cacher, indexed)
    const set = indexed.get(key) ?? new Set<WatcherGroup>()
    indexed.set(key, set)
    return set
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

export function sendToWatchers(
  group: Pick<WatcherGroup, 'ids' | 'sinks'>,
  bytes: Uint8Array,
  output: WatchOutput,
  backlogBytesMax?: number
): void {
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
