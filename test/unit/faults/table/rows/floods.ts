// The table's row for floods. test/unit/faults/flood.test.ts tests each option in detail.

import type { ClusterUnderTest } from '../cluster-under-test.js'
import type { FaultRow } from '../row-runner.js'
import type { TargetCases } from '../target-cases.js'

const path = '/api/v1/namespaces/default/configmaps'

export const apiserver: TargetCases = {
  async 'the API server'(cluster) {
    for (const name of ['flooded', 'dry']) await cluster.request('POST', path, { metadata: { name } })
    return { selector: { targets: ['apiserver'] }, victims: ['flooded'], unaffected: ['dry'] }
  }
}

async function isLeftAlone(cluster: ClusterUnderTest, name: string): Promise<boolean> {
  const readVersion = async () => (await cluster.request('GET', `${path}/${name}`)).body.metadata?.resourceVersion
  const before = await readVersion()
  await cluster.sleep(cluster.timeoutMs)
  return before !== undefined && before === (await readVersion())
}

export const floodRows: readonly FaultRow[] = [
  {
    fault: { action: 'flood', request: 'patch configmaps/flooded', rate: 20 },
    targetCases: [apiserver],
    isHealthy: isLeftAlone
  }
]
