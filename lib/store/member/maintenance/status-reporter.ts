// Reports a member's status in three ways: on request, as a stream of leadership changes, and as the actor's published
// facts. All three give this member's own view, which may be out of date.

import { reject, type Sink } from '../../../runtime/actor/index.js'
import type { Membership } from '../../raft/index.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { ContextFor, MemberContext, ReadonlyContext, ResultFor } from '../context.js'
import type { LeadershipStatus, StoreStatus } from '../protocol.js'
import type { StateMachineView } from '../state-machine.js'
import type { AlarmService } from './alarm-service.js'

interface PublishedStatus extends LeadershipStatus {
  readonly membership?: Membership
  readonly alarms: string
  readonly logIndex: number
  readonly commitIndex: number
  readonly atMs: number
}

interface Dependencies {
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly alarms: Pick<AlarmService, 'listKnown' | 'formatOwn'>
}

const subscribersMax = 100
/** The log indexes change with every write, so publishing them after each batch would cost too much. */
const indexesEveryMs = 1_000

export class StatusReporter {
  readonly #deps: Dependencies
  readonly #subscribers = new Set<Sink<LeadershipStatus>>()
  #published: PublishedStatus = {
    term: -1,
    leader: null,
    isLearner: false,
    alarms: '',
    logIndex: 0,
    commitIndex: 0,
    atMs: 0
  }

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  current(ctx: ReadonlyContext): StoreStatus {
    const { raft, stateMachine, alarms } = this.#deps
    const { mvcc, appliedIndex } = stateMachine
    const address = ctx.self
    const { leader, term, commit } = raft.status()
    const dbBytes = mvcc.keyspace.bytes
    return {
      address,
      leader,
      term,
      raftIndex: commit,
      appliedIndex,
      revision: mvcc.revision,
      compactRevision: mvcc.compactRevision,
      dbBytes,
      dbBytesInUse: dbBytes,
      isLearner: raft.membership.learners.includes(address),
      alarms: alarms.listKnown(ctx),
      errors: leader === null ? ['etcdserver: no leader'] : []
    }
  }

  watchLeadership(ctx: ContextFor<'standing'>): ResultFor<'standing'> {
    if (this.#subscribers.size >= subscribersMax)
      return reject('overloaded', `${subscribersMax} watch the standing of this member`)
    const sink = ctx.stream()
    this.#subscribers.add(sink)
    sink.push(leadershipOf(this.#deps.raft))
    return sink
  }

  /**
   * Returns false if the sink is not a subscriber's. A subscriber that regains credit gets the latest status, which it
   * may have missed.
   */
  handleSinkEvent(sink: Sink<unknown>, event: 'credit' | 'closed'): boolean {
    if (!this.#subscribers.has(sink)) return false
    if (event === 'closed') this.#subscribers.delete(sink)
    else sink.push(leadershipOf(this.#deps.raft))
    return true
  }

  /**
   * Publishes a change of the leadership or the alarms. While there is no leader, it also publishes a change of the
   * voters.
   */
  publishChanges(ctx: MemberContext): void {
    const { raft } = this.#deps
    const { term, leader } = raft
    const last = this.#published
    const alarms = this.#deps.alarms.formatOwn(ctx.self)
    const isSameLeadership = term === last.term && leader === last.leader && !raft.isVoter === last.isLearner
    if (isSameLeadership && alarms === last.alarms && (leader !== null || raft.membership === last.membership)) return
    this.#publish(ctx, alarms)
    if (isSameLeadership) return
    const leadership = leadershipOf(raft)
    for (const sink of this.#subscribers) sink.push(leadership)
    if (raft.isLeader) ctx.log('became leader', { term })
  }

  publishIndexes(ctx: MemberContext): void {
    const { raft } = this.#deps
    const last = this.#published
    if (ctx.nowMs - last.atMs < indexesEveryMs) return
    if (raft.lastIndex !== last.logIndex || raft.commit !== last.commitIndex) this.#publish(ctx, last.alarms)
  }

  #publish(ctx: MemberContext, alarms: string): void {
    const { raft, stateMachine } = this.#deps
    const { term, leader, membership, lastIndex: logIndex, commit: commitIndex } = raft
    const { appliedIndex } = stateMachine
    const isLearner = !raft.isVoter
    this.#published = { term, leader, membership, isLearner, alarms, logIndex, commitIndex, atMs: ctx.nowMs }
    const role = raft.isLeader ? 'leader' : isLearner ? 'learner' : 'follower'
    // Without a leader, the voters show which members an election needs.
    const voters = leader === null && { voters: membership.voters.join(' ') }
    ctx.show({
      role,
      term,
      leader: leader ?? '',
      logIndex,
      commitIndex,
      appliedIndex,
      ...voters,
      ...(alarms === '' ? {} : { alarms })
    })
  }
}

const leadershipOf = ({ term, leader, isVoter }: RaftView): LeadershipStatus => ({ term, leader, isLearner: !isVoter })
