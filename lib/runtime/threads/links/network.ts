// Connects one thread to the actors of other threads. It manages the thread's links, the routes from addresses to
// links, and the faults between machines.
//
// Envelopes from this thread to one address leave in the order in which they were sent, even while the route is being
// looked up. Undeliverable envelopes are reported to `NetworkEvents`. Only an injected fault drops them silently.

import type { Activity, Envelope } from '../../actor/index.js'
import { seededRandom } from '../../std/index.js'
import type { Directory } from '../directory.js'
import { Backlog } from './backlog.js'
import { FaultyLinks, type Wire } from './faulty-links.js'
import { Link, type LinkEvents, type LinkSide } from './link.js'
import { linksOf, type NetworkFaults, noFaults } from './network-faults.js'

export interface NetworkEvents {
  readonly dispatcher: { lives(address: string): boolean }
  /** Delivers an envelope that has passed through a faulty link to a receiver in this thread. */
  accept(envelope: Envelope): void
  received(envelopes: Envelope[]): void
  pending(): void
  /** Called when the route lookup finds that the receiver is in this thread (true) or is not running (false). */
  routed(envelope: Envelope, here: boolean): void
  refused(envelope: Envelope): void
  /** Called when a fault has dropped an envelope between machines. */
  cutOff(envelope: Envelope): void
  unsendable(envelope: Envelope, error: unknown): void
  lost(addresses: readonly string[], reason: string): void
}

const awaitingRouteMax = 4096 // The most envelopes that can wait for the route lookup of one address.
/**
 * Beyond this size, stale routes are pruned. They accumulate because every container has a new address, and only its
 * monitors are notified when it exits.
 */
const uncheckedRoutesMax = 4096

export class Network implements LinkEvents {
  faults: NetworkFaults = noFaults
  readonly backlog = new Backlog()
  readonly #ordinal: number
  readonly #directory: Directory
  readonly #events: NetworkEvents
  readonly #links = new Map<number, Link>()
  readonly #routes = new Map<string, Link>()
  readonly #awaiting = new Map<string, Envelope[]>()
  readonly #introductions = new Map<number, (() => void)[]>() // The callbacks that wait for a link, by the ordinal of the peer thread.
  readonly #gone = new Set<number>() // The ordinals of the threads whose link has closed. Ordinals are never reused.
  readonly #seed: number
  #faulty: FaultyLinks | undefined // This exists only while a link has a fault or envelopes are still delayed.

  constructor({ ordinal, directory, seed }: { ordinal: number; directory: Directory; seed: number }, events: NetworkEvents) {
    this.#seed = seed
    this.#ordinal = ordinal
    this.#directory = directory
    this.#events = events
  }

  /** Whether no outgoing envelope is waiting for a route or delayed by a fault. */
  get quiet(): boolean {
    return this.#awaiting.size === 0 && this.#faulty?.quiet !== false
  }

  /** Reports incoming and delayed outgoing messages as activity. Messages held by a cut link may wait forever, so they do not count. */
  get activity(): Pick<Activity, 'isMoving' | 'waits'> {
    const waits = (this.#faulty?.delaying ?? []).map(way => ({ address: `the link ${way}`, name: '', delayMs: 0 }))
    return { isMoving: this.waiting || this.#awaiting.size > 0, waits }
  }

  /** While links have faults, this selects the envelopes that must go through `send` even if their receiver is in this thread. */
  get diverts(): ((envelope: Envelope) => boolean) | undefined {
    return this.#faulty?.affects
  }

  /** Sends an envelope. Returns false if the link or the queue for its route is full. */
  send(envelope: Envelope): boolean {
    return this.#faulty?.affects(envelope) === true ? this.#faulty.send(envelope) : this.#sendNow(envelope)
  }

  /** Whether any link has an incoming batch that has not been consumed yet. */
  get waiting(): boolean {
    for (const link of this.#links.values()) if (link.waiting) return true
    return false
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush()
    this.backlog.end()
  }

  link(peer: number, side: LinkSide): void {
    this.#links.set(peer, new Link(peer, side, this))
    for (const introduced of this.#introductions.get(peer) ?? []) introduced()
    this.#introductions.delete(peer)
  }

  setFaults(faults: NetworkFaults): void {
    const links = linksOf(faults)
    this.faults = links.size === 0 ? noFaults : faults
    this.#faulty ??= new FaultyLinks(this.#wire(), seededRandom((this.#seed + this.#ordinal) >>> 0))
    this.#faulty.set(links)
  }

  close(): void {
    this.#faulty?.close()
    for (const link of this.#links.values()) link.close()
  }

  // Link events -------------------------------------------------------------------------------------

  received(envelopes: Envelope[], link: Link): void {
    this.backlog.begin()
    let last = ''
    for (const { kind, from } of envelopes) {
      if (kind === 'down') {
        this.#routes.delete(from) // The actor may restart in another thread.
        last = ''
      } else if (from !== last) {
        last = from
        if (this.#routes.get(from) !== link) this.#addRoute(from, link)
      }
    }
    this.#events.received(this.#faulty === undefined ? envelopes : envelopes.filter(this.#faulty.admits))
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
    this.#gone.add(link.peer)
    const known = [...this.#routes].filter(([, route]) => route === link).map(([address]) => address)
    for (const address of known) {
      this.#routes.delete(address)
      // Hold messages for the actor's next incarnation until the loss of the previous one has been reported.
      if (!this.#awaiting.has(address)) this.#awaiting.set(address, [])
    }
    const told = (addresses: readonly string[], reason: string): void => {
      this.#events.lost([...new Set([...known, ...addresses])], reason)
      for (const address of known) void this.#findRoute(address)
    }
    this.#directory.epitaph(link.peer).then(
      ({ reason, addresses }) => told(addresses, reason),
      () => told([], 'link closed')
    )
  }

  // Private methods ---------------------------------------------------------------------------------

  #wire(): Wire {
    const events = this.#events
    return {
      send: envelope => {
        if (!events.dispatcher.lives(envelope.to)) return this.#sendNow(envelope)
        events.accept(envelope)
        return true
      },
      refused: envelope => events.refused(envelope),
      lost: envelope => events.cutOff(envelope),
      lives: async address => (await this.#directory.route(this.#ordinal, address).catch(() => null)) !== null,
      mended: () => {
        this.#faulty = undefined
      }
    }
  }

  #sendNow(envelope: Envelope): boolean {
    const awaiting = this.#awaiting.get(envelope.to)
    if (awaiting === undefined) {
      const link = this.#routes.get(envelope.to)
      if (link !== undefined) return link.send(envelope)
      this.#awaiting.set(envelope.to, [envelope])
      void this.#findRoute(envelope.to)
      return true
    }
    if (awaiting.length >= awaitingRouteMax) return false
    awaiting.push(envelope)
    return true
  }

  async #findRoute(address: string): Promise<void> {
    if (this.#awaiting.get(address)?.length === 0) this.#awaiting.delete(address)
    if (!this.#awaiting.has(address)) return
    const thread = await this.#directory.route(this.#ordinal, address).catch(() => null)
    if (thread !== null && thread !== this.#ordinal) await this.#introduction(thread)
    const awaiting = this.#awaiting.get(address) ?? []
    this.#awaiting.delete(address)
    // An actor's first message may come before the directory knows the actor.
    const link = thread === null ? this.#routes.get(address) : this.#links.get(thread)
    if (link !== undefined) this.#addRoute(address, link)
    for (const envelope of awaiting) {
      if (link === undefined) this.#events.routed(envelope, thread === this.#ordinal)
      else if (!link.send(envelope)) this.#events.refused(envelope)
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
  #introduction(peer: number): Promise<void> | undefined {
    if (this.#links.has(peer) || this.#gone.has(peer)) return undefined
    return new Promise(resolve => {
      const waiting = this.#introductions.get(peer) ?? []
      this.#introductions.set(peer, [...waiting, resolve])
    })
  }
}
