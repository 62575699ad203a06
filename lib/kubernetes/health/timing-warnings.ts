// Says in a report that its cluster does not have Kubernetes' timing.

import type { ClusterStatus } from './cluster-status.js'

export const timingWarnings = (timing: ClusterStatus['timing']): string[] =>
  timing === 'quick' ? ['the cluster has quick timing, so these are not the times of Kubernetes'] : []
