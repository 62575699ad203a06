// A watch group serves identical client watches from a single watch on the store. Each batch of events is encoded once
// per watch ID, and the same bytes are written to every stream that uses that ID.
//
// Each subscriber receives every event from its start revision on, exactly once and in order. If the store watch
// breaks, the group resumes where it left off.

import { type Failure, type Flow, type FlowHandle, type Source, sleep } from '../../runtime/actor/index.js'
import type { StoreEvent, StoreWatch, StoreWatchBatch } from '../storage/index.js'
import { grpcStatusOf } from './errors.js'
import type { Gateway } from './gateway.js'
import type { EventMessage, WatchResponse } from './messages.js'

export interface WatchSubscriber {
  readonly callId: number
  readonly watchId: number
  /** The first revision to send to this subscriber. */
  readonly startRevision: number
  readonly fragment: boolean
  /** Called when the store ends the watch. */
  onEnd(end: { readonly compactRevision: number; readonly reason: string }): void
  readonly progressNotify: boolean
  /** Called when the store confirms that it has sent all events up to the group's revision. */
  progressed(): void
}

export type WatchSpec = Omit<StoreWatch, 'startRevision'>

const retryMs = 50
const idleMs = 10_000 // After this long without events, we check that the store still has the stream open.
/**
 * A larger response is split for clients that requested fragments. The limit is etcd's --max-request-bytes minus a
 * margin for overhead.
 */
const fragmentBytesMax = 1_500_000
const eventOverheadBytes = 64

export class WatchGroup {
  readonly subscribers = new Set<WatchSubscriber>()
  /** All events up to this revision have been sent. */
  revision: number
  readonly #gateway: Gateway
  readonly #spec: WatchSpec
  readonly #onClosed: () => void
  readonly #running: FlowHandle
  #isClosed = false

  constructor(gateway: Gateway, spec: WatchSpec, revision: number, onClosed: () => void) {
    this.#gateway = gateway
    this.#spec = spec
    this.revision = revision
    this.#onClosed = onClosed
    this.#running = gateway.ctx.run(this.#follow())
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  leave(subscriber: WatchSubscriber): void {
    this.subscribers.delete(subscriber)
    if (this.subscribers.size > 0 || this.#isClosed) return
    this.#isClosed = true
    this.#onClosed()
    this.#running.cancel()
  }

  *#follow(): Flow<void> {
    while (!this.#isClosed) {
      const opened = yield* this.#gateway.openWatch({
        ...this.#spec,
        startRevision: this.revision + 1,
        group: this.#gateway.ctx.self
      })
      const error = opened.ok ? yield* this.#read(opened.value) : opened.error
      if (this.#isClosed) return
      if (error.code === 'compacted') return yield* this.#endAsCompacted()
      if (!isRetryable(error)) return this.#end(0, grpcStatusOf(error).text)
      yield* sleep('monotonic', retryMs)
    }
  }

  /** Delivers batches until the stream ends, and returns the reason. */
  *#read(source: Source<StoreWatchBatch>): Flow<Failure> {
    try {
      for (;;) {
        const batch = yield* source.next(idleMs)
        if (batch.kind === 'items') for (const item of batch.items) this.#deliver(item)
        else if (batch.kind === 'failed') return batch.error
        else if (batch.kind === 'end') return { code: 'down', definite: false, detail: 'the store ended the watch' }
        if (this.#isClosed) return { code: 'cancelled', definite: true, detail: '' }
      }
    } finally {
      source.close()
    }
  }

  *#endAsCompacted(): Flow<void> {
    const status = yield* this.#gateway.status()
    this.#end(status.ok ? status.value.compactRevision : this.revision + 1, '')
  }

  #end(compactRevision: number, reason: string): void {
    this.#isClosed = true
    this.#onClosed()
    for (const subscriber of [...this.subscribers]) subscriber.onEnd({ compactRevision, reason })
  }

  #deliver({ revision, events }: StoreWatchBatch): void {
    const first = events[0]?.kv.modRevision ?? 0
    if (events.length > 0) {
      const callsByWatchId = new Map<number, number[]>()
      for (const subscriber of this.subscribers) {
        if (subscriber.startRevision > first || subscriber.fragment)
          this.#sendIndividually(subscriber, revision, events)
        else {
          callsByWatchId.getOrInsert(subscriber.watchId, []).push(subscriber.callId)
        }
      }
      const messages = callsByWatchId.size > 0 ? events.map(toEventMessage) : []
      for (const [watchId, calls] of callsByWatchId) this.#send(calls, revision, { watchId, events: messages })
    }
    if (revision > this.revision) this.revision = revision
    if (events.length === 0) this.#notifyProgress()
  }

  #notifyProgress(): void {
    for (const subscriber of this.subscribers) {
      const { callId, watchId, startRevision, progressNotify } = subscriber
      if (progressNotify) this.#send([callId], Math.max(this.revision, startRevision - 1), { watchId })
      subscriber.progressed()
    }
  }

  /**
   * Encodes a batch separately for a subscriber that starts after the batch's first event or that requested fragments.
   */
  #sendIndividually(subscriber: WatchSubscriber, revision: number, events: readonly StoreEvent[]): void {
    const { callId, watchId, startRevision, fragment } = subscriber
    const messages = events.filter(event => event.kv.modRevision >= startRevision).map(toEventMessage)
    if (messages.length === 0) return
    const fragments = fragment ? splitIntoFragments(messages) : [messages]
    for (const [index, chunk] of fragments.entries())
      this.#send([callId], revision, { watchId, events: chunk, fragment: index < fragments.length - 1 })
  }

  #send(calls: readonly number[], revision: number, message: Omit<WatchResponse, 'header'>): void {
    this.#gateway.send(
      calls,
      this.#gateway.frame('etcdserverpb.WatchResponse', { header: this.#gateway.header(revision), ...message })
    )
  }
}

/** Whether the failure is temporary, for example because the member is restarting or has no leader. */
const isRetryable = ({ code }: Failure): boolean =>
  code === 'down' ||
  code === 'unreachable' ||
  code === 'no leader' ||
  code === 'timeout' ||
  code === 'gap' ||
  code === 'overloaded'

const toEventMessage = ({ type, kv, prev }: StoreEvent): EventMessage => ({
  type: type === 'put' ? 0 : 1,
  kv,
  prevKv: prev
})

function splitIntoFragments(events: readonly EventMessage[]): EventMessage[][] {
  const fragments: EventMessage[][] = []
  let chunk: EventMessage[] = []
  let bytes = 0
  for (const event of events) {
    const { kv, prevKv } = event
    const size =
      kv.key.length +
      kv.value.length +
      (prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length) +
      eventOverheadBytes
    if (bytes + size > fragmentBytesMax && chunk.length > 0) {
      fragments.push(chunk)
      chunk = []
      bytes = 0
    }
    chunk.push(event)
    bytes += size
  }
  return [...fragments, chunk]
}
