// Records in the cluster's history why this member became the leader, and why it stopped leading.

import type { Attribution, Cause } from '../../../runtime/actor/index.js'
import type { Message } from '../../raft/index.js'
import { electionTimeoutMsOf, hasPreVote, type MemberConfig } from '../config.js'
import type { MemberContext } from '../context.js'
import type { RaftView } from './read-only-raft-interface.js'

/** The objects under which elections and resignations are recorded. */
const elections = 'store'
const resignations = 'store resignations'
/**
 * A member notices a death at once, and a silence within two election timeouts. It looks back at least this far for the
 * cause.
 */
const detectionMsMin = 2_500

/** Records that the leader transfers its leadership. */
export function recordHandOver(ctx: MemberContext, to: string, why: Attribution): void {
  ctx.recordDecision(resignations, `handed the leadership over to ${to}`, why)
}

export class LeadershipHistory {
  readonly #raft: RaftView
  readonly #hasPreVote: boolean
  readonly #detectionMs: number
  /** The last leader that this member knew. */
  #known: { readonly leader: string; readonly term: number } | undefined
  /** How the member lost that leader, unless it still has it. */
  #loss: { readonly atMs: number; readonly isSameTerm: boolean } | undefined
  #hasLeaderExited = false

  constructor(raft: RaftView, config: MemberConfig) {
    this.#raft = raft
    this.#hasPreVote = hasPreVote(config)
    this.#detectionMs = Math.max(detectionMsMin, 2 * electionTimeoutMsOf(config))
  }

  /**
   * Call this before Raft gets the message. Without pre-votes, a member that merely missed heartbeats can depose the
   * leader.
   */
  observeMessage(ctx: MemberContext, { type, from, term }: Message): void {
    if (this.#hasPreVote || type !== 'appendResponse' || !this.#raft.isLeader || term <= this.#raft.term) return
    const reason = `${from} had reached term ${term} in elections without a pre-vote`
    const causes: Cause[] = [{ type: 'silence', address: from, forMs: this.#detectionMs }]
    ctx.recordDecision(resignations, 'stepped down', { reason, causes })
  }

  handleLeaderExit(): void {
    this.#hasLeaderExited = true
  }

  /** Call this after each batch. */
  observe(ctx: MemberContext): void {
    const { leader, term } = this.#raft
    const known = this.#known
    if (leader === known?.leader && term === known.term) {
      this.#loss = undefined
      return
    }
    if (leader === null) return this.#observeNoLeader(ctx)
    if (leader === ctx.self)
      ctx.recordDecision(elections, `became the leader for term ${term}`, this.#attributeElection(ctx))
    this.#known = { leader, term }
    this.#loss = undefined
    this.#hasLeaderExited = false
  }

  #observeNoLeader(ctx: MemberContext): void {
    if (this.#known === undefined || this.#loss !== undefined) return
    const { term } = this.#raft
    this.#loss = { atMs: ctx.nowMs, isSameTerm: term === this.#known.term }
    if (this.#known.leader !== ctx.self || !this.#loss.isSameTerm) return
    if (!this.#raft.isVoter)
      return void ctx.recordDecision(resignations, 'stepped down', { reason: 'it was no longer a voter', causes: [] })
    const causes: Cause[] = [{ type: 'request', servers: [ctx.self], forMs: this.#detectionMs }]
    ctx.recordDecision(resignations, 'stepped down', {
      reason: 'it had not heard from a majority for an election timeout',
      causes
    })
  }

  #attributeElection(ctx: MemberContext): Attribution {
    if (this.#known === undefined)
      return { reason: 'it had started and found no leader', causes: [{ type: 'exit', address: ctx.self }] }
    const { leader } = this.#known
    const forMs = ctx.nowMs - (this.#loss?.atMs ?? ctx.nowMs) + this.#detectionMs
    const causes: Cause[] = [{ type: 'silence', address: leader, forMs, reportedOn: resignations }]
    const hasTimedOut = this.#loss?.isSameTerm === true
    if (leader === ctx.self)
      return { reason: hasTimedOut ? 'it had a majority again' : 'it had stepped down for a higher term', causes }
    if (this.#hasLeaderExited) return { reason: `${leader} had exited`, causes }
    return {
      reason: hasTimedOut ? `it had not heard from ${leader} for an election timeout` : `${leader} had stopped leading`,
      causes
    }
  }
}
