// OpenWatch: a watch from the head of its answer to its end, as others may take hold of it: to end it, or to divert all that it says.
//
// Events still go from the audience straight to the client. A diverted watch has another listener in that audience, so no event passes through here.

import type { Flow, Sink } from '../../../runtime/actor/index.js'
import type { AskedWatch } from '../context/context.js'
import type { Call } from '../request/call.js'
import type { Presentation } from '../request/presentation.js'
import type { Audience, Broadcast, Listener } from './broadcast.js'
import type { Selection } from './selection.js'

/** Where the bytes of a watch go. */
export interface Channel {
  readonly listener: Listener
  readonly asked: AskedWatch
  /** From here on, errors are events. */
  begin(): void
  /** The client has all there was: from here on it waits for what comes. */
  joined(): void
  /** False: not taken, there is no room. */
  tell(bytes: Uint8Array): boolean
  /** Waits until it was taken. False: the client is gone. */
  send(bytes: Uint8Array): Flow<boolean>
  /** Ends the stream from outside its flow: in good order, as a broken one, or without telling the client. */
  close(how: 'end' | 'abort' | 'drop'): void
}

/** The watches of one server that have begun. */
export class OpenWatches {
  readonly all = new Set<OpenWatch>()
  /** Is asked about each new one before it has said anything. It may return a flow, for which the watch waits. */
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

  /** From here on the audience tells it what happens. Undefined: it is over. */
  join(selection: Selection, bookmarks: boolean): Audience | undefined {
    if (this.isOver) return undefined
    const audience = this.#broadcast.join(this.call.cacher, selection, this.presentation, this.#listener, bookmarks)
    this.#place = { audience, bookmarks }
    if (this.#detour === undefined) this.#broadcast.watches.set(this.#listener, this.client.asked)
    return audience
  }

  /** It has said all that it will. */
  leave(): void {
    if (this.#place !== undefined) this.#broadcast.leave(this.#place.audience, this.#listener)
    this.#place = undefined
    this.#detour?.end()
  }

  /** All that it says from now on, its end too, goes there. Undefined: to its client again. */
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
