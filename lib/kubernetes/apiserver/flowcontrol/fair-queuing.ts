// Fair queuing for one priority level. It tracks the level's seats and the requests that wait for them (apiserver,
// pkg/util/flowcontrol/fairqueuing).
//
// A request never waits if enough seats are free and no other request is ahead of it. Waiting flows get equal shares of
// seat time. While no request is waiting, a new request bypasses the queues.

import { DemandMeter, type DemandStats } from './demand-meter.js'
import { shuffleShard } from './shuffle-sharding.js'

/** The state of one request within its priority level. */
export interface SeatRequest {
  /** Requests of the same flow share one shuffle-sharded set of queues, called a hand. */
  readonly flow: string
  readonly seats: number
  state: 'new' | 'waiting' | 'served' | 'gone'
  queue?: Queue
  dispatchedMs?: number
}

export interface QueuingConfig {
  readonly queues: number
  readonly handSize: number
  readonly queueLengthLimit: number
}

interface Queue {
  readonly waiting: Set<SeatRequest>
  seatsWaiting: number
  executing: number
  /** The work that this queue has dispatched so far, in seat-milliseconds. It determines which queue is served next. */
  virtualStart: number
}

export interface Clock {
  readonly nowMs: number
}

/** The duration that is assumed for a request until it finishes. */
const estimatedDurationMs = 3
const cachedHandsMax = 4096

export class QueueSet {
  readonly #clock: Clock
  /** The seat limit, which is infinite for an exempt level. */
  #limit: number
  /** If this is undefined, a request that finds no free seat is rejected. */
  #queuing: QueuingConfig | undefined
  readonly #queues = new Map<number, Queue>()
  readonly #hands = new Map<string, readonly number[]>()
  /**
   * The virtual start time of the queue that was served last. A newly active queue starts from here, so it earns no
   * credit while idle.
   */
  #virtualTime = 0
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
    const queue = this.#queueFor(request.flow, this.#queuing)
    if (this.#seatsInUse >= this.#limit && queue.waiting.size >= this.#queuing.queueLengthLimit) return false
    if (queue.waiting.size === 0) queue.virtualStart = Math.max(queue.virtualStart, this.#virtualTime)
    queue.waiting.add(request)
    queue.seatsWaiting += request.seats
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
    request.state = 'gone'
    this.#demand.add(-seats)
    if (state === 'waiting') this.#dequeue(request)
    else {
      this.#seatsInUse -= seats
      if (queue !== undefined) {
        queue.executing--
        // Replace the estimated duration with the actual one.
        queue.virtualStart += seats * (this.#clock.nowMs - (request.dispatchedMs ?? 0) - estimatedDurationMs)
      }
    }
    return this.#waiting === 0 ? this.#resetQueues() : this.#dispatchWaiting()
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
    queue.seatsWaiting -= request.seats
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
      this.#virtualTime = queue.virtualStart
      queue.virtualStart += first.seats * estimatedDurationMs
      queue.executing++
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
      const end = queue.virtualStart + first.seats * estimatedDurationMs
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
      if ((this.#queues.get(index)?.seatsWaiting ?? 0) < (this.#queues.get(best)?.seatsWaiting ?? 0)) best = index
    const queue = this.#queues.get(best) ?? {
      waiting: new Set(),
      seatsWaiting: 0,
      executing: 0,
      virtualStart: this.#virtualTime
    }
    this.#queues.set(best, queue)
    return queue
  }

  /** Discards the queues. When no request is waiting, their past usage no longer matters. */
  #resetQueues(): readonly SeatRequest[] {
    if (this.#queues.size > 0) this.#queues.clear()
    this.#virtualTime = 0
    return noRequests
  }
}

const noRequests: readonly SeatRequest[] = []
