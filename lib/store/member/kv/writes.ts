// Every client write starts here. A follower forwards it to the leader, once. The leader checks disk space, quota and
// load, and then queues it as a proposal. Permissions are checked later, when the command is applied.

import {
  ask,
  type DeferredReply,
  type Flow,
  type Outcome,
  type Rejection,
  reject,
  sleep
} from '../../../runtime/actor/index.js'
import type { Caller } from '../../auth/index.js'
import type { Command, Op, OpResult, RangeOp, Txn } from '../../mvcc/index.js'
import { requestTimeoutMsOf, type StoreCaller } from '../../storage/index.js'
import type { AccessControl } from '../auth/access-control.js'
import { toAuthResponse } from '../auth/responses.js'
import type { MemberConfig } from '../config.js'
import { forwardToLeader } from '../consensus/forwarding.js'
import type { Proposals } from '../consensus/proposals.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { ContextFor, HandlerResult, MemberRef, RequestContext, ResultFor } from '../context.js'
import type { BackendCommits } from '../disk/backend-commits.js'
import type { FullDisks } from '../disk/full-disks.js'
import type { CommandResponse, Proposal } from '../protocol.js'
import { noSpaceLeft, notLeader } from '../rejections.js'
import type { StateMachineView } from '../state-machine.js'
import { toCommandResponse } from './convert-requests-and-results.js'
import type { Quota } from './quota.js'

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly access: Pick<AccessControl, 'authenticate'>
  readonly fullDisks: Pick<FullDisks, 'canCommit'>
  readonly quota: Pick<Quota, 'checkInternalWrite' | 'checkExternalWrite'>
  readonly proposals: Pick<Proposals, 'enqueue' | 'pendingCount'>
  readonly backend: Pick<BackendCommits, 'isActive' | 'awaitCommit'>
}

const pendingMax = 100_000
/** The leader accepts these commands even when disks are full, because they are needed to recover from that state. */
const allowedWhenFull: ReadonlySet<Command['type']> = new Set(['compact', 'alarm'])
const deadLeaderCodes: readonly string[] = ['unreachable', 'down']
const droppedWriteMessage = 'etcdserver: request timed out, possibly due to previous leader failure'
const noOps: readonly Op[] = []

export class Writes {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /**
   * Submits a command, whose result becomes the response to the current request. `V` must be the response type of that
   * command. `credentials` is undefined for kabuki's own actors.
   */
  submit<V extends CommandResponse>(
    ctx: RequestContext<V>,
    command: Proposal,
    credentials: StoreCaller | undefined
  ): HandlerResult<V> {
    const { raft, access, backend } = this.#deps
    const caller = credentials === undefined ? undefined : access.authenticate(ctx, credentials)
    if (caller !== undefined && !('user' in caller)) return caller
    // A leader with a slow disk forwards to itself, so that its responses wait for its backend too.
    return raft.isLeader && !backend.isActive
      ? this.#admit(ctx, command, caller)
      : (this.#forward(ctx, command, caller) as Flow<V | Rejection>)
  }

  submitForwarded(ctx: ContextFor<'propose'>, proposal: Proposal): ResultFor<'propose'> {
    return this.#deps.raft.isLeader ? this.#admit(ctx, proposal, proposal.by) : notLeader()
  }

  *#forward(
    ctx: RequestContext<unknown>,
    command: Proposal,
    caller: Caller | undefined
  ): Flow<CommandResponse | Rejection> {
    const { raft, backend } = this.#deps
    const proposal = caller === undefined ? command : { ...command, by: caller }
    const response = yield* forwardToLeader(raft, leader => this.#propose(leader, proposal, ctx.leftMs))
    yield* backend.awaitCommit()
    return response
  }

  *#propose(leader: MemberRef, proposal: Proposal, timeoutMs: number): Flow<Outcome<CommandResponse>> {
    const { config } = this.#deps
    const outcome = yield* ask(leader, timeoutMs, 'propose', proposal)
    if (outcome.ok || !deadLeaderCodes.includes(outcome.error.code)) return outcome
    // etcd drops a write that it has forwarded to a dead leader, and lets its client time out.
    yield* sleep('monotonic', requestTimeoutMsOf(config))
    return { ok: false, error: { code: 'timeout', definite: false, detail: droppedWriteMessage } }
  }

  #admit<V extends CommandResponse>(
    ctx: RequestContext<V>,
    command: Proposal,
    caller: Caller | undefined
  ): DeferredReply<V> | Rejection {
    const { fullDisks, quota, proposals } = this.#deps
    if (!fullDisks.canCommit(ctx) && !allowedWhenFull.has(command.type)) return noSpaceLeft()
    const rejection =
      caller === undefined ? quota.checkInternalWrite(command) : quota.checkExternalWrite(command, ctx.self)
    if (rejection !== undefined) return rejection
    if (proposals.pendingCount >= pendingMax) return reject('overloaded', `${pendingMax} writes wait`)
    const reply = ctx.defer()
    try {
      this.#enqueue(command, reply, caller)
    } catch (error) {
      const invalid = reject('invalid', String(error))
      ctx.reply(reply, invalid) // Returning it does not answer a request that has been deferred.
      return invalid
    }
    return reply
  }

  #enqueue(command: Command, reply: DeferredReply<CommandResponse>, caller: Caller | undefined): void {
    const { stateMachine, proposals } = this.#deps
    if (command.type === 'txn' && caller === undefined && command.failure.every(isCurrentRead))
      this.#enqueueWithoutFailureBranch(command, reply)
    else if (command.type === 'auth')
      proposals.enqueue(command, reply, result => toAuthResponse(stateMachine, result), caller)
    else proposals.enqueue(command, reply, toCommandResponse, caller)
  }

  /**
   * A failure branch that only reads need not be in the log. The leader runs it right after it applies the transaction.
   * This is not done for external clients, whose permissions are checked against the whole command.
   */
  #enqueueWithoutFailureBranch({ compares, success, failure }: Txn, reply: DeferredReply<CommandResponse>): void {
    const { stateMachine, proposals } = this.#deps
    proposals.enqueue({ type: 'txn', compares, success, failure: noOps }, reply, (result, revision) => {
      if (result.type !== 'txn' || result.succeeded) return toCommandResponse(result, revision)
      const results = failure.map(
        (op): OpResult => ({ type: 'range', ...stateMachine.mvcc.keyspace.range(op as RangeOp, revision) })
      )
      return toCommandResponse({ type: 'txn', succeeded: false, results }, revision)
    })
  }
}

const isCurrentRead = (op: Op): boolean => op.type === 'range' && !op.revision
