// The timeline holds the current virtual time, in whole microseconds, and the queue of future events. Events that are
// due at the same instant run in the order in which they were scheduled.

import type { Envelope } from '../actor/index.js'
import { Heap, type HeapMember, type LinkedQueueNode } from '../std/index.js'
import type { ThreadLink } from './link.js'

/**
 * An event is either the arrival of an envelope over a link, or a callback. Both use one object shape for speed, since
 * every message creates an event.
 */
export class SimEvent implements HeapMember, LinkedQueueNode<SimEvent> {
  heapIndex = -1
  next: SimEvent | undefined // The next event in the receiving thread's inbox.
  atUs = 0
  order = 0
  readonly link: ThreadLink | undefined
  readonly envelope: Envelope | undefined
  readonly call: (() => void) | undefined

  constructor(link: ThreadLink | undefined, envelope: Envelope | undefined, call: (() => void) | undefined) {
    this.link = link
    this.envelope = envelope
    this.call = call
  }
}

const isEarlier = (a: SimEvent, b: SimEvent): boolean => a.atUs < b.atUs || (a.atUs === b.atUs && a.order < b.order)

export class Timeline {
  nowUs = 0
  eventCount = 0 // The number of events that have run so far.
  #order = 0
  readonly #heap = new Heap<SimEvent>(isEarlier)

  /** The time of the next event, or Infinity if there is none. */
  get nextUs(): number {
    return this.#heap.peek()?.atUs ?? Number.POSITIVE_INFINITY
  }

  get size(): number {
    return this.#heap.size
  }

  schedule(event: SimEvent, atUs: number): SimEvent {
    event.atUs = Math.max(atUs, this.nowUs)
    event.order = ++this.#order
    if (event.heapIndex >= 0) this.#heap.update(event)
    else this.#heap.push(event)
    return event
  }

  scheduleCall(atUs: number, call: () => void): SimEvent {
    return this.schedule(new SimEvent(undefined, undefined, call), atUs)
  }

  remove(event: SimEvent): void {
    this.#heap.remove(event)
  }

  /** Removes the next event, advances the time to it, and returns it. */
  next(): SimEvent {
    const event = this.#heap.pop() as SimEvent
    this.nowUs = event.atUs
    this.eventCount++
    return event
  }
}
