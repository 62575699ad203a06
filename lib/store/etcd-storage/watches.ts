// Serves watches from an external etcd. Each watch is a separate gRPC stream to the member that was current when it was
// opened.
//
// In addition to etcd's own guarantees, a watch of the whole prefix reaches every revision that is passed to `reached`.
// There are three ways to achieve that:
// - If etcd's progress responses are reliable, we request progress while the watch is behind, as upstream does
//   (KEP-2340).
// - On an older etcd, we watch all keys, including those outside the prefix, so that every revision produces an event.
// - If our user may not read all keys, we write a key under the prefix while the watch is behind.

import { grpcClientPort } from '../../io/grpc-client/index.js'
import { credit, type Flow, open, Refusal, refuse, type Source, type Stream, sleep, type Turn } from '../../runtime/actor/index.js'
import type { Descriptor } from '../../runtime/protobuf/index.js'
import type { StorageProtocol, StoreWatch, StoreWatchBatch } from '../storage/index.js'
import type { EtcdConnection, EtcdContext, EtcdMember } from './connection.js'
import { refusalOf } from './failures.js'
import { everyKey } from './key-prefix.js'
import { type EtcdWatchResponse, etcdMethods } from './messages.js'
import type { Translation } from './translation.js'
import { keepsDeletions, progressIsReliable } from './version.js'

/** Upstream sends progress requests at the same interval while a reader is waiting. */
const progressEveryMs = 100
const idleMs = 500
const openTimeoutMs = 5_000
const window = 64
/**
 * The delay before we write the progress key. An event that is already in flight arrives within this time and makes the
 * write unnecessary.
 */
const writeAfterMs = 20

interface Open {
  readonly stream: number
  readonly member: EtcdMember
  /**
   * Whether the watch is advanced by a progress request or by a write. This is undefined if it advances by itself or no
   * reader depends on it.
   */
  readonly progress: 'asked' | 'written' | undefined
  /** Events before this revision are not forwarded. */
  readonly from: number
  told: number
  readonly packed: boolean | undefined
}

export class EtcdWatches {
  readonly #ctx: EtcdContext
  readonly #connection: EtcdConnection
  readonly #translation: Translation
  readonly #names: Descriptor['methods'][string]
  readonly #open = new Set<Open>()
  #streamLast = 0
  #wanted = 0
  #isWriting = false

  constructor(ctx: EtcdContext, connection: EtcdConnection, translation: Translation, methods: Descriptor['methods']) {
    this.#ctx = ctx
    this.#connection = connection
    this.#translation = translation
    this.#names = methods[etcdMethods.watch] as Descriptor['methods'][string]
  }

  /** Advances the watches to `revision`. The store has reached that revision, and a reader is waiting for them to catch up. */
  reached(revision: number): void {
    if (revision <= this.#wanted) return
    this.#wanted = revision
    for (const one of this.#open) if (this.#isBehind(one)) this.#bringOn(one)
  }

  *serve(ctx: Turn<StorageProtocol, never, Stream<StoreWatchBatch>>, watch: StoreWatch): Flow<Refusal | undefined> {
    const connection = this.#connection
    const member = connection.current
    const misfit = yield* connection.verified(member)
    if (misfit !== undefined) {
      connection.leave(member)
      return misfit
    }
    const isEvery = watch.key === everyKey.key && watch.end === everyKey.end
    const isWhole = isEvery && !progressIsReliable(member.version) && connection.mayReadAll
    const progress = !isEvery || isWhole ? undefined : progressIsReliable(member.version) ? 'asked' : 'written'
    // An older etcd silently drops a deletion at the compaction revision. Starting one revision earlier makes it report
    // the compaction instead.
    const from = watch.startRevision
    const startRevision = isEvery && from > 1 && !keepsDeletions(member.version) ? from - 1 : from
    const request = this.#translation.watchRequest({ ...watch, startRevision }, isWhole)
    if (request instanceof Refusal) return request
    const stream = ++this.#streamLast
    const opened = yield* open(
      this.#port,
      openTimeoutMs,
      'stream',
      {
        stream,
        endpoint: member.endpoint,
        method: etcdMethods.watch,
        message: connection.codec.encode(this.#names.request, request)
      },
      window
    )
    if (!opened.ok) return refusalOf(opened.error)
    const source = opened.value
    const one: Open = { stream, member, progress, from, told: 0, packed: watch.packed }
    try {
      const created = yield* source.next(openTimeoutMs)
      if (created.kind !== 'items') {
        connection.leave(member)
        return created.kind === 'failed' ? refusalOf(created.error) : refuse('unavailable', 'etcd does not begin to watch')
      }
      this.#open.add(one)
      const end = yield* this.#tell(ctx, one, source, created.items)
      if (end !== undefined && end.code !== 'compacted') connection.leave(member)
      return end
    } finally {
      this.#open.delete(one)
      source.close()
    }
  }

  /** Forwards events until the consumer or etcd ends the watch. */
  *#tell(
    ctx: Turn<StorageProtocol, never, Stream<StoreWatchBatch>>,
    one: Open,
    source: Source<Uint8Array>,
    first: readonly Uint8Array[]
  ): Flow<Refusal | undefined> {
    const sink = ctx.stream()
    for (let items = first; ; ) {
      for (const bytes of items) {
        const response = this.#connection.decoded<EtcdWatchResponse>(this.#names.response, bytes)
        if (response instanceof Refusal) return response
        if (response.canceled) return reasonOf(response)
        if (response.created) continue
        this.#connection.history.watched(response)
        const events = response.events.filter(({ kv }) => (kv?.modRevision ?? 0) >= one.from)
        if (events.length === 0 && response.events.length > 0) continue
        const batch = this.#translation.watchBatch({ ...response, events }, one.packed)
        while (!sink.push(batch)) if (!(yield* credit(sink))) return undefined
        one.told = Math.max(one.told, batch.revision)
      }
      const batch = yield* source.next(this.#isBehind(one) ? progressEveryMs : idleMs)
      items = batch.kind === 'items' ? batch.items : []
      if (batch.kind === 'idle') {
        // If other calls to this member have failed, verify it again. It may be hung, which the connection would not
        // report for a long time.
        const misfit = yield* this.#connection.verified(one.member)
        if (misfit !== undefined) return misfit
        if (this.#isBehind(one)) this.#bringOn(one)
      }
      if (batch.kind === 'end') return refuse('unavailable', 'etcd ended the watch')
      if (batch.kind === 'failed') return refusalOf(batch.error)
    }
  }

  get #port() {
    return this.#ctx.port(grpcClientPort)
  }

  #isBehind({ progress, from, told }: Open): boolean {
    return progress !== undefined && Math.max(told, from - 1) < this.#wanted
  }

  #bringOn(one: Open): void {
    if (one.progress === 'written') return void (this.#isWriting || this.#ctx.run(this.#writeProgress(one)))
    const message = this.#connection.codec.encode(this.#names.request, { progressRequest: {} })
    this.#ctx.tell(this.#port, 'send', { stream: one.stream, message })
  }

  *#writeProgress(one: Open): Flow<void> {
    this.#isWriting = true
    const wanted = this.#wanted
    yield* sleep('real', writeAfterMs)
    const success = [{ requestPut: { key: this.#connection.prefix.progressKey } }]
    if (one.told < wanted) yield* this.#connection.call(etcdMethods.txn, { success }, openTimeoutMs, false)
    this.#isWriting = false
    if (this.#wanted > wanted) for (const other of this.#open) if (this.#isBehind(other)) this.#bringOn(other)
  }
}

function reasonOf({ compactRevision, cancelReason }: EtcdWatchResponse): Refusal {
  if (compactRevision > 0) return refuse('compacted', `revisions before ${compactRevision} are gone`)
  return refusalOf({ code: 'CANCELLED', detail: cancelReason || 'etcd canceled the watch', definite: false })
}
