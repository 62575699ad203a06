// Implements API Priority and Fairness. A priority level runs as many requests at once as it has seats, and serves the
// waiting flows in turn.
//
// The algorithms are in `fair-queuing.ts` and `shares.ts`. This file assigns each request to a level and suspends the
// requests that must wait. A request that finds free seats continues in the same turn, unless the thread is overloaded
// (see `time-slices.ts`).

import { ask, type Flow, type Later } from '../../../runtime/actor/index.js'
import type { Family } from '../../../runtime/std/index.js'
import {
  type FlowSchema,
  flowSchemaKind,
  type Kind,
  type PriorityLevelConfiguration,
  priorityLevelConfigurationKind
} from '../../kinds/index.js'
import type { User } from '../authentication/user.js'
import type { Attributes } from '../authorization/authorizer.js'
import type { ServerContext } from '../context/context.js'
import type { RequestTarget } from '../request/request-info.js'
import type { CacheReader } from '../storage/storage.js'
import { Counts, flowFamilies, type Refused } from './counts.js'
import { type Entrant, Level, type Queuing } from './fair-queuing.js'
import { distinguisherOf, matches } from './flow-schemas.js'
import { configured, isOf } from './priority-levels.js'
import { RetryAfter } from './retry-after.js'
import { allotted, type Share, seatsTotal, sharesOf } from './shares.js'
import { TimeSlices } from './time-slices.js'
import { TooManyRequests } from './too-many-requests.js'
import { widthOf } from './width.js'

/** The share of its timeout that a request may wait in a queue, as upstream. */
const waitShare = 1 / 4
const waitMsMax = 60_000
/**
 * The share of its timeout that a request may spend waiting for seats and for the thread together. A request that
 * started later would time out, and its client would not know the outcome.
 */
const waitsShare = 2 / 3
/** The minimum interval between redistributions of seats. They are triggered when a request has to wait. */
const borrowEveryMs = 10_000
const widthMax = 100
/** The weight that the previous smoothed demand keeps at each redistribution of seats. */
const peakKept = 0.977
const classesMax = 4096

/** The flow schema and priority level that a request belongs to. */
interface Class {
  readonly schema: FlowSchema
  readonly level: OpenLevel
  /** The response headers that identify the flow schema and the priority level. */
  readonly headers: Readonly<Record<string, string>>
  readonly counts: Counts
}

interface OpenLevel {
  readonly name: string
  readonly seats: Level
  readonly retryAfter: RetryAfter
  share: Share
  /** The current seat limit. For an exempt level it is reported but not enforced. */
  limit: number
  queuing: Queuing | undefined
  widthMax: number
  smoothed: number
}

/** One request's seat. The holder must call `leave`. */
export interface Seat extends Entrant {
  readonly id: number
  readonly class: Class
  later?: Later<void>
}

/**
 * Exempt requests and leader election requests never wait for the thread. Node leases do wait, because there are many
 * and they are less urgent.
 */
const isUrgent = (seat: Seat, { resource, namespace }: Attributes): boolean =>
  seat.class.level.share.isExempt || (resource === 'leases' && namespace !== 'kube-node-lease')

export class FlowControl {
  readonly slices: TimeSlices
  readonly #ctx: ServerContext
  readonly #reader: CacheReader
  #isStale = true
  #schemas: readonly { readonly schema: FlowSchema; readonly of: Class }[] = []
  #levels = new Map<string, OpenLevel>()
  readonly #classes = new Map<string, Class>()
  readonly #names = new WeakMap<User, string>() // Caches a key made of each user's name and groups.
  readonly #waiting = new Map<number, Seat>()
  #borrowedMs = Number.NEGATIVE_INFINITY
  #lastId = 0

  constructor(reader: CacheReader) {
    this.#ctx = reader.ctx
    this.#reader = reader
    this.slices = new TimeSlices(reader.ctx)
    for (const kind of [flowSchemaKind, priorityLevelConfigurationKind] as readonly unknown[] as readonly Kind[])
      reader.cache.follow(kind, () => {
        this.#isStale = true
      })
  }

  /** Returns whether the request can start immediately. If not, the caller must call `wait`. */
  mayBegin(seat: Seat, attributes: Attributes): boolean {
    return seat.state !== 'waiting' && (this.slices.hasRoom() || isUrgent(seat, attributes))
  }

  /**
   * Waits for seats and then for the thread, for a fraction of the request's timeout. Throws `TooManyRequests` if that
   * time runs out.
   */
  *wait(seat: Seat, user: User, attributes: Attributes, timeoutMs: number): Flow<void> {
    const untilMs = this.#ctx.nowMs + timeoutMs * waitsShare
    if (seat.state === 'waiting') yield* this.#waitInQueue(seat, timeoutMs)
    if (this.mayBegin(seat, attributes)) return
    // The key includes the user, regardless of the schema's distinguisher, so that every controller gets a turn. It
    // includes the level so that a kubelet's Lease renewal does not wait behind its pod requests.
    const flow = `${seat.class.level.name} ${user.name}`
    if (yield* this.slices.wait(seat.id, flow, Math.max(1, untilMs - this.#ctx.nowMs))) return
    // Ask for a retry after one second. The request has already waited a long time, and a longer pause would leave the thread idle.
    throw this.#refusal(seat.class, 'time-out', 1)
  }

  *#waitInQueue(seat: Seat, timeoutMs: number): Flow<void> {
    this.#waiting.set(seat.id, seat)
    const { counts } = seat.class
    counts.waiting++
    let isIn = false
    try {
      const answer = yield* ask(this.#ctx.self, Math.min(waitMsMax, timeoutMs * waitShare), 'seat', { id: seat.id })
      if (!answer.ok) throw this.#refusal(seat.class, 'time-out')
      isIn = true
    } finally {
      this.#waiting.delete(seat.id)
      counts.waiting--
      if (!isIn) this.leave(seat) // The request was rejected, or its client disconnected.
    }
  }

  /**
   * Returns a seat that is either granted or queued. If it is queued, the caller must call `wait`. Throws
   * `TooManyRequests` if the request cannot be queued.
   */
  arrive(user: User, target: RequestTarget, attributes: Attributes): Seat {
    if (this.#isStale) this.#configure()
    const found = this.#classOf(user, attributes)
    const { level, schema } = found
    const seats = level.share.isExempt ? 1 : widthOf(this.#reader, target, level.widthMax)
    const flow = level.queuing === undefined ? '' : `${schema.metadata.name} ${distinguisherOf(schema, user, attributes)}`
    const seat: Seat = { id: ++this.#lastId, class: found, flow, seats, state: 'new' }
    found.counts.served++
    if (level.seats.arrive(seat) && seat.state === 'served') return seat
    this.#borrow()
    if (seat.state === 'new' && !level.seats.arrive(seat))
      throw this.#refusal(found, level.queuing === undefined ? 'concurrency-limit' : 'queue-full')
    return seat
  }

  /** Registers a deferred reply, which is sent when the request gets its seats. */
  announce(id: number, later: Later<void>): void {
    const seat = this.#waiting.get(id)
    if (seat?.state === 'waiting') seat.later = later
    else this.#ctx.answer(later, undefined)
  }

  families(): readonly Family[] {
    if (this.#isStale) this.#configure()
    const levels = [...this.#levels.values()].map(({ name, share, limit }) => ({ ...share, name, limit }))
    return flowFamilies(
      this.#schemas.map(({ of }) => of.counts),
      levels
    )
  }

  /** Returns the current load of a priority level. */
  stateOf(name: string): Pick<Level, 'seatsInUse' | 'waiting' | 'isIdle'> | undefined {
    return this.#levels.get(name)?.seats
  }

  /** Releases the seat. It is safe to call this more than once. */
  leave(seat: Seat | undefined): void {
    if (seat !== undefined) this.#call(seat.class.level.seats.leave(seat))
  }

  #call(served: readonly Entrant[]): void {
    for (const { later } of served as readonly Seat[]) if (later !== undefined) this.#ctx.answer(later, undefined)
  }

  #refusal({ level, headers, counts }: Class, why: Refused, afterSeconds?: number): TooManyRequests {
    counts.served--
    counts.refuse(why)
    return new TooManyRequests(headers, afterSeconds ?? level.retryAfter.refuse(this.#ctx.nowMs))
  }

  #classOf(user: User, attributes: Attributes): Class {
    const { verb, group, resource, subresource, namespace, path } = attributes
    const asked = path ?? `${group}/${resource}/${subresource}/${namespace}`
    const key = `${this.#nameOf(user)} ${verb} ${asked}`
    let found = this.#classes.get(key)
    if (found === undefined) {
      // The last schema is the catch-all.
      found = (this.#schemas.find(({ schema }) => matches(schema, user, attributes)) ?? this.#schemas.at(-1))?.of as Class
      if (this.#classes.size >= classesMax) this.#classes.clear()
      this.#classes.set(key, found)
    }
    return found
  }

  #nameOf(user: User): string {
    let name = this.#names.get(user)
    if (name === undefined) {
      name = `${user.name} ${user.groups.join()}`
      this.#names.set(user, name)
    }
    return name
  }

  // Levels ------------------------------------------------------------------------------------------

  #configure(): void {
    this.#isStale = false
    const { schemas, levels } = configured(this.#reader)
    const shares = sharesOf(levels)
    const open = levels.map((level, index) => this.#opened(level, shares[index] as Share))
    this.#levels = new Map(open.map(level => [level.name, level]))
    this.#classes.clear()
    this.#schemas = schemas.map(schema => {
      const index = levels.findIndex(level => isOf(schema, level))
      const headers = {
        'x-kubernetes-pf-flowschema-uid': schema.metadata.uid ?? '',
        'x-kubernetes-pf-prioritylevel-uid': levels[index]?.metadata.uid ?? ''
      }
      const level = open[index] as OpenLevel
      const known = this.#schemas.find(one => one.schema.metadata.name === schema.metadata.name && one.of.level === level)
      const counts = known?.of.counts ?? new Counts(schema.metadata.name ?? '', level.name)
      return { schema, of: { schema, level, headers, counts } }
    })
    this.#lend()
    this.#borrowedMs = Number.NEGATIVE_INFINITY // No waiting request caused this redistribution, so it must not delay the next one.
  }

  #opened({ metadata: { name = '' }, spec: { limited } }: PriorityLevelConfiguration, share: Share): OpenLevel {
    const given = limited?.limitResponse?.queuing
    const queuing = given && { queues: given.queues ?? 1, handSize: given.handSize ?? 1, queueLengthLimit: given.queueLengthLimit ?? 1 }
    // As upstream, a request takes at most 15% of its level's seats, and at most the level's seats divided by the hand size.
    const most = queuing === undefined ? widthMax : Math.min(Math.ceil(share.nominal * 0.15), Math.floor(share.nominal / queuing.handSize))
    const width = Math.min(widthMax, Math.max(1, most))
    const known = this.#levels.get(name)
    if (known !== undefined) return Object.assign(known, { share, queuing, widthMax: width })
    const seats = new Level(this.#ctx, share.isExempt ? Number.POSITIVE_INFINITY : share.nominal, queuing)
    return { name, seats, retryAfter: new RetryAfter(), share, limit: share.nominal, queuing, widthMax: width, smoothed: 0 }
  }

  #borrow(): void {
    if (this.#ctx.nowMs - this.#borrowedMs >= borrowEveryMs) this.#lend()
  }

  /** Recomputes the seat limits, so that busy levels temporarily borrow the seats that other levels do not need. */
  #lend(): void {
    this.#borrowedMs = this.#ctx.nowMs
    const levels = [...this.#levels.values()]
    const demands = levels.map(level => {
      const peak = level.seats.takePeak()
      level.smoothed = Math.max(peak, peakKept * level.smoothed + (1 - peakKept) * peak)
      return { ...level.share, peak, smoothed: level.smoothed }
    })
    const limits = allotted(demands)
    for (const [index, level] of levels.entries()) {
      level.limit = limits[index] ?? seatsTotal
      this.#call(level.seats.configure(level.share.isExempt ? Number.POSITIVE_INFINITY : level.limit, level.queuing))
    }
  }
}
