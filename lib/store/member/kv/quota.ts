// The quota limits how much a store may hold, like etcd's --quota-backend-bytes. The leader checks each command before
// it enters the log.
//
// Clients of etcd's API get etcd's rule. All versions that can still be read count. A write that would exceed the quota
// is rejected and raises the NOSPACE alarm, which is in the log and makes every member reject puts until a client
// clears it.
//
// kabuki's own actors get a rule that needs no administrator. Only the current versions count, since the leader bounds
// the history by compaction. Once they reach the quota, the store rejects writes that would grow it, until deletes free
// some space. Small writes that keep the cluster running may use a reserve beyond the quota.

import { type Rejection, reject } from '../../../runtime/actor/index.js'
import { unpackedLength } from '../../../runtime/std/index.js'
import { type Command, liveBytesOf, type Mvcc, type Op, quotaCostOf } from '../../mvcc/index.js'
import type { MemberConfig } from '../config.js'
import type { Proposals } from '../consensus/proposals.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { Proposal } from '../protocol.js'
import { noSpaceLeft } from '../rejections.js'
import type { StateMachineView } from '../state-machine.js'
import { toRejection } from './convert-requests-and-results.js'

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly proposals: Pick<Proposals, 'queuedBytes' | 'enqueueInternal'>
}

/** etcd has the same default. */
export const quotaBytesDefault = 2 * 2 ** 30
const reserveBytes = 32 << 20
/** The most that one write may take from the reserve beyond the quota. It is enough for a status update or a Node. */
const reservedWriteBytesMax = 8 << 10

export class Quota {
  readonly bytesMax: number
  readonly #deps: Dependencies
  /** The term in which this leader proposed a NOSPACE alarm that is not applied yet, or 0 if there is none. */
  #pendingAlarmTerm = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.bytesMax = deps.config.quotaBytes ?? quotaBytesDefault
  }

  get isReached(): boolean {
    return this.#deps.stateMachine.mvcc.keyspace.liveBytes >= this.bytesMax
  }

  /** Checks a command from one of kabuki's own actors. */
  checkInternalWrite(command: Proposal): Rejection | undefined {
    const { raft, stateMachine, proposals } = this.#deps
    const { mvcc } = stateMachine
    const rejection = checkAlarms(mvcc, command)
    const usedBytes = mvcc.keyspace.liveBytes + proposals.queuedBytes + raft.uncommittedBytes
    if (rejection !== undefined || usedBytes < this.bytesMax) return rejection
    const growth = command.type === 'txn' || command.type === 'put' ? growthOf(mvcc, command) : quotaCostOf(command)
    const fitsReserve = growth <= reservedWriteBytesMax && mvcc.keyspace.liveBytes < this.bytesMax + reserveBytes
    if (growth <= 0 || (command.mayUseReserve === true && fitsReserve)) return undefined
    return reject(
      'over quota',
      `${noSpaceLeft().detail}: the store has reached its quota of ${Math.round(this.bytesMax / 2 ** 20)} MiB`
    )
  }

  /**
   * Checks a command from a client of etcd's API. If it exceeds the quota, this proposes an alarm for the member
   * `self`.
   */
  checkExternalWrite(command: Command, self: string): Rejection | undefined {
    const { raft, stateMachine, proposals } = this.#deps
    const rejection = checkAlarms(stateMachine.mvcc, command)
    if (rejection !== undefined) return rejection
    const cost = quotaCostOf(command)
    if (cost === 0 || stateMachine.mvcc.keyspace.bytes + proposals.queuedBytes + cost <= this.bytesMax) return undefined
    if (this.#pendingAlarmTerm !== raft.term) {
      this.#pendingAlarmTerm = raft.term
      proposals.enqueueInternal({ type: 'alarm', action: 'activate', member: self, alarm: 'noSpace' })
    }
    return noSpaceLeft()
  }

  handleAlarmApplied(): void {
    this.#pendingAlarmTerm = 0
  }
}

/** A command that a raised alarm forbids would fail when it is applied, so it need not enter the log. */
function checkAlarms({ alarms }: Mvcc, command: Command): Rejection | undefined {
  const failure = alarms.size === 0 ? undefined : alarms.checkCommand(command)
  return failure === undefined ? undefined : toRejection(failure)
}

/** Returns how much the current versions would grow. A transaction counts with its larger branch. */
function growthOf(mvcc: Mvcc, op: Op): number {
  if (op.type === 'put') return liveBytesOf(op.key, unpackedLength(op.value)) - mvcc.keyspace.liveBytesAt(op.key)
  if (op.type === 'delete') return op.end ? 0 : -mvcc.keyspace.liveBytesAt(op.key)
  if (op.type !== 'txn') return 0
  const sum = (ops: readonly Op[]): number => ops.reduce((bytes, nestedOp) => bytes + growthOf(mvcc, nestedOp), 0)
  return Math.max(sum(op.success), sum(op.failure))
}
