// Decides which faults of the catalogue the dashboard offers for each kind of target.

import { catalogue, type FaultKind } from '../../../faults/index.js'

/**
 * The targets for which the dashboard offers faults: a control plane machine, a machine that runs a store member, a
 * node, a pod or an apiserver.
 */
export type FaultTargetKind = 'machine' | 'member' | 'node' | 'pod' | 'api'

function canTarget({ targetType, random }: FaultKind, targetKind: FaultTargetKind): boolean {
  if (targetType === 'component') return false // The forms target machines and pods.
  if (targetType === 'apiserver') return targetKind === 'api'
  if (random?.role === 'store') return targetKind === 'member'
  if (targetKind === 'pod') return targetType.includes('pod')
  if (targetKind === 'api') return targetType.includes('nothing')
  return targetType === 'node'
    ? targetKind === 'node'
    : targetType !== 'pod' && targetType !== 'future pod' && !targetType.includes('nothing')
}

export const faultsFor = (targetKind: FaultTargetKind): FaultKind[] =>
  catalogue.filter(kind => kind.endsFaults !== true && canTarget(kind, targetKind))

/** Of the faults that an API server offers, a flood goes to that server, and the others to all of them. */
export const targetOfFault = (
  { targetType }: FaultKind,
  targetKind: FaultTargetKind,
  selected: string | undefined
): string | undefined => (targetKind === 'api' && targetType !== 'apiserver' ? undefined : selected)
