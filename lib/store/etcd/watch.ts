// Implements etcd's Watch service. On one stream, a client can create and cancel many watches, each with its own ID,
// and request their progress.

import type { GrpcCall } from '../../io/grpc/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { etcdErrors, grpcStatusOf, watchDenialOf } from './errors.js'
import type { Gateway } from './gateway.js'
import type { WatchCreateRequest, WatchRequest, WatchResponse } from './messages.js'
import type { OpenStream, StreamHandler } from './method-handler.js'
import { SerialQueue } from './serial-queue.js'
import { WatchGroup, type WatchSpec, type WatchSubscriber } from './watch-group.js'

const watchesPerStreamMax = 10_000
const invalidWatchId = -1
const unbounded = '\0'
const firstKey = '\0'

interface ClientWatch {
  readonly spec: WatchSpec
  subscriber: WatchSubscriber
  group: WatchGroup | undefined // This is undefined while the client is not reading.
  /** Whether a progress request is waiting for the store to confirm that this watch is up to date. */
  awaitsProgress: boolean
}

export const serveWatch: StreamHandler = (gateway, call) => new WatchStream(gateway, call)

/**
 * The watch groups that new client watches can join, indexed by key range and options. Each shares one watch on the
 * store.
 */
export class WatchGroups {
  readonly #open = new Map<string, WatchGroup>()
  readonly #gateway: Gateway

  constructor(gateway: Gateway) {
    this.#gateway = gateway
  }

  /**
   * Returns a group that sends all events starting at revision `from`. A group is shared only if `isUpToDate` is true,
   * which means that the watch needs no past events.
   */
  join(spec: WatchSpec, from: number, isUpToDate: boolean): WatchGroup {
    if (!isUpToDate) return new WatchGroup(this.#gateway, spec, from - 1, () => undefined)
    const { key, end = '', prevKv, noPut, noDelete, progressNotify } = spec
    const name = `${prevKv} ${noPut} ${noDelete} ${progressNotify} ${key.length} ${key}${end}`
    const open = this.#open.get(name)
    if (open !== undefined && !open.isClosed && open.revision < from) return open
    const group: WatchGroup = new WatchGroup(this.#gateway, spec, from - 1, () => {
      if (this.#open.get(name) === group) this.#open.delete(name)
    })
    this.#open.set(name, group)
    return group
  }
}

class WatchStream implements OpenStream {
  readonly #gateway: Gateway
  readonly #call: GrpcCall
  readonly #watches = new Map<number, ClientWatch>()
  readonly #requests: SerialQueue<WatchRequest>
  #nextId = 0
  #isStalled = false
  #isClosed = false

  constructor(gateway: Gateway, call: GrpcCall) {
    this.#gateway = gateway
    this.#call = call
    this.#requests = new SerialQueue<WatchRequest>(gateway.ctx, request => this.#handle(request), {
      onOverflow: () => this.#finish(etcdErrors.tooManyRequests),
      onDone: () => undefined
    })
  }

  message(message: WatchRequest): void {
    this.#requests.add(message)
  }

  /** As in etcd, a client that has closed its sending side keeps receiving events until it cancels the call. */
  halfClosed(): void {}

  closed(): void {
    this.#requests.cancel()
    this.#leaveAll()
  }

  #leaveAll(): void {
    this.#isClosed = true
    for (const { group, subscriber } of this.#watches.values()) group?.leave(subscriber)
    this.#watches.clear()
  }

  /**
   * The client has stopped reading, so further events would only pile up. Its watches leave their groups, and resume
   * from the same revision when it reads again.
   */
  stalled(): void {
    this.#isStalled = true
    for (const clientWatch of this.#watches.values()) this.#suspend(clientWatch)
  }

  drained(): void {
    this.#isStalled = false
    for (const clientWatch of this.#watches.values()) this.#start(clientWatch, false)
  }

  *#handle({ createRequest, cancelRequest, progressRequest }: WatchRequest): Flow<void> {
    if (createRequest !== undefined) yield* this.#create(createRequest)
    else if (cancelRequest !== undefined) this.#cancel(cancelRequest.watchId)
    else if (progressRequest !== undefined) yield* this.#requestProgress()
  }

  /**
   * Requests progress from the store. The client gets one response once all of the stream's watches are up to date. As
   * in etcd, it gets none while a watch is behind.
   */
  *#requestProgress(): Flow<void> {
    if (this.#watches.size === 0) return
    for (const clientWatch of this.#watches.values()) clientWatch.awaitsProgress = true
    yield* this.#gateway.ask(this.#call, 'read', 'requestProgress', { group: this.#gateway.ctx.self })
  }

  #handleProgress(watchId: number): void {
    const requested = this.#watches.get(watchId)
    if (requested?.awaitsProgress !== true) return
    requested.awaitsProgress = false
    let revision = Number.POSITIVE_INFINITY
    for (const { group, subscriber, awaitsProgress } of this.#watches.values()) {
      if (awaitsProgress || group === undefined) return
      revision = Math.min(revision, Math.max(group.revision, subscriber.startRevision - 1))
    }
    this.#send({ watchId: invalidWatchId }, revision)
  }

  *#create(request: WatchCreateRequest): Flow<void> {
    const reject = (cancelReason: string, revision: number): void =>
      this.#send({ watchId: invalidWatchId, created: true, canceled: true, cancelReason }, revision)
    if (request.startRevision < 0) return reject(etcdErrors.compacted.text, this.#gateway.lastKnownRevision)
    const spec = toWatchSpec(request)
    const authorized = yield* this.#gateway.ask(this.#call, 'read', 'admit', { need: { key: spec.key, end: spec.end } })
    if (this.#isClosed) return
    if (!authorized.ok) {
      const denial = watchDenialOf(authorized.error)
      return denial === undefined
        ? this.#finish(grpcStatusOf(authorized.error))
        : reject(denial, this.#gateway.lastKnownRevision)
    }
    const { revision } = authorized.value
    const { watchId: requested } = request
    if (spec.end !== undefined && spec.end !== unbounded && spec.key >= spec.end)
      return reject('mvcc: watcher range is empty', revision)
    // The message matches etcd's.
    if (requested !== 0 && this.#watches.has(requested))
      return reject('mvcc: duplicate watch ID provided on the WatchStream', revision)
    if (this.#watches.size >= watchesPerStreamMax) return this.#finish(etcdErrors.tooManyRequests)
    while (requested === 0 && this.#watches.has(this.#nextId)) this.#nextId++
    const watchId = requested === 0 ? this.#nextId++ : requested
    this.#send({ watchId, created: true }, revision)
    const from = request.startRevision > 0 ? request.startRevision : revision + 1
    const clientWatch: ClientWatch = {
      spec,
      subscriber: this.#createSubscriber(watchId, from, request),
      group: undefined,
      awaitsProgress: false
    }
    this.#watches.set(watchId, clientWatch)
    if (!this.#isStalled) this.#start(clientWatch, from === revision + 1)
  }

  #cancel(watchId: number): void {
    const clientWatch = this.#watches.get(watchId)
    if (clientWatch === undefined) return // etcd also sends no response for an unknown watch ID.
    this.#watches.delete(watchId)
    clientWatch.group?.leave(clientWatch.subscriber)
    this.#send({ watchId, canceled: true }, this.#gateway.lastKnownRevision)
  }

  #createSubscriber(
    watchId: number,
    startRevision: number,
    { fragment, progressNotify }: WatchCreateRequest
  ): WatchSubscriber {
    return {
      callId: this.#call.id,
      watchId,
      startRevision,
      fragment,
      progressNotify,
      progressed: () => this.#handleProgress(watchId),
      onEnd: ({ compactRevision, reason }) => {
        this.#watches.delete(watchId)
        const reasonFields = compactRevision > 0 ? { compactRevision } : { cancelReason: reason }
        this.#send({ watchId, canceled: true, ...reasonFields }, this.#gateway.lastKnownRevision)
      }
    }
  }

  #start(clientWatch: ClientWatch, isUpToDate: boolean): void {
    const { spec, subscriber } = clientWatch
    const group = this.#gateway.groups.join(spec, subscriber.startRevision, isUpToDate)
    clientWatch.group = group
    group.subscribers.add(subscriber)
  }

  #suspend(clientWatch: ClientWatch): void {
    const { group, subscriber } = clientWatch
    if (group === undefined) return
    clientWatch.group = undefined
    clientWatch.subscriber = { ...subscriber, startRevision: Math.max(subscriber.startRevision, group.revision + 1) }
    group.leave(subscriber)
  }

  #send(message: Omit<WatchResponse, 'header'>, revision: number): void {
    const { id } = this.#call
    this.#gateway.send(
      [id],
      this.#gateway.frame('etcdserverpb.WatchResponse', { header: this.#gateway.header(revision), ...message })
    )
  }

  #finish(status: { readonly code: number; readonly text: string }): void {
    this.#gateway.finish(this.#call.id, status)
    this.#requests.stop()
    this.#leaveAll()
  }
}

/** As in etcd, an empty key means the smallest possible key. */
function toWatchSpec({ key, rangeEnd, prevKv, filters, progressNotify }: WatchCreateRequest): WatchSpec {
  const range = { key: key === '' ? firstKey : key, ...(rangeEnd === '' ? {} : { end: rangeEnd }) }
  return { ...range, prevKv, noPut: filters.includes(0), noDelete: filters.includes(1), progressNotify }
}
