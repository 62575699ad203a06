// Records in the cluster's history why this member became the leader, stopped leading, or lost its leader.

import type { Attribution, Cause } from '../../../runtime/actor/index.js'
import type { LostQuorum, Message } from '../../raft/index.js'
import { electionTimeoutMsOf, hasPreVote, type MemberConfig } from '../config.js'
import type { MemberContext } from '../context.js'
import { MembershipHistory } from './membership-history.js'
import type { RaftView } from './read-only-raft-interface.js'

/** The objects under which elections and resignations are recorded. */
const elections = 'store'
const resignations = 'store resignations'
/** A member notices a silence within two election timeouts. It looks back at least this far for the cause. */
const detectionMsMin = 2_500

/**
 * How a member lost its leader. With `sameTerm`, a follower timed out or a leader stepped down. With `ownTerm`, a
 * follower timed out and raised the term without a pre-vote. With `higherTerm`, another member raised it.
 */
type Loss = 'sameTerm' | 'ownTerm' | 'higherTerm'

/** Records that the leader starts to transfer its leadership. The transfer may still fail. */
export function recordHandOver(ctx: MemberContext, to: string, why: Attribution): void {
  ctx.recordDecision(resignations, `began to hand the leadership over to ${to}`, why)
}

export class LeadershipHistory {
  readonly #raft: RaftView
  readonly members: MembershipHistory
  readonly #hasPreVote: boolean
  readonly #detectionMs: number
  /** The last leader that this member knew. */
  #known: { readonly leader: string; readonly term: number } | undefined
  /** How the member lost that leader, unless it still has it. */
  #loss: { readonly atMs: number; readonly kind: Loss } | undefined
  /** What has made this member campaign in the current batch, although it had a leader. */
  #prompt: 'transfer' | 'request' | undefined
  /** The same for the campaign in which it gave up the known leader. */
  #lossPrompt: 'transfer' | 'request' | undefined

  constructor(raft: RaftView, config: MemberConfig) {
    this.#raft = raft
    this.members = new MembershipHistory(raft.membership)
    this.#hasPreVote = hasPreVote(config)
    this.#detectionMs = Math.max(detectionMsMin, 4 * electionTimeoutMsOf(config))
  }

  /**
   * Call this before Raft gets the message. Without pre-votes, a member that merely missed heartbeats can depose the
   * leader.
   */
  observeMessage(ctx: MemberContext, { type, from, term }: Message): void {
    if (type === 'timeoutNow' && from === this.#raft.leader) this.#prompt = 'transfer'
    if (this.#hasPreVote || type !== 'appendResponse' || !this.#raft.isLeader || term <= this.#raft.term) return
    const reason = `${from} had reached term ${term} in elections without a pre-vote`
    const causes: Cause[] = [{ type: 'silence', address: from, forMs: this.#detectionMs }]
    ctx.recordDecision(resignations, 'stepped down', { reason, causes })
  }

  /** Call this before a campaign that Raft's own timeout did not start. */
  handleCampaign(): void {
    if (this.#raft.leader !== null && !this.#raft.isLeader) this.#prompt = 'request'
  }

  /** Call this after each batch. */
  observe(ctx: MemberContext): void {
    const { leader, term } = this.#raft
    const known = this.#known
    this.members.observe(ctx, this.#raft.membership, known?.leader === ctx.self && this.#loss === undefined)
    if (this.#loss === undefined) this.#lossPrompt = this.#prompt
    this.#prompt = undefined
    if (leader === known?.leader && term === known.term) {
      this.#loss = undefined
      return
    }
    if (leader === null) return this.#observeNoLeader(ctx)
    if (leader === ctx.self)
      ctx.recordDecision(elections, `became the leader for term ${term}`, this.#attributeElection(ctx))
    this.#known = { leader, term }
    this.#loss = undefined
  }

  #observeNoLeader(ctx: MemberContext): void {
    if (this.#known === undefined || this.#loss !== undefined) return
    const { term, isVoter, lostQuorum } = this.#raft
    this.#loss = { atMs: ctx.nowMs, kind: this.#kindOfLoss(this.#known.term) }
    if (this.#known.leader !== ctx.self || term !== this.#known.term) return this.#recordLoss(ctx, this.#known.leader)
    if (lostQuorum?.term === term)
      ctx.recordDecision(resignations, 'stepped down', this.#attributeLostQuorum(ctx, lostQuorum))
    else if (!isVoter)
      ctx.recordDecision(resignations, 'stepped down', {
        reason: 'it was no longer a voter',
        causes: this.members.lastChange
      })
  }

  #recordLoss(ctx: MemberContext, leader: string): void {
    const silence: Cause = { type: 'silence', address: leader, forMs: this.#detectionMs, reportedOn: resignations }
    const causes = this.#lossPrompt === 'request' ? [] : [silence]
    ctx.record({ type: 'component', component: ctx.self, event: 'lost leader', causes })
  }

  #kindOfLoss(knownTerm: number): Loss {
    const { term, role } = this.#raft.status()
    if (term === knownTerm) return 'sameTerm'
    return role === 'candidate' && term === knownTerm + 1 ? 'ownTerm' : 'higherTerm'
  }

  #attributeLostQuorum(ctx: MemberContext, lostQuorum: LostQuorum): Attribution {
    const { voters, active } = lostQuorum
    const count = voters.filter(voter => active.includes(voter)).length
    const tally = `${count} of ${voters.length} voters${voters.includes(ctx.self) ? ', counting itself' : ''}`
    return {
      reason: `it had not heard from a majority for an election timeout, but only from ${tally}`,
      causes: [{ type: 'request', servers: [ctx.self], forMs: this.#detectionMs }, ...this.members.causesOf(lostQuorum)]
    }
  }

  #attributeElection(ctx: MemberContext): Attribution {
    if (this.#known === undefined)
      return { reason: 'it had started and found no leader', causes: [{ type: 'exit', address: ctx.self }] }
    if (this.#lossPrompt === 'request') return { reason: 'it had been told to start an election', causes: [] }
    const { leader } = this.#known
    const forMs = ctx.nowMs - (this.#loss?.atMs ?? ctx.nowMs) + this.#detectionMs
    const causes: Cause[] = [{ type: 'silence', address: leader, forMs, reportedOn: resignations }]
    const kind = this.#loss?.kind
    if (leader === ctx.self)
      return {
        reason: kind === 'sameTerm' ? 'it had a majority again' : 'it had stepped down for a higher term',
        causes
      }
    if (this.#lossPrompt === 'transfer') return { reason: `${leader} had asked it to take over`, causes }
    if (kind === 'higherTerm') return { reason: `another member's election had ended the term of ${leader}`, causes }
    return { reason: `it had not heard from ${leader} for an election timeout`, causes }
  }
}
