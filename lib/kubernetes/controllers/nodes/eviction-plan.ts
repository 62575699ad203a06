// Pure functions that compute when a pod must be evicted because of its node's NoExecute taints.

import type { Pod, Taint } from '../../kinds/index.js'
import { tolerates } from '../../scheduler/index.js'

/**
 * How long the pod may stay, in milliseconds on the cluster's clock: 0 if a taint is not tolerated, Infinity if all are
 * tolerated forever. Each taint uses its first matching toleration, and the shortest one wins (upstream's
 * GetMatchingTolerations).
 */
export function tolerationTimeMs(pod: Pod, taints: readonly Taint[]): number {
  const noExecuteTaints = taints.filter(({ effect }) => effect === 'NoExecute')
  let shortest = Number.POSITIVE_INFINITY
  for (const taint of noExecuteTaints) {
    const matching = pod.spec.tolerations?.find(toleration => tolerates(toleration, taint))
    if (matching === undefined) return 0
    if (matching.tolerationSeconds !== undefined)
      shortest = Math.min(shortest, Math.max(0, matching.tolerationSeconds) * 1000)
  }
  return shortest
}

/**
 * Returns when to evict the pod, or undefined if it may stay. As upstream, an eviction that is already scheduled keeps
 * its time for as long as the pod tolerates all taints, even if other tolerations now apply.
 */
export function planEviction(
  pod: Pod,
  taints: readonly Taint[],
  scheduledMs: number | undefined,
  nowMs: number
): number | undefined {
  const toleratedMs = tolerationTimeMs(pod, taints)
  if (toleratedMs === Number.POSITIVE_INFINITY) return undefined
  const isTolerated = (taint: Taint): boolean =>
    pod.spec.tolerations?.some(toleration => tolerates(toleration, taint)) === true
  if (taints.some(taint => taint.effect === 'NoExecute' && !isTolerated(taint))) return nowMs
  return scheduledMs ?? nowMs + toleratedMs
}
