// Shortens the wait of a member that has just started and knows no leader.
//
// When the whole cluster starts, there is no leader to wait for, so one member campaigns as soon as a majority is up.
// A member that restarts in a running cluster only shortens its first timeout, as etcd does.

import { ask, type Flow, machineOf, type Ref, sleep } from '../../../runtime/actor/index.js'
import { majority, type Raft } from '../../raft/index.js'
import { electionTicksOf, electionTimeoutMsOf, hasPreVote, type MemberConfig } from '../config.js'
import type { MemberRef, ReadonlyContext } from '../context.js'
import type { RaftView } from './read-only-raft-interface.js'
import type { Ticker } from './ticker.js'

/** The part of a supervisor's protocol that lists the actors that it has started. */
interface SupervisorProtocol {
  children(): readonly { readonly address: string; readonly restarts: number }[]
}

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView & Pick<Raft, 'campaign' | 'tick'>
  readonly ticker: Pick<Ticker, 'catchUp'>
}

/** A voter that has finished its recovery. `lastIndex` is undefined if it has lost its data, and so cannot vote. */
interface StartedVoter {
  readonly address: string
  readonly lastIndex: number | undefined
}

const clusterStartPollMs = 5
/** A paused actor does not reply. After this time we give up, and leave the decision to the election timeout. */
const probeTimeoutMs = 200
/** A restarted etcd looks for its peers at this interval, and for this long (adjustTicks in etcdserver/server.go). */
const peerSearchIntervalMs = 50
const peerSearchMs = 5_000
/** Once it has found this many peers, it skips all but this many ticks of the shortest election timeout. */
const peersToSkipTicks = 2
const unskippedTicks = 2

export class FirstElection {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  *hasten(ctx: ReadonlyContext): Flow<void> {
    const { config, raft } = this.#deps
    const { voters } = raft.membership
    if (raft.term === 0 || voters.length === 1) {
      if (voters[0] === ctx.self) yield* this.#campaignIfBestPlaced(ctx)
      return
    }
    // Without a pre-vote, the campaign of a member that was slow to start would depose a leader.
    if (hasPreVote(config) && (yield* isClusterStart(ctx, config))) yield* this.#campaignIfBestPlaced(ctx)
    else yield* this.#shortenFirstTimeout(ctx)
  }

  *#campaignIfBestPlaced(ctx: ReadonlyContext): Flow<void> {
    const { config, raft, ticker } = this.#deps
    const { term } = raft
    const untilMs = ctx.nowMs + electionTimeoutMsOf(config)
    while (ctx.nowMs < untilMs) {
      const started = yield* this.#findStartedVoters(ctx)
      if (raft.leader !== null || raft.term !== term) return
      if (chooseCandidate(raft.membership.voters, started) === ctx.self) {
        ticker.catchUp(ctx)
        return raft.campaign()
      }
      yield* sleep('monotonic', clusterStartPollMs)
    }
  }

  /** Does what etcd's --initial-election-tick-advance does, which is on by default. */
  *#shortenFirstTimeout(ctx: ReadonlyContext): Flow<void> {
    const { config, raft, ticker } = this.#deps
    const untilMs = ctx.nowMs + peerSearchMs
    for (let peerCount = 0; peerCount < peersToSkipTicks;) {
      yield* sleep('monotonic', peerSearchIntervalMs)
      if (raft.leader !== null || ctx.nowMs > untilMs) return
      const started = yield* this.#findStartedVoters(ctx)
      peerCount = started.filter(({ address }) => address !== ctx.self).length
    }
    if (raft.leader !== null) return
    ticker.catchUp(ctx)
    for (let tick = unskippedTicks; tick < electionTicksOf(config); tick++) raft.tick()
  }

  *#findStartedVoters(ctx: ReadonlyContext): Flow<readonly StartedVoter[]> {
    const { raft } = this.#deps
    const started: StartedVoter[] = []
    for (const address of raft.membership.voters) {
      if (address === ctx.self) {
        started.push({ address, lastIndex: raft.lastIndex })
        continue
      }
      const reply = yield* ask(address as MemberRef, probeTimeoutMs, 'currentTerm')
      if (reply.ok) started.push({ address, lastIndex: reply.value.lastIndex })
    }
    return started
  }
}

/**
 * Returns the first voter with the longest log, because a shorter log gets no votes. It waits for a majority, and for
 * the first voter, so that the same member leads after most starts.
 */
export function chooseCandidate(voters: readonly string[], started: readonly StartedVoter[]): string | undefined {
  const lastIndexes = started.flatMap(({ lastIndex }) => lastIndex ?? [])
  if (started[0]?.address !== voters[0] || lastIndexes.length < majority(voters.length)) return undefined
  const longest = Math.max(...lastIndexes)
  return started.find(({ lastIndex }) => lastIndex === longest)?.address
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
