// Handles requests for keys, like etcd's KV service. Reads are served from this member's state, and writes go through
// the log.

import { ask, type Rejection } from '../../../runtime/actor/index.js'
import { isVoterOf } from '../../raft/index.js'
import type { AccessControl } from '../auth/access-control.js'
import type { MemberConfig } from '../config.js'
import { forwardToLeader } from '../consensus/forwarding.js'
import type { LinearizableReads } from '../consensus/linearizable-reads.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { BodyOf, ContextFor, ReadonlyContext, ResponseTo, ResultFor } from '../context.js'
import type { DiskReserve } from '../disk/disk-reserve.js'
import type { StateMachineView } from '../state-machine.js'
import type { WorkObserver } from '../work-observer.js'
import { readRange, toTxnCommand, validateTxn } from './convert-requests-and-results.js'
import type { Writes } from './writes.js'

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly access: Pick<AccessControl, 'checkRead'>
  readonly reads: Pick<LinearizableReads, 'confirmKeyRead' | 'hasCaughtUp'>
  readonly writes: Pick<Writes, 'submit'>
  readonly reserve: Pick<DiskReserve, 'isDiskFull'>
  readonly work: WorkObserver | undefined
}

/** This is above the API server's own limit of 3 MiB for a request body. */
const txnBytesMaxDefault = 4 << 20

export class KeyValueService {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  txn(ctx: ContextFor<'txn'>, request: BodyOf<'txn'>): ResultFor<'txn'> {
    const { config, writes } = this.#deps
    // `mayUseReserve` refers to the headroom above the quota (see `quota.ts`), not to the disk reserve.
    const txn =
      request.mayUseReserve === true ? { mayUseReserve: true, ...toTxnCommand(request) } : toTxnCommand(request)
    return validateTxn(txn, config.txnBytesMax ?? txnBytesMaxDefault) ?? writes.submit(ctx, txn, request.caller)
  }

  compact(ctx: ContextFor<'compact'>, { revision, caller }: BodyOf<'compact'>): ResultFor<'compact'> {
    // A negative revision is treated like 0, which always counts as compacted already.
    return this.#deps.writes.submit(ctx, { type: 'compact', revision: Math.max(0, revision) }, caller)
  }

  range(ctx: ContextFor<'range'>, query: BodyOf<'range'>): ResultFor<'range'> {
    const { raft, reads } = this.#deps
    const { from } = ctx
    if (query.serializable === true && reads.hasCaughtUp) return this.#readLocally(ctx, from, query)
    if (this.#mustForwardRead(ctx.from)) return forwardToLeader(raft, leader => ask(leader, ctx.leftMs, 'range', query))
    return reads.confirmKeyRead(ctx, reply => ctx.reply(reply, this.#readLocally(ctx, from, query)))
  }

  revision(ctx: ContextFor<'revision'>): ResultFor<'revision'> {
    const { raft, stateMachine, reads } = this.#deps
    if (this.#mustForwardRead(ctx.from)) return forwardToLeader(raft, leader => ask(leader, ctx.leftMs, 'revision'))
    return reads.confirmKeyRead(ctx, reply => ctx.reply(reply, { revision: stateMachine.mvcc.revision }))
  }

  #readLocally(ctx: ReadonlyContext, client: string, query: BodyOf<'range'>): ResponseTo<'range'> | Rejection {
    const { stateMachine, access, work } = this.#deps
    const response = access.checkRead(ctx, query) ?? readRange(stateMachine.mvcc, query)
    if ('kvs' in response) work?.read(client, response.kvs)
    return response
  }

  /**
   * A follower with a full disk accepts no entries, so a linearizable read would never stop waiting for them. A read
   * that another voter has forwarded is not forwarded again.
   */
  #mustForwardRead(sender: string): boolean {
    const { raft, reserve } = this.#deps
    return reserve.isDiskFull && !raft.isLeader && raft.leader !== null && !isVoterOf(raft.membership, sender)
  }
}
