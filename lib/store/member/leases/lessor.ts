// The lessor decides when leases expire, like etcd's component of that name. All members agree on which leases exist
// (lib/store/mvcc), but only the leader tracks their deadlines, in real time, because the clients that renew are
// outside the cluster.
//
// Unless it is revoked, a lease lasts for its time to live (TTL) from its last grant or renewal. A new leader gives
// each lease its full TTL, or the time that remained at its last checkpoint. An expired lease is only reported as gone
// after its revocation is applied, so it never comes back. See docs/reference/store.md.

import type { DeferredReply } from '../../../runtime/actor/index.js'
import { assert } from '../../../runtime/std/index.js'
import { type CommandResult, LeaseClock } from '../../mvcc/index.js'
import { electionTicksOf, electionTimeoutMsOf, type MemberConfig, tickMsOf } from '../config.js'
import type { Proposals, ResponseBuilder } from '../consensus/proposals.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { MemberContext, ReadonlyContext, ResponseTo } from '../context.js'
import { toRejection } from '../kv/convert-requests-and-results.js'
import type { StateMachineView } from '../state-machine.js'

type Renewal = ResponseTo<'renewLease'>

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly proposals: Pick<Proposals, 'enqueue' | 'enqueueInternal'>
}

/** The leader revokes at most this many leases each time it wakes. */
const revocationsPerWakeMax = 50
const revocationRetryMs = 3_000
/** This matches etcd's maxLeaseCheckpointBatchSize. */
const checkpointsMax = 1_000
/** The bounds of the interval at which the leader scans the leases for checkpoints that are due. */
const scanIntervalMs = { min: 200, max: 1_000 }
/** The longest interval between two checkpoints of a lease. It only matters for long leases. */
const checkpointEveryMsDefault = 5 * 60_000

/** etcd's minimum is one and a half election timeouts in whole ticks, rounded up to seconds. */
function ttlSecondsMinOf(config: MemberConfig): number {
  const ticks = Math.floor(1.5 * electionTicksOf(config))
  return Math.ceil((ticks * tickMsOf(config)) / 1000)
}

export class Lessor {
  /** A shorter TTL is raised to this value, so that every lease outlasts an election (etcd's minLeaseTTL). */
  readonly ttlSecondsMin: number
  readonly #deps: Dependencies
  /** A new leader extends every lease by an election timeout, because clients could not renew during the election. */
  readonly #extensionMs: number
  /** The deadlines of all leases. This is only set between a promotion and the following demotion. */
  #clock: LeaseClock | undefined
  #promotedTerm = 0
  #nextScanMs = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
    const { config } = deps
    this.#extensionMs = electionTimeoutMsOf(config)
    this.ttlSecondsMin = ttlSecondsMinOf(config)
  }

  /** Whether this member is the leader and has taken over the deadlines. */
  get isPrimary(): boolean {
    return this.#clock !== undefined && this.#deps.raft.isLeader
  }

  /** The real time at which `expireAndCheckpoint` next has work, or Infinity if this member tracks no leases. */
  get nextDueMs(): number {
    const clock = this.#clock
    if (clock === undefined) return Number.POSITIVE_INFINITY
    return Math.min(
      clock.nextMs ?? Number.POSITIVE_INFINITY,
      clock.size === 0 ? Number.POSITIVE_INFINITY : this.#nextScanMs
    )
  }

  /**
   * Call this before an entry is applied. A leader takes over the deadlines at the first entry of its own term, because
   * it has then applied all grants and revocations of earlier leaders.
   */
  promoteIfLeader(ctx: MemberContext, entryTerm: number): void {
    if (this.#promotedTerm === entryTerm && this.#clock !== undefined) return
    const { raft, stateMachine } = this.#deps
    if (!raft.isLeader || entryTerm !== raft.term) return
    this.#clock = LeaseClock.forNewLeader(stateMachine.mvcc.leases.list(), ctx.realMs, this.#extensionMs)
    this.#promotedTerm = entryTerm
    if (this.#clock.size > 0) ctx.log('leases taken over', { leases: this.#clock.size, term: entryTerm })
  }

  demoteIfDeposed(): void {
    const { raft } = this.#deps
    if (!raft.isLeader || raft.term !== this.#promotedTerm) this.#clock = undefined
  }

  handleApplied(ctx: ReadonlyContext, result: CommandResult): void {
    if (this.#clock === undefined) return
    if (result.type === 'leaseGrant') this.#clock.grant(result.id, result.ttlSeconds, ctx.realMs)
    else if (result.type === 'leaseRevoke') this.#clock.revoke(result.id)
  }

  remainingSeconds(id: number, nowMs: number): number {
    return Math.floor((this.#clock?.remainingMs(id, nowMs) ?? 0) / 1000)
  }

  /** Renews a lease and responds with its TTL, which is 0 if the lease is gone. */
  renew(ctx: MemberContext, id: number, reply: DeferredReply<Renewal>): void {
    const { stateMachine, proposals } = this.#deps
    const { mvcc } = stateMachine
    const clock = this.#clock
    assert(clock !== undefined, 'only the primary lessor renews leases')
    if (!mvcc.leases.has(id)) return ctx.reply(reply, { ttlSeconds: 0, revision: mvcc.revision })
    const ttlSeconds = clock.keepAlive(id, ctx.realMs)
    if (ttlSeconds === undefined) return proposals.enqueue({ type: 'leaseRevoke', id }, reply, toExpiredResponse)
    const checkpoint = clock.checkpointOf(id)
    if (checkpoint === 0) return ctx.reply(reply, { ttlSeconds, revision: mvcc.revision })
    // The checkpoint must first be cleared in the log. Otherwise the next leader would resume from the shorter time.
    proposals.enqueue({ type: 'leaseCheckpoint', id, remainingTtlSeconds: 0 }, reply, (_result, revision) => {
      clock.clearCheckpoint(id, checkpoint)
      return { ttlSeconds: stateMachine.mvcc.leases.has(id) ? ttlSeconds : 0, revision }
    })
  }

  expireAndCheckpoint(ctx: MemberContext): void {
    this.#revokeExpired(ctx)
    if (ctx.realMs >= this.#nextScanMs) this.#nextScanMs = ctx.realMs + this.#proposeCheckpoints(ctx)
  }

  #revokeExpired(ctx: MemberContext): void {
    const clock = this.#clock
    if (clock === undefined || (clock.nextMs ?? Number.POSITIVE_INFINITY) > ctx.realMs) return
    const ids = clock.takeExpired(ctx.realMs, revocationsPerWakeMax, revocationRetryMs)
    for (const id of ids) this.#deps.proposals.enqueueInternal({ type: 'leaseRevoke', id })
    ctx.log('leases expired', { leases: ids.length })
  }

  /** Proposes the checkpoints that are due, and returns the delay until the next scan. */
  #proposeCheckpoints(ctx: MemberContext): number {
    const { config, proposals } = this.#deps
    const everyMs = config.leaseCheckpointEveryMs ?? checkpointEveryMsDefault
    const delayMs = Math.min(scanIntervalMs.max, Math.max(scanIntervalMs.min, everyMs / 5))
    if (this.#clock === undefined) return delayMs
    const checkpoints = this.#clock.takeCheckpoints(ctx.realMs, everyMs, checkpointsMax)
    for (const checkpoint of checkpoints) proposals.enqueueInternal({ type: 'leaseCheckpoint', ...checkpoint })
    if (checkpoints.length > 0) ctx.log('leases checkpointed', { leases: checkpoints.length })
    return checkpoints.length === checkpointsMax ? scanIntervalMs.min : delayMs
  }
}

/** Turns the result of a revocation into the response to a renewal that came too late. */
const toExpiredResponse: ResponseBuilder<Renewal> = (result, revision) =>
  result.type === 'failed' && result.code !== 'leaseNotFound' ? toRejection(result) : { ttlSeconds: 0, revision }
