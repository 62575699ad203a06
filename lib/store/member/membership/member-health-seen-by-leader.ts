// The leader's view of the progress and health of the members, on which it bases membership changes.

import type { Membership } from '../../raft/index.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'

export interface LeaderView {
  readonly membership: Membership
  /** The index of the last entry that the leader has saved. */
  readonly saved: number
  /** Returns the index of the last entry that a member is known to have. */
  readonly matchIndex: (address: string) => number
  /** Returns whether the leader has heard from a member recently. */
  readonly isHealthy: (address: string) => boolean
}

/** The share of the leader's log that a learner needs before it may vote, as in etcd. */
const inSyncShare = 0.9

export function leaderViewOf(self: string, raft: RaftView): LeaderView {
  const { peers, membership, saved, silentTicksMax } = raft.status()
  const byAddress = new Map(peers.map(peer => [peer.id, peer]))
  return {
    membership,
    saved,
    matchIndex: address => (address === self ? saved : (byAddress.get(address)?.match ?? 0)),
    isHealthy: address =>
      address === self || (byAddress.get(address)?.silentTicks ?? Number.POSITIVE_INFINITY) <= silentTicksMax
  }
}

export const isInSync = ({ matchIndex, saved }: LeaderView, address: string): boolean =>
  matchIndex(address) >= saved * inSyncShare

/** Returns whether the leader has heard from a peer at any time in its term. */
export const hasStarted = (raft: RaftView, peer: string): boolean =>
  raft.status().peers.some(({ id, silentTicks }) => id === peer && silentTicks !== null)
