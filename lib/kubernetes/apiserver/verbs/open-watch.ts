// A handle for a watch, from its response headers until it ends. Other code, such as fault injection, uses it to end
// the watch or divert its output.
//
// Broadcast events go straight from the watcher group to the client, without passing through this class. Diverting a
// watch replaces its listener in that group.

import type { Flow, Sink } from '../../../runtime/actor/index.js'
import type { AskedWatch } from '../context/context.js'
import type { Call } from '../request/call.js'
import type { Presentation } from '../request/presentation.js'
import type { Audience, Broadcast, Listener } from './broadcast.js'
import type { Selection } from './selection.js'

/** The transport that carries a watch's bytes to its client. */
export interface Channel {
  readonly listener: Listener
  readonly asked: AskedWatch
  /** Starts the response. After this call, errors must be sent as watch events. */
  begin(): void
  /** Called once the client has received all initial events and is waiting for new ones. */
  joined(): void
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
  readonly call: Call
  readonly presentation: Presentation
  readonly client: Channel
  isOver = false
  readonly #broadcast: Broadcast
  #listener: Listener
  #detour: Sink<Uint8Array> | undefined
  #place: { readonly audience: Audience; readonly bookmarks: boolean } | undefined

  constructor(broadcast: Broadcast, call: Call, presentation: Presentation, client: Channel) {
    this.#broadcast = broadcast
    this.call = call
    this.presentation = presentation
    this.client = client
    this.#listener = client.listener
  }

  get isDiverted(): boolean {
    return this.#detour !== undefined && !this.isOver
  }

  tell(bytes: Uint8Array): boolean {
    return !this.isOver && (this.#detour === undefined ? this.client.tell(bytes) : this.#detour.push(bytes))
  }

  *send(bytes: Uint8Array): Flow<boolean> {
    return this.#detour === undefined && !this.isOver ? yield* this.client.send(bytes) : this.tell(bytes)
  }

  /** Subscribes the watch to future events. Returns its watcher group, or undefined if the watch has ended. */
  join(selection: Selection, bookmarks: boolean): Audience | undefined {
    if (this.isOver) return undefined
    const audience = this.#broadcast.join(this.call.cacher, selection, this.presentation, this.#listener, bookmarks)
    this.#place = { audience, bookmarks }
    if (this.#detour === undefined) this.#broadcast.watches.set(this.#listener, this.client.asked)
    return audience
  }

  /** Unsubscribes the watch after its last event. */
  leave(): void {
    if (this.#place !== undefined) this.#broadcast.leave(this.#place.audience, this.#listener)
    this.#place = undefined
    this.#detour?.end()
  }

  /** Redirects all further output, including the end of the stream, to the sink. Pass undefined to send it to the client again. */
  divert(detour: Sink<Uint8Array> | undefined): void {
    const before = this.#listener
    this.#detour = detour
    this.#listener = detour === undefined ? this.client.listener : { sink: detour }
    if (this.#place === undefined) return
    const { audience, bookmarks } = this.#place
    if (audience.isOver) return detour?.end()
    audience.add(this.#listener, bookmarks)
    this.#broadcast.leave(audience, before)
    if (detour === undefined) this.#broadcast.watches.set(this.#listener, this.client.asked)
  }

  close(how: 'end' | 'abort' | 'drop'): void {
    if (this.isOver) return
    this.isOver = true
    this.leave()
    this.client.close(how)
  }
}
