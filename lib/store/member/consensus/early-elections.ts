// Starts an election before Raft's own timeout would: when the cluster starts, when the leader is reported dead, and
// when a client requests a leadership transfer. The election itself is in lib/store/raft/election.ts.
//
// With lease reads (lib/store/raft/config.ts), a member that has heard from its leader votes for no other member during
// one election timeout. The same holds after a start, because its previous incarnation may have heard from a leader.
// This file releases the member from that lease when the leader is known to be gone.
//
// With etcd's timing, a leader's death starts no election, and a member that restarts in a running cluster only
// shortens its first timeout, as etcd does.

import {
  ask,
  type DeferredReply,
  type Flow,
  failIndefinitely,
  machineOf,
  type Ref,
  reject,
  sleep
} from '../../../runtime/actor/index.js'
import type { Raft } from '../../raft/index.js'
import {
  electionTicksOf,
  etcdElectionTimeoutMsOf,
  hasEtcdTiming,
  hasLeaseReads,
  hasPreVote,
  type MemberConfig,
  requestTimeoutMsOf
} from '../config.js'
import type { ContextFor, MemberContext, MemberRef, ReadonlyContext, ResultFor } from '../context.js'
import { LeadershipHistory, recordHandOver } from './leadership-history.js'
import type { RaftView } from './read-only-raft-interface.js'
import type { Ticker } from './ticker.js'

/** The part of a supervisor's protocol that lists the actors that it has started. */
interface SupervisorProtocol {
  children(): readonly { readonly address: string; readonly restarts: number }[]
}

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView & Pick<Raft, 'campaign' | 'peerDown' | 'releaseLease' | 'tick' | 'transferLeadership'>
  readonly ticker: Pick<Ticker, 'catchUp'>
}

/**
 * After the leader dies, each follower waits for a random time up to this limit, so that two rarely campaign at once.
 */
const campaignJitterMsMax = 40
const firstElectionMs = 300
const firstElectionRetryMs = 5
/** A paused actor does not reply. After this time we give up, and leave the decision to the election timeout. */
const probeTimeoutMs = 200
/** A restarted etcd looks for its peers at this interval, and for this long (adjustTicks in etcdserver/server.go). */
const peerSearchIntervalMs = 50
const peerSearchMs = 5_000
/** Once it has found this many peers, it skips all but this many ticks of the shortest election timeout. */
const peersToSkipTicks = 2
const unskippedTicks = 2
const deadActorCodes = new Set(['unreachable', 'down'])
const transferTimeoutMessage = 'etcdserver: request timed out, leader transfer took too long'

export class Elections {
  readonly history: LeadershipHistory
  readonly #deps: Dependencies
  /** etcd waits for a transfer as long as for any request. */
  readonly #handOverTimeoutMs: number
  #earlyCampaignMs = Number.POSITIVE_INFINITY
  /** The leadership transfer for which a client is waiting. */
  #transfer: { readonly to: string; readonly term: number; readonly reply: DeferredReply<object> } | undefined

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#handOverTimeoutMs = requestTimeoutMsOf(etcdElectionTimeoutMsOf(deps.config))
    this.history = new LeadershipHistory(deps.raft, deps.config)
  }

  /** The time at which this member campaigns to replace a dead leader, or Infinity if no campaign is scheduled. */
  get earlyCampaignMs(): number {
    return this.#earlyCampaignMs
  }

  campaign(ctx: ReadonlyContext): void {
    this.#deps.ticker.catchUp(ctx)
    this.history.handleCampaign()
    this.#deps.raft.campaign()
  }

  /** Reports a peer's death to Raft, and schedules a campaign if that peer was the leader. */
  handlePeerDown(ctx: MemberContext, peer: string): void {
    const { config, raft, ticker } = this.#deps
    const wasLeader = raft.leader === peer
    ticker.catchUp(ctx)
    raft.peerDown(peer)
    if (!wasLeader || hasEtcdTiming(config)) return
    this.history.handleLeaderExit(ctx)
    // Clusters normally use lease reads. Raft then schedules no early election, so only our timer starts one.
    if (hasLeaseReads(config)) ctx.run(this.#scheduleCampaignIfGone(ctx, peer))
    else this.#scheduleCampaign(ctx)
  }

  /**
   * A death notice does not say which incarnation died, and the next incarnation may lead already. So we ask whether
   * the peer still leads before we end the leader's lease.
   */
  *#scheduleCampaignIfGone(ctx: MemberContext, leader: string): Flow<void> {
    const { raft } = this.#deps
    const { term } = raft
    const reply = yield* ask(leader as MemberRef, probeTimeoutMs, 'leads', { term })
    const isGone = reply.ok ? !reply.value.leads : deadActorCodes.has(reply.error.code)
    if (isGone && raft.releaseLease(term)) this.#scheduleCampaign(ctx)
  }

  #scheduleCampaign(ctx: MemberContext): void {
    const delayMs = ctx.random() * campaignJitterMsMax
    this.#earlyCampaignMs = ctx.nowMs + delayMs
    ctx.timer('earlyCampaign', 'monotonic', delayMs)
  }

  /**
   * Starts the scheduled campaign when the `earlyCampaign` timer fires, unless another member has won in the meantime.
   */
  campaignIfLeaderless(ctx: ReadonlyContext): void {
    this.#earlyCampaignMs = Number.POSITIVE_INFINITY
    if (this.#deps.raft.leader === null) this.campaign(ctx)
  }

  /** No leader holds a lease when the whole cluster has just started. */
  *releaseLeaseOnClusterStart(ctx: ReadonlyContext): Flow<void> {
    const { config, raft } = this.#deps
    if (!raft.isInLease) return
    const { term } = raft
    if (yield* isClusterStart(ctx, config)) raft.releaseLease(term)
  }

  /**
   * The first founding member campaigns as soon as its peers are up, so that a new cluster need not wait for a timeout.
   */
  *campaignAtStart(ctx: ReadonlyContext): Flow<void> {
    const { config, raft } = this.#deps
    const mayFindLeader = raft.term > 0 && raft.membership.voters.length > 1
    if (mayFindLeader && hasEtcdTiming(config) && !(yield* isClusterStart(ctx, config)))
      return yield* this.#shortenFirstTimeout(ctx)
    if (config.members[0] !== ctx.self) return
    // Without a pre-vote, the campaign of a restarted member would depose a leader that it has not heard from yet.
    if (mayFindLeader && !hasPreVote(config)) return
    const untilMs = ctx.nowMs + firstElectionMs
    for (const peer of config.members.slice(1)) {
      while (raft.leader === null && ctx.nowMs < untilMs) {
        const reply = yield* ask(peer as MemberRef, firstElectionMs, 'currentTerm')
        if (reply.ok) break
        yield* sleep('monotonic', firstElectionRetryMs)
      }
      if (config.members.length <= 3) break // This member and one peer are a majority.
    }
    if (raft.leader === null && ctx.nowMs < untilMs) this.campaign(ctx)
  }

  /** Does what etcd's --initial-election-tick-advance does, which is on by default. */
  *#shortenFirstTimeout(ctx: ReadonlyContext): Flow<void> {
    const { config, raft, ticker } = this.#deps
    const untilMs = ctx.nowMs + peerSearchMs
    const peers = raft.membership.voters.filter(voter => voter !== ctx.self)
    do {
      yield* sleep('monotonic', peerSearchIntervalMs)
      if (raft.leader !== null || ctx.nowMs > untilMs) return
    } while ((yield* countRunning(peers)) < peersToSkipTicks)
    if (raft.leader !== null) return
    ticker.catchUp(ctx)
    for (let tick = unskippedTicks; tick < electionTicksOf(config); tick++) raft.tick()
  }

  transferLeadership(ctx: ContextFor<'transferLeadership'>, to: string): ResultFor<'transferLeadership'> {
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
    recordHandOver(ctx, to, ctx.from === ctx.self ? stopping : { reason: 'a client had asked for that', causes: [] })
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

function* countRunning(members: readonly string[]): Flow<number> {
  let count = 0
  for (const member of members) {
    const reply = yield* ask(member as MemberRef, probeTimeoutMs, 'currentTerm')
    if (reply.ok) count++
  }
  return count
}

/** The whole cluster has just started if the supervisors have restarted neither this member nor its machine. */
function* isClusterStart(ctx: ReadonlyContext, { supervisor }: MemberConfig): Flow<boolean> {
  if (supervisor === undefined) return false
  const machine = `root/${machineOf(ctx.self)}`
  return (yield* isFirstIncarnation(machine, ctx.self)) && (yield* isFirstIncarnation(supervisor, machine))
}

function* isFirstIncarnation(supervisor: string, address: string): Flow<boolean> {
  const reply = yield* ask(supervisor as Ref<SupervisorProtocol>, probeTimeoutMs, 'children')
  return reply.ok && reply.value.some(child => child.address === address && child.restarts === 0)
}
