// Table rows for clock faults.

import type { ClusterUnderTest } from '../cluster-under-test.js'
import type { FaultRow } from '../row-runner.js'
import { nodes } from '../target-cases.js'

/** A Lease is renewed every second. */
const clockErrorMsMax = 2_500

async function hasCorrectClock(cluster: ClusterUnderTest, node: string): Promise<boolean> {
  const { body } = await cluster.request(
    'GET',
    `/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/${node}`
  )
  return Math.abs(Date.parse(body?.spec?.renewTime) - cluster.nowMs()) < clockErrorMsMax
}

export const clockRows: readonly FaultRow[] = [
  { fault: { action: 'skew', byMs: -3_600_000 }, targetCases: [nodes], isHealthy: hasCorrectClock },
  { fault: { action: 'drift', rate: 4 }, targetCases: [nodes], isHealthy: hasCorrectClock },
  { fault: { action: 'jump', byMs: 30_000 }, targetCases: [nodes], isHealthy: hasCorrectClock }
]
