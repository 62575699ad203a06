// Implements etcd's NOSPACE and CORRUPT alarms. An alarm is a replicated record that a member has a problem, and it
// stays active until an operator clears it. Meanwhile the store rejects commands that could make the problem worse.

import type { Command, Op } from './command.js'
import { type Failure, failed } from './key-value.js'

export const alarmTypes = ['noSpace', 'corrupt'] as const
export type AlarmType = (typeof alarmTypes)[number]

export interface Alarm {
  readonly member: string
  readonly alarm: AlarmType
}

export class Alarms {
  readonly #raised: Alarm[] = []

  get size(): number {
    return this.#raised.length
  }

  has(alarm: AlarmType): boolean {
    return this.#raised.some(raised => raised.alarm === alarm)
  }

  /** Returns the alarms in the order in which they were raised, optionally filtered by member and type. */
  list(member?: string, alarm?: AlarmType): Alarm[] {
    return this.#raised.filter(raised => isOf(raised, member, alarm))
  }

  raise(member: string, alarm: AlarmType): Alarm {
    const raised = this.list(member, alarm)[0] ?? { member, alarm }
    if (!this.#raised.includes(raised)) this.#raised.push(raised)
    return raised
  }

  lower(member: string | undefined, alarm: AlarmType | undefined): Alarm[] {
    const lowered = this.list(member, alarm)
    const left = this.#raised.filter(raised => !lowered.includes(raised))
    this.#raised.splice(0, this.#raised.length, ...left)
    return lowered
  }

  /** Returns a failure if an alarm blocks the command. A corrupt store must not change, and a full store must not grow. */
  misfit(command: Command): Failure | undefined {
    if (this.has('corrupt') && changes(command)) return failed('corrupt')
    return this.has('noSpace') && grows(command) ? failed('noSpace') : undefined
  }
}

/** This approximates etcd's kvOverhead and leaseOverhead. */
const recordBytes = 128

const isOf = (raised: Alarm, member: string | undefined, alarm: AlarmType | undefined): boolean =>
  (member === undefined || raised.member === member) && (alarm === undefined || raised.alarm === alarm)

const grows = (command: Command): boolean =>
  command.type === 'put' || command.type === 'leaseGrant' || (command.type === 'txn' && hasOp(command, op => op.type === 'put'))

function changes(command: Command): boolean {
  if (command.type === 'txn') return hasOp(command, op => op.type === 'put' || op.type === 'delete')
  // etcd also allows these commands on a corrupt store.
  return command.type !== 'alarm' && command.type !== 'leaseCheckpoint' && command.type !== 'auth'
}

/** Returns the number of bytes that a command can add to the store. As in etcd, a lease has a fixed cost. */
export function costOf(command: Command): number {
  if (command.type === 'leaseGrant') return recordBytes
  if (command.type === 'put') return costOfOp(command)
  return command.type === 'txn' ? costOfOp(command) : 0
}

/** A transaction costs as much as its more expensive branch. */
function costOfOp(op: Op): number {
  if (op.type === 'put') return recordBytes + op.key.length + op.value.length
  if (op.type !== 'txn') return 0
  const sum = (ops: readonly Op[]): number => ops.reduce((bytes, one) => bytes + costOfOp(one), 0)
  return Math.max(sum(op.success), sum(op.failure))
}

/** Searches both branches at any depth. etcd checks only top-level puts, so it lets the puts of nested transactions through. */
function hasOp(
  { success, failure }: { readonly success: readonly Op[]; readonly failure: readonly Op[] },
  is: (op: Op) => boolean
): boolean {
  const holds = (op: Op): boolean => (op.type === 'txn' ? hasOp(op, is) : is(op))
  return success.some(holds) || failure.some(holds)
}
