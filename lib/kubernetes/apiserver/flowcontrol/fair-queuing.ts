// Fair queuing for one priority level. It tracks the level's seats and the requests that wait for them (apiserver,
// pkg/util/flowcontrol/fairqueuing).
//
// A request never waits if enough seats are free and no other request is ahead of it. Waiting flows get equal shares of
// seat time. While no request is waiting, a new request bypasses the queues and costs only a comparison and an
// addition.

import { shuffleShard } from './shuffle-sharding.js'

/** The state of one request within its priority level. */
export interface Entrant {
  /** Requests of the same flow share one shuffle-sharded set of queues, called a hand. */
  readonly flow: string
  readonly seats: number
  state: 'new' | 'waiting' | 'served' | 'gone'
  queue?: Queue
  servedMs?: number
}

export interface Queuing {
  readonly queues: number
  readonly handSize: number
  readonly queueLengthLimit: number
}

interface Queue {
  readonly waiting: Set<Entrant>
  seatsWaiting: number
  served: number
  /** The work that this queue has dispatched so far, in seat-milliseconds. It determines which queue is served next. */
  start: number
}

export interface Clock {
  readonly nowMs: number
}

/** The duration that is assumed for a request until it finishes. */
const estimateMs = 3
const handsMax = 4096

export class Level {
  readonly #clock: Clock
  /** The seat limit, which is infinite for an exempt level. */
  #limit: number
  /** If this is undefined, a request that finds no free seat is rejected. */
  #queuing: Queuing | undefined
  readonly #queues = new Map<number, Queue>()
  readonly #hands = new Map<string, readonly number[]>()
  /**
   * The virtual start time of the queue that was served last. A newly active queue starts from here, so it earns no
   * credit while idle.
   */
  #reached = 0
  #waiting = 0
  #seatsWaiting = 0
  #seatsInUse = 0
  /** The highest number of seats in use or waited for since the last call to `takePeak`. */
  #peak = 0

  constructor(clock: Clock, limit: number, queuing?: Queuing) {
    this.#clock = clock
    this.#limit = limit
    this.#queuing = queuing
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

  takePeak(): number {
    const peak = this.#peak
    this.#peak = this.#seatsInUse + this.#seatsWaiting
    return peak
  }

  /** Applies a new configuration, and returns the waiting requests that were dispatched as a result. */
  configure(limit: number, queuing: Queuing | undefined): readonly Entrant[] {
    this.#limit = limit
    if (queuing?.queues !== this.#queuing?.queues || queuing?.handSize !== this.#queuing?.handSize) this.#hands.clear()
    this.#queuing = queuing
    return this.#serveWaiting()
  }

  /** Dispatches or queues a request. Returns false if the request is rejected. */
  arrive(entrant: Entrant): boolean {
    if (this.#waiting === 0 && this.#hasRoom(entrant.seats)) {
      this.#serve(entrant)
      return true
    }
    if (this.#queuing === undefined) return false
    const queue = this.#queueFor(entrant.flow, this.#queuing)
    if (this.#seatsInUse >= this.#limit && queue.waiting.size >= this.#queuing.queueLengthLimit) return false
    if (queue.waiting.size === 0) queue.start = Math.max(queue.start, this.#reached)
    queue.waiting.add(entrant)
    queue.seatsWaiting += entrant.seats
    this.#waiting++
    this.#seatsWaiting += entrant.seats
    this.#peak = Math.max(this.#peak, this.#seatsInUse + this.#seatsWaiting)
    entrant.state = 'waiting'
    entrant.queue = queue
    this.#serveWaiting()
    return true
  }

  /** Removes a request that has finished or stopped waiting. Returns the waiting requests that were dispatched as a result. */
  leave(entrant: Entrant): readonly Entrant[] {
    const { state, queue, seats } = entrant
    if (state === 'gone' || state === 'new') return nobody
    entrant.state = 'gone'
    if (state === 'waiting') this.#unqueue(entrant)
    else {
      this.#seatsInUse -= seats
      if (queue !== undefined) {
        queue.served--
        // Replace the estimated duration with the actual one.
        queue.start += seats * (this.#clock.nowMs - (entrant.servedMs ?? 0) - estimateMs)
      }
    }
    return this.#waiting === 0 ? this.#forget() : this.#serveWaiting()
  }

  /** As upstream, a request that needs more seats than the level has may run when no other request is running. */
  #hasRoom(seats: number): boolean {
    return this.#seatsInUse + seats <= this.#limit || this.#seatsInUse === 0
  }

  #serve(entrant: Entrant): void {
    entrant.state = 'served'
    this.#seatsInUse += entrant.seats
    if (this.#seatsInUse > this.#peak) this.#peak = this.#seatsInUse
  }

  #unqueue(entrant: Entrant): void {
    const queue = entrant.queue as Queue
    queue.waiting.delete(entrant)
    queue.seatsWaiting -= entrant.seats
    this.#waiting--
    this.#seatsWaiting -= entrant.seats
  }

  #serveWaiting(): readonly Entrant[] {
    const served: Entrant[] = []
    while (this.#waiting > 0 && (this.#seatsInUse < this.#limit || this.#seatsInUse === 0)) {
      const [index, queue, first] = this.#next()
      if (!this.#hasRoom(first.seats)) break // Do not skip to a smaller request, or requests that need many seats would starve.
      this.#unqueue(first)
      this.#serve(first)
      first.servedMs = this.#clock.nowMs
      this.#reached = queue.start
      queue.start += first.seats * estimateMs
      queue.served++
      // Move the queue to the end, so that the most recently served queue loses a tie.
      this.#queues.delete(index)
      this.#queues.set(index, queue)
      served.push(first)
    }
    return served
  }

  /** Returns the queue whose first request has the earliest virtual finish time. */
  #next(): readonly [number, Queue, Entrant] {
    let best: readonly [number, Queue, Entrant] | undefined
    let bestEnd = Number.POSITIVE_INFINITY
    for (const [index, queue] of this.#queues) {
      const [first] = queue.waiting
      if (first === undefined) continue
      const end = queue.start + first.seats * estimateMs
      if (end >= bestEnd) continue
      best = [index, queue, first]
      bestEnd = end
    }
    return best as readonly [number, Queue, Entrant]
  }

  /** Picks the least loaded queue in the flow's shuffle-sharded hand. */
  #queueFor(flow: string, { queues, handSize }: Queuing): Queue {
    let hand = this.#hands.get(flow)
    if (hand === undefined) {
      if (this.#hands.size >= handsMax) this.#hands.clear()
      hand = shuffleShard(flow, queues, handSize)
      this.#hands.set(flow, hand)
    }
    let best = hand[0] as number
    for (const index of hand) if ((this.#queues.get(index)?.seatsWaiting ?? 0) < (this.#queues.get(best)?.seatsWaiting ?? 0)) best = index
    const queue = this.#queues.get(best) ?? { waiting: new Set(), seatsWaiting: 0, served: 0, start: this.#reached }
    this.#queues.set(best, queue)
    return queue
  }

  /** Discards the queues. When no request is waiting, their past usage no longer matters. */
  #forget(): readonly Entrant[] {
    if (this.#queues.size > 0) this.#queues.clear()
    this.#reached = 0
    return nobody
  }
}

const nobody: readonly Entrant[] = []
