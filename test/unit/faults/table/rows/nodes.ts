// Table rows for the faults that apply only to nodes.

import type { ClusterUnderTest } from '../cluster-under-test.js'
import { canRunPodOn } from '../health-checks.js'
import type { FaultRow } from '../row-runner.js'
import { nodes } from '../target-cases.js'

const pressureLastsMs = 310_000 // A kubelet reports pressure for five minutes after it has ended.

async function hasNoDiskPressure(cluster: ClusterUnderTest, name: string): Promise<boolean> {
  const { body } = await cluster.request('GET', `/api/v1/nodes/${name}`)
  return (
    body?.status?.conditions?.some(({ type, status }: any) => type === 'DiskPressure' && status === 'False') === true
  )
}

const exists = async (cluster: ClusterUnderTest, name: string): Promise<boolean> =>
  (await cluster.request('GET', `/api/v1/nodes/${name}`)).code !== 404

export const nodeRows: readonly FaultRow[] = [
  { fault: { action: 'shutdown', grace: '0=1s' }, targetCases: [nodes], isHealthy: canRunPodOn },
  { fault: { action: 'terminate' }, targetCases: [nodes], isHealthy: exists, forMs: 15_000 },
  {
    fault: { action: 'exhaust' },
    extraArguments: ['disk'],
    targetCases: [nodes],
    isHealthy: hasNoDiskPressure,
    recover: cluster => cluster.advance(pressureLastsMs)
  }
]
