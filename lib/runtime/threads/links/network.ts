// Network: how one thread reaches the actors of others: its links, which of them leads to whom, and the faults
// between machines.
//
// Guarantee: envelopes from this thread to one address leave in the order they were sent, also while its thread is
// being looked up. What cannot be taken is told to `NetworkEvents`; nothing is dropped in silence but by a fault.

import type { Activity, Envelope } from '../../actor/index.js'
import { seededRandom } from '../../std/index.js'
import type { Directory } from '../directory.js'
import { Backlog } from './backlog.js'
import { FaultyLinks, type Wire } from './faulty-links.js'
import { Link, type LinkEvents, type LinkSide } from './link.js'
import { linksOf, type NetworkFaults, noFaults } from './network-faults.js'

export interface NetworkEvents {
  readonly dispatcher: { lives(address: string): boolean }
  /** Its receiver is in this thread, and it has come over a faulty link. */
  accept(envelope: Envelope): void
  received(envelopes: Envelope[]): void
  pending(): void
  /** The actor runs in this thread after all, or (`false`) nowhere. */
  routed(envelope: Envelope, here: boolean): void
  refused(envelope: Envelope): void
  /** Lost between machines. */
  cutOff(envelope: Envelope): void
  unsendable(envelope: Envelope, error: unknown): void
  lost(addresses: readonly string[], reason: string): void
}

const awaitingRouteMax = 4096 // Envelopes to one address whose thread is not known yet.
const uncheckedRoutesMax = 4096 // Every container has a new address, and only those who monitor it learn of its end.

export class Network implements LinkEvents {
  faults: NetworkFaults = noFaults
  readonly backlog = new Backlog()
  readonly #ordinal: number
  readonly #directory: Directory
  readonly #events: NetworkEvents
  readonly #links = new Map<number, Link>()
  readonly #routes = new Map<string, Link>()
  readonly #awaiting = new Map<string, Envelope[]>()
  readonly #introductions = new Map<number, (() => void)[]>() // Who waits for the link to that thread.
  readonly #gone = new Set<number>() // The threads whose link has closed: no other ever has their number.
  readonly #seed: number
  #faulty: FaultyLinks | undefined // Only while a link has a fault, or holds something back.

  constructor({ ordinal, directory, seed }: { ordinal: number; directory: Directory; seed: number }, events: NetworkEvents) {
    this.#seed = seed
    this.#ordinal = ordinal
    this.#directory = directory
    this.#events = events
  }

  /** Whether nothing is held back that is still to leave. */
  get quiet(): boolean {
    return this.#awaiting.size === 0 && this.#faulty?.quiet !== false
  }

  /** What is under way to this thread, or held up on its way out. What a cut link holds may wait for ever, and does not count. */
  get activity(): Pick<Activity, 'isMoving' | 'waits'> {
    const waits = (this.#faulty?.delaying ?? []).map(way => ({ address: `the link ${way}`, name: '', delayMs: 0 }))
    return { isMoving: this.waiting || this.#awaiting.size > 0, waits }
  }

  /** See `Shell.diverts`. */
  get diverts(): ((envelope: Envelope) => boolean) | undefined {
    return this.#faulty?.affects
  }

  /** False: refused, the way there is full. */
  send(envelope: Envelope): boolean {
    return this.#faulty?.affects(envelope) === true ? this.#faulty.send(envelope) : this.#sendNow(envelope)
  }

  /** Whether something came that was not taken yet. */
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

  // What a link tells -------------------------------------------------------------------------------

  received(envelopes: Envelope[], link: Link): void {
    this.backlog.begin()
    let last = ''
    for (const { kind, from } of envelopes) {
      if (kind === 'down') {
        this.#routes.delete(from) // It may come back in another thread.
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
      if (!this.#awaiting.has(address)) this.#awaiting.set(address, []) // What is for a next life waits until the last is told lost.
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

  // Inside ------------------------------------------------------------------------------------------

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

  /** Past the limit, each new route has the two oldest checked, so the table cannot outgrow the actors that run. */
  #addRoute(address: string, link: Link): void {
    this.#routes.set(address, link)
    if (this.#routes.size <= uncheckedRoutesMax) return
    const [first, second] = this.#routes
    for (const route of [first, second]) if (route !== undefined) void this.#checkRoute(...route)
  }

  async #checkRoute(address: string, link: Link): Promise<void> {
    this.#routes.delete(address)
    this.#routes.set(address, link) // It is the newest now.
    const thread = await this.#directory.route(this.#ordinal, address).catch(() => undefined)
    if (thread === null && this.#routes.get(address) === link) this.#routes.delete(address)
  }

  /** The link comes on another way than the answer that names its thread, and may come after it. */
  #introduction(peer: number): Promise<void> | undefined {
    if (this.#links.has(peer) || this.#gone.has(peer)) return undefined
    return new Promise(resolve => {
      const waiting = this.#introductions.get(peer) ?? []
      this.#introductions.set(peer, [...waiting, resolve])
    })
  }
}
