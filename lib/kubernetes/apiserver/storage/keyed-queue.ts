// Serializes writes that all update a shared object besides their own, such as a quota. If they ran concurrently, all
// but one would conflict.
//
// The queue only saves retries, because each write is still a compare-and-swap. A write that waits too long therefore
// goes ahead anyway.

import { ask, type Flow, type Later } from '../../../runtime/actor/index.js'
import type { ServerContext, Ticket } from '../context/context.js'
import { freshTimeoutMs } from './watch-cache/feed.js'

const waitMsMax = 5_000

interface Place extends Ticket {
  /** The reply to send when this waiter reaches the front of the queue. */
  later?: Later<void>
}

interface Line {
  places: Place[]
  /** The revision that the previous holder wrote. It is infinite if the outcome of that write is unknown. */
  revision: number
}

export class KeyedQueue {
  readonly #ctx: ServerContext
  readonly #lines = new Map<string, Line>() // Empty queues are kept, because the next holder needs the last written revision.
  #lastId = 0

  constructor(ctx: ServerContext) {
    this.#ctx = ctx
  }

  /**
   * Waits until all earlier holders have finished and the cache contains their writes. The caller must pass the ticket
   * to `leave` afterwards.
   */
  *take(name: string): Flow<Ticket> {
    const ticket: Place = { id: ++this.#lastId, line: name }
    const line = this.#lineOf(name)
    line.places.push(ticket)
    let isTaken = false
    try {
      if (line.places.length > 1) {
        const first = yield* ask(this.#ctx.self, waitMsMax, 'turn', { line: name, id: ticket.id })
        if (!first.ok) line.places = line.places.filter(({ id }) => id >= ticket.id)
      }
      const { revision } = line
      if (revision === Number.POSITIVE_INFINITY) yield* ask(this.#ctx.self, freshTimeoutMs, 'fresh')
      else if (revision > 0) yield* ask(this.#ctx.self, freshTimeoutMs, 'reach', { revision })
      line.revision = 0
      isTaken = true
    } finally {
      if (!isTaken) this.leave(ticket, line.revision) // The caller was cancelled while waiting.
    }
    return ticket
  }

  leave({ line: name, id }: Ticket, revision: number): void {
    const line = this.#lineOf(name)
    line.places = line.places.filter(one => one.id !== id)
    line.revision = Math.max(line.revision, revision)
    this.#tellFirst(line)
  }

  /** Registers a deferred reply, which is sent when the ticket reaches the front of its queue. */
  announce({ line: name, id }: Ticket, later: Later<void>): void {
    const line = this.#lineOf(name)
    const place = line.places.find(one => one.id === id)
    if (place === undefined) return this.#ctx.answer(later, undefined)
    place.later = later
    this.#tellFirst(line)
  }

  #lineOf(name: string): Line {
    const line = this.#lines.get(name) ?? { places: [], revision: 0 }
    this.#lines.set(name, line)
    return line
  }

  #tellFirst({ places: [first] }: Line): void {
    if (first?.later === undefined) return
    this.#ctx.answer(first.later, undefined)
    delete first.later
  }
}
