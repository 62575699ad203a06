// The `why` benchmark fills a cluster's history with writes, and then times the whole `kabuki why` command.

import { prepareApiTarget } from './api.js'
import { withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { median } from './measurement-rounds.js'
import type { Scenario } from './scenario.js'

const writes = 90_000
const inFlight = 32
const fillMsMax = 300_000
const rounds = 5

export const why: Scenario = {
  name: 'why',
  description: `kabuki why after ${writes} writes, which is more than the history keeps; median of ${rounds}`,
  targets: [{ measurement: 'answer', at: 'most', value: 1_000 }],
  run: () =>
    withCluster(['--stores', '1'], async cluster => {
      const load = new HttpLoad(credentialsOf(cluster.kubeconfig))
      try {
        const target = await prepareApiTarget(load, () => Number.NaN)
        await load.runRequests(inFlight, fillMsMax, n => target.create(n), writes)
        await load.request('POST', '/api/v1/namespaces/default/configmaps', { metadata: { name: 'last' } })
      } finally {
        load.close()
      }
      const isFull = (await cluster.command('why', 'node/worker-1')).includes('older than the record')
      if (!isFull) throw new Error('the history still has its first writes, so it is not full')
      const times: number[] = []
      for (let round = 0; round < rounds; round++) {
        const startMs = performance.now()
        await cluster.command('why', 'configmap/last')
        times.push(performance.now() - startMs)
      }
      return [{ name: 'answer', unit: 'ms', value: median(times), isCost: true }]
    })
}
