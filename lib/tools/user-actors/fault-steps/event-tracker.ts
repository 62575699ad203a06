// Turns the effects of a user's actors into numbered events that fault steps can target. Cancellations, and messages to
// or from I/O ports and supervisors, produce no events.

import type { ActorFacts, Envelope } from '../../../runtime/actor/index.js'
import type { SimThread } from '../../../runtime/sim/index.js'
import type { EventKind, EventRef } from './event-triggered-fault.js'

export type Fields = Readonly<Record<string, unknown>>

export interface ActorEvent extends EventRef {
  readonly thread: SimThread
  /** For a message, the address of the other actor. */
  readonly peer: string
  /**
   * Depending on the kind of event, this is a message's body, a fact's new value, the top-level fields that a save
   * changes, a timer's delay, or the facts before and after a restart.
   */
  readonly value: unknown
  /** The name of the message or timer that started the current turn. It is empty if this event starts a turn. */
  readonly turn: string
  /** Whether the turn has sent a message before this event, and whether it has saved state or changed a fact. */
  readonly hasSent: boolean
  readonly hasChanged: boolean
}

interface TrackedActor {
  readonly counts: Record<EventKind, Map<string, number>>
  /** The message types of the requests that are waiting for a reply, by request id. */
  readonly pendingRequests: Map<number, string>
  turn: string
  hasSent: boolean
  hasChanged: boolean
  isUp: boolean
  facts: ActorFacts
  saved: Fields
  saving: Fields
  changes: Fields
}

export const responseSuffix = '-response'
/** A request that times out never gets a reply, so the oldest entries are evicted. */
const pendingRequestsMax = 10_000

const newTurn = { turn: '', hasSent: false, hasChanged: false }

export class EventTracker {
  readonly #actors = new Map<string, TrackedActor>()
  readonly #decode: (record: Uint8Array) => unknown

  /** `decode` extracts the saved value from a journal record. */
  constructor(addresses: readonly string[], decode: (record: Uint8Array) => unknown) {
    this.#decode = decode
    for (const address of addresses) {
      const counts = {
        start: new Map(),
        receive: new Map(),
        send: new Map(),
        saving: new Map(),
        saved: new Map(),
        show: new Map(),
        timer: new Map()
      }
      this.#actors.set(address, {
        counts,
        pendingRequests: new Map(),
        turn: '',
        hasSent: false,
        hasChanged: false,
        isUp: false,
        facts: {},
        saved: {},
        saving: {},
        changes: {}
      })
    }
  }

  recordExit(address: string): void {
    const actor = this.#actors.get(address)
    if (actor === undefined) return
    actor.isUp = false
    actor.pendingRequests.clear()
  }

  recordSend(envelope: Envelope, thread: SimThread): ActorEvent | undefined {
    const { kind, from, to, id, type, body } = envelope
    const name = this.#nameOf(envelope)
    // The runtime sends failure replies on behalf of an actor that is down. These do not count as events.
    if (name === undefined || thread.dispatcher?.isRunning(from) !== true) return undefined
    if (kind === 'ask') {
      const { pendingRequests } = this.#actors.get(from) as TrackedActor
      pendingRequests.set(id, type).delete(id - pendingRequestsMax)
    }
    return this.#createEvent(from, 'send', name, thread, body, to)
  }

  recordReceive(envelope: Envelope, thread: SimThread): ActorEvent | undefined {
    const name = this.#nameOf(envelope)
    return name === undefined
      ? undefined
      : this.#createEvent(envelope.to, 'receive', name, thread, envelope.body, envelope.from)
  }

  recordSaving(address: string, record: Uint8Array, thread: SimThread): ActorEvent | undefined {
    const actor = this.#actors.get(address)
    if (actor === undefined) return undefined
    const value = this.#decode(record)
    const fields = typeof value === 'object' && value !== null && !Array.isArray(value) ? value : { state: value }
    actor.saving = Object.fromEntries(
      Object.entries(fields).map(([key, field]) => [key, typeof field === 'object' ? JSON.stringify(field) : field])
    )
    actor.changes = Object.fromEntries(Object.entries(fields).filter(([key]) => actor.saving[key] !== actor.saved[key]))
    return this.#createEvent(address, 'saving', '', thread, actor.changes)
  }

  recordSaved(address: string, thread: SimThread): ActorEvent | undefined {
    const actor = this.#actors.get(address)
    if (actor === undefined) return undefined
    actor.saved = actor.saving
    return this.#createEvent(address, 'saved', '', thread, actor.changes)
  }

  /** The first facts that an incarnation publishes produce a `start` event. */
  recordFacts(address: string, facts: ActorFacts, thread: SimThread): ActorEvent[] {
    const actor = this.#actors.get(address)
    if (actor === undefined) return []
    const before = actor.facts
    actor.facts = facts
    if (!actor.isUp) {
      actor.isUp = true
      return [this.#createEvent(address, 'start', '', thread, [before, facts])]
    }
    const changed = Object.keys({ ...before, ...facts }).filter(name => name !== '' && facts[name] !== before[name])
    return changed.map(name => this.#createEvent(address, 'show', name, thread, facts[name]))
  }

  /** Sleeps and request timeouts have no timer name, so their events are named `sleep` and `timeout`. */
  recordDueTimer(thread: SimThread): ActorEvent | undefined {
    const { address = '', wait } = thread.dispatcher?.activities.firstWait() ?? {}
    if (
      wait === undefined ||
      wait.kind === 'serve' ||
      wait.delayMs === 0 ||
      wait.atMs > thread.nowMs() ||
      !this.#actors.has(address)
    )
      return undefined
    if (wait.kind === 'ask' && !this.#actors.has(wait.to)) return undefined
    return this.#createEvent(
      address,
      'timer',
      wait.name || (wait.kind === 'ask' ? 'timeout' : 'sleep'),
      thread,
      wait.delayMs
    )
  }

  /** Returns the fields that the actor saved last, with object values as JSON text. */
  savedFieldsOf(address: string): Fields {
    return this.#actors.get(address)?.saved ?? {}
  }

  #nameOf({ kind, from, to, id, type }: Envelope): string | undefined {
    const receiver = this.#actors.get(to)
    if (receiver === undefined || !this.#actors.has(from)) return undefined
    if (kind === 'tell' || kind === 'ask') return type
    const request = kind === 'answer' || kind === 'failure' ? receiver.pendingRequests.get(id) : undefined
    return request === undefined ? undefined : request + responseSuffix
  }

  #createEvent(
    address: string,
    kind: EventKind,
    name: string,
    thread: SimThread,
    value: unknown,
    peer = ''
  ): ActorEvent {
    const actor = this.#actors.get(address) as TrackedActor
    const counts = actor.counts[kind]
    const isInput = kind === 'receive' || kind === 'timer' || kind === 'start'
    const { turn, hasSent, hasChanged } = isInput ? newTurn : actor
    actor.turn = isInput ? name : turn
    actor.hasSent = hasSent || kind === 'send'
    actor.hasChanged = hasChanged || kind === 'saved' || kind === 'show'
    const nth = (counts.get(name) ?? 0) + 1
    counts.set(name, nth)
    return { address, kind, name, nth, thread, peer, value, turn, hasSent, hasChanged }
  }
}
