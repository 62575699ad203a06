// Handles requests for leases, like etcd's Lease service. Grants and revocations go through the log.
//
// The leader renews a lease or reports its remaining time only after a majority has confirmed its leadership, as for a
// linearizable read (Raft §8). In etcd, any member that believes that it leads responds, so a deposed leader may renew
// leases or even have them revoked (etcd #12528, #15247).

import { ask, type Rejection, reject } from '../../../runtime/actor/index.js'
import { leaseTtlSecondsMax } from '../../mvcc/index.js'
import type { StoreCaller, StoreLease } from '../../storage/index.js'
import type { AccessControl } from '../auth/access-control.js'
import { forwardToLeader } from '../consensus/forwarding.js'
import type { LinearizableReads } from '../consensus/linearizable-reads.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type {
  BodyOf,
  ContextFor,
  HandlerResult,
  MemberContext,
  ReadonlyContext,
  RequestContext,
  ResponseTo,
  ResultFor
} from '../context.js'
import type { Writes } from '../kv/writes.js'
import type { ForwardedUser } from '../protocol.js'
import { notLeader } from '../rejections.js'
import type { StateMachineView } from '../state-machine.js'
import type { Lessor } from './lessor.js'

interface Dependencies {
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly access: Pick<AccessControl, 'userOf' | 'checkLease'>
  readonly reads: Pick<LinearizableReads, 'confirm'>
  readonly writes: Pick<Writes, 'submit'>
  readonly lessor: Pick<Lessor, 'ttlSecondsMin' | 'isPrimary' | 'renew' | 'remainingSeconds'>
}

export class LeaseService {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  grant(ctx: ContextFor<'grantLease'>, { id, ttlSeconds, caller }: BodyOf<'grantLease'>): ResultFor<'grantLease'> {
    const { writes, lessor } = this.#deps
    const rejection = validateLeaseId(id)
    if (rejection !== undefined) return rejection
    if (!Number.isSafeInteger(ttlSeconds)) return reject('invalid', 'a time to live is a whole number of seconds')
    if (ttlSeconds > leaseTtlSecondsMax) return reject('lease ttl too large', 'etcdserver: too large lease TTL')
    const grantedSeconds = Math.max(lessor.ttlSecondsMin, ttlSeconds)
    return writes.submit(
      ctx,
      { type: 'leaseGrant', id: id === 0 ? randomLeaseId(ctx) : id, ttlSeconds: grantedSeconds },
      caller
    )
  }

  revoke(ctx: ContextFor<'revokeLease'>, { id, caller }: BodyOf<'revokeLease'>): ResultFor<'revokeLease'> {
    return validateLeaseId(id) ?? this.#deps.writes.submit(ctx, { type: 'leaseRevoke', id }, caller)
  }

  renew(ctx: ContextFor<'keepAliveLease'>, { id, caller }: BodyOf<'keepAliveLease'>): ResultFor<'keepAliveLease'> {
    const { raft } = this.#deps
    const identity = this.#identify(ctx, caller)
    if ('code' in identity) return identity
    if (raft.isLeader) return this.renewAsLeader(ctx, { id, ...identity })
    return forwardToLeader(raft, leader => ask(leader, ctx.leftMs, 'renewLease', { id, ...identity }))
  }

  renewAsLeader(
    ctx: RequestContext<ResponseTo<'renewLease'>>,
    { id, user }: BodyOf<'renewLease'>
  ): ResultFor<'renewLease'> {
    const { raft, access, reads, lessor } = this.#deps
    if (!raft.isLeader) return notLeader()
    return reads.confirm(ctx, reply => {
      const rejection = lessor.isPrimary ? access.checkLease(user, id, 'write') : notLeader()
      if (rejection === undefined) lessor.renew(ctx, id, reply)
      else ctx.reply(reply, rejection)
    })
  }

  describe(ctx: ContextFor<'lease'>, { caller, ...query }: BodyOf<'lease'>): ResultFor<'lease'> {
    const { raft } = this.#deps
    const identity = this.#identify(ctx, caller)
    if ('code' in identity) return identity
    if (raft.isLeader) return this.describeAsLeader(ctx, { ...query, ...identity })
    return forwardToLeader(raft, leader => ask(leader, ctx.leftMs, 'describeLease', { ...query, ...identity }))
  }

  describeAsLeader(ctx: RequestContext<StoreLease>, query: BodyOf<'describeLease'>): HandlerResult<StoreLease> {
    const { raft, reads } = this.#deps
    if (!raft.isLeader) return notLeader()
    return reads.confirm(ctx, reply => ctx.reply(reply, this.#readLease(ctx, query)))
  }

  list(ctx: ContextFor<'leases'>, credentials: StoreCaller | undefined): ResultFor<'leases'> {
    const identity = this.#identify(ctx, credentials)
    if ('code' in identity) return identity
    return this.#deps.reads.confirm(ctx, reply => ctx.reply(reply, this.#readIds(identity)))
  }

  #readLease(ctx: ReadonlyContext, { id, keys, user }: BodyOf<'describeLease'>): StoreLease | Rejection {
    const { stateMachine, access, lessor } = this.#deps
    if (!lessor.isPrimary) return notLeader()
    const rejection = access.checkLease(user, id, keys === true ? 'read' : 'none')
    if (rejection !== undefined) return rejection
    const { leases, revision } = stateMachine.mvcc
    const lease = leases.get(id)
    if (lease === undefined) return { id, grantedTtlSeconds: 0, remainingTtlSeconds: -1, keys: [], revision }
    return {
      id,
      grantedTtlSeconds: lease.ttlSeconds,
      remainingTtlSeconds: lessor.remainingSeconds(id, ctx.realMs),
      keys: keys === true ? [...lease.keys].sort() : [],
      revision
    }
  }

  /** As in etcd, the user must be allowed to read all keys of all leases. */
  #readIds({ user }: ForwardedUser): ResponseTo<'leases'> | Rejection {
    const { stateMachine, access } = this.#deps
    const { leases, revision } = stateMachine.mvcc
    const ids = leases.list().map(({ id }) => id)
    let rejection = access.checkLease(user, 0, 'none')
    for (const id of ids) rejection ??= access.checkLease(user, id, 'read')
    return rejection ?? { ids, revision }
  }

  #identify(ctx: ReadonlyContext, credentials: StoreCaller | undefined): ForwardedUser | Rejection {
    if (credentials === undefined) return {}
    const user = this.#deps.access.userOf(ctx, credentials)
    return typeof user === 'string' ? { user } : user
  }
}

function validateLeaseId(id: number): Rejection | undefined {
  if (Number.isSafeInteger(id) && id >= 0) return undefined
  return reject('invalid', `a lease id is a whole number from 1 to ${Number.MAX_SAFE_INTEGER}, not ${id}`)
}

const randomLeaseId = (ctx: MemberContext): number => 1 + Math.floor(ctx.random() * (Number.MAX_SAFE_INTEGER - 1))
