// Summarizes a simulated run as event counters and a running hash. Runs with the same seed must have the same hash.
//
// The hash covers every log record and, for each handled envelope, its time, its header and the top-level scalars of
// its body. Deeper values are left out, because any difference that matters shows up in a later envelope.

import type { ActorFacts, Envelope } from '../actor/index.js'

export interface LogRecord {
  readonly atUs: number
  readonly address: string
  readonly event: string
  readonly fields: Readonly<Record<string, unknown>>
}

export type LogListener = (record: LogRecord) => void

/** Receives a call when an actor publishes facts or exits. Unlike a world observer, it adds no cost per message. */
export interface SimActorListener {
  onFactsPublished(address: string, facts: ActorFacts): void
  onActorExited(address: string, reason: string): void
}

// The maximum number of cached hashes of addresses, message names and other short strings.
const cachedHashesMax = 65536

export class SimTrace {
  actorListener: SimActorListener | undefined
  readonly #counts = new Map<string, number>()
  readonly #hashCache = new Map<string, number>()
  readonly #listeners: LogListener[] = []
  #low = 0x811c9dc5
  #high = 0x9e3779b9

  /** The 64-bit hash of the run so far, in hexadecimal. */
  get hash(): string {
    return (this.#high >>> 0).toString(16).padStart(8, '0') + (this.#low >>> 0).toString(16).padStart(8, '0')
  }

  listen(listener: LogListener): void {
    this.#listeners.push(listener)
  }

  count(event: string): number {
    return this.#counts.get(event) ?? 0
  }

  counts(): ReadonlyMap<string, number> {
    return this.#counts
  }

  increment(event: string, by = 1): void {
    this.#counts.set(event, (this.#counts.get(event) ?? 0) + by)
  }

  recordHandled(nowUs: number, envelope: Envelope): void {
    this.#mixTime(nowUs)
    this.#mix(this.#cachedHash(envelope.kind))
    this.#mix(this.#cachedHash(envelope.from))
    this.#mix(this.#cachedHash(envelope.to))
    this.#mix(envelope.incarnation * 31 + envelope.id)
    this.#mix(envelope.count)
    if (envelope.type !== '') this.#mix(this.#cachedHash(envelope.type))
    this.#mixValue(envelope.body, 1)
  }

  log(nowUs: number, address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    this.increment(event)
    this.#mixTime(nowUs)
    this.#mix(this.#cachedHash(address))
    this.#mix(this.#cachedHash(event))
    // A `failed` record contains a stack trace, whose files and lines differ between builds, so its fields are not
    // hashed.
    if (event !== 'failed') this.#mixValue(fields, 2)
    if (this.#listeners.length === 0) return
    const record: LogRecord = { atUs: nowUs, address, event, fields }
    for (const listener of this.#listeners) listener(record)
  }

  #mixTime(us: number): void {
    this.#mix(us | 0)
    this.#mix(Math.floor(us / 4294967296))
  }

  #mixValue(value: unknown, depth: number): void {
    switch (typeof value) {
      case 'number':
        this.#mix(value)
        if (!Number.isInteger(value)) this.#mix(value * 1048576)
        return
      case 'string':
        return this.#mix(value.length <= 32 ? this.#cachedHash(value) : hashOf(value))
      case 'boolean':
        return this.#mix(value ? 1 : 2)
      case 'object':
        if (value === null) return this.#mix(3)
        if (value instanceof Uint8Array) return this.#mix(value.length)
        if (depth <= 0) return
        if (Array.isArray(value)) {
          this.#mix(value.length)
          for (let i = 0; i < value.length && i < 8; i++) this.#mixValue(value[i], depth - 1)
        } else for (const key in value) this.#mixValue((value as Record<string, unknown>)[key], depth - 1)
        return
      default:
        return
    }
  }

  // The two 32-bit halves use different steps: FNV-1a for the low half, and multiply and rotate for the high half.
  #mix(x: number): void {
    const bits = x | 0
    this.#low = Math.imul(this.#low ^ bits, 0x01000193)
    const high = Math.imul(this.#high ^ bits, 0x85ebca6b)
    this.#high = (high << 13) | (high >>> 19)
  }

  #cachedHash(text: string): number {
    let hash = this.#hashCache.get(text)
    if (hash !== undefined) return hash
    hash = hashOf(text)
    if (this.#hashCache.size < cachedHashesMax) this.#hashCache.set(text, hash)
    return hash
  }
}

function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  return hash
}
