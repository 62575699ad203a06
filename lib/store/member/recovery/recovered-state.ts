// The state with which an incarnation of a member starts, whether it comes from its own disk or from the leader.

import type { Mvcc } from '../../mvcc/index.js'
import { type PersistedRaftState, Raft } from '../../raft/index.js'
import type { WalDamaged, WalWriter } from '../../wal/index.js'
import { type MemberConfig, raftConfigOf } from '../config.js'
import type { MemberContext } from '../context.js'
import type { DiskReserve } from '../disk/disk-reserve.js'
import { DurableLog, type LogSegment } from '../disk/durable-log.js'
import { StateMachine } from '../state-machine.js'

export interface RecoveredState {
  readonly raft: Raft
  /** The state of the latest snapshot. The Raft loop applies the entries after it again. */
  readonly stateMachine: StateMachine
  readonly log: DurableLog
  readonly reserve: DiskReserve
  /**
   * Identifies this incarnation in the entries that it proposes. No other incarnation of any member has the same ID.
   */
  readonly proposerId: string
  /** The index of the last entry in the recovered log. */
  readonly lastIndex: number
}

interface DiskContents {
  /** This is null for a member that has never saved anything. */
  readonly recovered: PersistedRaftState | null
  readonly mvcc: Mvcc
  readonly wal: WalWriter
  readonly segments: readonly LogSegment[]
  readonly reserve: DiskReserve
}

export function createRecoveredState(ctx: MemberContext, config: MemberConfig, contents: DiskContents): RecoveredState {
  const { recovered, mvcc, wal, segments, reserve } = contents
  const snapshotIndex = recovered?.snapshot?.index ?? 0
  const proposerId = `${ctx.self} ${Math.floor(ctx.random() * 2 ** 32).toString(36)}${ctx.incarnation.toString(36)}`
  const raft = new Raft(raftConfigOf(ctx, config), recovered, snapshotIndex)
  return {
    raft,
    stateMachine: new StateMachine(mvcc, snapshotIndex),
    log: new DurableLog({ raft, wal, reserve }, segments),
    reserve,
    proposerId,
    lastIndex: recovered?.entries.at(-1)?.index ?? snapshotIndex
  }
}

export const describeLogDamage = ({ reason }: WalDamaged): string =>
  reason.startsWith('the log ') ? reason : `the log is damaged (${reason})`
