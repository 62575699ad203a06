// Tracks the requests that an actor has started to handle but not completed: deferred replies, running flows and open
// streams.
//
// A request that gets an immediate reply is never added, so the common case has no overhead.

import type { Envelope } from './envelope.js'
import type { SinkState } from './stream.js'
import type { Run, Wait } from './waits.js'

export interface Service {
  readonly request: Envelope
  run: Run | undefined
  sink: SinkState | undefined
  deadline: Wait | undefined
  /** The next request with the same hash. */
  next: Service | undefined
}

/** Identifies a request by the caller's address, the caller's incarnation number and the request ID. */
export interface RequestName {
  readonly from: string
  readonly life: number
  readonly id: number
  readonly stamp?: number
}

/**
 * A hash table of open requests, with chaining for collisions. It uses a numeric hash because building a string key
 * would cost more than the rest of handling a request.
 */
export class Served {
  readonly #services = new Map<number, Service>()
  #size = 0

  get size(): number {
    return this.#size
  }

  has(request: RequestName): boolean {
    return this.get(request) !== undefined
  }

  get(request: RequestName): Service | undefined {
    if (this.#size === 0) return undefined
    let service = this.#services.get(numberOf(request))
    while (service !== undefined && !isOf(service, request)) service = service.next
    return service
  }

  add(request: Envelope): Service {
    const service: Service = { request, run: undefined, sink: undefined, deadline: undefined, next: undefined }
    this.put(service)
    return service
  }

  /** Adds or replaces an entry. It is also used to restore an entry that `take` removed. */
  put(service: Service): void {
    this.take(service.request)
    const number = numberOf(service.request)
    service.next = this.#services.get(number)
    this.#services.set(number, service)
    this.#size++
  }

  take(request: RequestName): Service | undefined {
    if (this.#size === 0) return undefined
    const number = numberOf(request)
    let before: Service | undefined
    let service = this.#services.get(number)
    while (service !== undefined && !isOf(service, request)) {
      before = service
      service = service.next
    }
    if (service === undefined) return undefined
    if (before !== undefined) before.next = service.next
    else if (service.next !== undefined) this.#services.set(number, service.next)
    else this.#services.delete(number)
    service.next = undefined
    this.#size--
    return service
  }

  /** Returns all open requests, in no particular order. */
  all(): Service[] {
    const all: Service[] = []
    for (const first of this.#services.values())
      for (let service: Service | undefined = first; service !== undefined; service = service.next) all.push(service)
    return all
  }
}

/** Returns a 32-bit hash. Incarnation numbers and request IDs both count up, so the former are scrambled to avoid collisions. */
const numberOf = ({ life, id }: RequestName): number => Math.imul(life, 0x9e3779b1) ^ id

const isOf = ({ request }: Service, { from, life, id }: RequestName): boolean =>
  request.id === id && request.life === life && request.from === from
