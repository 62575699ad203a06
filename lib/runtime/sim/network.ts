// The simulated network decides whether each envelope arrives and how long it takes. All its randomness comes from one
// generator.

import { downNotice, type Envelope, failureDetectionMs, isSupervision, reorderDelayFactor } from '../actor/index.js'
import { integerBelow, type Random } from '../std/index.js'
import { inFlightMax, isUserMessage, MachineLink, type ThreadLink } from './link.js'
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

export const failureDetectionUs = failureDetectionMs * 1000

const slowDeliveryShare = 0.01 // The share of deliveries between machines that take ten times as long.

export interface NetworkHooks {
  isRunning(address: string): boolean
  /** Called for a message that the network has lost. */
  readonly lost: ((envelope: Envelope) => void) | undefined
  /** Called as well if a lossy link has dropped it. */
  dropped(envelope: Envelope): void
  readonly onSend?: WorldObserver['onSend']
}

export class SimNetwork {
  readonly #options: NetworkOptions
  readonly #random: Random
  readonly #timeline: Timeline
  readonly #trace: SimTrace
  readonly #machineLinks = new Map<string, MachineLink>()
  readonly #rootMachine: string
  readonly #hooks: NetworkHooks

  constructor(
    options: NetworkOptions,
    random: Random,
    timeline: Timeline,
    trace: SimTrace,
    rootMachine: string,
    hooks: NetworkHooks
  ) {
    this.#options = options
    this.#random = random
    this.#timeline = timeline
    this.#trace = trace
    this.#rootMachine = rootMachine
    this.#hooks = hooks
  }

  machineLinks(): IterableIterator<MachineLink> {
    return this.#machineLinks.values()
  }

  machineLink(from: string, to: string): MachineLink {
    const key = `${from}>${to}`
    let machineLink = this.#machineLinks.get(key)
    if (machineLink === undefined) {
      const { delayUsMin, delayUsMax } = this.#options
      const baseUs = delayUsMin + integerBelow(this.#random, delayUsMax - delayUsMin + 1)
      machineLink = new MachineLink(from, to, baseUs, from === this.#rootMachine || to === this.#rootMachine)
      this.#machineLinks.set(key, machineLink)
    }
    return machineLink
  }

  link(from: SimThread, to: SimThread): ThreadLink {
    let link = from.links.get(to)
    if (link === undefined) {
      const machineLink = from.machine === to.machine ? undefined : this.machineLink(from.machine.name, to.machine.name)
      link = { from, to, machineLink, lastArrivalUs: 0, inFlight: 0 }
      from.links.set(to, link)
    }
    return link
  }

  /** Sends an envelope over a link. Returns false if the link is full. */
  send(link: ThreadLink, envelope: Envelope, departUs: number): boolean {
    const { machineLink } = link
    if (link.inFlight >= inFlightMax && isUserMessage(envelope)) {
      this.#trace.increment('network: refused')
      return false
    }
    if (machineLink === undefined || machineLink.exempt) {
      this.#scheduleArrival(link, envelope, departUs + this.#delayUs(machineLink), true)
      return true
    }
    if (isSupervision(envelope)) {
      this.sendReliably(
        link,
        () => link.to.receive(new SimEvent(undefined, envelope, undefined)),
        departUs,
        this.#timeoutHandlerFor(link, envelope)
      )
      return true
    }
    const dropReason =
      machineLink.cut || machineLink.isStalled
        ? 'cut off'
        : machineLink.loss > 0 && this.#random() < machineLink.loss
          ? 'lost'
          : undefined
    if (dropReason === undefined) this.#transmit(link, machineLink, envelope, departUs)
    else {
      this.#trace.increment(`network: ${dropReason}`)
      this.#hooks.lost?.(envelope)
      if (dropReason === 'lost') this.#hooks.dropped(envelope)
    }
    return true
  }

  /**
   * Runs a callback at the other end of a link, in order with the link's messages. If the link is cut, the callback
   * waits until it is healed.
   */
  sendReliably(link: ThreadLink, onArrival: () => void, departUs: number, onTimeout?: () => boolean): void {
    const { machineLink } = link
    if (machineLink?.cut !== true) {
      this.#timeline.scheduleCall(this.#orderedArrivalUs(link, departUs + this.#delayUs(machineLink)), onArrival)
      return
    }
    const held = { link, onArrival, onTimeout, done: false }
    machineLink.held.push(held)
    if (onTimeout === undefined) return
    this.#timeline.scheduleCall(departUs + failureDetectionUs, () => {
      if (!held.done && onTimeout()) held.done = true
    })
  }

  heal(machineLink: MachineLink): void {
    machineLink.cut = false
    for (const held of machineLink.held.splice(0)) {
      if (held.done) continue
      held.done = true
      this.sendReliably(held.link, held.onArrival, this.#timeline.nowUs)
    }
  }

  #transmit(link: ThreadLink, machineLink: MachineLink, envelope: Envelope, departUs: number): void {
    let delayUs = this.#delayUs(machineLink)
    let inOrder = true
    if (machineLink.reorder > 0 && this.#random() < machineLink.reorder) {
      this.#trace.increment('network: reordered')
      delayUs = Math.ceil(delayUs * reorderDelayFactor * this.#random())
      inOrder = false
    }
    this.#scheduleArrival(link, envelope, departUs + delayUs, inOrder)
    if (machineLink.duplicate > 0 && this.#random() < machineLink.duplicate) {
      this.#trace.increment('network: duplicated')
      this.#scheduleArrival(link, envelope, departUs + delayUs + this.#delayUs(machineLink), inOrder)
    }
  }

  #scheduleArrival(link: ThreadLink, envelope: Envelope, atUs: number, inOrder: boolean): void {
    link.inFlight++
    const arrival = this.#timeline.schedule(
      new SimEvent(link, envelope, undefined),
      inOrder ? this.#orderedArrivalUs(link, atUs) : atUs
    )
    this.#hooks.onSend?.(envelope, this.#drop.bind(this, link, envelope, arrival))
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

  #delayUs(machineLink: MachineLink | undefined): number {
    const roll = this.#random()
    if (machineLink === undefined) return 1 + Math.floor(roll * this.#options.localUsMax)
    const factor = roll > 1 - slowDeliveryShare ? 10 : 0.5 + roll
    return (
      1 +
      Math.floor(
        machineLink.baseDelayUs * factor +
          machineLink.addedDelayUs +
          (machineLink.jitterUs > 0 ? machineLink.jitterUs * this.#random() : 0)
      )
    )
  }

  // Returns the action to take if a supervision message is still blocked by a cut after the failure detection timeout.
  // A `down` is then delivered anyway, and a `monitor` for a dead actor gets a `down` in reply.
  #timeoutHandlerFor(link: ThreadLink, envelope: Envelope): (() => boolean) | undefined {
    if (envelope.kind === 'down')
      return () => {
        link.to.receive(new SimEvent(undefined, envelope, undefined))
        return true
      }
    if (envelope.kind !== 'monitor') return undefined
    return () => {
      if (this.#hooks.isRunning(envelope.to)) return false
      link.from.receive(new SimEvent(undefined, downNotice(envelope.to, envelope.from, 'unreachable'), undefined))
      return true
    }
  }
}
