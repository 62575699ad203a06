// Names the cluster guarantees that are checked neither on the API history (lib/tools/checkers/api) nor on the store's
// history (lib/tools/sim-command/workloads/cluster/invariants).

import type { Pod } from '../../../../kubernetes/kinds/index.js'
import type { ClusterHistory } from './store-change-history.js'

export const clusterGuarantees = {
  informerCache: 'once all faults have ended, what an informer holds and has told its handlers is what there is',
  informerEvents: 'an informer tells its handlers of the changes of an object in their order, each once',
  majority: 'once a majority of the stores has healed, the cluster becomes what was asked for, whatever the others do',
  convergence: 'once all faults have ended, the cluster becomes what was asked for',
  noFailure: 'no actor fails by a fault of its own'
} as const

export interface PodStats {
  readonly evictions: number
  readonly podsMax: number
}

/** Counts the taint-based evictions and the peak number of pods in the history. */
export function computePodStats(history: ClusterHistory): PodStats {
  const evicted = new Set<string>()
  const alive = new Set<string>()
  let podsMax = 0
  for (const { key, state: pod } of history.objects<Pod>('pods')) {
    if (pod === undefined) alive.delete(key)
    else alive.add(key)
    podsMax = Math.max(podsMax, alive.size)
    if (pod?.status?.conditions?.some(({ reason }) => reason === 'DeletionByTaintManager') === true)
      evicted.add(pod.metadata.uid ?? '')
  }
  return { evictions: evicted.size, podsMax }
}
