// Table rows for clock faults.

import { nodes } from '../aims.js'
import type { Row } from '../row.js'
import type { Subject } from '../subject.js'

/** A Lease is renewed every second. */
const offMsMax = 2_500

async function tellsTheTime(cluster: Subject, node: string): Promise<boolean> {
  const { body } = await cluster.request('GET', `/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/${node}`)
  return Math.abs(Date.parse(body?.spec?.renewTime) - cluster.nowMs()) < offMsMax
}

export const clockRows: readonly Row[] = [
  { fault: { action: 'skew', byMs: -3_600_000 }, aims: [nodes], isWell: tellsTheTime },
  { fault: { action: 'drift', rate: 4 }, aims: [nodes], isWell: tellsTheTime },
  { fault: { action: 'jump', byMs: 30_000 }, aims: [nodes], isWell: tellsTheTime }
]
