// Lists the components of a recorded cluster, which the lookup of causes needs.

import type { ActorRecord } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import { type ComponentState, componentsInTrace } from '../why/index.js'
import { isRemovalReason } from './leaders.js'

/**
 * Returns the components that the actor records of a trace end with, without those that were removed from the cluster.
 */
export function componentsOf(records: Iterable<ActorRecord>): ComponentState[] {
  const latest = new Map([...records].map(record => [record.address, record]))
  return componentsInTrace([...latest.values()].filter(({ reason }) => !isRemovalReason(reason)))
}

/** The earliest complete state stands in for an earlier moment. */
export const componentsAt = (history: ClusterHistory, us: number): ComponentState[] =>
  componentsOf(history.actorsAt(Math.max(us, history.sinceUs)))
