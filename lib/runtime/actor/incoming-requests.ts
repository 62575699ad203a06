// Tracks the requests that an actor has started to handle but not completed: deferred replies, running flows and open
// streams.
//
// A request that gets an immediate reply is never added, so the common case has no overhead.

import type { Envelope } from './envelope.js'
import type { FlowRun, Wait } from './pending-deadlines.js'
import type { SinkState } from './stream.js'

export interface IncomingRequest {
  readonly request: Envelope
  run: FlowRun | undefined
  sink: SinkState | undefined
  deadline: Wait | undefined
  /** The next request with the same hash. */
  next: IncomingRequest | undefined
}

/** Identifies a request by the caller's address, the caller's incarnation number and the request ID. */
export interface RequestKey {
  readonly from: string
  readonly incarnation: number
  readonly id: number
  readonly stamp?: number
}

/**
 * A hash table of open requests, with chaining for collisions. It uses a numeric hash because building a string key
 * would cost more than the rest of handling a request.
 */
export class IncomingRequests {
  readonly #byHash = new Map<number, IncomingRequest>()
  #size = 0

  get size(): number {
    return this.#size
  }

  has(request: RequestKey): boolean {
    return this.get(request) !== undefined
  }

  get(request: RequestKey): IncomingRequest | undefined {
    if (this.#size === 0) return undefined
    let pending = this.#byHash.get(hashOf(request))
    while (pending !== undefined && !hasKey(pending, request)) pending = pending.next
    return pending
  }

  add(request: Envelope): IncomingRequest {
    const pending: IncomingRequest = { request, run: undefined, sink: undefined, deadline: undefined, next: undefined }
    this.put(pending)
    return pending
  }

  /** Adds or replaces an entry. It is also used to restore an entry that `take` removed. */
  put(pending: IncomingRequest): void {
    this.take(pending.request)
    const hash = hashOf(pending.request)
    pending.next = this.#byHash.get(hash)
    this.#byHash.set(hash, pending)
    this.#size++
  }

  take(request: RequestKey): IncomingRequest | undefined {
    if (this.#size === 0) return undefined
    const hash = hashOf(request)
    let previous: IncomingRequest | undefined
    let pending = this.#byHash.get(hash)
    while (pending !== undefined && !hasKey(pending, request)) {
      previous = pending
      pending = pending.next
    }
    if (pending === undefined) return undefined
    if (previous !== undefined) previous.next = pending.next
    else if (pending.next !== undefined) this.#byHash.set(hash, pending.next)
    else this.#byHash.delete(hash)
    pending.next = undefined
    this.#size--
    return pending
  }

  /** Returns all open requests, in no particular order. */
  all(): IncomingRequest[] {
    const all: IncomingRequest[] = []
    for (const first of this.#byHash.values())
      for (let pending: IncomingRequest | undefined = first; pending !== undefined; pending = pending.next)
        all.push(pending)
    return all
  }
}

/**
 * Returns a 32-bit hash. Incarnation numbers and request IDs both count up, so the former are scrambled to avoid
 * collisions.
 */
const hashOf = ({ incarnation, id }: RequestKey): number => Math.imul(incarnation, 0x9e3779b1) ^ id

const hasKey = ({ request }: IncomingRequest, { from, incarnation, id }: RequestKey): boolean =>
  request.id === id && request.incarnation === incarnation && request.from === from
