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
    return this.#raised.filter(raised => matches(raised, member, alarm))
  }

  raise(member: string, alarm: AlarmType): Alarm {
    const raised = this.list(member, alarm)[0] ?? { member, alarm }
    if (!this.#raised.includes(raised)) this.#raised.push(raised)
    return raised
  }

  clear(member: string | undefined, alarm: AlarmType | undefined): Alarm[] {
    const cleared = this.list(member, alarm)
    const remaining = this.#raised.filter(raised => !cleared.includes(raised))
    this.#raised.splice(0, this.#raised.length, ...remaining)
    return cleared
  }

  /**
   * Returns a failure if an alarm blocks the command. A corrupt store must not change, and a full store must not grow.
   */
  checkCommand(command: Command): Failure | undefined {
    if (this.has('corrupt') && isBlockedWhenCorrupt(command)) return failed('corrupt')
    return this.has('noSpace') && canGrowStore(command) ? failed('noSpace') : undefined
  }
}

/** This approximates etcd's kvOverhead and leaseOverhead. */
const recordOverheadBytes = 128

const matches = (raised: Alarm, member: string | undefined, alarm: AlarmType | undefined): boolean =>
  (member === undefined || raised.member === member) && (alarm === undefined || raised.alarm === alarm)

const canGrowStore = (command: Command): boolean =>
  command.type === 'put' ||
  command.type === 'leaseGrant' ||
  (command.type === 'txn' && hasOp(command, op => op.type === 'put'))

function isBlockedWhenCorrupt(command: Command): boolean {
  if (command.type === 'txn') return hasOp(command, op => op.type === 'put' || op.type === 'delete')
  // etcd also allows these commands on a corrupt store.
  return command.type !== 'alarm' && command.type !== 'leaseCheckpoint' && command.type !== 'auth'
}

/** Returns the number of bytes that a command can add to the store. As in etcd, a lease has a fixed cost. */
export function quotaCostOf(command: Command): number {
  if (command.type === 'leaseGrant') return recordOverheadBytes
  if (command.type === 'put') return costOfOp(command)
  return command.type === 'txn' ? costOfOp(command) : 0
}

/** A transaction costs as much as its more expensive branch. */
function costOfOp(op: Op): number {
  if (op.type === 'put') return recordOverheadBytes + op.key.length + op.value.length
  if (op.type !== 'txn') return 0
  const sum = (ops: readonly Op[]): number => ops.reduce((bytes, child) => bytes + costOfOp(child), 0)
  return Math.max(sum(op.success), sum(op.failure))
}

/**
 * Searches both branches at any depth. etcd checks only top-level puts, so it lets the puts of nested transactions
 * through.
 */
function hasOp(
  { success, failure }: { readonly success: readonly Op[]; readonly failure: readonly Op[] },
  predicate: (op: Op) => boolean
): boolean {
  const matchesOp = (op: Op): boolean => (op.type === 'txn' ? hasOp(op, predicate) : predicate(op))
  return success.some(matchesOp) || failure.some(matchesOp)
}
