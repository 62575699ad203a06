// Asks the cluster's supervisor to start the actors of added members and to stop those of removed members. A replaced
// voter keeps running until joint consensus ends.
//
// The requests are level-triggered: each leader sends the whole membership, and actors that already run are left alone.

import { machineOf, type Ref } from '../../../runtime/actor/index.js'
import { type Membership, membersOf } from '../../raft/index.js'
import type { MemberConfig } from '../config.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { MemberContext } from '../context.js'

/** The part of the supervisor's protocol that starts and stops actors. */
interface PlacementProtocol {
  place(child: {
    readonly address: string
    readonly actor: string
    readonly args: unknown
    readonly thread: string
    readonly restartTiming: MemberConfig['restartTiming']
  }): void
  displace(child: { readonly address: string }): void
}

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
}

/** Only this many of the latest removals are sent. Earlier leaders have sent the older ones. */
const removalsSentMax = 100
const retryEveryMs = 2_000

export class Placement {
  readonly #deps: Dependencies
  /** The membership that this leader last sent to the supervisor. */
  #sent: Membership | undefined
  #lastRetryMs = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Sends the membership to the supervisor if this member leads and has not sent it yet. */
  reconcile(ctx: MemberContext): void {
    const { config, raft } = this.#deps
    if (!raft.isLeader) this.#sent = undefined
    else if (this.#sent !== raft.membership) {
      this.#sent = raft.membership
      placeMembers(ctx, config, raft.membership)
    }
  }

  /**
   * Repeats the request if the leader has never heard from some member. Without a leader, every member sends it: a
   * restarted cluster only starts its founders, and an election may need members that were added later.
   */
  retry(ctx: MemberContext): void {
    const { config, raft } = this.#deps
    if (config.supervisor === undefined || ctx.nowMs - this.#lastRetryMs < retryEveryMs) return
    this.#lastRetryMs = ctx.nowMs
    if (raft.leader === null) placeMembers(ctx, config, { ...raft.membership, removed: [] })
    else if (raft.isLeader && raft.status().peers.some(({ silentTicks }) => silentTicks === null))
      this.#sent = undefined
  }
}

/** Asks the supervisor, if there is one, to run the members with their sidecars and to stop the removed ones. */
export function placeMembers(ctx: MemberContext, config: MemberConfig, membership: Membership): void {
  if (config.supervisor === undefined) return
  const supervisor = config.supervisor as Ref<PlacementProtocol>
  const sidecars = config.beside ?? []
  for (const address of membersOf(membership)) {
    const shared = { thread: address, restartTiming: config.restartTiming }
    ctx.tell(supervisor, 'place', { ...shared, address, actor: 'store', args: config })
    for (const { actor, args } of sidecars)
      ctx.tell(supervisor, 'place', { ...shared, address: sidecarAddress(address, actor), actor, args })
  }
  for (const address of membership.removed.slice(-removalsSentMax)) {
    ctx.tell(supervisor, 'displace', { address })
    for (const { actor } of sidecars) ctx.tell(supervisor, 'displace', { address: sidecarAddress(address, actor) })
  }
}

const sidecarAddress = (member: string, actor: string): string => `${machineOf(member)}/${actor}`
