// The configuration of a store member, and the timing that derives from it.

import { initialMembership, type RaftConfig } from '../raft/index.js'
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
  readonly tickMs?: number
  /**
   * These two replace the default timing with etcd's, in which a tick is one heartbeat interval and elections have no
   * shortcuts. Set both or neither.
   */
  readonly heartbeatIntervalMs?: number
  readonly electionTimeoutMs?: number
  readonly raft?: Partial<Omit<RaftConfig, 'random' | 'membership'>>
  /**
   * Serves linearizable reads without a round of heartbeats while the leader's lease lasts. All members must use the
   * same setting and share one clock (see lib/store/raft/config.ts). It has no effect with etcd's timing.
   */
  readonly leaseReads?: boolean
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
/** With ticks of 10 ms and heartbeats as frequent as etcd's, an idle store would use a quarter of a core. */
const tickMsDefault = 50
export const etcdElectionTimeoutMsDefault = 1_000
const requestTimeoutMsBase = 5_000

/**
 * These replace the Raft library's defaults, which assume ticks of 10 ms. The election timeout spans two heartbeats.
 * Rarer heartbeats would cost less, but would cause elections on a busy machine.
 */
const raftDefaults = {
  heartbeatTicks: 4,
  electionTicks: 9,
  electionJitterTicks: 4,
  retryTicks: 2,
  hintJitterTicksMax: 1,
  snapshotTicksMax: 200,
  tailBytesMax: 8 << 20
}

/**
 * The leader's lease lasts for this fraction of the election timeout, after one tick is subtracted from that timeout.
 * The margin allows the members' clock rates to differ by a quarter.
 */
const leaderLeaseShare = 0.75

export const tickMsOf = (config: MemberConfig): number => config.tickMs ?? config.heartbeatIntervalMs ?? tickMsDefault

export const hasEtcdTiming = (config: MemberConfig): boolean => config.electionTimeoutMs !== undefined

/** etcd has no lease reads. They would change its elections, because a restarted member could not vote at once. */
export const hasLeaseReads = (config: MemberConfig): boolean => config.leaseReads === true && !hasEtcdTiming(config)

function raftLimitsOf({ heartbeatIntervalMs, electionTimeoutMs }: MemberConfig): typeof raftDefaults {
  if (heartbeatIntervalMs === undefined || electionTimeoutMs === undefined) return raftDefaults
  const electionTicks = Math.floor(electionTimeoutMs / heartbeatIntervalMs)
  const snapshotTimeoutMs = Math.max(raftDefaults.snapshotTicksMax * tickMsDefault, electionTimeoutMs)
  return {
    ...raftDefaults,
    heartbeatTicks: 1,
    electionTicks,
    electionJitterTicks: electionTicks,
    snapshotTicksMax: Math.ceil(snapshotTimeoutMs / heartbeatIntervalMs)
  }
}

export const heartbeatTicksOf = (config: MemberConfig): number =>
  config.raft?.heartbeatTicks ?? raftLimitsOf(config).heartbeatTicks

export const electionTicksOf = (config: MemberConfig): number =>
  config.raft?.electionTicks ?? raftLimitsOf(config).electionTicks

export const hasPreVote = (config: MemberConfig): boolean => config.raft?.preVote !== false

/** Returns an upper bound of the election timeout, including its jitter. */
export function electionTimeoutMsOf(config: MemberConfig): number {
  const { electionTicks, electionJitterTicks } = { ...raftLimitsOf(config), ...config.raft }
  return (electionTicks + electionJitterTicks) * tickMsOf(config)
}

/** etcd derives several limits from --election-timeout. With the store's own timing, they keep etcd's defaults. */
export const etcdElectionTimeoutMsOf = (config: MemberConfig): number =>
  hasEtcdTiming(config) ? electionTicksOf(config) * tickMsOf(config) : etcdElectionTimeoutMsDefault

/** How long etcd lets a request wait, which allows for an election (ReqTimeout in server/config/config.go). */
export const requestTimeoutMsOf = (etcdElectionTimeoutMs: number): number =>
  requestTimeoutMsBase + 2 * etcdElectionTimeoutMs

export function raftConfigOf(ctx: MemberContext, config: MemberConfig): RaftConfig {
  const raft = {
    ...raftLimitsOf(config),
    waitsForTimeouts: hasEtcdTiming(config),
    ...config.raft,
    id: ctx.self,
    membership: initialMembership(config.members),
    random: ctx.random
  }
  if (!hasLeaseReads(config)) return raft
  const leaseMs = leaderLeaseShare * (raft.electionTicks - 1) * tickMsOf(config)
  return { ...raft, leaseReads: { nowMs: () => ctx.nowMs, leaseMs, clocksAgree: () => ctx.clocksAgree } }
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
