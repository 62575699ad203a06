// Finds the leader of each component, and stale leaders that were paused or cut off and do not know yet that they were
// replaced.

import type { ActorRecord } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'

export type LeaderStatus = 'leads' | 'believes' | 'no'

/** The lease key of each component that uses leader election. */
const leaseKeys: Readonly<Record<string, string>> = {
  'controller-manager': 'leases/kube-system/kube-controller-manager',
  scheduler: 'leases/kube-system/kube-scheduler'
}

export const claimsLeadership = ({ state, facts }: ActorRecord): boolean =>
  state !== 'down' && (facts.role === 'leader' || facts.leader === true)

/** Returns the status of each actor that claims leadership, by address. A stale leader has the status 'believes'. */
export function leadersAt(
  history: ClusterHistory,
  us: number,
  actors: readonly ActorRecord[] = history.actorsAt(us)
): Map<string, LeaderStatus> {
  const leaders = new Map<string, LeaderStatus>()
  const claimants = actors.filter(claimsLeadership)
  for (const claimant of claimants)
    leaders.set(claimant.address, isStaleLeader(claimant, claimants, history, us) ? 'believes' : 'leads')
  return leaders
}

/** Whether another actor of the same kind also claims leadership, and has a later term or holds the lease. */
function isStaleLeader(
  { address, actor, facts }: ActorRecord,
  claimants: readonly ActorRecord[],
  history: ClusterHistory,
  us: number
): boolean {
  const rivals = claimants.filter(other => other.actor === actor && other.address !== address)
  if (typeof facts.term === 'number') return rivals.some(other => Number(other.facts.term) > Number(facts.term))
  const lease = leaseKeys[actor]
  if (rivals.length === 0 || lease === undefined) return false
  return rivals.some(other => other.address === history.objectAt(lease, us)?.spec?.holderIdentity?.split('_')[0])
}

/** Whether an actor is down because its store member or machine was removed, which is not a failure. */
export const isRemovalReason = (reason: string): boolean => /was removed from the (store|cluster)/.test(reason)
