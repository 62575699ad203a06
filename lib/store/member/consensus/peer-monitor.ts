// Monitors the other members, so that the runtime calls the store's `down` handler when one of them dies. It also
// remembers which peers made contact during recovery, when the membership is not known yet.

import { type Membership, membersOf } from '../../raft/index.js'
import type { MemberContext } from '../context.js'

const contactsMax = 100

export class PeerMonitor {
  readonly #monitored = new Set<string>()
  /** Peers that were reported dead. We monitor each one again when it sends a message. */
  readonly #dead = new Set<string>()
  readonly #contacts = new Set<string>()

  /**
   * A live view of the peers that sent a message during recovery. A member that has lost its data can rejoin through
   * them.
   */
  get contacts(): ReadonlySet<string> {
    return this.#contacts
  }

  addContact(peer: string): void {
    if (this.#contacts.size < contactsMax) this.#contacts.add(peer)
  }

  monitorAll(ctx: MemberContext, membership: Membership): void {
    for (const peer of membersOf(membership)) {
      if (peer === ctx.self || this.#monitored.has(peer)) continue
      this.#monitored.add(peer)
      ctx.monitor(peer)
    }
  }

  markDead(peer: string): void {
    this.#dead.add(peer)
  }

  monitorIfRestarted(ctx: MemberContext, sender: string): void {
    if (this.#dead.delete(sender)) ctx.monitor(sender)
  }
}
