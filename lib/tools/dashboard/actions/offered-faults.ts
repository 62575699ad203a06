// Decides which faults of the catalogue the dashboard offers for each kind of target.

import { catalogue, type FaultKind } from '../../../faults/index.js'

/**
 * The targets for which the dashboard offers faults: a control plane machine, a machine that runs a store member, a
 * node, a pod, a Service or an apiserver.
 */
export type FaultTargetKind = 'machine' | 'member' | 'node' | 'pod' | 'service' | 'api'

function canTarget({ targetType, random, takesControlPlane }: FaultKind, targetKind: FaultTargetKind): boolean {
  if (targetType === 'component') return false // The forms target machines and pods.
  if (targetType === 'server') return targetKind === 'api' || targetKind === 'service'
  if (targetKind === 'service') return false
  if (random?.role === 'store') return targetKind === 'member'
  if (targetKind === 'pod') return targetType.includes('pod')
  if (targetKind === 'api') return targetType.includes('nothing')
  return targetType === 'node'
    ? targetKind === 'node' || takesControlPlane === true
    : targetType !== 'pod' && targetType !== 'future pod' && !targetType.includes('nothing')
}

export const faultsFor = (targetKind: FaultTargetKind): FaultKind[] =>
  catalogue.filter(kind => kind.endsFaults !== true && canTarget(kind, targetKind))

/** A flood goes to the selected API server, whereas the other faults of the API apply to all servers. */
export const targetOfFault = (
  { targetType }: FaultKind,
  targetKind: FaultTargetKind,
  selected: string | undefined
): string | undefined => (targetKind === 'api' && targetType !== 'server' ? undefined : selected)

/** The options that a form leaves out if its target is a Service. They describe requests to the API. */
export const apiFloodFields = [
  'request',
  'watchers',
  'namespace',
  'selector',
  'encoding',
  'fromCache',
  'sizeBytes',
  'user',
  'pick',
  'seed'
]
