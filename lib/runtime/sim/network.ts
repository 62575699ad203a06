// The simulated network decides whether each envelope arrives and how long it takes. All its randomness comes from one generator.

import { detectionMs, downNotice, type Envelope, isSupervision, reorderedTimes } from '../actor/index.js'
import { integerBelow, type Random } from '../std/index.js'
import { isUserMessage, Lane, type Link, linkMax } from './link.js'
import type { Onlooker } from './onlooker.js'
import type { SimThread } from './thread.js'
import { Event, type Timeline } from './timeline.js'
import type { Trace } from './trace.js'

export interface NetworkOptions {
  /** The base delay between two machines is picked at random from this range, once for each direction. */
  readonly delayUsMin: number
  readonly delayUsMax: number
  /** The maximum delay within a machine. The minimum is 1 µs. */
  readonly localUsMax: number
}

export const networkDefaults: NetworkOptions = { delayUsMin: 100, delayUsMax: 1000, localUsMax: 40 }

export const detectionUs = detectionMs * 1000

const tailShare = 0.01 // The share of deliveries between machines that take ten times as long.

export interface Surroundings {
  lives(address: string): boolean
  /** Called for a message that will never be handled. */
  readonly lost: ((envelope: Envelope) => void) | undefined
  readonly leaves?: Onlooker['leaves']
}

export class Network {
  readonly #options: NetworkOptions
  readonly #random: Random
  readonly #timeline: Timeline
  readonly #trace: Trace
  readonly #lanes = new Map<string, Lane>()
  readonly #rootMachine: string
  readonly #around: Surroundings

  constructor(options: NetworkOptions, random: Random, timeline: Timeline, trace: Trace, rootMachine: string, around: Surroundings) {
    this.#options = options
    this.#random = random
    this.#timeline = timeline
    this.#trace = trace
    this.#rootMachine = rootMachine
    this.#around = around
  }

  lanes(): IterableIterator<Lane> {
    return this.#lanes.values()
  }

  lane(from: string, to: string): Lane {
    const key = `${from}>${to}`
    let lane = this.#lanes.get(key)
    if (lane === undefined) {
      const { delayUsMin, delayUsMax } = this.#options
      const baseUs = delayUsMin + integerBelow(this.#random, delayUsMax - delayUsMin + 1)
      lane = new Lane(from, to, baseUs, from === this.#rootMachine || to === this.#rootMachine)
      this.#lanes.set(key, lane)
    }
    return lane
  }

  link(from: SimThread, to: SimThread): Link {
    let link = from.links.get(to)
    if (link === undefined) {
      const lane = from.machine === to.machine ? undefined : this.lane(from.machine.name, to.machine.name)
      link = { from, to, lane, lastUs: 0, inFlight: 0 }
      from.links.set(to, link)
    }
    return link
  }

  /** Sends an envelope over a link. Returns false if the link is full. */
  send(link: Link, envelope: Envelope, departUs: number): boolean {
    const { lane } = link
    if (link.inFlight >= linkMax && isUserMessage(envelope)) {
      this.#trace.add('network: refused')
      return false
    }
    if (lane === undefined || lane.exempt) {
      this.#arrive(link, envelope, departUs + this.#delayUs(lane), true)
      return true
    }
    if (isSupervision(envelope)) {
      this.convey(link, () => link.to.arrived(new Event(undefined, envelope, undefined)), departUs, this.#expiry(link, envelope))
      return true
    }
    const fate = lane.cut ? 'cut off' : lane.loss > 0 && this.#random() < lane.loss ? 'lost' : undefined
    if (fate === undefined) this.#transmit(link, lane, envelope, departUs)
    else {
      this.#trace.add(`network: ${fate}`)
      this.#around.lost?.(envelope)
    }
    return true
  }

  /**
   * Runs a callback at the other end of a link, in order with the link's messages. If the link is cut, the callback
   * waits until it is healed.
   */
  convey(link: Link, call: () => void, departUs: number, expired?: () => boolean): void {
    const { lane } = link
    if (lane?.cut !== true) {
      this.#timeline.call(this.#inOrder(link, departUs + this.#delayUs(lane)), call)
      return
    }
    const held = { link, call, expired, done: false }
    lane.held.push(held)
    if (expired === undefined) return
    this.#timeline.call(departUs + detectionUs, () => {
      if (!held.done && expired()) held.done = true
    })
  }

  heal(lane: Lane): void {
    lane.cut = false
    for (const held of lane.held.splice(0)) {
      if (held.done) continue
      held.done = true
      this.convey(held.link, held.call, this.#timeline.nowUs)
    }
  }

  #transmit(link: Link, lane: Lane, envelope: Envelope, departUs: number): void {
    let delayUs = this.#delayUs(lane)
    let inOrder = true
    if (lane.reorder > 0 && this.#random() < lane.reorder) {
      this.#trace.add('network: reordered')
      delayUs = Math.ceil(delayUs * reorderedTimes * this.#random())
      inOrder = false
    }
    this.#arrive(link, envelope, departUs + delayUs, inOrder)
    if (lane.duplicate > 0 && this.#random() < lane.duplicate) {
      this.#trace.add('network: duplicated')
      this.#arrive(link, envelope, departUs + delayUs + this.#delayUs(lane), inOrder)
    }
  }

  #arrive(link: Link, envelope: Envelope, atUs: number, inOrder: boolean): void {
    link.inFlight++
    const arrival = this.#timeline.plan(new Event(link, envelope, undefined), inOrder ? this.#inOrder(link, atUs) : atUs)
    this.#around.leaves?.(envelope, this.#drop.bind(this, link, envelope, arrival))
  }

  /** Drops a message in flight, and reports the loss at the time it would have arrived. Returns false if it has already arrived. */
  #drop(link: Link, envelope: Envelope, arrival: Event): boolean {
    if (arrival.heapIndex < 0) return false
    this.#timeline.remove(arrival)
    link.inFlight--
    this.#trace.add('network: lost')
    this.#timeline.call(arrival.atUs, () => this.#around.lost?.(envelope))
    return true
  }

  #inOrder(link: Link, atUs: number): number {
    if (atUs > link.lastUs) link.lastUs = atUs
    return link.lastUs
  }

  #delayUs(lane: Lane | undefined): number {
    const chance = this.#random()
    if (lane === undefined) return 1 + Math.floor(chance * this.#options.localUsMax)
    const times = chance > 1 - tailShare ? 10 : 0.5 + chance
    return 1 + Math.floor(lane.baseUs * times * lane.slow + (lane.jitterUs > 0 ? lane.jitterUs * this.#random() : 0))
  }

  // Returns the action to take if a supervision message is still blocked by a cut after the failure detection timeout.
  // A `down` is then delivered anyway, and a `monitor` for a dead actor gets a `down` in reply.
  #expiry(link: Link, envelope: Envelope): (() => boolean) | undefined {
    if (envelope.kind === 'down')
      return () => {
        link.to.arrived(new Event(undefined, envelope, undefined))
        return true
      }
    if (envelope.kind !== 'monitor') return undefined
    return () => {
      if (this.#around.lives(envelope.to)) return false
      link.from.arrived(new Event(undefined, downNotice(envelope.to, envelope.from, 'unreachable'), undefined))
      return true
    }
  }
}
