// Finds the leaders of each component at a time, and the replicas that were replaced and can no longer act as one.

import { claimsLeadership, leadershipOf } from '../../../kubernetes/health/index.js'
import type { ActorRecord } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'

export type LeaderStatus = 'leads' | 'believes' | 'no'

/** Returns the status of each actor that claims leadership, by address. A stale leader has the status 'believes'. */
export function leadersAt(
  history: ClusterHistory,
  us: number,
  actors: readonly ActorRecord[] = history.actorsAt(us)
): Map<string, LeaderStatus> {
  const leaders = new Map<string, LeaderStatus>()
  const claimants = actors.filter(claimsLeadership)
  for (const { address, actor } of claimants) {
    const { elected, acting } = leadershipOf(claimants.filter(other => other.actor === actor))
    leaders.set(address, address === elected || acting.includes(address) ? 'leads' : 'believes')
  }
  return leaders
}

/** Whether an actor is down because its store member or machine was removed, which is not a failure. */
export const isRemovalReason = (reason: string): boolean => /was removed from the (store|cluster)/.test(reason)
