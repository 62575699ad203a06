// Quota: how much a store may hold, as etcd's --quota-backend-bytes. The leader checks each command before it enters the log.
//
// Clients of etcd's API get etcd's rule. All versions that can still be read count. A write that would exceed the quota is rejected, and
// raises the alarm NOSPACE, which is in the log and makes every member reject puts until a client lowers it.
//
// kabuki's own actors get a rule that needs no administrator. Only the current versions count, since the leader bounds the history by
// compaction. Once they reach the quota, the store is full: it rejects what would grow it, until deletes make room. Small writes that keep
// the cluster running may use a reserve beyond the quota.

import { type Refusal, refuse } from '../../../runtime/actor/index.js'
import { unpackedBytes } from '../../../runtime/std/index.js'
import { type Command, costOf, liveBytesOf, type Mvcc, type Op } from '../../mvcc/index.js'
import { noSpaceLeft } from '../disk/disk-reserve.js'
import type { Replica } from '../member.js'
import { refusalOf } from './conversions.js'

/** As etcd's default. */
export const quotaBytesDefault = 2 * 2 ** 30
const reserveBytes = 32 << 20
/** The most that one write may take of the reserve: enough for a status or a Node. */
const reservedWriteBytesMax = 8 << 10

export interface Quota {
  readonly bytesMax: number
  /** The term in which this leader proposed the alarm that is not applied yet. */
  raisingTerm: number
}

export const newQuota = (bytesMax: number): Quota => ({ bytesMax, raisingTerm: 0 })

type Counted = Pick<Replica, 'quota' | 'mvcc' | 'commands' | 'raft'>

export const isOverQuota = ({ quota, mvcc }: Pick<Replica, 'quota' | 'mvcc'>): boolean => mvcc.keyspace.liveBytes >= quota.bytesMax

/** Returns why the leader rejects a command of one of kabuki's actors. */
export function misfitOfOwnQuota(
  { quota, mvcc, commands, raft }: Counted,
  command: Command & { readonly mayUseReserve?: boolean }
): Refusal | undefined {
  const barred = barredBy(mvcc, command)
  const usedBytes = mvcc.keyspace.liveBytes + commands.bytes + raft.uncommittedBytes
  if (barred !== undefined || usedBytes < quota.bytesMax) return barred
  const growth = command.type === 'txn' || command.type === 'put' ? growthOf(mvcc, command) : costOf(command)
  const fitsReserve = growth <= reservedWriteBytesMax && mvcc.keyspace.liveBytes < quota.bytesMax + reserveBytes
  if (growth <= 0 || (command.mayUseReserve === true && fitsReserve)) return undefined
  return refuse('over quota', `${noSpaceLeft().detail}: the store has reached its quota of ${Math.round(quota.bytesMax / 2 ** 20)} MiB`)
}

/** Returns why the leader rejects a command of a client of etcd's API. `raise` proposes the alarm. */
export function misfitOfEtcdQuota({ quota, mvcc, commands, raft }: Counted, command: Command, raise: () => void): Refusal | undefined {
  const barred = barredBy(mvcc, command)
  if (barred !== undefined) return barred
  const cost = costOf(command)
  if (cost === 0 || mvcc.keyspace.bytes + commands.bytes + cost <= quota.bytesMax) return undefined
  if (quota.raisingTerm !== raft.term) {
    quota.raisingTerm = raft.term
    raise()
  }
  return noSpaceLeft()
}

/** It would be refused once applied: it need not enter the log. */
function barredBy({ alarms }: Mvcc, command: Command): Refusal | undefined {
  const misfit = alarms.size === 0 ? undefined : alarms.misfit(command)
  return misfit === undefined ? undefined : refusalOf(misfit)
}

/** Returns how much the current versions would grow. A transaction counts with its larger branch. */
function growthOf(mvcc: Mvcc, op: Op): number {
  if (op.type === 'put') return liveBytesOf(op.key, unpackedBytes(op.value)) - mvcc.keyspace.liveBytesAt(op.key)
  if (op.type === 'delete') return op.end ? 0 : -mvcc.keyspace.liveBytesAt(op.key)
  if (op.type !== 'txn') return 0
  const sum = (ops: readonly Op[]): number => ops.reduce((bytes, one) => bytes + growthOf(mvcc, one), 0)
  return Math.max(sum(op.success), sum(op.failure))
}
