// Tests that the components' connections stall if either direction of a link drops everything, as TCP does.

import t from 'tap'
import { Cluster } from './simulated-cluster.js'

for (const [action, options] of [
  ['cut', {}],
  ['partition', {}],
  ['lose', { share: 1 }]
] as const)
  t.test(`a node that receives nothing because of \`${action} --one-way\` cannot send heartbeats`, async t => {
    const cluster = new Cluster({ nodes: 2, stores: 1 })
    const renewTime = () =>
      cluster.get('/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1').spec.renewTime
    cluster.inject(action, ['control-0', 'worker-1'], { oneWay: true, forMs: 70_000, ...options })
    cluster.wait(1)
    const before = renewTime()
    cluster.until('the node is Unknown', () => cluster.nodeStatus('worker-1') === 'Unknown', 65)
    t.equal(renewTime(), before)
    cluster.until('the node is back', () => cluster.nodeStatus('worker-1') === 'True')
  })
