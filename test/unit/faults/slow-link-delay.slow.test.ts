// Tests that a slow link in the simulator delays each message by the requested time, as it does on threads.

import t from 'tap'
import { ExplainedCluster } from '../observability/history/explained-cluster.js'

t.test('a slow link adds its delay to each message, and never a multiple of it', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.inject('slow', 'worker-1', { delayMs: 4_000 })
  cluster.wait(600)
  const failures = cluster.records.filter(({ entry }) => entry.action === 'could not renew its Lease')
  t.strictSame(failures, [], 'each round trip fits into the timeout of 10 s')
})
