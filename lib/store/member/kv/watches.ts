// Manages the streams of a member's watches. The `WatchHub` of lib/store/mvcc decides which events each watch gets.
// This class sends them, and pauses a stream while it has no credit.
//
// A progress notification for a revision is only sent after all events up to that revision, on the same stream. A watch
// that is behind gets its notification when it has caught up. etcd once sent it too early (etcd #15220).

import { type Rejection, reject, type Sink } from '../../../runtime/actor/index.js'
import { type Event, hasPackedValue, type Mvcc, type WatchDelivery, WatchHub } from '../../mvcc/index.js'
import { type StoreWatchBatch, selectShard, type WatchShard } from '../../storage/index.js'
import type { AccessControl } from '../auth/access-control.js'
import type { BodyOf, ContextFor, MemberContext, ResponseTo, ResultFor } from '../context.js'
import type { StateMachineView } from '../state-machine.js'
import { unpackValue } from './convert-requests-and-results.js'

interface Watch {
  readonly id: string
  readonly sink: Sink<StoreWatchBatch>
  readonly group: string | undefined
  readonly shard: WatchShard | undefined
  readonly wantsProgress: boolean
  readonly acceptsPacked: boolean
  /** How long the watch is paused each time that it has caught up, so that its client gets fewer and larger batches. */
  readonly throttleMs: number
  /** Whether the watch has had no events since the `progress` timer last fired. */
  isIdle: boolean
}

interface Dependencies {
  readonly stateMachine: StateMachineView
  readonly access: Pick<AccessControl, 'check'>
}

const watchesMax = 10_000
/** A timer may fire this much too early. */
const slackMs = 0.5

export class Watches {
  readonly #deps: Dependencies
  readonly #hub: WatchHub
  readonly #byId = new Map<string, Watch>()
  readonly #bySink = new Map<Sink<unknown>, Watch>()
  /** The watches that get a progress notification as soon as they have all their events. */
  readonly #awaitingProgress = new Set<Watch>()
  /** The throttled watches, with the time at which each one resumes. */
  readonly #throttled = new Map<Watch, number>()
  #lastId = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#hub = new WatchHub(deps.stateMachine.mvcc)
  }

  open(ctx: ContextFor<'watch'>, request: BodyOf<'watch'>): ResultFor<'watch'> {
    const { stateMachine, access } = this.#deps
    const { key, end, startRevision, prevKv = false, noPut = false, noDelete = false, group, shard } = request
    const { progressNotify: wantsProgress = false, packed: acceptsPacked = false, restMs: throttleMs = 0 } = request
    const rejection = access.check(ctx, request.caller, request)
    if (rejection !== undefined) return rejection
    if (this.#byId.size >= watchesMax) return reject('overloaded', `${watchesMax} watches are open`)
    if (startRevision !== 0 && startRevision < stateMachine.mvcc.compactRevision)
      return compactedRejection(stateMachine.mvcc)
    const sink = ctx.stream()
    const id = String(++this.#lastId)
    const watch = { id, sink, group, shard, wantsProgress, acceptsPacked, throttleMs, isIdle: false }
    this.#byId.set(id, watch)
    this.#bySink.set(sink, watch)
    this.#hub.add({ id, key, end, startRevision, prevKv, noPut, noDelete })
    return sink
  }

  /** Queues a progress notification for each watch of the group. */
  requestProgress(group: string): ResponseTo<'requestProgress'> {
    let count = 0
    for (const watch of this.#byId.values()) {
      if (watch.group !== group) continue
      this.#awaitingProgress.add(watch)
      count++
    }
    return { watches: count }
  }

  /** Queues a progress notification for each watch that wants them and has had no events since the last call. */
  queueProgressForIdle(): void {
    for (const watch of this.#byId.values()) {
      if (!watch.wantsProgress) continue
      if (watch.isIdle) this.#awaitingProgress.add(watch)
      watch.isIdle = true
    }
  }

  /** Sends new events and queued progress notifications. Returns true if some watches are still behind. */
  sendEvents(ctx: MemberContext): boolean {
    if (this.#byId.size === 0) return false
    const { mvcc } = this.#deps.stateMachine
    for (const delivery of this.#hub.take()) {
      if (delivery.type === 'compacted') for (const id of delivery.ids) this.#end(id, compactedRejection(mvcc))
      else this.#deliver(ctx, delivery, delivery.revision >= mvcc.revision)
    }
    if (this.#awaitingProgress.size > 0) this.#sendProgress()
    return this.#hub.needsCatchUp
  }

  /** Resumes the throttled watches whose pause is over, and sets the timer for the others. */
  resumeThrottled(ctx: MemberContext): void {
    let nextMs = Number.POSITIVE_INFINITY
    for (const [watch, untilMs] of this.#throttled) {
      if (untilMs > ctx.nowMs + slackMs) nextMs = Math.min(nextMs, untilMs)
      else {
        this.#throttled.delete(watch)
        this.#hub.resume(watch.id)
      }
    }
    if (this.#throttled.size > 0) ctx.timer('resumeWatches', 'monotonic', nextMs - ctx.nowMs)
  }

  handleSinkEvent(sink: Sink<unknown>, event: 'credit' | 'closed'): void {
    const watch = this.#bySink.get(sink)
    if (watch === undefined) return
    if (event === 'closed') this.#remove(watch)
    else if (!this.#throttled.has(watch)) this.#hub.resume(watch.id)
  }

  handleSnapshotInstalled(): void {
    this.#hub.replaceStore(this.#deps.stateMachine.mvcc)
  }

  #deliver(
    ctx: MemberContext,
    { ids, events, revision }: WatchDelivery & { type: 'events' },
    isCaughtUp: boolean
  ): void {
    const batch: StoreWatchBatch = { revision, events }
    let unpackedBatch: StoreWatchBatch | undefined
    for (const id of ids) {
      const watch = this.#byId.get(id)
      if (watch === undefined) continue
      watch.isIdle = false
      if (!watch.acceptsPacked)
        unpackedBatch ??= events.some(isPackedEvent) ? { revision, events: events.map(unpackEvent) } : batch
      if (watch.sink.push(selectShard(watch.acceptsPacked ? batch : (unpackedBatch ?? batch), watch.shard))) {
        if (isCaughtUp && watch.throttleMs > 0) this.#throttle(ctx, watch)
      } else if (watch.sink.open) this.#hub.pause(id, events[0]?.kv.modRevision)
      else this.#remove(watch)
    }
  }

  #throttle(ctx: MemberContext, watch: Watch): void {
    if (this.#throttled.size === 0) ctx.timer('resumeWatches', 'monotonic', watch.throttleMs)
    this.#throttled.set(watch, ctx.nowMs + watch.throttleMs)
    this.#hub.pause(watch.id)
  }

  /** A watch that is behind or has no credit keeps waiting for its notification. */
  #sendProgress(): void {
    for (const watch of this.#awaitingProgress) {
      const revision = this.#hub.progress([watch.id])
      if (revision === undefined) continue
      if (watch.sink.push({ revision, events: [] })) this.#awaitingProgress.delete(watch)
      else if (!watch.sink.open) this.#remove(watch)
    }
  }

  #end(id: string, reason: Rejection): void {
    const watch = this.#byId.get(id)
    if (watch === undefined) return
    watch.sink.end(reason)
    this.#remove(watch)
  }

  #remove(watch: Watch): void {
    this.#byId.delete(watch.id)
    this.#bySink.delete(watch.sink)
    this.#awaitingProgress.delete(watch)
    this.#throttled.delete(watch)
    this.#hub.remove(watch.id)
  }
}

const compactedRejection = ({ compactRevision }: Mvcc): Rejection =>
  reject('compacted', `revisions before ${compactRevision} are gone`)

const isPackedEvent = ({ kv, prev }: Event): boolean =>
  hasPackedValue(kv) || (prev !== undefined && hasPackedValue(prev))

const unpackEvent = (event: Event): Event =>
  event.prev === undefined
    ? { ...event, kv: unpackValue(event.kv) }
    : { ...event, kv: unpackValue(event.kv), prev: unpackValue(event.prev) }
