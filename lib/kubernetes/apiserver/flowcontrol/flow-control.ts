// Implements API Priority and Fairness. A priority level runs as many requests at once as it has seats, and serves the
// waiting flows in turn.
//
// The algorithms are in `fair-queuing.ts` and `seat-allocation.ts`. This file assigns each request to a level and
// suspends the requests that must wait. A request that finds free seats continues in the same turn, unless the thread
// is overloaded (see `share-thread-among-requests.ts`).

import { ask, type DeferredReply, type Flow, sleep, unnoticedWorkMs } from '../../../runtime/actor/index.js'
import type { MetricFamily } from '../../../runtime/std/index.js'
import {
  type FlowSchema,
  flowSchemaKind,
  type Kind,
  type PriorityLevelConfiguration,
  priorityLevelConfigurationKind
} from '../../kinds/index.js'
import type { User } from '../authentication/user.js'
import type { AuthorizationAttributes } from '../authorization/authorizer.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { RequestTarget } from '../request/request-info.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import { QueueSet, type QueuingConfig, type SeatRequest } from './fair-queuing.js'
import { distinguisherOf, matchesFlowSchema } from './flow-schemas.js'
import { type FlowRejectionReason, FlowSchemaCounters, flowControlMetricFamilies } from './metrics.js'
import { ObjectCounts } from './object-counts.js'
import { readFlowControlConfig, referencesLevel } from './read-effective-configuration.js'
import { RetryAfterTracker } from './retry-after.js'
import { allocateSeats, computeSeatShares, type SeatShare, seatsTotal } from './seat-allocation.js'
import { TimeSlices } from './share-thread-among-requests.js'
import { TooManyRequests } from './too-many-requests.js'
import { estimateSeats, estimateWrite, type WatchCounter } from './work-estimator.js'

/** The share of its timeout that a request may wait in a queue, as upstream. */
const queueWaitFraction = 1 / 4
const waitMsMax = 60_000
/**
 * The share of its timeout that a request may spend waiting for seats and for the thread together. A request that
 * started later would time out, and its client would not know the outcome.
 */
const totalWaitFraction = 2 / 3
/** The interval between redistributions of seats. */
const borrowIntervalMs = 10_000
const widthMax = 100
/** The weight that the previous smoothed demand keeps at each redistribution of seats. */
const demandSmoothingFactor = 0.977
const cachedClassificationsMax = 4096

/** The flow schema and priority level that a request belongs to. */
interface Classification {
  readonly schema: FlowSchema
  readonly level: PriorityLevelState
  /** The response headers that identify the flow schema and the priority level. */
  readonly headers: Readonly<Record<string, string>>
  readonly counts: FlowSchemaCounters
}

interface PriorityLevelState {
  readonly name: string
  readonly queueSet: QueueSet
  readonly retryAfter: RetryAfterTracker
  share: SeatShare
  /** The current seat limit. For an exempt level it is reported but not enforced. */
  limit: number
  queuing: QueuingConfig | undefined
  widthMax: number
  smoothed: number
}

/** One request's seat. The holder must call `release`. */
export interface Seat extends SeatRequest {
  readonly id: number
  readonly classification: Classification
  /** How long the seats stay taken after the request has ended. */
  readonly additionalMs: number
  /** Whether the request has ended, and its seats will be released. */
  isEnding: boolean
  deferredReply?: DeferredReply<void>
}

/** When a request arrived, and how long the server gives it from then. */
interface Allowance {
  readonly receivedMs: number
  readonly timeoutMs: number
}

/**
 * Exempt requests and Lease requests, which leader election depends on, never wait for the thread. Requests for node
 * Leases do wait, because there are many and they are less urgent.
 */
const isUrgent = (seat: Seat, { resource, namespace }: AuthorizationAttributes): boolean =>
  seat.classification.level.share.isExempt || (resource === 'leases' && namespace !== 'kube-node-lease')

export class FlowControl {
  readonly slices: TimeSlices
  readonly objectCounts: ObjectCounts
  readonly #ctx: ServerContext
  readonly #reader: CacheReader
  readonly #watches: WatchCounter
  #isStale = true
  #schemas: readonly { readonly schema: FlowSchema; readonly classification: Classification }[] = []
  #levels = new Map<string, PriorityLevelState>()
  readonly #classificationCache = new Map<string, Classification>()
  readonly #userKeys = new WeakMap<User, string>() // Caches a key made of each user's name and groups.
  readonly #waiting = new Map<number, Seat>()
  #lastId = 0

  constructor(reader: CacheReader, watches: WatchCounter) {
    this.#watches = watches
    this.#ctx = reader.ctx
    this.#reader = reader
    this.objectCounts = new ObjectCounts(reader)
    this.slices = new TimeSlices(reader.ctx)
    for (const kind of [flowSchemaKind, priorityLevelConfigurationKind] as readonly unknown[] as readonly Kind[])
      reader.cache.subscribe(kind, () => {
        this.#isStale = true
      })
  }

  start(): void {
    this.#ctx.timer('borrowing', 'monotonic', borrowIntervalMs)
  }

  /** The actor must call this when its timer `borrowing` fires. */
  borrowPeriodically(): void {
    this.start()
    this.objectCounts.refresh()
    if (this.#isStale) this.#configure()
    else this.#rebalance()
  }

  /** Returns whether the request can start immediately. If not, the caller must call `wait`. */
  canStart(seat: Seat, attributes: AuthorizationAttributes): boolean {
    return seat.state !== 'waiting' && (this.slices.canStart() || isUrgent(seat, attributes))
  }

  /**
   * Waits for seats and then for the thread, for a fraction of the request's timeout. Throws `TooManyRequests` if that
   * time runs out.
   */
  *wait(seat: Seat, user: User, attributes: AuthorizationAttributes, { receivedMs, timeoutMs }: Allowance): Flow<void> {
    const deadlineMs = receivedMs + timeoutMs * totalWaitFraction
    const queueDeadlineMs = receivedMs + Math.min(waitMsMax, timeoutMs * queueWaitFraction)
    if (seat.state === 'waiting') yield* this.#waitInQueue(seat, Math.max(1, queueDeadlineMs - this.#ctx.nowMs))
    if (this.canStart(seat, attributes)) return
    // The key includes the user, regardless of the schema's distinguisher, so that every controller gets a turn. It
    // includes the level so that a kubelet's Lease renewal does not wait behind its pod requests.
    const flow = `${seat.classification.level.name} ${user.name}`
    if (yield* this.slices.wait(seat.id, flow, Math.max(1, deadlineMs - this.#ctx.nowMs))) return
    // Ask for a retry after one second. The request has already waited a long time, and a longer pause would leave the
    // thread idle.
    throw this.#reject(seat.classification, 'time-out', 1)
  }

  *#waitInQueue(seat: Seat, timeoutMs: number): Flow<void> {
    this.#waiting.set(seat.id, seat)
    const { counts } = seat.classification
    counts.waiting++
    let isAdmitted = false
    try {
      const reply = yield* ask(this.#ctx.self, timeoutMs, 'seat', { id: seat.id })
      if (!reply.ok) throw this.#reject(seat.classification, 'time-out')
      isAdmitted = true
    } finally {
      this.#waiting.delete(seat.id)
      counts.waiting--
      if (!isAdmitted) this.release(seat) // The request was rejected, or its client disconnected.
    }
  }

  /**
   * Returns a seat that is either granted or queued. If it is queued, the caller must call `wait`. Throws
   * `TooManyRequests` if the request cannot be queued.
   */
  requestSeat(user: User, target: RequestTarget, attributes: AuthorizationAttributes): Seat {
    if (this.#isStale) this.#configure()
    const classification = this.#classify(user, attributes)
    const { level, schema } = classification
    // An exempt write waits for no seat, so counting its watchers is not worth the time.
    const write = level.share.isExempt ? undefined : estimateWrite(this.#reader, this.#watches, target, level.widthMax)
    const seats = write?.seats ?? estimateSeats(this.#reader, this.objectCounts, target, level.widthMax)
    const additionalMs = write?.additionalMs ?? 0
    const flow =
      level.queuing === undefined ? '' : `${schema.metadata.name} ${distinguisherOf(schema, user, attributes)}`
    const seat: Seat = { id: ++this.#lastId, classification, flow, seats, additionalMs, isEnding: false, state: 'new' }
    classification.counts.dispatched++
    if (!level.queueSet.admit(seat))
      throw this.#reject(classification, level.queuing === undefined ? 'concurrency-limit' : 'queue-full')
    return seat
  }

  /** Registers a deferred reply, which is sent when the request gets its seats. */
  registerWaiter(id: number, deferredReply: DeferredReply<void>): void {
    const seat = this.#waiting.get(id)
    if (seat?.state === 'waiting') seat.deferredReply = deferredReply
    else this.#ctx.reply(deferredReply, undefined)
  }

  metricFamilies(): readonly MetricFamily[] {
    if (this.#isStale) this.#configure()
    const levels = [...this.#levels.values()].map(({ name, share, limit }) => ({ ...share, name, limit }))
    return flowControlMetricFamilies(
      this.#schemas.map(({ classification }) => classification.counts),
      levels
    )
  }

  /** Returns the current load of a priority level. */
  stateOf(name: string): Pick<QueueSet, 'seatsInUse' | 'waiting' | 'isIdle'> | undefined {
    return this.#levels.get(name)?.queueSet
  }

  /**
   * Releases the seats of a request whose handler returns in `remainingMs`. It is safe to call this more than once.
   */
  release(seat: Seat | undefined, remainingMs = 0): void {
    if (seat === undefined || seat.isEnding) return
    seat.isEnding = true
    const holdMs = seat.additionalMs + (remainingMs > unnoticedWorkMs ? remainingMs : 0)
    if (seat.state === 'served' && holdMs > 0) this.#ctx.run(this.#releaseAfter(seat, holdMs))
    else this.#wake(seat.classification.level.queueSet.release(seat))
  }

  *#releaseAfter(seat: Seat, holdMs: number): Flow<void> {
    try {
      yield* sleep('monotonic', holdMs)
    } finally {
      this.#wake(seat.classification.level.queueSet.release(seat))
    }
  }

  #wake(served: readonly SeatRequest[]): void {
    for (const { deferredReply } of served as readonly Seat[])
      if (deferredReply !== undefined) this.#ctx.reply(deferredReply, undefined)
  }

  #reject(
    { level, headers, counts }: Classification,
    reason: FlowRejectionReason,
    afterSeconds?: number
  ): TooManyRequests {
    counts.dispatched--
    counts.countRejection(reason)
    return new TooManyRequests(headers, afterSeconds ?? level.retryAfter.recordRejection(this.#ctx.nowMs), level.name)
  }

  #classify(user: User, attributes: AuthorizationAttributes): Classification {
    const { verb, group, resource, subresource, namespace, path } = attributes
    const requestPath = path ?? `${group}/${resource}/${subresource}/${namespace}`
    const key = `${this.#userKeyOf(user)} ${verb} ${requestPath}`
    let classification = this.#classificationCache.get(key)
    if (classification === undefined) {
      // The last schema is the catch-all.
      classification = (
        this.#schemas.find(({ schema }) => matchesFlowSchema(schema, user, attributes)) ?? this.#schemas.at(-1)
      )?.classification as Classification
      if (this.#classificationCache.size >= cachedClassificationsMax) this.#classificationCache.clear()
      this.#classificationCache.set(key, classification)
    }
    return classification
  }

  #userKeyOf(user: User): string {
    return this.#userKeys.getOrInsertComputed(user, () => `${user.name} ${user.groups.join()}`)
  }

  // Levels ------------------------------------------------------------------------------------------

  #configure(): void {
    this.#isStale = false
    const { schemas, levels } = readFlowControlConfig(this.#reader)
    const shares = computeSeatShares(levels)
    const levelStates = levels.map((level, index) => this.#upsertLevel(level, shares[index] as SeatShare))
    this.#levels = new Map(levelStates.map(level => [level.name, level]))
    this.#classificationCache.clear()
    this.#schemas = schemas.map(schema => {
      const index = levels.findIndex(level => referencesLevel(schema, level))
      const headers = {
        'x-kubernetes-pf-flowschema-uid': schema.metadata.uid ?? '',
        'x-kubernetes-pf-prioritylevel-uid': levels[index]?.metadata.uid ?? ''
      }
      const level = levelStates[index] as PriorityLevelState
      const existing = this.#schemas.find(
        entry => entry.schema.metadata.name === schema.metadata.name && entry.classification.level === level
      )
      const counts = existing?.classification.counts ?? new FlowSchemaCounters(schema.metadata.name ?? '', level.name)
      return { schema, classification: { schema, level, headers, counts } }
    })
    this.#rebalance()
  }

  #upsertLevel(
    { metadata: { name = '' }, spec: { limited } }: PriorityLevelConfiguration,
    share: SeatShare
  ): PriorityLevelState {
    const queuingSpec = limited?.limitResponse?.queuing
    const queuing = queuingSpec && {
      queues: queuingSpec.queues ?? 1,
      handSize: queuingSpec.handSize ?? 1,
      queueLengthLimit: queuingSpec.queueLengthLimit ?? 1
    }
    // As upstream, a request in a level with queues takes at most 15% of the level's seats, and at most the level's
    // seats divided by the hand size.
    const seatsMax =
      queuing === undefined
        ? widthMax
        : Math.min(Math.ceil(share.nominal * 0.15), Math.floor(share.nominal / queuing.handSize))
    const width = Math.min(widthMax, Math.max(1, seatsMax))
    const existing = this.#levels.get(name)
    if (existing !== undefined) return Object.assign(existing, { share, queuing, widthMax: width })
    const queueSet = new QueueSet(this.#ctx, share.isExempt ? Number.POSITIVE_INFINITY : share.nominal, queuing)
    return {
      name,
      queueSet,
      retryAfter: new RetryAfterTracker(),
      share,
      limit: share.nominal,
      queuing,
      widthMax: width,
      smoothed: 0
    }
  }

  /** Recomputes the seat limits, so that busy levels temporarily borrow the seats that other levels do not need. */
  #rebalance(): void {
    const levels = [...this.#levels.values()]
    const demands = levels.map(level => {
      const { peak, envelope = level.smoothed } = level.queueSet.takeDemand()
      const decayed = demandSmoothingFactor * level.smoothed + (1 - demandSmoothingFactor) * envelope
      level.smoothed = Math.max(envelope, decayed)
      return { ...level.share, peak, smoothed: level.smoothed }
    })
    const limits = allocateSeats(demands)
    for (const [index, level] of levels.entries()) {
      level.limit = limits[index] ?? seatsTotal
      this.#wake(level.queueSet.configure(level.share.isExempt ? Number.POSITIVE_INFINITY : level.limit, level.queuing))
    }
  }
}
