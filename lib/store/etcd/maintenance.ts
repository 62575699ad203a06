// Implements etcd's Maintenance service: Status, Hash, HashKV, Alarm, MoveLeader and Defragment.

import { alarmNames, type StoreAlarm, type StoreAlarmType } from '../storage/index.js'
import { findMemberAddress } from './cluster-service.js'
import { etcdErrors } from './errors.js'
import type { Gateway } from './gateway.js'
import { RpcError, toRpcError, type UnaryHandler } from './method-handler.js'

/** The etcd API version that is implemented. The suffix shows that this is not etcd. */
const version = '3.5.0+kabuki'
const alarmTypes = [undefined, 'noSpace', 'corrupt'] as const
const actions = ['get', 'activate', 'deactivate'] as const

export const maintenanceService: Readonly<Record<string, UnaryHandler>> = {
  *Status(gateway, _request: object, call) {
    const response = yield* gateway.ask(call, 'read', 'status')
    if (!response.ok) return toRpcError(response.error)
    const { leader, term, raftIndex, appliedIndex, revision, dbBytes, dbBytesInUse, isLearner, alarms, errors } =
      response.value
    return {
      header: { ...gateway.header(revision), raftTerm: term },
      version,
      dbSize: dbBytes,
      leader: leader === null ? 0n : gateway.idOf(leader),
      raftIndex,
      raftTerm: term,
      raftAppliedIndex: appliedIndex,
      errors: [...errors, ...alarms.map(alarm => formatAlarm(gateway, alarm))],
      dbSizeInUse: dbBytesInUse,
      isLearner
    }
  },
  *Hash(gateway, _request: object, call) {
    const response = yield* gateway.ask(call, 'read', 'hash', { revision: 0 })
    return response.ok
      ? { header: gateway.header(response.value.revision), hash: response.value.hash }
      : toRpcError(response.error)
  },
  *HashKV(gateway, { revision }: { revision: number }, call) {
    const response = yield* gateway.ask(call, 'read', 'hash', { revision: Math.max(0, revision) })
    if (!response.ok) return toRpcError(response.error)
    const { hash, revision: currentRevision, compactRevision } = response.value
    return { header: gateway.header(currentRevision), hash, compactRevision }
  },
  *Alarm(gateway, { action, memberID, alarm }: { action: number; memberID: bigint; alarm: number }, call) {
    const actionName = actions[action] ?? 'get'
    const type: StoreAlarmType | undefined = alarmTypes[alarm]
    let member: string | undefined
    if (memberID !== 0n) {
      const members = yield* gateway.ask(call, 'read', 'members')
      if (!members.ok) return toRpcError(members.error)
      member = findMemberAddress(gateway, members.value, memberID)
      if (member === undefined) return new RpcError(etcdErrors.memberNotFound)
    }
    const request = {
      action: actionName,
      ...(member === undefined ? {} : { member }),
      ...(type === undefined ? {} : { alarm: type })
    }
    const response = yield* gateway.ask(call, actionName === 'get' ? 'read' : 'write', 'alarms', request)
    if (!response.ok) return toRpcError(response.error)
    const alarms = response.value.alarms.map(raised => ({
      memberID: gateway.idOf(raised.member),
      alarm: raised.alarm === 'noSpace' ? 1 : 2
    }))
    return { header: gateway.header(response.value.revision), alarms }
  },
  *MoveLeader(gateway, { targetID }: { targetID: bigint }, call) {
    const authorized = yield* gateway.ask(call, 'read', 'admit', { need: 'root' })
    if (!authorized.ok) return toRpcError(authorized.error)
    if (gateway.leader !== gateway.store) return new RpcError(etcdErrors.notLeader)
    const members = yield* gateway.ask(call, 'read', 'members')
    if (!members.ok) return toRpcError(members.error)
    const to = findMemberAddress(gateway, members.value, targetID)
    if (to === undefined) return new RpcError(etcdErrors.badTransferee)
    const response = yield* gateway.ask(call, 'write', 'transferLeadership', { to })
    return response.ok ? { header: gateway.header(gateway.lastKnownRevision) } : toRpcError(response.error)
  },
  /** This only checks permissions. The state is in memory, so there is no fragmented space to reclaim. */
  *Defragment(gateway, _request: object, call) {
    const response = yield* gateway.ask(call, 'read', 'admit', { need: 'root' })
    return response.ok ? { header: gateway.header(response.value.revision) } : toRpcError(response.error)
  }
}

/** Formats an alarm as etcd does, in protobuf's compact text format with a trailing space. */
const formatAlarm = (gateway: Gateway, { member, alarm }: StoreAlarm): string =>
  `memberID:${gateway.idOf(member)} alarm:${alarmNames[alarm]} `
