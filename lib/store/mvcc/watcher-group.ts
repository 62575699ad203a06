// Groups the watchers that receive the same events. They share one event list, so that it is built and serialized only
// once.

import { type Event, isTombstone, type KeyValue } from './key-value.js'
import type { KeyHistory } from './keyspace.js'
import { lowerBound } from './keyspace.js'

export interface WatchRequest {
  readonly id: string
  readonly key: string
  readonly end?: string | undefined
  /** The first revision to deliver, or 0 to receive only future events. */
  readonly startRevision: number
  readonly prevKv?: boolean
  readonly noPut?: boolean
  readonly noDelete?: boolean
}

export interface Watcher {
  readonly id: string
  readonly group: WatcherGroup
  /** A paused watcher receives no events. It is paused while it has no flow-control credit or is throttled. */
  paused: boolean
  /** Whether the watcher has all events up to the hub's revision. While it does, `nextRevision` is not updated. */
  synced: boolean
  nextRevision: number
}

export class WatcherGroup {
  readonly name: string
  readonly key: string
  readonly end: string | undefined
  readonly prevKv: boolean
  readonly #noPut: boolean
  readonly #noDelete: boolean
  /** All watchers in the group, synced or not. */
  readonly watchers = new Set<Watcher>()
  /** Each synced watcher is either in this set or in `paused`. */
  readonly active = new Set<Watcher>()
  readonly paused = new Set<Watcher>()
  #activeIds: readonly string[] | undefined
  /** The events that have not been delivered to the synced watchers yet. */
  events: Event[] = []

  static nameOf({ key, end, prevKv, noPut, noDelete }: WatchRequest): string {
    const flags = (prevKv === true ? 1 : 0) | (noPut === true ? 2 : 0) | (noDelete === true ? 4 : 0)
    return `${flags} ${key.length} ${key}${end ?? ''}`
  }

  constructor(request: WatchRequest) {
    this.name = WatcherGroup.nameOf(request)
    this.key = request.key
    this.end = request.end
    this.prevKv = request.prevKv === true
    this.#noPut = request.noPut === true
    this.#noDelete = request.noDelete === true
  }

  accepts(kv: KeyValue): boolean {
    return isTombstone(kv) ? !this.#noDelete : !this.#noPut
  }

  add(event: Event): void {
    if (this.events.length === 0)
      this.events = [event] // There is usually only one event, so allocate an array of exactly that size.
    else this.events.push(event)
  }

  get activeIds(): readonly string[] {
    this.#activeIds ??= Array.from(this.active, watcher => watcher.id)
    return this.#activeIds
  }

  /** Moves a watcher to the set that matches its `paused` and `synced` flags. */
  reclassify(watcher: Watcher): void {
    this.active.delete(watcher)
    this.paused.delete(watcher)
    this.#activeIds = undefined
    if (!this.watchers.has(watcher) || !watcher.synced) return
    const targetSet = watcher.paused ? this.paused : this.active
    targetSet.add(watcher)
  }
}

/** Builds the event for a change. Pass `history` only if the event should include the previous value. */
export function eventOf(kv: KeyValue, history: KeyHistory | undefined): Event {
  const type = isTombstone(kv) ? 'delete' : 'put'
  if (history === undefined) return { type, kv }
  const { versions } = history
  const last = versions.length - 1
  const index = versions[last] === kv ? last : lowerBound(versions, kv.modRevision)
  const prev = index === 0 ? undefined : versions[index - 1]
  return prev === undefined || isTombstone(prev) ? { type, kv } : { type, kv, prev }
}
