// Resolves `maxSurge` and `maxUnavailable`, which limit how far a rolling update may go above and below the desired
// replica count.

import type { Deployment } from '../../kinds/index.js'
import type { IntOrString } from '../../object/index.js'

/**
 * Converts both bounds to pod counts. A percentage of the desired size rounds up for `maxSurge` and down for
 * `maxUnavailable`. If both are zero a rolling update could not progress, so `maxUnavailable` becomes 1, as in
 * upstream's ResolveFenceposts. `maxUnavailable` never exceeds the replica count.
 */
export function resolveRolloutBounds(deployment: Deployment): {
  readonly maxSurge: number
  readonly maxUnavailable: number
} {
  const { strategy, replicas = 1 } = deployment.spec
  if (strategy?.type === 'Recreate') return { maxSurge: 0, maxUnavailable: 0 }
  const maxSurge = resolveIntOrPercent(strategy?.rollingUpdate?.maxSurge ?? '25%', replicas, Math.ceil)
  const unavailable = resolveIntOrPercent(strategy?.rollingUpdate?.maxUnavailable ?? '25%', replicas, Math.floor)
  const maxUnavailable = maxSurge === 0 && unavailable === 0 ? 1 : unavailable
  return { maxSurge, maxUnavailable: Math.min(maxUnavailable, replicas) }
}

export function resolveIntOrPercent(value: IntOrString, total: number, round: (value: number) => number): number {
  if (typeof value === 'number') return value
  const percent = /^(\d+)%$/.exec(value)?.[1]
  return percent === undefined ? 0 : round((Number(percent) * total) / 100)
}
