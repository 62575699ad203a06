// Defines the configuration and limits of a Raft member.
//
// The application chooses the length of a tick. The store's tick is one heartbeat interval, as in etcd.
//
// The application may sleep through `idleTicks` ticks and call `tick` for each when it wakes up. Otherwise it must
// call `tick` once per timer event and never make up for missed ticks. If it did, a stalled thread would depose a
// leader whose heartbeats are waiting in that thread's mailbox.

import { assert } from '../../runtime/std/index.js'
import { type Membership, membersOf } from './membership.js'

export interface RaftLimits {
  readonly heartbeatTicks: number
  /**
   * The election timeout. It is also how long a follower ignores candidates after hearing from its leader (the lease),
   * and how long a leader lasts without a quorum.
   */
  readonly electionTicks: number
  /** A follower's timeout is `electionTicks` plus a random number of ticks below this value. */
  readonly electionJitterTicks: number
  readonly snapshotTicksMax: number // A snapshot that is not acknowledged within this time is considered lost.
  /** The size limit of an append message. A larger entry is sent in a message of its own. */
  readonly appendBytesMax: number
  readonly inflightMessagesMax: number // The maximum number of unacknowledged appends per follower.
  readonly inflightBytesMax: number
  /** Proposals beyond this limit are rejected, unless there is no uncommitted data at all. */
  readonly uncommittedBytesMax: number
  /** The size limit of the committed entries in one `Ready`. A single entry may exceed it. */
  readonly committedBytesMax: number
  readonly readsMax: number // The maximum number of reads that wait for a read index.
  readonly tailEntriesMax: number // How many entries before a snapshot stay in memory for slow followers.
  readonly tailBytesMax: number
  /** Above this size, the log drops the entries that all members have, without waiting for a snapshot. */
  readonly logBytesMin: number
}

export interface RaftConfig extends Partial<RaftLimits> {
  readonly id: string
  /**
   * The founding membership, which is the same on all members and never changes. Snapshots and the log apply later
   * changes to it.
   */
  readonly membership: Membership
  readonly random: () => number // Returns a uniformly distributed number in [0, 1).
  /**
   * Whether an election begins with a pre-vote, which is the default. Without one, a member that is cut off raises its
   * term with every attempt, and deposes the leader when it returns (Raft thesis §9.6).
   */
  readonly preVote?: boolean
}

export const defaultLimits: RaftLimits = {
  heartbeatTicks: 5,
  electionTicks: 40,
  electionJitterTicks: 20,
  snapshotTicksMax: 1000,
  appendBytesMax: 1 << 20,
  inflightMessagesMax: 512,
  inflightBytesMax: 8 << 20,
  uncommittedBytesMax: 64 << 20,
  committedBytesMax: 8 << 20,
  readsMax: 65536,
  tailEntriesMax: 5000, // etcd retains the same number of entries for slow followers.
  tailBytesMax: 64 << 20,
  logBytesMin: 256 << 10
}

export type RaftSettings = RaftConfig & RaftLimits

export function resolveSettings(config: RaftConfig): RaftSettings {
  // Two object spreads would give each member's settings a different hidden class in V8, which slows down all code that
  // reads them.
  const settings: RaftSettings = Object.assign({}, defaultLimits, config)
  const members = membersOf(config.membership)
  assert(new Set(members).size === members.length, 'a member is listed once', { members })
  assert(config.membership.voters.length > 0, 'a group has a voter')
  assert(
    settings.heartbeatTicks > 0 && settings.electionTicks > settings.heartbeatTicks,
    'an election timeout spans heartbeats'
  )
  assert(settings.electionJitterTicks > 0, 'timeouts are random')
  return settings
}
