// Fair queuing for one priority level. It tracks the level's seats and the requests that wait for them (apiserver,
// pkg/util/flowcontrol/fairqueuing).
//
// A request never waits if enough seats are free and no other request is ahead of it. Waiting flows get equal shares of
// seat time. While no request is waiting, a new request bypasses the queues.
//
// As upstream, a queue is charged for a request's duration only when that request ends, and for only one of a write's
// seats. Busy queues then fall behind the virtual clock, and the order approaches first come, first served.

import { DemandMeter, type DemandStats } from './demand-meter.js'
import { shuffleShard } from './shuffle-sharding.js'

/** The state of one request within its priority level. */
export interface SeatRequest {
  /** Requests of the same flow share one shuffle-sharded set of queues, called a hand. */
  readonly flow: string
  readonly seats: number
  /** If this is positive, the request needs one seat, and then all its seats for this long after it has ended. */
  readonly additionalMs?: number
  state: 'new' | 'waiting' | 'served' | 'gone'
  queue?: Queue
  arrivalVirtualTime?: number
  dispatchedMs?: number
}

export interface QueuingConfig {
  readonly queues: number
  readonly handSize: number
  readonly queueLengthLimit: number
}

interface Queue {
  readonly waiting: Set<SeatRequest>
  waitingWork: number
  seatsInUse: number
  /** The work that this queue has dispatched so far, in seat-milliseconds. It determines which queue is served next. */
  virtualStart: number
}

export interface Clock {
  readonly nowMs: number
}

/** The duration that is assumed for a request until it finishes. */
const estimatedDurationMs = 3
const cachedHandsMax = 4096

const initialSeatsOf = ({ seats, additionalMs = 0 }: SeatRequest): number => (additionalMs > 0 ? 1 : seats)
/** Work is measured in seat-milliseconds. */
const estimatedWorkOf = (request: SeatRequest): number =>
  initialSeatsOf(request) * estimatedDurationMs + request.seats * (request.additionalMs ?? 0)
const isActive = ({ waiting, seatsInUse }: Queue): boolean => waiting.size > 0 || seatsInUse > 0

/** A queue earns no credit from before the arrival of its first request. */
function boundVirtualStart(queue: Queue): void {
  const [first] = queue.waiting
  queue.virtualStart = Math.max(queue.virtualStart, first?.arrivalVirtualTime ?? queue.virtualStart)
}

export class QueueSet {
  readonly #clock: Clock
  /** The seat limit, which is infinite for an exempt level. */
  #limit: number
  /** If this is undefined, a request that finds no free seat is rejected. */
  #queuing: QueuingConfig | undefined
  readonly #queues = new Map<number, Queue>()
  readonly #hands = new Map<string, readonly number[]>()
  /** The work that each active queue would have had by now, if they all had equal shares of the seats. */
  #virtualTime = 0
  #virtualTimeAtMs = 0
  #waiting = 0
  #seatsWaiting = 0
  #seatsInUse = 0
  readonly #demand: DemandMeter

  constructor(clock: Clock, limit: number, queuing?: QueuingConfig) {
    this.#clock = clock
    this.#limit = limit
    this.#queuing = queuing
    this.#demand = new DemandMeter(clock)
  }

  get isIdle(): boolean {
    return this.#seatsInUse === 0 && this.#waiting === 0
  }

  get waiting(): number {
    return this.#waiting
  }

  get seatsInUse(): number {
    return this.#seatsInUse
  }

  /** Describes the seats that were in use or waited for since the last call. */
  takeDemand(): DemandStats {
    return this.#demand.take()
  }

  /** Applies a new configuration, and returns the waiting requests that were dispatched as a result. */
  configure(limit: number, queuing: QueuingConfig | undefined): readonly SeatRequest[] {
    this.#advanceVirtualTime()
    this.#limit = limit
    if (queuing?.queues !== this.#queuing?.queues || queuing?.handSize !== this.#queuing?.handSize) this.#hands.clear()
    this.#queuing = queuing
    return this.#dispatchWaiting()
  }

  /** Dispatches or queues a request. Returns false if the request is rejected. */
  admit(request: SeatRequest): boolean {
    if (this.#waiting === 0 && this.#hasCapacity(request.seats)) {
      this.#demand.add(request.seats)
      this.#dispatch(request)
      return true
    }
    if (this.#queuing === undefined) return false
    this.#advanceVirtualTime()
    const queue = this.#queueFor(request.flow, this.#queuing)
    if (this.#seatsInUse >= this.#limit && queue.waiting.size >= this.#queuing.queueLengthLimit) return false
    if (!isActive(queue)) queue.virtualStart = this.#virtualTime
    request.arrivalVirtualTime = this.#virtualTime
    queue.waiting.add(request)
    queue.waitingWork += estimatedWorkOf(request)
    boundVirtualStart(queue)
    this.#waiting++
    this.#seatsWaiting += request.seats
    this.#demand.add(request.seats)
    request.state = 'waiting'
    request.queue = queue
    this.#dispatchWaiting()
    return true
  }

  /**
   * Removes a request that has finished or stopped waiting. Returns the waiting requests that were dispatched as a
   * result.
   */
  release(request: SeatRequest): readonly SeatRequest[] {
    const { state, queue, seats } = request
    if (state === 'gone' || state === 'new') return noRequests
    if (this.#waiting > 0) this.#advanceVirtualTime()
    request.state = 'gone'
    this.#demand.add(-seats)
    if (state === 'waiting') this.#dequeue(request)
    else {
      this.#seatsInUse -= seats
      if (queue !== undefined) {
        queue.seatsInUse -= seats
        // Replace the estimated duration with the actual one.
        const durationMs = this.#clock.nowMs - (request.dispatchedMs ?? 0) - (request.additionalMs ?? 0)
        queue.virtualStart += initialSeatsOf(request) * (durationMs - estimatedDurationMs)
      }
    }
    if (queue !== undefined) boundVirtualStart(queue)
    return this.#waiting === 0 ? this.#resetQueues() : this.#dispatchWaiting()
  }

  /** Call this before the queues or the limit change. The seats of requests that bypassed the queues do not count. */
  #advanceVirtualTime(): void {
    const { nowMs } = this.#clock
    const elapsedMs = nowMs - this.#virtualTimeAtMs
    this.#virtualTimeAtMs = nowMs
    let activeCount = 0
    let bypassingSeats = this.#seatsInUse
    for (const queue of this.#queues.values()) {
      if (isActive(queue)) activeCount++
      bypassingSeats -= queue.seatsInUse
    }
    const seats = Math.min(this.#seatsInUse + this.#seatsWaiting, this.#limit) - bypassingSeats
    if (activeCount > 0 && seats > 0) this.#virtualTime += (elapsedMs * seats) / activeCount
  }

  /** As upstream, a request that needs more seats than the level has may run when no other request is running. */
  #hasCapacity(seats: number): boolean {
    return this.#seatsInUse + seats <= this.#limit || this.#seatsInUse === 0
  }

  #dispatch(request: SeatRequest): void {
    request.state = 'served'
    this.#seatsInUse += request.seats
  }

  #dequeue(request: SeatRequest): void {
    const queue = request.queue as Queue
    queue.waiting.delete(request)
    queue.waitingWork = queue.waiting.size === 0 ? 0 : queue.waitingWork - estimatedWorkOf(request)
    this.#waiting--
    this.#seatsWaiting -= request.seats
  }

  #dispatchWaiting(): readonly SeatRequest[] {
    const served: SeatRequest[] = []
    while (this.#waiting > 0 && (this.#seatsInUse < this.#limit || this.#seatsInUse === 0)) {
      const [index, queue, first] = this.#nextQueue()
      // Do not skip to a smaller request, or requests that need many seats would starve.
      if (!this.#hasCapacity(first.seats)) break
      this.#dequeue(first)
      this.#dispatch(first)
      first.dispatchedMs = this.#clock.nowMs
      queue.virtualStart += estimatedWorkOf(first)
      queue.seatsInUse += first.seats
      boundVirtualStart(queue)
      // Move the queue to the end, so that the most recently served queue loses a tie.
      this.#queues.delete(index)
      this.#queues.set(index, queue)
      served.push(first)
    }
    return served
  }

  /** Returns the queue whose first request has the earliest virtual finish time. */
  #nextQueue(): readonly [number, Queue, SeatRequest] {
    let best: readonly [number, Queue, SeatRequest] | undefined
    let bestEnd = Number.POSITIVE_INFINITY
    for (const [index, queue] of this.#queues) {
      const [first] = queue.waiting
      if (first === undefined) continue
      const end = queue.virtualStart + estimatedWorkOf(first)
      if (end >= bestEnd) continue
      best = [index, queue, first]
      bestEnd = end
    }
    return best as readonly [number, Queue, SeatRequest]
  }

  /** Picks the least loaded queue in the flow's shuffle-sharded hand. */
  #queueFor(flow: string, { queues, handSize }: QueuingConfig): Queue {
    let hand = this.#hands.get(flow)
    if (hand === undefined) {
      if (this.#hands.size >= cachedHandsMax) this.#hands.clear()
      hand = shuffleShard(flow, queues, handSize)
      this.#hands.set(flow, hand)
    }
    let best = hand[0] as number
    for (const index of hand)
      if ((this.#queues.get(index)?.waitingWork ?? 0) < (this.#queues.get(best)?.waitingWork ?? 0)) best = index
    return this.#queues.getOrInsertComputed(best, () => ({
      waiting: new Set(),
      waitingWork: 0,
      seatsInUse: 0,
      virtualStart: this.#virtualTime
    }))
  }

  /** Discards the queues. When no request is waiting, their past usage no longer matters. */
  #resetQueues(): readonly SeatRequest[] {
    if (this.#queues.size > 0) this.#queues.clear()
    this.#virtualTime = 0
    return noRequests
  }
}

const noRequests: readonly SeatRequest[] = []
