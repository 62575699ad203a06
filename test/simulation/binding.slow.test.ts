// Tests what the scheduler reports when the outcome of a binding is unknown.

import t from 'tap'
import { Cluster, inDefault } from './simulated-cluster.js'

t.test('a scheduler that gets no response to a binding reports a failure, although the pod runs', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  cluster.inject('api', 'control-0/scheduler', { verb: 'create', resource: 'pods/binding', loseAnswer: true })
  cluster.runPod('web')
  const { items } = cluster.get(`${inDefault}/events?fieldSelector=involvedObject.name%3Dweb`)
  t.strictSame(
    items.map(({ reason }) => reason).filter(reason => reason.includes('Schedul')),
    ['FailedScheduling']
  )
})
