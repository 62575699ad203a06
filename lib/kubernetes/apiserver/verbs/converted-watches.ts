// Delivers events to watches whose API version needs a conversion webhook. Their events are queued in order until they
// are converted, and other watches are not delayed.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { Egress } from '../remote/call.js'
import { prepare } from '../request/conversion.js'
import type { CacheEvent } from '../storage/watch-cache/watch-cache.js'
import { type Audience, type Broadcast, deliver, type Outlet } from './broadcast.js'
import { bookmark } from './watching.js'

export class ConvertedWatches {
  readonly #egress: Egress
  readonly #broadcast: Broadcast
  readonly #outlet: () => Outlet
  readonly #waiting = new Map<Audience, CacheEvent[]>()

  constructor(egress: Egress, broadcast: Broadcast, outlet: () => Outlet) {
    this.#egress = egress
    this.#broadcast = broadcast
    this.#outlet = outlet
  }

  /** Sends a bookmark to every watcher group that has no events waiting for conversion. */
  sendBookmarks(): void {
    const { revision } = this.#egress.cache
    for (const audience of this.#broadcast.audiences()) {
      if (!this.#waiting.has(audience)) deliver(audience.bookmarked, bookmark(audience.presentation, revision), this.#outlet())
    }
  }

  tell(audience: Audience, events: readonly CacheEvent[]): void {
    const waiting = this.#waiting.get(audience)
    if (waiting !== undefined) {
      waiting.push(...events)
      return
    }
    this.#waiting.set(audience, [...events])
    this.#egress.ctx.run(this.#deliver(audience))
  }

  *#deliver(audience: Audience): Flow<void> {
    const { presentation } = audience
    const waiting = this.#waiting.get(audience) as CacheEvent[]
    try {
      while (waiting.length > 0 && !audience.isOver && audience.size > 0) {
        const events = waiting.slice()
        yield* prepare(this.#egress, presentation.resource, statesOf(events))
        waiting.splice(0, events.length)
        const outlet = this.#outlet()
        const seen = audience.written(events, outlet.nowMs)
        if (seen === undefined) continue
        outlet.count(presentation.resource, seen.count * audience.size)
        deliver(audience, seen.bytes, outlet)
      }
    } catch (error) {
      const { status } = error instanceof StatusError ? error : errors.internalError(String(error))
      this.#broadcast.end(audience, this.#outlet(), presentation.eventOf('ERROR', status))
    } finally {
      this.#waiting.delete(audience)
    }
  }
}

/** Returns the new and previous entries of the events, all of which must be converted before the events are sent. */
export const statesOf = (events: readonly CacheEvent[]) =>
  events.flatMap(({ entry, prev }) => (prev === undefined ? [entry] : [entry, prev]))
