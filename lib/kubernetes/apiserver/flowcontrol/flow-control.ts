// FlowControl: how requests come in: as many at once as their priority level has seats, and of those who wait one flow after the other.
//
// What it decides is in `fair-queuing.ts` and `shares.ts`. Here it is found out which level a request is of, and whoever has to wait is held up. A request
// for which there are seats passes in the same turn, unless the thread is behind (`time-slices.ts`).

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
/** With the wait for the thread. What begins later would not be answered in time, and its client could not know what became of it. */
const waitsShare = 2 / 3
/** Seats are borrowed when somebody has to wait, and no more often than this. */
const borrowEveryMs = 10_000
const widthMax = 100
/** How much of the peak of a moment ago still counts after each. */
const peakKept = 0.977
const classesMax = 4096

/** What a request is of. */
interface Class {
  readonly schema: FlowSchema
  readonly level: OpenLevel
  /** Says in each answer which they were. */
  readonly headers: Readonly<Record<string, string>>
  readonly counts: Counts
}

interface OpenLevel {
  readonly name: string
  readonly seats: Level
  readonly retryAfter: RetryAfter
  share: Share
  /** Seats that it has now; those of an exempt level are only counted. */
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

/** Those who never wait for the thread: the exempt, and whoever takes part in an election. Nodes are too many, and have time. */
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
  readonly #names = new WeakMap<User, string>() // With their groups.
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

  /** Whether a request that has arrived may begin at once. If not, it has to `wait`. */
  mayBegin(seat: Seat, attributes: Attributes): boolean {
    return seat.state !== 'waiting' && (this.slices.hasRoom() || isUrgent(seat, attributes))
  }

  /** Waits for seats, and then for the thread, for a part of the time that the request has. Throws `TooManyRequests` if that is not enough. */
  *wait(seat: Seat, user: User, attributes: Attributes, timeoutMs: number): Flow<void> {
    const untilMs = this.#ctx.nowMs + timeoutMs * waitsShare
    if (seat.state === 'waiting') yield* this.#waitInQueue(seat, timeoutMs)
    if (this.mayBegin(seat, attributes)) return
    // By user, whatever its schema distinguishes: each controller has its turn. By level too: a kubelet's Lease does not wait behind its pods.
    const flow = `${seat.class.level.name} ${user.name}`
    if (yield* this.slices.wait(seat.id, flow, Math.max(1, untilMs - this.#ctx.nowMs))) return
    throw this.#refusal(seat.class, 'time-out', 1) // It has waited for long already: a longer pause would leave the thread idle.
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
      if (!isIn) this.leave(seat) // Refused, or its client is gone.
    }
  }

  /** The seat is either taken, or the request has to `wait` for it. Throws `TooManyRequests` if there is no place to wait. */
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

  /** Answered when there are seats for it. */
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

  /** How full a level is. */
  stateOf(name: string): Pick<Level, 'seatsInUse' | 'waiting' | 'isIdle'> | undefined {
    return this.#levels.get(name)?.seats
  }

  /** As often as one likes. */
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
      // The last one takes everybody.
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
    this.#borrowedMs = Number.NEGATIVE_INFINITY // That was for nobody's sake.
  }

  #opened({ metadata: { name = '' }, spec: { limited } }: PriorityLevelConfiguration, share: Share): OpenLevel {
    const given = limited?.limitResponse?.queuing
    const queuing = given && { queues: given.queues ?? 1, handSize: given.handSize ?? 1, queueLengthLimit: given.queueLengthLimit ?? 1 }
    // As upstream: no request takes more than a seventh of its level, nor more than one of its flow's queues would have.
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

  /** Seats that one level does not need are another's for a while. */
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
