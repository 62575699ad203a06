// Delivers events to watches whose API version needs a conversion webhook. Their events are queued in order until they
// are converted, and other watches are not delayed.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { EgressContext } from '../remote/https-client.js'
import { convertEntries } from '../request/conversion.js'
import type { CacheEvent } from '../storage/watch-cache/watch-cache.js'
import { bookmarkEvent } from './watch.js'
import type { WatchBroadcaster, WatcherGroup, WatchOutput } from './watch-broadcaster.js'

export class ConvertedWatches {
  readonly #egress: EgressContext
  readonly #broadcast: WatchBroadcaster
  readonly #output: () => WatchOutput
  readonly #pending = new Map<WatcherGroup, CacheEvent[]>()

  constructor(egress: EgressContext, broadcast: WatchBroadcaster, output: () => WatchOutput) {
    this.#egress = egress
    this.#broadcast = broadcast
    this.#output = output
  }

  /** Sends a bookmark to the watchers that are due one, except in groups that have events waiting for conversion. */
  sendBookmarks(): void {
    for (const group of this.#broadcast.watcherGroups()) {
      if (!this.#pending.has(group))
        this.#broadcast.sendBookmark(group, bookmarkEvent(group.serializer, group.cacher.revision), this.#output())
    }
  }

  enqueue(group: WatcherGroup, events: readonly CacheEvent[]): void {
    const pending = this.#pending.get(group)
    if (pending !== undefined) {
      pending.push(...events)
      return
    }
    this.#pending.set(group, [...events])
    this.#egress.ctx.run(this.#deliver(group))
  }

  *#deliver(group: WatcherGroup): Flow<void> {
    const { serializer } = group
    const pending = this.#pending.get(group) as CacheEvent[]
    try {
      while (pending.length > 0 && !group.isClosed && group.size > 0) {
        const events = pending.slice()
        yield* convertEntries(this.#egress, serializer.resource, entriesOfEvents(events))
        pending.splice(0, events.length)
        const costs = this.#broadcast.costsOf(group.cacher)
        if (!group.isClosed) this.#broadcast.send(group, events, this.#output(), costs)
        costs?.finish()
      }
    } catch (error) {
      const { status } = error instanceof StatusError ? error : errors.internalError(String(error))
      this.#broadcast.end(group, this.#output(), serializer.syntheticEvent('ERROR', status))
    } finally {
      this.#pending.delete(group)
    }
  }
}

/** Returns the new and previous entries of the events, all of which must be converted before the events are sent. */
export const entriesOfEvents = (events: readonly CacheEvent[]) =>
  events.flatMap(({ entry, prev }) => (prev === undefined ? [entry] : [entry, prev]))
