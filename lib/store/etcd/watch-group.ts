// A watch group serves identical client watches from a single watch on the store. Each batch of events is encoded once
// per watch ID, and the same bytes are written to every stream that uses that ID.
//
// Each subscriber receives every event from its start revision on, exactly once and in order. If the store watch
// breaks, the group resumes where it left off.

import { type Failure, type Flow, type Running, type Source, sleep } from '../../runtime/actor/index.js'
import { addTo } from '../../runtime/std/index.js'
import type { StoreEvent, StoreWatch, StoreWatchBatch } from '../storage/index.js'
import { statusOf } from './errors.js'
import type { Gateway } from './gateway.js'
import type { EventMessage, WatchResponse } from './messages.js'

export interface WatchMember {
  readonly call: number
  readonly watchId: number
  /** The first revision to send to this subscriber. */
  readonly from: number
  readonly fragment: boolean
  /** Called when the store ends the watch. */
  ended(end: { readonly compactRevision: number; readonly reason: string }): void
  readonly progressNotify: boolean
  /** Called when the store confirms that it has sent all events up to the group's revision. */
  progressed(): void
}

export type WatchWants = Omit<StoreWatch, 'startRevision'>

const retryMs = 50
const idleMs = 10_000 // After this long without events, we check that the store still has the stream open.
/**
 * A larger response is split for clients that requested fragments. The limit is etcd's --max-request-bytes minus a
 * margin for overhead.
 */
const fragmentBytesMax = 1_500_000
const eventOverheadBytes = 64

export class WatchGroup {
  readonly members = new Set<WatchMember>()
  /** All events up to this revision have been sent. */
  revision: number
  readonly #gateway: Gateway
  readonly #wants: WatchWants
  readonly #emptied: () => void
  readonly #running: Running
  #isOver = false

  constructor(gateway: Gateway, wants: WatchWants, revision: number, emptied: () => void) {
    this.#gateway = gateway
    this.#wants = wants
    this.revision = revision
    this.#emptied = emptied
    this.#running = gateway.ctx.run(this.#follow())
  }

  get isOver(): boolean {
    return this.#isOver
  }

  leave(member: WatchMember): void {
    this.members.delete(member)
    if (this.members.size > 0 || this.#isOver) return
    this.#isOver = true
    this.#emptied()
    this.#running.cancel()
  }

  *#follow(): Flow<void> {
    while (!this.#isOver) {
      const opened = yield* this.#gateway.openWatch({ ...this.#wants, startRevision: this.revision + 1, group: this.#gateway.ctx.self })
      const error = opened.ok ? yield* this.#read(opened.value) : opened.error
      if (this.#isOver) return
      if (error.code === 'compacted') return yield* this.#compacted()
      if (!isPassing(error)) return this.#end(0, statusOf(error).text)
      yield* sleep('real', retryMs)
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
        if (this.#isOver) return { code: 'cancelled', definite: true, detail: '' }
      }
    } finally {
      source.close()
    }
  }

  *#compacted(): Flow<void> {
    const status = yield* this.#gateway.status()
    this.#end(status.ok ? status.value.compactRevision : this.revision + 1, '')
  }

  #end(compactRevision: number, reason: string): void {
    this.#isOver = true
    this.#emptied()
    for (const member of [...this.members]) member.ended({ compactRevision, reason })
  }

  #deliver({ revision, events }: StoreWatchBatch): void {
    const first = events[0]?.kv.modRevision ?? 0
    if (events.length > 0) {
      const shared = new Map<number, number[]>()
      for (const member of this.members) {
        if (member.from > first || member.fragment) this.#sendOne(member, revision, events)
        else {
          addTo(shared, member.watchId, member.call)
        }
      }
      const messages = shared.size > 0 ? events.map(messageOf) : []
      for (const [watchId, calls] of shared) this.#send(calls, revision, { watchId, events: messages })
    }
    if (revision > this.revision) this.revision = revision
    if (events.length === 0) this.#progressed()
  }

  #progressed(): void {
    for (const member of this.members) {
      const { call, watchId, from, progressNotify } = member
      if (progressNotify) this.#send([call], Math.max(this.revision, from - 1), { watchId })
      member.progressed()
    }
  }

  /** Encodes a batch separately for a subscriber that starts after the batch's first event or that requested fragments. */
  #sendOne(member: WatchMember, revision: number, events: readonly StoreEvent[]): void {
    const { call, watchId, from, fragment } = member
    const wanted = events.filter(event => event.kv.modRevision >= from).map(messageOf)
    if (wanted.length === 0) return
    const parts = fragment ? partsOf(wanted) : [wanted]
    for (const [index, part] of parts.entries()) this.#send([call], revision, { watchId, events: part, fragment: index < parts.length - 1 })
  }

  #send(calls: readonly number[], revision: number, message: Omit<WatchResponse, 'header'>): void {
    this.#gateway.send(calls, this.#gateway.frame('etcdserverpb.WatchResponse', { header: this.#gateway.header(revision), ...message }))
  }
}

/** Whether the failure is temporary, for example because the member is restarting or has no leader. */
const isPassing = ({ code }: Failure): boolean =>
  code === 'down' || code === 'unreachable' || code === 'no leader' || code === 'timeout' || code === 'gap' || code === 'overloaded'

const messageOf = ({ type, kv, prev }: StoreEvent): EventMessage => ({ type: type === 'put' ? 0 : 1, kv, prevKv: prev })

function partsOf(events: readonly EventMessage[]): EventMessage[][] {
  const parts: EventMessage[][] = []
  let part: EventMessage[] = []
  let bytes = 0
  for (const event of events) {
    const { kv, prevKv } = event
    const size = kv.key.length + kv.value.length + (prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length) + eventOverheadBytes
    if (bytes + size > fragmentBytesMax && part.length > 0) {
      parts.push(part)
      part = []
      bytes = 0
    }
    part.push(event)
    bytes += size
  }
  return [...parts, part]
}
