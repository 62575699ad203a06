// The cluster guarantees that are neither about the API (lib/proof/check/api) nor visible in the store's history (promises/).

import type { Pod } from '../../../kubernetes/kinds/index.js'
import type { ClusterHistory } from './history.js'

export const clusterGuarantees = {
  held: 'after all faults end, an informer’s cache and handlers match the store',
  told: 'an informer delivers each change of an object to its handlers once, in order',
  majority: 'once a majority of store members has healed, the cluster reaches its desired state, even without the others',
  convergence: 'after all faults end, the cluster reaches its desired state',
  noFailure: 'no actor fails with an internal error'
} as const

export interface PodFacts {
  readonly evictions: number
  readonly podsMax: number
}

/** What the history says of pods. */
export function podFacts(history: ClusterHistory): PodFacts {
  const evicted = new Set<string>()
  const alive = new Set<string>()
  let podsMax = 0
  for (const { key, state: pod } of history.objects<Pod>('pods')) {
    if (pod === undefined) alive.delete(key)
    else alive.add(key)
    podsMax = Math.max(podsMax, alive.size)
    if (pod?.status?.conditions?.some(({ reason }) => reason === 'DeletionByTaintManager') === true) evicted.add(pod.metadata.uid ?? '')
  }
  return { evictions: evicted.size, podsMax }
}
