// Broadcasts changes to watchers. Watchers with the same selectors and format form one group. Each event is filtered
// and encoded once per group, and all events of one turn are sent to the group in a single write.

import { refuse, type Sink } from '../../../runtime/actor/index.js'
import { addTo, concatBytes } from '../../../runtime/std/index.js'
import { exactField } from '../../object/index.js'
import type { AskedWatch } from '../context/context.js'
import type { EventType } from '../request/events.js'
import type { Presentation } from '../request/presentation.js'
import type { Resource } from '../resources/catalogue.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { CacheEvent, Cacher } from '../storage/watch-cache/watch-cache.js'
import { indexedFields, isSelected, type Selection } from './selection.js'

export interface Outlet {
  /** Writes the same bytes to each of the HTTP streams. */
  write(ids: readonly number[], bytes: Uint8Array): void
  end(ids: readonly number[]): void
  /** Queues events that a conversion webhook must convert before they are sent. */
  convert(audience: Audience, events: readonly CacheEvent[]): void
  /** Records in the metrics how many events of a resource were sent. */
  count(resource: Resource, events: number): void
  readonly nowMs: number
}

interface Seen {
  readonly bytes: Uint8Array
  readonly count: number
}

/** The receiver of a watch, which is either an HTTP stream or an actor stream. */
export type Listener = { readonly id: number } | { readonly sink: Sink<Uint8Array> }

export class Audience {
  readonly key: string
  readonly cacher: Cacher
  readonly selection: Selection
  readonly presentation: Presentation
  /** The IDs of the HTTP streams. The array is replaced rather than mutated, because a pending write may still refer to it. */
  ids: readonly number[] = []
  readonly sinks = new Set<Sink<Uint8Array>>()
  readonly #bookmarked = new Set<Listener>()
  /** True once all watches of the group have been ended. */
  isOver = false

  constructor(key: string, cacher: Cacher, selection: Selection, presentation: Presentation) {
    this.key = key
    this.cacher = cacher
    this.selection = selection
    this.presentation = presentation
  }

  get size(): number {
    return this.ids.length + this.sinks.size
  }

  add(listener: Listener, bookmarks: boolean): void {
    if ('id' in listener) this.ids = [...this.ids, listener.id]
    else this.sinks.add(listener.sink)
    if (bookmarks) this.#bookmarked.add(listener)
  }

  remove(listener: Listener): void {
    if ('id' in listener) this.ids = this.ids.filter(id => id !== listener.id)
    else this.sinks.delete(listener.sink)
    this.#bookmarked.delete(listener)
  }

  /** The members of the group that requested bookmarks. */
  get bookmarked(): Pick<Audience, 'ids' | 'sinks'> {
    const ids: number[] = []
    const sinks = new Set<Sink<Uint8Array>>()
    for (const listener of this.#bookmarked) {
      if ('id' in listener) ids.push(listener.id)
      else sinks.add(listener.sink)
    }
    return { ids, sinks }
  }

  /** Encodes and counts the events that match this group. Returns undefined if none matches. */
  written(events: readonly CacheEvent[], nowMs: number, written = new Written()): Seen | undefined {
    const seen: Uint8Array[] = []
    for (const event of events) {
      const one = this.#event(event, nowMs, written)
      if (one !== undefined) seen.push(one)
    }
    return seen.length === 0 ? undefined : { bytes: concatBytes(seen), count: seen.length }
  }

  #event(event: CacheEvent, nowMs: number, written: Written): Uint8Array | undefined {
    const { selection, presentation } = this
    const { entry, prev } = event
    if (!entry.key.startsWith(selection.prefix)) return undefined
    const now = event.type !== 'DELETED' && isSelected(selection, presentation, entry)
    const before = prev !== undefined && isSelected(selection, presentation, prev)
    if (!now && !before) return undefined
    if (selection.tied && now && !entry.isTiedUnlike(before ? prev : undefined)) return undefined
    const type = now ? (before ? 'MODIFIED' : 'ADDED') : 'DELETED'
    // An object that stops matching the selector is reported as deleted, with its previous state and the revision of the change.
    const shown = now || event.type === 'DELETED' ? entry : (prev as Entry).at(event.revision)
    if (!presentation.isRaw) return presentation.event(type, shown, nowMs)
    // A watch for owner and finalizer changes skips other updates, so it cannot be sent a delta from the previous state.
    return written.of(presentation, type, shown, nowMs, before && !selection.tied ? prev : undefined)
  }
}

export class Broadcast {
  /** The watches that have been sent all events so far. */
  readonly watches = new Map<Listener, AskedWatch>()
  readonly #audiences = new Map<Cacher, Map<string, Audience>>()
  /**
   * The watcher groups of each cacher, indexed by the node or object name that they select, so that an event need not
   * be checked against every group.
   */
  readonly #indexed = new Map<Cacher, Map<string, Set<Audience>>>()

  get size(): number {
    let size = 0
    for (const audiences of this.#audiences.values()) for (const audience of audiences.values()) size += audience.size
    return size
  }

  /** Returns the request of each watch in `watches`. */
  asked(): AskedWatch[] {
    return [...this.watches].map(([listener, asked]) => ('sink' in listener ? { ...asked, stream: listener.sink.id } : asked))
  }

  join(cacher: Cacher, selection: Selection, presentation: Presentation, listener: Listener, bookmarks: boolean): Audience {
    const key = `${presentation.key}\n${selection.key}`
    const audiences = this.#audiences.get(cacher) ?? new Map<string, Audience>()
    this.#audiences.set(cacher, audiences)
    const audience = audiences.get(key) ?? new Audience(key, cacher, selection, presentation)
    audiences.set(key, audience)
    audience.add(listener, bookmarks)
    this.#index(cacher, indexOf(audience)).add(audience)
    return audience
  }

  leave(audience: Audience, listener: Listener): void {
    this.watches.delete(listener)
    audience.remove(listener)
    if (audience.size > 0) return
    this.#audiences.get(audience.cacher)?.delete(audience.key)
    const index = indexOf(audience)
    const set = this.#index(audience.cacher, index)
    set.delete(audience)
    if (set.size === 0) this.#indexed.get(audience.cacher)?.delete(index)
  }

  /** Ends all watches of a group. `last` is an optional final event that gives the reason. */
  end(audience: Audience, outlet: Outlet, last?: Uint8Array): void {
    const { ids } = audience
    audience.isOver = true
    if (ids.length > 0) {
      if (last !== undefined) outlet.write(ids, last)
      outlet.end(ids)
    }
    for (const sink of [...audience.sinks]) {
      this.leave(audience, { sink })
      if (last !== undefined) sink.push(last)
      sink.end()
    }
  }

  audiences(): Audience[] {
    return [...this.#audiences.values()].flatMap(audiences => [...audiences.values()])
  }

  publish(cacher: Cacher, events: readonly CacheEvent[], outlet: Outlet): void {
    const written = new Written()
    for (const [audience, its] of this.#concerned(cacher, events)) {
      if (audience.presentation.resource.convert?.webhook !== undefined) {
        outlet.convert(audience, its)
        continue
      }
      const seen = audience.written(its, outlet.nowMs, written)
      if (seen === undefined) continue
      outlet.count(audience.presentation.resource, seen.count * audience.size)
      deliver(audience, seen.bytes, outlet)
    }
  }

  /** Returns each group together with the events that may match its selectors. */
  #concerned(cacher: Cacher, events: readonly CacheEvent[]): Iterable<readonly [Audience, readonly CacheEvent[]]> {
    const indexed = this.#indexed.get(cacher)
    if (indexed === undefined) return []
    const ofAll = [...(indexed.get(unindexed) ?? none)].map(audience => [audience, events] as const)
    if (indexed.size === (ofAll.length > 0 ? 1 : 0)) return ofAll
    const found = new Map<Audience, CacheEvent[]>()
    const add = (key: string, event: CacheEvent): void => {
      for (const audience of indexed.get(key) ?? none) addTo(found, audience, event)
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
    return [...ofAll, ...found]
  }

  #index(cacher: Cacher, key: string): Set<Audience> {
    const indexed = this.#indexed.get(cacher) ?? new Map<string, Set<Audience>>()
    this.#indexed.set(cacher, indexed)
    const set = indexed.get(key) ?? new Set<Audience>()
    indexed.set(key, set)
    return set
  }
}

const none: readonly never[] = []

const unindexed = ''

function indexOf({ selection, presentation }: Audience): string {
  if (selection.fields === undefined || presentation.resource.convert !== undefined) return unindexed
  for (const name of [...indexedFields, 'metadata.name']) {
    const value = exactField(selection.fields, name)
    if (value !== undefined) return `${name}=${value}`
  }
  return unindexed
}

export function deliver(audience: Pick<Audience, 'ids' | 'sinks'>, bytes: Uint8Array, outlet: Outlet): void {
  if (audience.ids.length > 0) outlet.write(audience.ids, bytes)
  for (const sink of audience.sinks) {
    // End the watch of a slow reader. Like a slow HTTP client, it resumes from the last revision that it received.
    if (!sink.push(bytes)) sink.end(refuse('slow', 'the watcher does not read'))
  }
}

/** Caches encoded events during one broadcast, so that other groups can reuse the bytes. */
class Written {
  readonly #byVariant: (Map<Entry, WrittenEvent> | undefined)[] = []

  of(presentation: Presentation, type: EventType, entry: Entry, nowMs: number, before: Entry | undefined): Uint8Array {
    const events = this.#byVariant[presentation.variant] ?? new Map<Entry, WrittenEvent>()
    this.#byVariant[presentation.variant] = events
    const known = events.get(entry)
    if (known?.type === type) return known.bytes
    const bytes = presentation.event(type, entry, nowMs, before)
    events.set(entry, { type, bytes })
    return bytes
  }
}

interface WrittenEvent {
  readonly type: EventType
  readonly bytes: Uint8Array
}
