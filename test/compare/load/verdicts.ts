// Judges kabuki's outcome of a case by upstream's.

import type { Outcome } from './timeline.js'

const failedPointsMax = 10
const replicaPercentMax = 15

/** Returns the results that differ. A case matches if there are none. */
export function findDifferences(ours: Outcome, upstream: Outcome): string[] {
  const replicaGap = Math.abs(ours.peakReplicas - upstream.peakReplicas)
  const matches = {
    'failed calls': Math.abs(ours.failedPercent - upstream.failedPercent) <= failedPointsMax,
    replicas: replicaGap <= 1 || 100 * replicaGap <= replicaPercentMax * upstream.peakReplicas,
    restarts: ours.restarts > 0 === upstream.restarts > 0
  }
  return Object.keys(matches).filter(result => !matches[result])
}
