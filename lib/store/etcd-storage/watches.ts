// Serves watches from an external etcd. Each watch is a separate gRPC stream to the member that was current when it was
// opened.
//
// In addition to etcd's own guarantees, a watch of the whole prefix reaches every revision that is passed to
// `advanceTo`. There are three ways to achieve that:
// - If etcd's progress responses are reliable, we request progress while the watch is behind, as upstream does
//   (KEP-2340).
// - On an older etcd, we watch all keys, including those outside the prefix, so that every revision produces an event.
// - If our user may not read all keys, we write a key under the prefix while the watch is behind.

import { grpcClientPort } from '../../io/grpc-client/index.js'
import {
  type Flow,
  type HandlerContext,
  open,
  Rejection,
  reject,
  type Source,
  type Stream,
  sleep,
  waitForCredit
} from '../../runtime/actor/index.js'
import type { ProtobufDescriptor } from '../../runtime/protobuf/index.js'
import type { StorageProtocol, StoreWatch, StoreWatchBatch } from '../storage/index.js'
import type { EtcdConnection, EtcdContext, EtcdMember } from './connection.js'
import { everyKey } from './key-prefix.js'
import { type EtcdWatchResponse, etcdMethods } from './messages.js'
import { hasReliableProgress, keepsDeletionsAtCompaction } from './supported-versions.js'
import { toStorageRejection } from './translate-errors.js'
import type { EtcdTranslator } from './translate-requests-and-responses.js'

/** Upstream sends progress requests at the same interval while a reader is waiting. */
const progressIntervalMs = 100
const idleMs = 500
const openTimeoutMs = 5_000
const window = 64
/**
 * The delay before we write the progress key. An event that is already in flight arrives within this time and makes the
 * write unnecessary.
 */
const writeAfterMs = 20

interface OpenWatch {
  readonly stream: number
  readonly member: EtcdMember
  /**
   * Whether the watch is advanced by a progress request or by a write. This is undefined if it advances by itself or no
   * reader depends on it.
   */
  readonly progress: 'asked' | 'written' | undefined
  /** Events before this revision are not forwarded. */
  readonly startRevision: number
  sentRevision: number
  readonly packed: boolean | undefined
}

export class EtcdWatches {
  readonly #ctx: EtcdContext
  readonly #connection: EtcdConnection
  readonly #translation: EtcdTranslator
  readonly #messageNames: ProtobufDescriptor['methods'][string]
  readonly #open = new Set<OpenWatch>()
  #lastStreamId = 0
  #targetRevision = 0
  #isWriting = false

  constructor(
    ctx: EtcdContext,
    connection: EtcdConnection,
    translation: EtcdTranslator,
    methods: ProtobufDescriptor['methods']
  ) {
    this.#ctx = ctx
    this.#connection = connection
    this.#translation = translation
    this.#messageNames = methods[etcdMethods.watch] as ProtobufDescriptor['methods'][string]
  }

  get targetRevision(): number {
    return this.#targetRevision
  }

  /**
   * Advances the watches to `revision`. The store has reached that revision, and a reader is waiting for them to catch
   * up. `earlierTarget` is the target from before the revision was read. A lower revision means that etcd was restored.
   */
  advanceTo(revision: number, earlierTarget: number): void {
    if (revision >= earlierTarget && revision <= this.#targetRevision) return
    this.#targetRevision = revision
    for (const openWatch of this.#open) if (this.#isBehind(openWatch)) this.#requestProgress(openWatch)
  }

  *serve(
    ctx: HandlerContext<StorageProtocol, never, Stream<StoreWatchBatch>>,
    watch: StoreWatch
  ): Flow<Rejection | undefined> {
    const connection = this.#connection
    const member = connection.current
    const rejection = yield* connection.ensureVerified(member)
    if (rejection !== undefined) {
      connection.failOverFrom(member)
      return rejection
    }
    const coversPrefix = watch.key === everyKey.key && watch.end === everyKey.end
    const watchAllKeys = coversPrefix && !hasReliableProgress(member.version) && connection.mayReadAll
    const progress =
      !coversPrefix || watchAllKeys ? undefined : hasReliableProgress(member.version) ? 'asked' : 'written'
    // An older etcd silently drops a deletion at the compaction revision. Starting one revision earlier makes it report
    // the compaction instead.
    const from = watch.startRevision
    const startRevision = coversPrefix && from > 1 && !keepsDeletionsAtCompaction(member.version) ? from - 1 : from
    const request = this.#translation.watchRequest({ ...watch, startRevision }, watchAllKeys)
    if (request instanceof Rejection) return request
    const stream = ++this.#lastStreamId
    const opened = yield* open(
      this.#port,
      openTimeoutMs,
      'stream',
      {
        stream,
        endpoint: member.endpoint,
        method: etcdMethods.watch,
        message: connection.codec.encode(this.#messageNames.request, request)
      },
      window
    )
    if (!opened.ok) return toStorageRejection(opened.error)
    const source = opened.value
    const openWatch: OpenWatch = {
      stream,
      member,
      progress,
      startRevision: from,
      sentRevision: 0,
      packed: watch.packed
    }
    try {
      const created = yield* source.next(openTimeoutMs)
      if (created.kind !== 'items') {
        connection.failOverFrom(member)
        return created.kind === 'failed'
          ? toStorageRejection(created.error)
          : reject('unavailable', 'etcd does not begin to watch')
      }
      this.#open.add(openWatch)
      const end = yield* this.#forwardEvents(ctx, openWatch, source, created.items)
      if (end !== undefined && end.code !== 'compacted') connection.failOverFrom(member)
      return end
    } finally {
      this.#open.delete(openWatch)
      source.close()
    }
  }

  /** Forwards events until the consumer or etcd ends the watch. */
  *#forwardEvents(
    ctx: HandlerContext<StorageProtocol, never, Stream<StoreWatchBatch>>,
    openWatch: OpenWatch,
    source: Source<Uint8Array>,
    first: readonly Uint8Array[]
  ): Flow<Rejection | undefined> {
    const sink = ctx.stream()
    for (let items = first; ;) {
      for (const bytes of items) {
        const response = this.#connection.decode<EtcdWatchResponse>(this.#messageNames.response, bytes)
        if (response instanceof Rejection) return response
        if (response.canceled) return cancelRejectionOf(response)
        if (response.created) continue
        const events = response.events.filter(({ kv }) => (kv?.modRevision ?? 0) >= openWatch.startRevision)
        if (events.length === 0 && response.events.length > 0) continue
        const batch = this.#translation.watchBatch({ ...response, events }, openWatch.packed)
        while (!sink.push(batch)) if (!(yield* waitForCredit(sink))) return undefined
        openWatch.sentRevision = Math.max(openWatch.sentRevision, batch.revision)
      }
      const batch = yield* source.next(this.#isBehind(openWatch) ? progressIntervalMs : idleMs)
      items = batch.kind === 'items' ? batch.items : []
      if (batch.kind === 'idle') {
        // If other calls to this member have failed, verify it again. It may be hung, which the connection would not
        // report for a long time.
        const rejection = yield* this.#connection.ensureVerified(openWatch.member)
        if (rejection !== undefined) return rejection
        if (this.#isBehind(openWatch)) this.#requestProgress(openWatch)
      }
      if (batch.kind === 'end') return reject('unavailable', 'etcd ended the watch')
      if (batch.kind === 'failed') return toStorageRejection(batch.error)
    }
  }

  get #port() {
    return this.#ctx.port(grpcClientPort)
  }

  #isBehind({ progress, startRevision, sentRevision }: OpenWatch): boolean {
    return progress !== undefined && Math.max(sentRevision, startRevision - 1) < this.#targetRevision
  }

  #requestProgress(openWatch: OpenWatch): void {
    if (openWatch.progress === 'written') return void (this.#isWriting || this.#ctx.run(this.#writeProgress(openWatch)))
    const message = this.#connection.codec.encode(this.#messageNames.request, { progressRequest: {} })
    this.#ctx.tell(this.#port, 'send', { stream: openWatch.stream, message })
  }

  *#writeProgress(openWatch: OpenWatch): Flow<void> {
    this.#isWriting = true
    const targetRevision = this.#targetRevision
    yield* sleep('monotonic', writeAfterMs)
    const success = [{ requestPut: { key: this.#connection.prefix.progressKey } }]
    if (openWatch.sentRevision < targetRevision)
      yield* this.#connection.call(etcdMethods.txn, { success }, openTimeoutMs, false)
    this.#isWriting = false
    if (this.#targetRevision > targetRevision)
      for (const other of this.#open) if (this.#isBehind(other)) this.#requestProgress(other)
  }
}

function cancelRejectionOf({ compactRevision, cancelReason }: EtcdWatchResponse): Rejection {
  if (compactRevision > 0) return reject('compacted', `revisions before ${compactRevision} are gone`)
  return toStorageRejection({ code: 'CANCELLED', detail: cancelReason || 'etcd canceled the watch', definite: false })
}
