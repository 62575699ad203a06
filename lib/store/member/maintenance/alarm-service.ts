// Alarming: what a client asks of the alarms: those that all members agree on until they are lowered (lib/store/mvcc), and, as NOSPACE of a
// member, that its disk is full, which lasts as long as that (full-disks.ts) and which nobody can lower.

import { ask, type Later, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { alarmNames, type StoreAlarm, type StoreAlarmRequest, type StoreAsked } from '../../storage/index.js'
import { misfitOfNeed } from '../auth/access-control.js'
import { confirmed } from '../consensus/linearizable-reads.js'
import { membersWithoutRoom } from '../disk/full-disks.js'
import { isOverQuota } from '../kv/quota.js'
import { type HasReplica, type MemberTurn, starting, toLeader, write } from '../kv/writes.js'
import type { Replica } from '../member.js'

type AlarmFilter = Pick<StoreAlarmRequest, 'member' | 'alarm'>

export const alarmHandlers = {
  alarms(ctx: MemberTurn, { replica }: HasReplica, { action, member, alarm, caller }: StoreAlarmRequest & StoreAsked): any {
    if (replica === undefined) return starting()
    switch (action) {
      case 'get': {
        const misfit = misfitOfNeed(ctx, replica, caller, 'user')
        if (misfit !== undefined) return misfit
        if (replica.raft.isLeader) return list(ctx, replica, { member, alarm })
        return toLeader(replica, leader => ask(leader, ctx.leftMs, 'listAlarms', { member, alarm }))
      }
      case 'activate':
        if (member === undefined || alarm === undefined) return refuse('invalid', 'an alarm is raised of a member and of a type')
        return write(ctx, replica, { type: 'alarm', action, member, alarm }, caller)
      case 'deactivate':
        return write(ctx, replica, { type: 'alarm', action, member, alarm }, caller)
      default:
        return refuse('invalid', `unknown action ${String(action)}`)
    }
  },
  listAlarms: (ctx: MemberTurn, { replica }: HasReplica, filter: AlarmFilter): Later<any> | Refusal =>
    replica?.raft.isLeader === true ? list(ctx, replica, filter) : refuse('no leader', 'it leads no more')
}

/** Runs on the leader, because members report full disks to it. */
function list(ctx: MemberTurn, replica: Replica, filter: AlarmFilter): Later<any> | Refusal {
  return confirmed(ctx, replica, later => ctx.answer(later, { alarms: alarmsOf(ctx, replica, filter), revision: replica.mvcc.revision }))
}

export function alarmsOf(
  ctx: { readonly self: string; readonly nowMs: number },
  replica: Replica,
  { member, alarm }: AlarmFilter = {}
): readonly StoreAlarm[] {
  const raised = replica.mvcc.alarms.list(member, alarm)
  if (alarm !== undefined && alarm !== 'noSpace') return raised
  const full = membersWithoutRoom(ctx, replica).filter(one => member === undefined || one === member)
  const others = full.filter(one => !raised.some(known => known.member === one && known.alarm === 'noSpace'))
  return [...raised, ...others.map(one => ({ member: one, alarm: 'noSpace' as const }))]
}

/** This member's own, as it shows them. */
export function ownAlarms(self: string, replica: Replica): string {
  const { alarms } = replica.mvcc
  const isFull = replica.room.isFull || isOverQuota(replica)
  if (alarms.size === 0) return isFull ? alarmNames.noSpace : ''
  const raised = alarms.list(self).map(({ alarm }) => alarm)
  return [...new Set(isFull ? [...raised, 'noSpace' as const] : raised)].map(alarm => alarmNames[alarm]).join()
}
