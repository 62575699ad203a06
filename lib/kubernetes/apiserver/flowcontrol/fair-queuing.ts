// Fair queuing: the seats of one priority level, and the requests that wait for them (apiserver, pkg/util/flowcontrol/fairqueuing).
//
// Guarantee: no request waits while there are seats for it and nobody waits longer; flows that wait get seats in equal measure, by the time for which
// they keep them. While nobody waits, a request costs a comparison and a sum: it is given no queue.

import { shuffleShard } from './shuffle-sharding.js'

/** A request at its level. */
export interface Entrant {
  /** Requests of one flow share a hand of queues. */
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
  /** Which queue is next: the work it was given so far, in milliseconds of a seat. */
  start: number
}

export interface Clock {
  readonly nowMs: number
}

/** What a request is taken to need until it is over. */
const estimateMs = 3
const handsMax = 4096

export class Level {
  readonly #clock: Clock
  /** Infinite: it is exempt. */
  #limit: number
  /** Undefined: what finds no seat is refused. */
  #queuing: Queuing | undefined
  readonly #queues = new Map<number, Queue>()
  readonly #hands = new Map<string, readonly number[]>()
  /** The start of the queue that was last served: who comes anew begins there, and has nothing saved. */
  #reached = 0
  #waiting = 0
  #seatsWaiting = 0
  #seatsInUse = 0
  /** The most seats that were in use and wanted since somebody asked. */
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

  /** Who is served now that waited. */
  configure(limit: number, queuing: Queuing | undefined): readonly Entrant[] {
    this.#limit = limit
    if (queuing?.queues !== this.#queuing?.queues || queuing?.handSize !== this.#queuing?.handSize) this.#hands.clear()
    this.#queuing = queuing
    return this.#serveWaiting()
  }

  /** False: refused. */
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

  /** It is over, or waits no longer. Who is served now that waited. */
  leave(entrant: Entrant): readonly Entrant[] {
    const { state, queue, seats } = entrant
    if (state === 'gone' || state === 'new') return nobody
    entrant.state = 'gone'
    if (state === 'waiting') this.#unqueue(entrant)
    else {
      this.#seatsInUse -= seats
      if (queue !== undefined) {
        queue.served--
        queue.start += seats * (this.#clock.nowMs - (entrant.servedMs ?? 0) - estimateMs) // It was charged by estimate.
      }
    }
    return this.#waiting === 0 ? this.#forget() : this.#serveWaiting()
  }

  /** As upstream: what is wider than the level goes alone. */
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
      if (!this.#hasRoom(first.seats)) break // Else what is wide would never be served.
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

  /** The queue whose first request would be done first, if each had a seat of its own. */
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

  /** Nobody waits: who had how much no longer matters. */
  #forget(): readonly Entrant[] {
    if (this.#queues.size > 0) this.#queues.clear()
    this.#reached = 0
    return nobody
  }
}

const nobody: readonly Entrant[] = []
