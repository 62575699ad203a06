// Life: what each life of a member begins with, whether from its log or from the others.

import type { Context } from '../../runtime/actor/index.js'
import { foundedBy, type RaftConfig } from '../raft/index.js'
import type { WalDamaged, WalIdentity, WalWriterOptions } from '../wal/index.js'
import type { StoreMemberProtocol } from './protocol.js'

export interface RecoveryArgs {
  readonly clusterId: string
  /** The founding members, which are the same on every member and never change. The current membership is in the state. */
  readonly members: readonly string[]
  /** Those that had saved something when the cluster was started. None of them is new, whatever its disk says. */
  readonly knownMembers?: readonly string[]
  readonly raft: Omit<RaftConfig, 'random' | 'membership'>
  readonly segmentBytesMax?: number
  /** What is set aside on the disk for the log to grow. */
  readonly roomBytes?: number
}

export const diskTimeoutMs = 60_000

export const optionsOf = ({ segmentBytesMax }: RecoveryArgs, identity: WalIdentity): WalWriterOptions =>
  segmentBytesMax === undefined ? identity : { ...identity, segmentBytesMax }

export const raftConfigOf = (ctx: Context<StoreMemberProtocol, any>, { raft, members }: RecoveryArgs): RaftConfig => ({
  ...raft,
  membership: foundedBy(members),
  random: ctx.random
})

export const lossOf = ({ reason }: WalDamaged): string => (reason.startsWith('the log ') ? reason : `the log is damaged (${reason})`)

/** No other life of any member proposes under this name. */
export const lifeOf = (ctx: Context<StoreMemberProtocol, any>): string =>
  `${ctx.self} ${Math.floor(ctx.random() * 2 ** 32).toString(36)}${ctx.life.toString(36)}`
