// Runs the network cases in the simulator. test/e2e/network-cases.slow.test.ts expects the same results on
// threads.

import t from 'tap'
import { SimulatedHost } from '../../../../lib/hosts/simulator/experiment/index.js'
import { clusterActors } from '../../../../lib/hosts/simulator/node/cluster-seed.js'
import { expectedResults, runNetworkCases } from '../../tools/chaos/probe/network-cases.js'

t.test('Services, DNS, NetworkPolicies and Ingresses work in the simulator', async t => {
  const host = new SimulatedHost({ cluster: { nodes: 2, stores: 1 } }, { cast: clusterActors, seed: 1 })
  host.start()
  const task = runNetworkCases(host, { image: 'nginx' })
  let next = task.next()
  for (; !next.done; next = task.next()) host.tick()
  t.strictSame(next.value, expectedResults)
})
