// The configuration of a store member, and the timing that derives from it.

import { initialMembership, type RaftConfig } from '../raft/index.js'
import { electionTimeoutMsDefault, heartbeatIntervalMsDefault } from '../storage/index.js'
import type { WalIdentity, WalWriterOptions } from '../wal/index.js'
import type { MemberContext, PeriodicTimer } from './context.js'

export interface MemberConfig {
  readonly clusterId: string
  /** The founding members. This list is the same on every member and never changes. Raft has the current membership. */
  readonly members: readonly string[]
  /**
   * The members that had saved data when the cluster was started. If one of them finds its disk empty, it has lost
   * data.
   */
  readonly knownMembers?: readonly string[]
  /** The cluster's supervisor, which starts the stores of added members and stops the stores of removed ones. */
  readonly supervisor?: string
  /** The actors that are started and stopped with each member, on its machine. */
  readonly beside?: readonly SidecarActor[]
  /** The supervisor gets this for each member that is added. */
  readonly restartTiming?: { readonly waitMs: number; readonly startupMs: number } | undefined
  /** A tick of Raft is one heartbeat interval. */
  readonly heartbeatIntervalMs?: number
  readonly electionTimeoutMs?: number
  /** The part of a request's timeout that allows for queues and disks. */
  readonly requestTimeoutBaseMs?: number
  readonly raft?: Partial<
    Omit<RaftConfig, 'random' | 'membership' | 'heartbeatTicks' | 'electionTicks' | 'electionJitterTicks'>
  >
  readonly segmentBytesMax?: number
  /** The size of the disk reserve, which is the space that is set aside for the log to grow. */
  readonly roomBytes?: number
  readonly snapshots?: Partial<SnapshotLimits>
  readonly txnBytesMax?: number
  /** How much the store may hold (see kv/quota.ts). */
  readonly quotaBytes?: number
  /**
   * At this interval the leader compacts the history that is older than one interval, as kube-apiserver makes etcd do.
   */
  readonly compactEveryMs?: number
  /**
   * The size limit for the values in the history. Above it, the leader compacts the history to a quarter of this size.
   */
  readonly historyBytesMax?: number
  /**
   * How often the remaining time of leases is written to the log, so that a new leader does not restart them in full.
   */
  readonly leaseCheckpointEveryMs?: number
  readonly watchProgressEveryMs?: number
  /** How often the leader compares the hashes of all members. */
  readonly corruptionCheckEveryMs?: number
}

/** An actor that runs in the thread of each member, with the same arguments everywhere (docs/reference/etcd.md). */
interface SidecarActor {
  readonly actor: string
  readonly args: unknown
}

/** Limits on how much is applied between two snapshots while the state is small. */
export interface SnapshotLimits {
  readonly entriesMax: number
  readonly bytesMax: number
}

/** The timeout of a request to the disk. */
export const diskTimeoutMs = 60_000
export const compactEveryMsDefault = 5 * 60_000
/** The default of etcd's --experimental-watch-progress-notify-interval. */
const progressEveryMsDefault = 10 * 60_000
const corruptionCheckEveryMsDefault = 10 * 60_000
const snapshotTimeoutMsMin = 10_000
const tailBytesMax = 8 << 20

export const tickMsOf = (config: MemberConfig): number => config.heartbeatIntervalMs ?? heartbeatIntervalMsDefault

export const electionTicksOf = (config: MemberConfig): number =>
  Math.floor((config.electionTimeoutMs ?? electionTimeoutMsDefault) / tickMsOf(config))

export const hasPreVote = (config: MemberConfig): boolean => config.raft?.preVote !== false

/** Returns the election timeout in whole ticks. A member waits for up to twice as long. */
export const electionTimeoutMsOf = (config: MemberConfig): number => electionTicksOf(config) * tickMsOf(config)

export function raftConfigOf(ctx: MemberContext, config: MemberConfig): RaftConfig {
  const electionTicks = electionTicksOf(config)
  return {
    heartbeatTicks: 1,
    electionTicks,
    electionJitterTicks: electionTicks,
    snapshotTicksMax: Math.max(Math.ceil(snapshotTimeoutMsMin / tickMsOf(config)), electionTicks),
    tailBytesMax,
    ...config.raft,
    id: ctx.self,
    membership: initialMembership(config.members),
    random: ctx.random
  }
}

export const walOptionsOf = ({ segmentBytesMax }: MemberConfig, identity: WalIdentity): WalWriterOptions =>
  segmentBytesMax === undefined ? identity : { ...identity, segmentBytesMax }

/** Sets the timer to fire once, after its configured interval. Returns that interval. */
export function schedulePeriodic(ctx: MemberContext, config: MemberConfig, timer: PeriodicTimer): number {
  const intervalsMs = {
    compact: config.compactEveryMs ?? compactEveryMsDefault,
    progress: config.watchProgressEveryMs ?? progressEveryMsDefault,
    corruption: config.corruptionCheckEveryMs ?? corruptionCheckEveryMsDefault
  }
  ctx.timer(timer, 'monotonic', intervalsMs[timer])
  return intervalsMs[timer]
}
