// Connects one thread to the actors of other threads. It manages the thread's links, the routes from addresses to
// links, and the faults between machines.
//
// Envelopes from this thread to one address leave in the order in which they were sent, even while the route is being
// looked up. Undeliverable envelopes are reported to `NetworkEvents`. Only an injected fault drops them silently.

import { type Activity, type Envelope, machineOf } from '../../actor/index.js'
import type { ThreadDirectory } from '../control-protocol.js'
import { FaultyWires, type WireEvents } from './faulty-wires.js'
import { FlushPolicy } from './flush-policy.js'
import { Link, type LinkEvents, type LinkSide } from './link.js'
import { linkConditionsOf, type NetworkFaults, noFaults } from './network-faults.js'

export interface NetworkEvents extends WireEvents {
  readonly dispatcher: { isRunning(address: string): boolean }
  received(envelopes: Envelope[]): void
  pending(): void
  /** Called when the route lookup finds that the receiver is in this thread (true) or is not running (false). */
  handleNotRemote(envelope: Envelope, isLocal: boolean): void
  unsendable(envelope: Envelope, error: unknown): void
  handleActorsLost(addresses: readonly string[], reason: string): void
}

const awaitingRouteMax = 4096 // The most envelopes that can wait for the route lookup of one address.
/**
 * Beyond this size, stale routes are pruned. They accumulate because every container has a new address, and only its
 * monitors are notified when it exits.
 */
const uncheckedRoutesMax = 4096

export class ThreadNetwork implements LinkEvents {
  faults: NetworkFaults = noFaults
  readonly flushPolicy = new FlushPolicy()
  readonly #ordinal: number
  readonly #directory: ThreadDirectory
  readonly #events: NetworkEvents
  readonly #links = new Map<number, Link>()
  readonly #routes = new Map<string, Link>()
  readonly #awaitingRoute = new Map<string, Envelope[]>()
  /** The callbacks that wait for a link, by the ordinal of the peer thread. */
  readonly #linkWaiters = new Map<number, (() => void)[]>()
  /** The ordinals of the threads whose link has closed. Ordinals are never reused. */
  readonly #closedPeers = new Set<number>()
  #unpowered: readonly string[] = []
  readonly #wires: FaultyWires

  constructor(
    { ordinal, directory, seed }: { ordinal: number; directory: ThreadDirectory; seed: number },
    events: NetworkEvents
  ) {
    this.#ordinal = ordinal
    this.#directory = directory
    this.#events = events
    const isRunning = async (address: string): Promise<boolean> =>
      (await directory.route(ordinal, address).catch(() => null)) !== null
    this.#wires = new FaultyWires(events, { send: envelope => this.#sendAfterFaults(envelope), isRunning }, seed)
  }

  /** Whether no outgoing envelope is waiting for a route or delayed by a fault. */
  get isIdle(): boolean {
    return this.#awaitingRoute.size === 0 && this.#wires.isIdle
  }

  get isAwaitingRoute(): boolean {
    return this.#awaitingRoute.size > 0
  }

  /**
   * Reports incoming and delayed outgoing messages as activity. Messages held by a cut link may wait forever, so they
   * do not count.
   */
  get activity(): Pick<Activity, 'isMoving' | 'waits' | 'isBackingOff'> {
    const waits = this.#wires.delayedLinks.map(linkKey => ({
      address: `the link ${linkKey}`,
      name: '',
      delayMs: 0
    }))
    return { isMoving: this.hasIncoming || this.isAwaitingRoute, waits, isBackingOff: this.#wires.links.isBackingOff }
  }

  /**
   * While links have faults, this selects the envelopes that must go through `send` even if their receiver is in this
   * thread.
   */
  get shouldDivert(): ((envelope: Envelope) => boolean) | undefined {
    return this.#wires.isActive ? this.#wires.affects : undefined
  }

  /** Sends an envelope. Returns false if the link or the queue for its route is full. */
  send(envelope: Envelope): boolean {
    if (!this.#wires.isActive || !this.#wires.affects(envelope)) return this.#sendNow(envelope)
    this.#wires.send(envelope)
    return true
  }

  isAcknowledged(from: string, to: string): boolean {
    if (this.#wires.isActive && this.#wires.links.isBlocked(from, to)) return false
    return this.#unpowered.length === 0 || !this.#unpowered.includes(machineOf(to))
  }

  skipBackOffs(): void {
    this.#wires.links.skipBackOffs()
  }

  /** Whether any link has an incoming batch that has not been consumed yet. */
  get hasIncoming(): boolean {
    for (const link of this.#links.values()) if (link.hasIncoming) return true
    return false
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush()
    this.flushPolicy.end()
  }

  link(peer: number, side: LinkSide): void {
    this.#links.set(peer, new Link(peer, side, this))
    for (const resolveWaiter of this.#linkWaiters.get(peer) ?? []) resolveWaiter()
    this.#linkWaiters.delete(peer)
  }

  setFaults(faults: NetworkFaults): void {
    this.faults = linkConditionsOf(faults).size === 0 ? noFaults : faults
    this.#wires.set(faults)
    this.#unpowered = faults.unpowered ?? []
  }

  close(): void {
    for (const link of this.#links.values()) link.close()
  }

  // Link events -------------------------------------------------------------------------------------

  received(envelopes: Envelope[], link: Link): void {
    this.flushPolicy.begin()
    let lastSender = ''
    for (const { kind, from } of envelopes) {
      if (kind === 'down') {
        this.#routes.delete(from) // The actor may restart in another thread.
        lastSender = ''
      } else if (from !== lastSender) {
        lastSender = from
        if (this.#routes.get(from) !== link) this.#addRoute(from, link)
      }
    }
    this.#events.received(this.#wires.isActive ? envelopes.filter(this.#wires.admits) : envelopes)
  }

  pending(): void {
    this.#events.pending()
  }

  unsendable(envelope: Envelope, error: unknown): void {
    this.#events.unsendable(envelope, error)
  }

  closed(link: Link): void {
    if (this.#links.get(link.peer) !== link) return
    this.#links.delete(link.peer)
    this.#closedPeers.add(link.peer)
    const routedAddresses = [...this.#routes].filter(([, route]) => route === link).map(([address]) => address)
    for (const address of routedAddresses) {
      this.#routes.delete(address)
      // Hold messages for the actor's next incarnation until the loss of the previous one has been reported.
      this.#awaitingRoute.getOrInsert(address, [])
    }
    const reportLost = (addresses: readonly string[], reason: string): void => {
      const lost = [...new Set([...routedAddresses, ...addresses])]
      this.#wires.links.handleActorsLost(lost)
      this.#events.handleActorsLost(lost, reason)
      for (const address of routedAddresses) void this.#findRoute(address)
    }
    this.#directory.epitaph(link.peer).then(
      ({ reason, addresses }) => reportLost(addresses, reason),
      () => reportLost([], 'link closed')
    )
  }

  // Private methods ---------------------------------------------------------------------------------

  #sendAfterFaults(envelope: Envelope): boolean {
    if (!this.#events.dispatcher.isRunning(envelope.to)) return this.#sendNow(envelope)
    this.#wires.links.handleArrival(envelope)
    this.#events.accept(envelope)
    return true
  }

  #sendNow(envelope: Envelope): boolean {
    const awaiting = this.#awaitingRoute.get(envelope.to)
    if (awaiting === undefined) {
      const link = this.#routes.get(envelope.to)
      if (link !== undefined) return link.send(envelope)
      this.#awaitingRoute.set(envelope.to, [envelope])
      void this.#findRoute(envelope.to)
      return true
    }
    if (awaiting.length >= awaitingRouteMax) return false
    awaiting.push(envelope)
    return true
  }

  async #findRoute(address: string): Promise<void> {
    if (this.#awaitingRoute.get(address)?.length === 0) this.#awaitingRoute.delete(address)
    if (!this.#awaitingRoute.has(address)) return
    const thread = await this.#directory.route(this.#ordinal, address).catch(() => null)
    if (thread !== null && thread !== this.#ordinal) await this.#waitForLink(thread)
    const awaiting = this.#awaitingRoute.get(address) ?? []
    this.#awaitingRoute.delete(address)
    // An actor's first message may come before the directory knows the actor.
    const link = thread === null ? this.#routes.get(address) : this.#links.get(thread)
    if (link !== undefined) this.#addRoute(address, link)
    for (const envelope of awaiting) {
      if (link === undefined) this.#events.handleNotRemote(envelope, thread === this.#ordinal)
      else if (!link.send(envelope)) this.#events.handleRejected(envelope)
    }
    this.#events.pending()
  }

  /**
   * Adds a route. Once the table exceeds its limit, each addition checks whether the two oldest routes are stale, so
   * the table cannot outgrow the running actors.
   */
  #addRoute(address: string, link: Link): void {
    this.#routes.set(address, link)
    if (this.#routes.size <= uncheckedRoutesMax) return
    const [first, second] = this.#routes
    for (const route of [first, second]) if (route !== undefined) void this.#checkRoute(...route)
  }

  async #checkRoute(address: string, link: Link): Promise<void> {
    this.#routes.delete(address)
    this.#routes.set(address, link) // Reinsert the route to make it the newest.
    const thread = await this.#directory.route(this.#ordinal, address).catch(() => undefined)
    if (thread === null && this.#routes.get(address) === link) this.#routes.delete(address)
  }

  /**
   * Waits for the link to a thread. The link arrives on a different channel than the result of the route lookup, so it
   * may arrive later.
   */
  #waitForLink(peer: number): Promise<void> | undefined {
    if (this.#links.has(peer) || this.#closedPeers.has(peer)) return undefined
    return new Promise(resolve => {
      this.#linkWaiters.getOrInsert(peer, []).push(resolve)
    })
  }
}
