// Tracks membership changes, which Raft calls configuration changes, from their proposal until they are applied.

import { type DeferredReply, failIndefinitely, type Rejection } from '../../../runtime/actor/index.js'
import type { AppliedChange, Entry, ProposedChange, Raft } from '../../raft/index.js'
import type { PeerMonitor } from '../consensus/peer-monitor.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { MemberContext, RequestContext } from '../context.js'
import { isInSync, leaderViewOf } from './member-health-seen-by-leader.js'
import { toChangeRejection } from './safety-checks.js'

interface PendingChange {
  readonly index: number
  readonly term: number
  readonly reply: DeferredReply<unknown>
  readonly onApplied: () => void
}

interface Dependencies {
  readonly proposerId: string
  readonly raft: RaftView & Pick<Raft, 'proposeChange' | 'applyChange'>
  readonly peers: Pick<PeerMonitor, 'monitorAll'>
}

export class ConfigChanges {
  readonly #deps: Dependencies
  #pending: PendingChange[] = []

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Proposes a change and defers the current request. `respond` is called once this member has applied the change. */
  propose<V>(
    ctx: RequestContext<V>,
    change: ProposedChange,
    respond: (reply: DeferredReply<V>) => void
  ): DeferredReply<V> | Rejection {
    const { proposerId, raft } = this.#deps
    const proposed = raft.proposeChange(change, proposerId)
    if (!proposed.accepted) return toChangeRejection(proposed)
    const reply = ctx.defer()
    this.#pending.push({ index: proposed.index, term: proposed.term, reply, onApplied: () => respond(reply) })
    return reply
  }

  /** A voter that lost its data rejoins as a learner. The leader promotes it again once it has nearly the whole log. */
  promoteRejoined(self: string): void {
    const { proposerId, raft } = this.#deps
    const { returning } = raft.membership
    if (returning === undefined || !raft.isLeader) return
    const view = leaderViewOf(self, raft)
    const member = returning.find(learner => isInSync(view, learner))
    if (member !== undefined) raft.proposeChange({ kind: 'promote', member }, proposerId)
  }

  /** Puts a committed change into effect, and responds to its client if that client waits at this member. */
  apply(ctx: MemberContext, entry: Entry): void {
    const applied = this.#deps.raft.applyChange(entry)
    const { voters, learners, outgoing } = applied.membership
    ctx.log('membership changed', {
      ...describeChange(applied),
      index: entry.index,
      voters: voters.join(' '),
      learners: learners.join(' '),
      ...(outgoing === undefined ? {} : { outgoing: outgoing.join(' ') })
    })
    const position = this.#pending.findIndex(({ index, term }) => index === entry.index && term === entry.term)
    if (position >= 0) this.#pending.splice(position, 1)[0]?.onApplied()
    this.monitorMembers(ctx)
  }

  monitorMembers(ctx: MemberContext): void {
    this.#deps.peers.monitorAll(ctx, this.#deps.raft.membership)
  }

  /**
   * Fails the changes of a leadership that has ended. The next leader may still commit them, so the failure is
   * indefinite.
   */
  failIfDeposed(ctx: MemberContext): void {
    if (this.#pending.length === 0) return
    const { raft } = this.#deps
    const lost = this.#pending.filter(({ term }) => !raft.isLeader || term !== raft.term)
    this.#pending = this.#pending.filter(change => !lost.includes(change))
    for (const { reply } of lost)
      ctx.reply(reply, failIndefinitely('leader lost', 'the leader changed before the change of members was decided'))
  }
}

function describeChange({ change, removedMembers }: AppliedChange): Record<string, string> {
  switch (change.kind) {
    case 'joint':
      return {
        kind: change.kind,
        member: change.changes.map(({ kind, member }) => `${kind} ${member}`).join(', '),
        gone: removedMembers.join(' ')
      }
    case 'leave':
      return { kind: change.kind, member: '', gone: removedMembers.join(' ') }
    default:
      return { kind: change.kind, member: change.member }
  }
}
