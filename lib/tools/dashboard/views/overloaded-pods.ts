// Finds the pods that are overloaded at one moment. Their status does not show it until a probe has failed.

import { overloadedPodProblems, type Problem } from '../../../kubernetes/health/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import type { ObjectIndex } from './objects/object-index.js'

export const overloadedPodsAt = (history: ClusterHistory, us: number): Problem[] =>
  overloadedPodProblems(history.actorsAt(us))

/** Returns the problems by the keys of the pods and of their owners. An owner gets that of its first pod. */
export function overloadsByObject(overloads: readonly Problem[], objects: ObjectIndex): Map<string, Problem> {
  const byKey = new Map<string, Problem>()
  for (const overload of overloads)
    for (let item = objects.get(overload.subject); item !== undefined && !byKey.has(item.key); item = item.owner)
      byKey.set(item.key, overload)
  return byKey
}
