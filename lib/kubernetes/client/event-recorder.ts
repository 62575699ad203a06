// Records the actions of a component as core v1 Events. Recording is best effort: it never blocks the caller and never
// fails.
//
// As in client-go, the events are sent one at a time and in order.
//
// Events are correlated much as in client-go:
// - A repeated event increments the `count` of the first one with a patch.
// - From the tenth similar event on (same object, type and reason, but different messages) with no gap of over ten
//   minutes, new messages update one Event, with the prefix "(combined from similar events)".
// - For each object and event type, a source may send a burst of 25 events, and then one every five minutes. A
//   repetition that this limit drops is still counted.
//
// As in client-go, a write that gets no response is repeated for about two minutes, so events survive a short outage.
// Events that exceed a limit are dropped and counted.

import type { Attribution, Flow } from '../../runtime/actor/index.js'
import type { Event } from '../kinds/index.js'
import { type ApiObject, formatTime, type ObjectReference } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { EventNamer, referenceOf, sendEvent } from './events.js'
import { resources } from './resource.js'
import { type ApiResult, isNotFound } from './result.js'

export interface EventRecorderOptions {
  readonly component: string // The name of the event source, such as `deployment-controller`.
  readonly host?: string
}

const combinedPrefix = '(combined from similar events): '
const similarMax = 9
const similarWindowMs = 600_000
const burstEvents = 25
const refillMs = 300_000 // The time in which the rate limiter regains one token.
const cacheEntriesMax = 4096 // The size limit of each cache. The oldest key is evicted, as in upstream's LRU cache.
const queuedEventsMax = 1_000
const messageBytesMax = 1024

interface QueuedEvent {
  readonly event: Event
  readonly attribution: Attribution
}

export class EventRecorder {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: EventRecorderOptions
  readonly #recorded = new Map<string, Event>() // The last repetition of each event.
  readonly #similar = new Map<string, { readonly messages: Set<string>; lastMs: number }>()
  readonly #buckets = new Map<string, { tokens: number; lastMs: number }>()
  readonly #queue: QueuedEvent[] = []
  #isSending = false
  readonly #namer: EventNamer
  /** The number of events that were dropped because of a limit or a failed request. */
  dropped = 0

  constructor(ctx: ClientContext, client: ApiClient, options: EventRecorderOptions) {
    this.#ctx = ctx
    this.#client = client
    this.#options = options
    this.#namer = new EventNamer(`${options.component} ${options.host}`)
  }

  event(object: ApiObject | ObjectReference, type: 'Normal' | 'Warning', reason: string, message: string): void {
    const atMs = this.#ctx.clusterMs
    const regarding = referenceOf(object)
    const objectKey = `${regarding.kind}/${regarding.namespace ?? ''}/${regarding.name}/${regarding.uid ?? ''}`
    const now = formatTime(atMs)
    const event = this.#countRepetition({
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { namespace: regarding.namespace ?? 'default', name: this.#namer.nameOf(regarding, atMs) },
      involvedObject: regarding,
      type,
      reason,
      message: this.#aggregateMessage(`${objectKey}/${type}/${reason}`, message.slice(0, messageBytesMax)),
      source: this.#options.host === undefined ? { component: this.#options.component } : { ...this.#options },
      reportingComponent: this.#options.component,
      firstTimestamp: now,
      lastTimestamp: now,
      count: 1
    })
    if (this.#takeToken(`${objectKey}/${type}`) && this.#queue.length < queuedEventsMax) this.#enqueue(event)
    else this.dropped++
  }

  /** Returns the event with the name, the first time and the count of all its repetitions. */
  #countRepetition(event: Event): Event {
    const { kind, namespace, name, uid, fieldPath } = event.involvedObject
    const details = event.message?.startsWith(combinedPrefix) ? [] : [fieldPath, event.message]
    const key = [kind, namespace, name, uid, event.type, event.reason, ...details].join('\u0000')
    const { metadata, firstTimestamp = '', count = 0 } = this.#recorded.get(key) ?? { ...event, count: 0 }
    const counted = { ...event, metadata, firstTimestamp, count: count + 1 }
    setWithEviction(this.#recorded, key, counted)
    return counted
  }

  #enqueue(event: Event): void {
    this.#queue.push({ event, attribution: this.#ctx.attribution })
    if (!this.#isSending) this.#ctx.run(this.#drainQueue())
  }

  *#drainQueue(): Flow<void> {
    this.#isSending = true
    try {
      for (let queued = this.#queue.shift(); queued !== undefined; queued = this.#queue.shift()) {
        this.#ctx.attribution = queued.attribution
        yield* this.#writeEvent(queued.event)
      }
    } finally {
      this.#isSending = false
    }
  }

  /** A repetition is created too if its first event has expired or was never stored. */
  *#writeEvent(event: Event): Flow<void> {
    const { count, lastTimestamp, message } = event
    const patch = () =>
      this.#client.patch(resources.events, event.metadata, { count, lastTimestamp, message }, { type: 'strategic' })
    let result: ApiResult<unknown> | undefined = count === 1 ? undefined : yield* sendEvent(this.#ctx, patch)
    if (result === undefined || isNotFound(result))
      result = yield* sendEvent(this.#ctx, () => this.#client.post(resources.events, event))
    if (!result.ok) this.dropped++
  }

  #aggregateMessage(key: string, message: string): string {
    const nowMs = this.#ctx.clusterMs
    let similar = this.#similar.get(key)
    if (similar === undefined || nowMs - similar.lastMs > similarWindowMs) {
      similar = { messages: new Set(), lastMs: nowMs }
      setWithEviction(this.#similar, key, similar)
    }
    similar.lastMs = nowMs
    if (similar.messages.size < similarMax || similar.messages.has(message)) {
      similar.messages.add(message)
      return message
    }
    return combinedPrefix + message
  }

  #takeToken(key: string): boolean {
    const nowMs = this.#ctx.clusterMs
    let bucket = this.#buckets.get(key)
    if (bucket === undefined) {
      bucket = { tokens: burstEvents, lastMs: nowMs }
      setWithEviction(this.#buckets, key, bucket)
    }
    bucket.tokens = Math.min(burstEvents, bucket.tokens + (nowMs - bucket.lastMs) / refillMs)
    bucket.lastMs = nowMs
    if (bucket.tokens < 1) return false
    bucket.tokens--
    return true
  }
}

function setWithEviction<V>(cache: Map<string, V>, key: string, value: V): void {
  cache.delete(key)
  cache.set(key, value)
  if (cache.size <= cacheEntriesMax) return
  for (const oldest of cache.keys()) {
    cache.delete(oldest)
    return
  }
}
