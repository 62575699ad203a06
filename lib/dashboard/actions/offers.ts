// Decides which faults of the catalogue the dashboard offers for each kind of target.

import { catalogue, type FaultKind } from '../../faults/index.js'

/**
 * The targets for which the dashboard offers faults: a control plane machine, a machine that runs a store member, a
 * node, a pod or an apiserver.
 */
export type Victim = 'machine' | 'member' | 'node' | 'pod' | 'api'

function canHit({ takes, draws }: FaultKind, victim: Victim): boolean {
  if (draws?.role === 'store') return victim === 'member'
  if (victim === 'pod') return takes.includes('pod')
  if (victim === 'api') return takes.includes('nothing')
  return takes === 'node' ? victim === 'node' : takes !== 'pod' && takes !== 'future pod' && !takes.includes('nothing')
}

export const faultsFor = (victim: Victim): FaultKind[] => catalogue.filter(kind => kind.mends !== true && canHit(kind, victim))
