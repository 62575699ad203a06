// Finds the leader of each component, and stale leaders that were paused or cut off and do not know yet that they were replaced.

import type { ActorRecord } from '../../runtime/trace/index.js'
import type { Chronicle } from '../cluster-history/index.js'

export type Leading = 'leads' | 'believes' | 'no'

/** The lease key of each component that uses leader election. */
const leases: Readonly<Record<string, string>> = {
  'controller-manager': 'leases/kube-system/kube-controller-manager',
  scheduler: 'leases/kube-system/kube-scheduler'
}

export const saysItLeads = ({ state, facts }: ActorRecord): boolean =>
  state !== 'down' && (facts.role === 'leader' || facts.leader === true)

/** Returns the status of each actor that claims leadership, by address. A stale leader has the status 'believes'. */
export function leadersAt(chronicle: Chronicle, us: number, actors: readonly ActorRecord[] = chronicle.actorsAt(us)): Map<string, Leading> {
  const leaders = new Map<string, Leading>()
  const claims = actors.filter(saysItLeads)
  for (const claim of claims) leaders.set(claim.address, isOutdated(claim, claims, chronicle, us) ? 'believes' : 'leads')
  return leaders
}

/** Whether another actor of the same kind has a later term or holds the lease. */
function isOutdated({ address, actor, facts }: ActorRecord, claims: readonly ActorRecord[], chronicle: Chronicle, us: number): boolean {
  const rivals = claims.filter(other => other.actor === actor && other.address !== address)
  if (typeof facts.term === 'number') return rivals.some(other => Number(other.facts.term) > Number(facts.term))
  const lease = leases[actor]
  if (rivals.length === 0 || lease === undefined) return false
  return rivals.some(other => other.address === chronicle.objectAt(lease, us)?.spec?.holderIdentity?.split('_')[0])
}

/** Whether an actor is down because its store member or machine was removed, which is not a failure. */
export const hasLeft = (reason: string): boolean => /was removed from the (store|cluster)/.test(reason)
