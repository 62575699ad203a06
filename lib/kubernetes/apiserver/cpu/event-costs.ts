// Charges the work of passing one batch of changes on to their watchers.

import { costMs, type Encoding, type PricedWork, prices, sizeOf } from '../../costs/index.js'
import type { CacheEvent } from '../storage/watch-cache/watch-cache.js'
import type { Watcher } from './clients.js'
import type { ServerWork } from './server-work.js'

/** The events that match the selectors of a watcher. */
export interface MatchedEvents {
  readonly count: number
  readonly jsonBytes: number
}

export function totalOf(events: readonly CacheEvent[]): MatchedEvents {
  let jsonBytes = 0
  for (const { entry } of events) jsonBytes += entry.jsonBytes
  return { count: events.length, jsonBytes }
}

export class EventCosts {
  readonly #server: ServerWork
  readonly #resource: string
  /** A change is encoded once for all watchers, so this counts the events that have been paid for. */
  readonly #encodedCounts: Record<Encoding, number> = { Json: 0, Protobuf: 0 }
  #eventCount = Number.POSITIVE_INFINITY
  #workMs = 0

  constructor(server: ServerWork, resource: string) {
    this.#server = server
    this.#resource = resource
  }

  /** Charges for bringing the changes into the watch cache. */
  decode(events: readonly CacheEvent[]): void {
    this.#eventCount = events.length
    this.charge(this.#costMs('cacheEvent', totalOf(events)))
  }

  /** Returns the work for each watcher of a group. */
  sendMs({ payer }: Watcher, matched: MatchedEvents): number {
    if (payer !== undefined) this.#server.informers.add(payer, this.#costMs('informerEvent', matched))
    return this.#costMs('sendEvent', matched)
  }

  skip(count: number): void {
    if (count > 0) this.charge(costMs(prices.skipEvent, undefined, count))
  }

  /** Returns the work of encoding those events that no earlier watcher has needed. */
  encodeMs(encoding: Encoding, matched: MatchedEvents): number {
    const count = Math.min(matched.count, this.#eventCount - this.#encodedCounts[encoding])
    this.#encodedCounts[encoding] += count
    return (this.#costMs(`encodeEvent${encoding}`, matched) * count) / matched.count
  }

  /** Returns the time until the work is done. */
  charge(workMs: number): number {
    this.#workMs += workMs
    return this.#server.cpu.charge(workMs)
  }

  finish(): void {
    this.#server.overload.recordWork({ verb: 'event', resource: this.#resource }, this.#workMs)
  }

  #costMs(work: PricedWork, { count, jsonBytes }: MatchedEvents): number {
    return costMs(prices[work], sizeOf(this.#resource, jsonBytes), count)
  }
}
