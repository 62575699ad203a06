// The timeline holds the current virtual time, in whole microseconds, and the queue of future events. Events that are
// due at the same instant run in the order in which they were scheduled.

import type { Envelope } from '../actor/index.js'
import { type ChainMember, Heap, type HeapMember } from '../std/index.js'
import type { Link } from './link.js'

/**
 * An event is either the arrival of an envelope over a link, or a callback. Both use one object shape for speed, since
 * every message creates an event.
 */
export class Event implements HeapMember, ChainMember<Event> {
  heapIndex = -1
  next: Event | undefined // The next event in the receiving thread's inbox.
  atUs = 0
  order = 0
  readonly link: Link | undefined
  readonly envelope: Envelope | undefined
  readonly call: (() => void) | undefined

  constructor(link: Link | undefined, envelope: Envelope | undefined, call: (() => void) | undefined) {
    this.link = link
    this.envelope = envelope
    this.call = call
  }
}

const earlier = (a: Event, b: Event): boolean => a.atUs < b.atUs || (a.atUs === b.atUs && a.order < b.order)

export class Timeline {
  nowUs = 0
  happened = 0 // The number of events that have run so far.
  #order = 0
  readonly #heap = new Heap<Event>(earlier)

  /** The time of the next event, or Infinity if there is none. */
  get nextUs(): number {
    return this.#heap.peek()?.atUs ?? Number.POSITIVE_INFINITY
  }

  get size(): number {
    return this.#heap.size
  }

  plan(event: Event, atUs: number): Event {
    event.atUs = Math.max(atUs, this.nowUs)
    event.order = ++this.#order
    if (event.heapIndex >= 0) this.#heap.moved(event)
    else this.#heap.push(event)
    return event
  }

  call(atUs: number, call: () => void): Event {
    return this.plan(new Event(undefined, undefined, call), atUs)
  }

  remove(event: Event): void {
    this.#heap.remove(event)
  }

  /** Removes the next event, advances the time to it, and returns it. */
  next(): Event {
    const event = this.#heap.pop() as Event
    this.nowUs = event.atUs
    this.happened++
    return event
  }
}
