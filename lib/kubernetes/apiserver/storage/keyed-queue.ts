// KeyedQueue: serializes writes that all change one more object besides their own, such as a quota. At once, all but one would conflict.
//
// It only saves retries, since each write still compares what it replaces. So a write that waits too long goes ahead.

import { ask, type Flow, type Later } from '../../../runtime/actor/index.js'
import type { ServerContext, Ticket } from '../context/context.js'
import { freshTimeoutMs } from './watch-cache/feed.js'

const waitMsMax = 5_000

interface Place extends Ticket {
  /** To be answered when it is the first. */
  later?: Later<void>
}

interface Line {
  places: Place[]
  /** What the last one wrote; infinite: nobody knows. */
  revision: number
}

export class KeyedQueue {
  readonly #ctx: ServerContext
  readonly #lines = new Map<string, Line>() // Kept when nobody waits: the next one has to know what was written.
  #lastId = 0

  constructor(ctx: ServerContext) {
    this.#ctx = ctx
  }

  /** Waits until everybody before has left and the cache has what they wrote. Whoever was given a ticket has to leave. */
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
      if (!isTaken) this.leave(ticket, line.revision) // Whoever asked for it is gone.
    }
    return ticket
  }

  leave({ line: name, id }: Ticket, revision: number): void {
    const line = this.#lineOf(name)
    line.places = line.places.filter(one => one.id !== id)
    line.revision = Math.max(line.revision, revision)
    this.#tellFirst(line)
  }

  /** Answered when that ticket is the first. */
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
