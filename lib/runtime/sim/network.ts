// The simulated network carries envelopes between threads, with a random delay. `FaultyLinks` decides what faults do to
// them. Each link has its own generator, so an extra message changes no delay on any other link.

import {
  type Carry,
  downNotice,
  type Envelope,
  FaultyLinks,
  isSupervision,
  type LinkCondition,
  type LinkTransport
} from '../actor/index.js'
import { integerBelow, seededRandom, seedFor } from '../std/index.js'
import { inFlightMax, isUserMessage, type ThreadLink } from './link.js'
import type { WorldObserver } from './observer.js'
import type { SimThread } from './thread.js'
import { SimEvent, type Timeline } from './timeline.js'
import type { SimTrace } from './trace-hash.js'

export interface NetworkOptions {
  /** The base delay between two machines is picked at random from this range, once for each direction. */
  readonly delayUsMin: number
  readonly delayUsMax: number
  /** The maximum delay within a machine. The minimum is 1 µs. */
  readonly localUsMax: number
}

export const networkDefaults: NetworkOptions = { delayUsMin: 100, delayUsMax: 1000, localUsMax: 40 }

const slowDeliveryShare = 0.01 // The share of deliveries between machines that take ten times as long.

export interface NetworkHooks {
  threadOf(address: string): SimThread | undefined
  onFaultsChanged(): void
  /** Called for a message that the network has lost. */
  readonly lost: ((envelope: Envelope) => void) | undefined
  /** Called whenever a lossy link has dropped a message. */
  dropped(envelope: Envelope): void
  readonly onSend?: WorldObserver['onSend']
}

export class SimNetwork {
  readonly #options: NetworkOptions
  readonly #seed: number
  readonly #timeline: Timeline
  readonly #trace: SimTrace
  readonly #faults: FaultyLinks
  #conditions: Readonly<Record<string, LinkCondition>> = {}
  readonly #rootMachine: string
  readonly #hooks: NetworkHooks

  constructor(
    options: NetworkOptions,
    seed: number,
    timeline: Timeline,
    trace: SimTrace,
    rootMachine: string,
    hooks: NetworkHooks
  ) {
    this.#options = options
    this.#seed = seed
    this.#timeline = timeline
    this.#trace = trace
    this.#rootMachine = rootMachine
    this.#hooks = hooks
    this.#faults = new FaultyLinks(
      {
        after: (delayMs, callback) => {
          const event = timeline.scheduleCall(timeline.nowUs + delayMs * 1000, callback)
          return () => timeline.remove(event)
        },
        reply: envelope => hooks.threadOf(envelope.to)?.receive(new SimEvent(undefined, envelope, undefined)),
        onLost: envelope => {
          trace.increment('network: lost')
          hooks.lost?.(envelope)
        },
        onDropped: hooks.dropped,
        ifDead: (address, callback) => void (hooks.threadOf(address) ?? callback())
      },
      seed
    )
  }

  /** The links between machines that have a fault, by `from>to`. */
  get conditions(): Readonly<Record<string, LinkCondition>> {
    return this.#conditions
  }

  /** Applies the conditions in `links`, and heals all other links. */
  setConditions(links: Readonly<Record<string, LinkCondition>>, transport: LinkTransport = 'connections'): void {
    this.#conditions = links
    this.#faults.set(new Map(Object.entries(links)), transport)
    this.#hooks.onFaultsChanged()
  }

  /** `linkKey` names two machines, as `from>to`. */
  baseDelayUsOf(linkKey: string): number {
    const { delayUsMin, delayUsMax } = this.#options
    return delayUsMin + integerBelow(seededRandom(seedFor(this.#seed, linkKey)), delayUsMax - delayUsMin + 1)
  }

  link(from: SimThread, to: SimThread): ThreadLink {
    let link = from.links.get(to)
    if (link === undefined) {
      const machines = [from.machine.name, to.machine.name]
      const isLocal = from.machine === to.machine
      link = {
        from,
        to,
        baseDelayUs: isLocal ? undefined : this.baseDelayUsOf(machines.join('>')),
        isExempt: isLocal || machines.includes(this.#rootMachine),
        random: seededRandom(seedFor(this.#seed, `${from.name} to ${to.name}`)),
        lastArrivalUs: 0,
        inFlight: 0
      }
      from.links.set(to, link)
    }
    return link
  }

  /** Sends an envelope over a link. Returns false if the link is full. */
  send(link: ThreadLink, envelope: Envelope, departUs: number): boolean {
    if (link.inFlight >= inFlightMax && isUserMessage(envelope)) {
      this.#trace.increment('network: refused')
      return false
    }
    const faults = link.isExempt || !this.#faults.isActive ? undefined : this.#faults
    if (faults?.affects(envelope) === true)
      faults.send(envelope, (delayMs, isInOrder) => {
        this.#scheduleArrival(link, envelope, this.#arrivalUs(link, departUs, delayMs), isInOrder)
        faults.handleArrival(envelope)
        return true
      })
    else {
      this.#scheduleArrival(link, envelope, departUs + this.#delayUs(link), true)
      faults?.handleArrival(envelope)
    }
    return true
  }

  /**
   * Runs a callback at the other end of a link, in order with the link's messages. It travels as a supervision message
   * of this kind does.
   */
  sendReliably(link: ThreadLink, kind: 'down' | 'stop', onArrival: () => void, departUs: number): void {
    const carry: Carry = delayMs => {
      this.#timeline.scheduleCall(this.#orderedArrivalUs(link, this.#arrivalUs(link, departUs, delayMs)), onArrival)
      return true
    }
    if (link.isExempt || !this.#faults.isActive) carry(0, true)
    else this.#faults.send({ ...downNotice(link.from.name, link.to.name, ''), kind }, carry)
  }

  isBlocked(from: string, to: string): boolean {
    return this.#faults.isActive && this.#faults.isBlocked(from, to)
  }

  handleActorsLost(addresses: readonly string[]): void {
    this.#faults.handleActorsLost(addresses)
  }

  #arrivalUs(link: ThreadLink, departUs: number, addedDelayMs: number): number {
    return Math.max(departUs, this.#timeline.nowUs) + this.#delayUs(link) + Math.floor(addedDelayMs * 1000)
  }

  #scheduleArrival(link: ThreadLink, envelope: Envelope, atUs: number, inOrder: boolean): void {
    link.inFlight++
    const arrival = this.#timeline.schedule(
      new SimEvent(link, envelope, undefined),
      inOrder ? this.#orderedArrivalUs(link, atUs) : atUs
    )
    if (!isSupervision(envelope)) this.#hooks.onSend?.(envelope, this.#drop.bind(this, link, envelope, arrival))
  }

  /**
   * Drops a message in flight, and reports the loss at the time it would have arrived. Returns false if it has already
   * arrived.
   */
  #drop(link: ThreadLink, envelope: Envelope, arrival: SimEvent): boolean {
    if (arrival.heapIndex < 0) return false
    this.#timeline.remove(arrival)
    link.inFlight--
    this.#trace.increment('network: lost')
    this.#timeline.scheduleCall(arrival.atUs, () => this.#hooks.lost?.(envelope))
    return true
  }

  #orderedArrivalUs(link: ThreadLink, atUs: number): number {
    if (atUs > link.lastArrivalUs) link.lastArrivalUs = atUs
    return link.lastArrivalUs
  }

  #delayUs({ random, baseDelayUs }: ThreadLink): number {
    const roll = random()
    if (baseDelayUs === undefined) return 1 + Math.floor(roll * this.#options.localUsMax)
    return 1 + Math.floor(baseDelayUs * (roll > 1 - slowDeliveryShare ? 10 : 0.5 + roll))
  }
}
