// Handles requests to list and change the members while the store keeps serving, like etcd's Cluster service. Any
// member accepts these requests, and the leader decides them. A member is identified by its actor's address.

import { ask, type DeferredReply, reject } from '../../../runtime/actor/index.js'
import { type ChangeKind, isMember, membersOf } from '../../raft/index.js'
import { forwardToLeader } from '../consensus/forwarding.js'
import type { LinearizableReads } from '../consensus/linearizable-reads.js'
import type { MembershipHistory } from '../consensus/membership-history.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { ContextFor, HandlerResult, RequestContext, ResultFor } from '../context.js'
import type { MembershipRequest, OfOperation, StoreMember, StoreMembers, StoreReplacement } from '../protocol.js'
import { noLeaderKnown, notLeader } from '../rejections.js'
import type { Snapshotter } from '../snapshots/snapshotter.js'
import type { StateMachineView } from '../state-machine.js'
import type { ConfigChanges } from './config-changes.js'
import { hasStarted, leaderViewOf } from './member-health-seen-by-leader.js'
import { listLearnerProgress, planReplacement, type Replacement } from './replacement.js'
import { checkAdd, checkPromote, checkRemove } from './safety-checks.js'

interface Dependencies {
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly reads: Pick<LinearizableReads, 'confirm'>
  readonly configChanges: Pick<ConfigChanges, 'propose'>
  readonly snapshotter: Pick<Snapshotter, 'bringUpToDate'>
  readonly history: Pick<MembershipHistory, 'attributeChange'>
}

export class MembershipService {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Decides the request, or forwards it to the leader. `V` must be the response type of that request. */
  handle<V extends StoreMembers>(ctx: RequestContext<V>, request: MembershipRequest): HandlerResult<V> {
    const { raft } = this.#deps
    if (raft.leader === null) return noLeaderKnown()
    const result = raft.isLeader
      ? this.handleAsLeader(ctx, request)
      : forwardToLeader(raft, leader => ask(leader, ctx.leftMs, 'decideMembers', request))
    return result as HandlerResult<V>
  }

  handleAsLeader(ctx: RequestContext<StoreMembers>, { request, body }: MembershipRequest): HandlerResult<StoreMembers> {
    const { raft, reads, configChanges, history } = this.#deps
    if (!raft.isLeader) return notLeader()
    const respond = (reply: DeferredReply<StoreMembers>): void => ctx.reply(reply, this.#list(ctx.self))
    const propose = (kind: ChangeKind, member: string) =>
      configChanges.propose(ctx, { kind, member }, reply => {
        history.attributeChange(body?.operation)
        respond(reply)
      })
    switch (request) {
      case 'members':
        return reads.confirm(ctx, respond)
      case 'addMember':
        return (
          checkAdd(ctx.self, raft, body.address, body.isLearner) ??
          propose(body.isLearner ? 'addLearner' : 'addVoter', body.address)
        )
      case 'removeMember':
        return checkRemove(ctx.self, raft, body.address) ?? propose('remove', body.address)
      case 'promoteMember':
        return checkPromote(ctx.self, raft, body.address) ?? propose('promote', body.address)
      case 'replaceMembers':
        return this.#replace(ctx, body)
    }
  }

  /** Demotes a member that has lost its data to a learner, and prepares a snapshot for it (see recovery/rejoin.ts). */
  readmit(ctx: ContextFor<'rejoin'>, member: string): ResultFor<'rejoin'> {
    const { raft, stateMachine, configChanges, snapshotter } = this.#deps
    const { isLeader, leader, membership } = raft
    const isUnknown = isLeader ? !isMember(membership, member) : membership.removed.includes(member)
    if (isUnknown) return reject('member not found', 'etcdserver: member not found')
    if (!isLeader) return leader === null ? reject('no leader', 'it does not lead') : { askInstead: leader }
    return configChanges.propose(ctx, { kind: 'demote', member }, reply => {
      // We respond first, because writing the snapshot may take longer than the request's timeout.
      ctx.reply(reply, { index: stateMachine.appliedIndex, leaderTerm: raft.term })
      ctx.run(snapshotter.bringUpToDate(ctx))
    })
  }

  #replace(ctx: RequestContext<StoreMembers>, replacement: Replacement & OfOperation): HandlerResult<StoreMembers> {
    const { raft, configChanges, history } = this.#deps
    const plan = planReplacement(replacement, leaderViewOf(ctx.self, raft))
    if (!('step' in plan)) return plan
    const progress = (): StoreReplacement => ({
      ...this.#list(ctx.self),
      step: plan.step,
      learning: listLearnerProgress(replacement, leaderViewOf(ctx.self, raft))
    })
    if (plan.change === undefined) return progress()
    return configChanges.propose(ctx, plan.change, reply => {
      history.attributeChange(replacement.operation)
      ctx.reply(reply, progress())
    })
  }

  #list(self: string): StoreMembers {
    const { raft, stateMachine } = this.#deps
    const { voters, learners, outgoing, removed } = raft.membership
    const members = membersOf(raft.membership).map((address): StoreMember => {
      const isLearner = learners.includes(address)
      const isLeaving = outgoing !== undefined && !isLearner && !voters.includes(address)
      return {
        address,
        isLearner,
        isStarted: address === self || hasStarted(raft, address),
        ...(isLeaving ? { isLeaving } : {})
      }
    })
    return { members, removed, revision: stateMachine.mvcc.revision }
  }
}
