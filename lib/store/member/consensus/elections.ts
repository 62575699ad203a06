// Handles the elections that a client asks for: a forced campaign, and a transfer of the leadership. The election
// itself is in lib/store/raft/election.ts.

import { ask, type DeferredReply, type Flow, failIndefinitely, reject } from '../../../runtime/actor/index.js'
import type { Raft } from '../../raft/index.js'
import { requestTimeoutMsOf } from '../../storage/index.js'
import { electionTimeoutMsOf, type MemberConfig } from '../config.js'
import type { ContextFor, MemberContext, ReadonlyContext, ResultFor } from '../context.js'
import { LeadershipHistory, recordHandOver } from './leadership-history.js'
import { causesOfOperation } from './membership-history.js'
import type { RaftView } from './read-only-raft-interface.js'
import type { Ticker } from './ticker.js'

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView & Pick<Raft, 'campaign' | 'transferLeadership'>
  readonly ticker: Pick<Ticker, 'catchUp'>
}

const transferTimeoutMessage = 'etcdserver: request timed out, leader transfer took too long'

export class Elections {
  readonly history: LeadershipHistory
  readonly #deps: Dependencies
  /** etcd waits for a transfer as long as for any request. */
  readonly #handOverTimeoutMs: number
  /** The leadership transfer for which a client is waiting. */
  #transfer: { readonly to: string; readonly term: number; readonly reply: DeferredReply<object> } | undefined

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#handOverTimeoutMs = requestTimeoutMsOf({ electionTimeoutMs: electionTimeoutMsOf(deps.config) })
    this.history = new LeadershipHistory(deps.raft, deps.config)
  }

  campaign(ctx: ReadonlyContext): void {
    this.#deps.ticker.catchUp(ctx)
    this.history.handleCampaign()
    this.#deps.raft.campaign()
  }

  transferLeadership(
    ctx: ContextFor<'transferLeadership'>,
    to: string,
    operation?: string
  ): ResultFor<'transferLeadership'> {
    const { raft, ticker } = this.#deps
    if (!raft.isLeader) return reject('no leader', 'etcdserver: not leader')
    if (to === ctx.self) return {}
    ticker.catchUp(ctx)
    const transfer = raft.transferLeadership(to)
    if (!transfer.accepted && transfer.reason === 'is no voter')
      return reject('bad leader transferee', 'etcdserver: bad leader transferee')
    if (!transfer.accepted) return reject('overloaded', transfer.reason)
    const stopping = {
      reason: 'it was stopping',
      causes: [{ type: 'exit', address: ctx.self, withinMs: this.#handOverTimeoutMs }]
    } as const
    const requested = { reason: 'a client had asked for that', causes: causesOfOperation(operation) }
    recordHandOver(ctx, to, ctx.from === ctx.self ? stopping : requested)
    this.#transfer = { to, term: raft.term, reply: ctx.defer() }
    return this.#transfer.reply
  }

  /**
   * If this member leads, transfers the leadership before a graceful stop, as etcd does. It chooses the voter that
   * responded last, and makes one attempt.
   */
  *handOver(ctx: MemberContext): Flow<void> {
    const { raft } = this.#deps
    if (!raft.isLeader) return
    const { peers, silentTicksMax } = raft.status()
    const silenceOf = ({ silentTicks }: (typeof peers)[number]): number => silentTicks ?? Number.POSITIVE_INFINITY
    const voters = peers.filter(peer => peer.id !== ctx.self && !peer.isLearner && silenceOf(peer) <= silentTicksMax)
    const [successor] = voters.sort((a, b) => silenceOf(a) - silenceOf(b) || b.match - a.match)
    if (successor === undefined) return
    ctx.log('hands over', { to: successor.id, reason: 'it is stopping' })
    yield* ask(ctx.self, this.#handOverTimeoutMs, 'transferLeadership', { to: successor.id })
  }

  /** Responds to the client of a leadership transfer once the transfer has succeeded or failed. */
  settleTransfer(ctx: MemberContext): void {
    if (this.#transfer === undefined) return
    const { raft } = this.#deps
    const { to, term, reply } = this.#transfer
    const isStillLeader = raft.isLeader && raft.term === term
    if (isStillLeader && raft.status().transferringTo === to) return
    if (raft.term > term && raft.leader === null) return // The election is still running.
    this.#transfer = undefined
    if (raft.leader === to) ctx.reply(reply, {})
    else if (isStillLeader) ctx.reply(reply, reject('transfer timeout', transferTimeoutMessage))
    else ctx.reply(reply, failIndefinitely('transfer timeout', transferTimeoutMessage))
  }
}
