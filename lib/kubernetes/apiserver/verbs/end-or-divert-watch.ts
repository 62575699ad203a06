// A handle for a watch, from its response headers until it ends. Other code, such as fault injection, uses it to end
// the watch or divert its output.
//
// Broadcast events go straight from the watcher group to the client, without passing through this class. Diverting a
// watch replaces its listener in that group.

import type { Flow, Sink } from '../../../runtime/actor/index.js'
import type { WatchDescription } from '../context/actor-protocol.js'
import { watcherOf } from '../cpu/clients.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { ResponseSerializer } from '../request/serializer.js'
import type { Selection } from './selector-matching.js'
import type { WatchBroadcaster, WatcherGroup, WatchListener } from './watch-broadcaster.js'

/** The transport that carries a watch's bytes to its client. */
export interface WatchChannel {
  readonly listener: WatchListener
  readonly watchRequest: WatchDescription
  /** Starts the response. After this call, errors must be sent as watch events. */
  begin(): void
  /** Called once the client has received all initial events and is waiting for new ones. */
  onCaughtUp(): void
  /** Writes without waiting. Returns false if the bytes were not accepted because the buffer is full. */
  tell(bytes: Uint8Array): boolean
  /** Writes and waits until the bytes are accepted. Returns false if the client has disconnected. */
  send(bytes: Uint8Array): Flow<boolean>
  /**
   * Ends the stream from outside its flow. 'end' closes it cleanly, 'abort' resets it, and 'drop' closes it without
   * notifying the client.
   */
  close(how: 'end' | 'abort' | 'drop'): void
}

/** The open watches of one server. */
export class OpenWatches {
  readonly all = new Set<OpenWatch>()
  /** Called for each new watch before it sends any event. If it returns a flow, the watch waits for that flow. */
  filter: ((watch: OpenWatch) => Flow<void> | undefined) | undefined
}

export class OpenWatch {
  readonly call: ResourceCall
  readonly serializer: ResponseSerializer
  readonly client: WatchChannel
  isClosed = false
  readonly #broadcast: WatchBroadcaster
  #listener: WatchListener
  #diversion: Sink<Uint8Array> | undefined
  #membership: { readonly group: WatcherGroup; readonly bookmarksAfter: number | undefined } | undefined

  constructor(broadcast: WatchBroadcaster, call: ResourceCall, serializer: ResponseSerializer, client: WatchChannel) {
    this.#broadcast = broadcast
    this.call = call
    this.serializer = serializer
    this.client = client
    this.#listener = client.listener
  }

  get isDiverted(): boolean {
    return this.#diversion !== undefined && !this.isClosed
  }

  tell(bytes: Uint8Array): boolean {
    return !this.isClosed && (this.#diversion === undefined ? this.client.tell(bytes) : this.#diversion.push(bytes))
  }

  *send(bytes: Uint8Array): Flow<boolean> {
    return this.#diversion === undefined && !this.isClosed ? yield* this.client.send(bytes) : this.tell(bytes)
  }

  get isDueBookmark(): boolean {
    const membership = this.#membership
    // A bookmark must not overtake the events that wait for a core.
    if (this.#broadcast.sender.isBehind) return false
    return membership?.bookmarksAfter !== undefined && membership.group.isDueBookmark(membership.bookmarksAfter)
  }

  /**
   * Subscribes the watch to future events. Returns its watcher group, or undefined if the watch has ended.
   * `bookmarksAfter` is the revision that the client already has, or undefined if it wants no bookmarks.
   */
  join(selection: Selection, bookmarksAfter: number | undefined): WatcherGroup | undefined {
    if (this.isClosed) return undefined
    const group = this.#broadcast.groupFor(this.call.cacher, selection, this.serializer, watcherOf(this.call))
    group.add(this.#listener, bookmarksAfter)
    this.#membership = { group, bookmarksAfter }
    if (this.#diversion === undefined) this.#broadcast.watches.set(this.#listener, this.client.watchRequest)
    return group
  }

  /** Unsubscribes the watch after its last event. */
  leave(): void {
    if (this.#membership !== undefined) this.#broadcast.leave(this.#membership.group, this.#listener)
    this.#membership = undefined
    this.#diversion?.end()
  }

  /**
   * Redirects all further output, including the end of the stream, to the sink. Pass undefined to send it to the client
   * again.
   */
  divert(diversion: Sink<Uint8Array> | undefined): void {
    this.#broadcast.sender.flush()
    const previousListener = this.#listener
    this.#diversion = diversion
    this.#listener = diversion === undefined ? this.client.listener : { sink: diversion }
    if (this.#membership === undefined) return
    const { group, bookmarksAfter } = this.#membership
    if (group.isClosed) return diversion?.end()
    group.add(this.#listener, bookmarksAfter)
    this.#broadcast.leave(group, previousListener)
    if (diversion === undefined) this.#broadcast.watches.set(this.#listener, this.client.watchRequest)
  }

  close(how: 'end' | 'abort' | 'drop'): void {
    if (this.isClosed) return
    this.isClosed = true
    this.leave()
    this.client.close(how)
  }
}
