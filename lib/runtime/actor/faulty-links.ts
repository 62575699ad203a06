// The link model of both hosts. It decides whether and when an envelope crosses a faulty link between two machines. The
// host only carries it, and sends it directly if `affects` is false.
//
// - Datagrams can be lost, duplicated and reordered.
// - Over a connection, each envelope arrives once and in order, or waits (`send-queue.ts`). Any two actors have their
//   own connection, so they never wait for others.
// - Supervision messages are only delayed. They wait for a cut to heal, except that an actor's death is reported after
//   `failureDetectionMs`.
//
// Each pair of actors has its own random generator, so its messages do not change the fate of any others.

import { type Random, seededRandom, seedFor } from '../std/index.js'
import { connectType } from './connection.js'
import { downNotice, type Envelope, failureFor, machineOf } from './envelope.js'
import {
  dropsAllTraffic,
  failureDetectionMs,
  isRejecting,
  isSupervision,
  type LinkCondition,
  type LinkTransport,
  randomDeliveries,
  randomLinkDelayMs,
  type Scheduler
} from './link-condition.js'
import { SendQueue } from './send-queue.js'

/**
 * Makes an envelope arrive after a delay. Unless `isInOrder` is false, it must not overtake those that were carried
 * before. Returns false if there is no room for it.
 */
export type Carry = (delayMs: number, isInOrder: boolean) => boolean

export interface LinkHost extends Scheduler {
  /** Delivers an envelope that the link itself sends to an actor on the near side. */
  reply(envelope: Envelope): void
  /** Called for an envelope that will never arrive. */
  onLost(envelope: Envelope): void
  /** Called whenever a lossy link has dropped an envelope, even if it will be retransmitted. */
  onDropped(envelope: Envelope): void
  /** Calls back unless the actor is running. */
  ifDead(address: string, callback: () => void): void
}

interface HeldNotice {
  readonly envelope: Envelope
  readonly carry: Carry
  cancelTimer?: () => void
}

/** The most supervision messages that can wait for cuts to heal. Further ones are lost. */
const heldMax = 1 << 16
const generatorsMax = 1 << 16
const healthyLink: LinkCondition = {}

const linkKeyOf = (from: string, to: string): string => `${machineOf(from)}>${machineOf(to)}`
const isRequest = ({ kind }: Envelope): boolean => kind === 'ask' || kind === 'open'
const isConnect = ({ kind, type }: Envelope): boolean => kind === 'ask' && type === connectType

export class FaultyLinks {
  readonly #host: LinkHost
  readonly #seed: number
  readonly #generators = new Map<string, Random>()
  /** The connections that wait to retransmit, by their actors as `from>to`. */
  readonly #queues = new Map<string, SendQueue>()
  readonly #held = new Set<HeldNotice>()
  #links: ReadonlyMap<string, LinkCondition> = new Map()
  #transport: LinkTransport = 'connections'

  constructor(host: LinkHost, seed: number) {
    this.#host = host
    this.#seed = seed
  }

  /** Whether a link has a fault, or a connection has yet to recover from one. */
  get isActive(): boolean {
    return this.#links.size > 0 || this.#queues.size > 0
  }

  /** Whether no envelope waits. */
  get isIdle(): boolean {
    return this.#queues.size === 0 && this.#held.size === 0
  }

  /** Whether a connection waits only for its next retransmission. */
  get isBackingOff(): boolean {
    return [...this.#queues.values()].some(({ from, to }) => !this.isBlocked(from, to))
  }

  /** `from` and `to` are machines, or addresses on them. */
  conditionOf(from: string, to: string): LinkCondition {
    return this.#links.get(linkKeyOf(from, to)) ?? healthyLink
  }

  /** Applies the conditions in `links`, whose keys are `from>to`, and heals all other links. */
  set(links: ReadonlyMap<string, LinkCondition>, transport: LinkTransport): void {
    this.#links = links
    this.#transport = transport
    for (const notice of [...this.#held])
      if (this.conditionOf(notice.envelope.from, notice.envelope.to).cut !== true) this.#release(notice)
  }

  /** Returns whether an envelope must go through `send`. */
  affects({ from, to }: Envelope): boolean {
    return this.#links.has(linkKeyOf(from, to)) || this.isBlocked(from, to) || this.#queues.has(`${from}>${to}`)
  }

  /** Returns whether an envelope would have to wait, or be lost, whatever the chances are. */
  blocks(envelope: Envelope): boolean {
    const { from, to } = envelope
    return !isSupervision(envelope) && (this.isBlocked(from, to) || this.#queues.has(`${from}>${to}`))
  }

  send(envelope: Envelope, carry: Carry): void {
    if (isSupervision(envelope)) this.#sendNotice({ envelope, carry })
    else if (this.#transport === 'datagrams') this.#sendDatagram(envelope, carry)
    else this.#sendOverConnection(envelope, carry)
  }

  /** Call this for each envelope that has crossed a link. A new connection inherits no back-off from the last one. */
  handleArrival(envelope: Envelope): void {
    if (isConnect(envelope)) this.#queues.get(`${envelope.to}>${envelope.from}`)?.restart()
  }

  /** Resets the connections of actors that have died with their thread. Their peers learn that from the host. */
  handleActorsLost(addresses: readonly string[]): void {
    if (this.#queues.size === 0) return
    const lost = new Set(addresses)
    for (const queue of [...this.#queues.values()]) if (lost.has(queue.from) || lost.has(queue.to)) queue.close()
  }

  /** Retransmits at once wherever that can succeed. */
  skipBackOffs(): void {
    for (const queue of [...this.#queues.values()]) if (!this.isBlocked(queue.from, queue.to)) queue.restart()
  }

  // Datagrams ---------------------------------------------------------------------------------------

  #sendDatagram(envelope: Envelope, carry: Carry): void {
    const link = this.conditionOf(envelope.from, envelope.to)
    const [first, second] = randomDeliveries(link, this.#randomOf(envelope))
    if (first === undefined) {
      this.#host.onLost(envelope)
      if (link.cut !== true) this.#host.onDropped(envelope)
    }
    // A rejection guarantees that the request had no effect, so only an accepted envelope is duplicated.
    else if (!carry(first.delayMs, first.isInOrder)) this.#rejectAsFull(envelope)
    else if (second !== undefined) carry(second.delayMs, second.isInOrder)
  }

  // Connections -------------------------------------------------------------------------------------

  /** TCP needs both directions of a link, because of its acknowledgements. */
  isBlocked(from: string, to: string): boolean {
    if (dropsAllTraffic(this.conditionOf(from, to))) return true
    return this.#transport === 'connections' && dropsAllTraffic(this.conditionOf(to, from))
  }

  #sendOverConnection(envelope: Envelope, carry: Carry): void {
    const { from, to } = envelope
    const queue = this.#queues.get(`${from}>${to}`) ?? this.#createQueue(envelope)
    const isConnecting = isConnect(envelope) || (queue.isRefused && isRequest(envelope))
    const transmit = (): void => this.#carryInOrder(envelope, carry)
    if (!queue.push(envelope, transmit)) this.#rejectAsFull(envelope)
    if (!isConnecting) return queue.start()
    queue.isRefused = isRejecting(this.conditionOf(from, to), this.conditionOf(to, from))
    if (queue.isRefused)
      for (const request of queue.take(isRequest)) this.#reject(request, 'unreachable', `no route to ${to}`)
    queue.restart()
  }

  #createQueue(first: Envelope): SendQueue {
    const { from, to } = first
    const random = this.#randomOf(first)
    const queue = new SendQueue(from, to, this.#host, {
      getsThrough: envelope => {
        if (this.isBlocked(from, to)) return false
        const { loss = 0 } = this.conditionOf(from, to)
        if (loss === 0 || random() >= loss) return true
        this.#host.onDropped(envelope ?? first)
        return false
      },
      onDiscarded: envelope => this.#host.onLost(envelope),
      onClosed: () => this.#queues.delete(`${from}>${to}`)
    })
    this.#queues.set(`${from}>${to}`, queue)
    return queue
  }

  // Supervision -------------------------------------------------------------------------------------

  #sendNotice(notice: HeldNotice): void {
    const { envelope, carry } = notice
    if (this.conditionOf(envelope.from, envelope.to).cut !== true) return this.#carryInOrder(envelope, carry)
    if (this.#held.size >= heldMax) return this.#host.onLost(envelope)
    this.#held.add(notice)
    if (envelope.kind === 'down' || envelope.kind === 'monitor')
      notice.cancelTimer = this.#host.after(failureDetectionMs, () => this.#expire(notice))
  }

  #release(notice: HeldNotice): void {
    notice.cancelTimer?.()
    this.#held.delete(notice)
    this.#carryInOrder(notice.envelope, notice.carry)
  }

  /** A `down` is delivered despite the cut, and a `monitor` for a dead actor gets a `down` in reply. */
  #expire(notice: HeldNotice): void {
    const { kind, from, to } = notice.envelope
    if (kind === 'down') return this.#release(notice)
    this.#host.ifDead(to, () => {
      if (this.#held.delete(notice)) this.#host.reply(downNotice(to, from, 'unreachable'))
    })
  }

  // All envelopes -----------------------------------------------------------------------------------

  #carryInOrder(envelope: Envelope, carry: Carry): void {
    const delayMs = randomLinkDelayMs(this.conditionOf(envelope.from, envelope.to), this.#randomOf(envelope))
    if (!carry(delayMs, true)) this.#rejectAsFull(envelope)
  }

  #rejectAsFull(envelope: Envelope): void {
    this.#reject(envelope, 'overloaded', `the link to ${envelope.to} is full`)
  }

  #reject(envelope: Envelope, code: string, detail: string): void {
    this.#host.onLost(envelope)
    if (isRequest(envelope)) this.#host.reply({ ...failureFor(envelope, { code, definite: true, detail }), stamp: 0 })
  }

  #randomOf({ from, to }: Envelope): Random {
    const pair = `${from}>${to}`
    const existing = this.#generators.get(pair)
    if (existing !== undefined) return existing
    if (this.#generators.size >= generatorsMax) this.#generators.clear()
    const random = seededRandom(seedFor(this.#seed, pair))
    this.#generators.set(pair, random)
    return random
  }
}
