// Tests that the wait for a leader leads to what ended the last leader's term, also after that fault is over.

import t from 'tap'
import { ExplainedCluster } from './explained-cluster.js'

const faultsBehind = ({ waiting }, pattern: RegExp) =>
  waiting.filter(({ text }) => pattern.test(text)).map(({ steps }) => steps.flatMap(({ fault }) => fault ?? []))

for (const component of ['controller-manager', 'scheduler'])
  t.test(`a ${component} that waits for its old Lease leads to the power cut`, async t => {
    const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
    cluster.inject('kill', component, { power: true })
    cluster.wait(4)
    cluster.createPod('web')
    t.strictSame(faultsBehind(cluster.why(component), /is the leader at the moment/), [['kill-1']])
    if (component === 'scheduler') t.strictSame(faultsBehind(cluster.why('pod/web'), /is the leader/), [['kill-1']])
    cluster.wait(30)
    t.strictSame(cluster.why(component).waiting, [])
  })

t.test('candidates that cannot reach the store lead to the faults on its members', async t => {
  const cluster = new ExplainedCluster({ nodes: 0, stores: 3 })
  cluster.inject('kill', 'scheduler', { power: true })
  cluster.inject('kill', 'control-1/store,control-2/store', { stayDown: true })
  cluster.wait(20)
  t.strictSame(faultsBehind(cluster.why('scheduler'), /is the leader at the moment/), [['kill-1', 'kill-2']])
})
