// Handles requests to list, raise and clear alarms. A raised alarm is replicated, and lasts until a client clears it
// (lib/store/mvcc). A full disk is also listed as a NOSPACE alarm, but cannot be cleared: it ends when the disk has
// space again (disk/full-disks.ts).

import { ask, reject } from '../../../runtime/actor/index.js'
import { alarmNames, type StoreAlarm } from '../../storage/index.js'
import type { AccessControl } from '../auth/access-control.js'
import { forwardToLeader } from '../consensus/forwarding.js'
import type { LinearizableReads } from '../consensus/linearizable-reads.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { BodyOf, ContextFor, ReadonlyContext, RequestContext, ResponseTo, ResultFor } from '../context.js'
import type { DiskReserve } from '../disk/disk-reserve.js'
import type { FullDisks } from '../disk/full-disks.js'
import type { Quota } from '../kv/quota.js'
import type { Writes } from '../kv/writes.js'
import type { AlarmFilter } from '../protocol.js'
import { notLeader } from '../rejections.js'
import type { StateMachineView } from '../state-machine.js'

interface Dependencies {
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly access: Pick<AccessControl, 'check'>
  readonly reads: Pick<LinearizableReads, 'confirm'>
  readonly writes: Pick<Writes, 'submit'>
  readonly reserve: Pick<DiskReserve, 'isDiskFull'>
  readonly fullDisks: Pick<FullDisks, 'list'>
  readonly quota: Pick<Quota, 'isReached'>
}

export class AlarmService {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  handle(ctx: ContextFor<'alarms'>, { action, member, alarm, caller }: BodyOf<'alarms'>): ResultFor<'alarms'> {
    const { raft, access, writes } = this.#deps
    switch (action) {
      case 'get': {
        const rejection = access.check(ctx, caller, 'user')
        if (rejection !== undefined) return rejection
        if (raft.isLeader) return this.listAsLeader(ctx, { member, alarm })
        return forwardToLeader(raft, leader => ask(leader, ctx.leftMs, 'listAlarms', { member, alarm }))
      }
      case 'activate':
        if (member === undefined || alarm === undefined)
          return reject('invalid', 'an alarm is raised of a member and of a type')
        return writes.submit(ctx, { type: 'alarm', action, member, alarm }, caller)
      case 'deactivate':
        return writes.submit(ctx, { type: 'alarm', action, member, alarm }, caller)
      default:
        return reject('invalid', `unknown action ${String(action)}`)
    }
  }

  /** Only the leader can list all alarms, because members report their full disks to it. */
  listAsLeader(ctx: RequestContext<ResponseTo<'listAlarms'>>, filter: AlarmFilter): ResultFor<'listAlarms'> {
    const { raft, stateMachine, reads } = this.#deps
    if (!raft.isLeader) return notLeader()
    return reads.confirm(ctx, reply =>
      ctx.reply(reply, { alarms: this.listKnown(ctx, filter), revision: stateMachine.mvcc.revision })
    )
  }

  /** Lists the alarms that this member knows about, which may be out of date. */
  listKnown(ctx: ReadonlyContext, { member, alarm }: AlarmFilter = {}): readonly StoreAlarm[] {
    const { stateMachine, fullDisks } = this.#deps
    const raised = stateMachine.mvcc.alarms.list(member, alarm)
    if (alarm !== undefined && alarm !== 'noSpace') return raised
    const full = fullDisks.list(ctx).filter(address => member === undefined || address === member)
    const unlisted = full.filter(
      address => !raised.some(existing => existing.member === address && existing.alarm === 'noSpace')
    )
    return [...raised, ...unlisted.map(address => ({ member: address, alarm: 'noSpace' as const }))]
  }

  /** Returns the names of this member's own alarms, separated by commas. */
  formatOwn(self: string): string {
    const { stateMachine, reserve, quota } = this.#deps
    const { alarms } = stateMachine.mvcc
    const isFull = reserve.isDiskFull || quota.isReached
    if (alarms.size === 0) return isFull ? alarmNames.noSpace : ''
    const raised = alarms.list(self).map(({ alarm }) => alarm)
    return [...new Set(isFull ? [...raised, 'noSpace' as const] : raised)].map(alarm => alarmNames[alarm]).join()
  }
}
