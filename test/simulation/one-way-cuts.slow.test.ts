// Tests that the components' connections stall if either direction of a link drops everything, as TCP does.

import t from 'tap'
import { stalledLinksOf } from '../../lib/runtime/actor/index.js'
import { Cluster } from './simulated-cluster.js'

t.test('a link stalls if only the opposite link drops everything', async t => {
  t.strictSame(stalledLinksOf({ 'a>b': { cut: true }, 'a>c': { loss: 1 } }), ['b>a', 'c>a'])
  t.strictSame(stalledLinksOf({ 'a>b': { cut: true }, 'b>a': { loss: 1 } }), [])
  t.strictSame(stalledLinksOf({ 'a>b': { loss: 0.9, delayMs: 5 } }), [])
})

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
