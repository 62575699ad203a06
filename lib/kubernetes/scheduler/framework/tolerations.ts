// Matches a pod's tolerations against a node's taints, like k8s.io/component-helpers/scheduling/corev1.

import type { Taint, Toleration } from '../../kinds/index.js'
import { standInLabel } from '../../names/index.js'

export function tolerates(toleration: Toleration, taint: Taint): boolean {
  if ((toleration.effect ?? '') !== '' && toleration.effect !== taint.effect) return false
  // An empty key with `Exists` tolerates every taint except the one on stand-in nodes. CNI and monitoring DaemonSets
  // use such a toleration, but are meant only for real machines.
  if (((toleration.key ?? '') !== '' || taint.key === standInLabel) && toleration.key !== taint.key) return false
  switch (toleration.operator ?? '') {
    case '':
    case 'Equal':
      return (toleration.value ?? '') === (taint.value ?? '')
    case 'Exists':
      return true
    default:
      return false
  }
}

export function toleratesTaint(tolerations: readonly Toleration[], taint: Taint): boolean {
  for (const toleration of tolerations) if (tolerates(toleration, taint)) return true
  return false
}

/** Returns the first `NoSchedule` or `NoExecute` taint that is not tolerated. */
export function findUntoleratedTaint(taints: readonly Taint[], tolerations: readonly Toleration[]): Taint | undefined {
  for (const taint of taints) {
    if ((taint.effect === 'NoSchedule' || taint.effect === 'NoExecute') && !toleratesTaint(tolerations, taint))
      return taint
  }
  return undefined
}
