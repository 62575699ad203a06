// Tests how a kubelet's statuses reach the API, and what it reports of pods that it never starts.

import t from 'tap'
import { ExplainedCluster } from '../unit/observability/history/explained-cluster.js'
import { Cluster, conditionOf, inDefault, podOf } from './simulated-cluster.js'

const small = { nodes: 1, stores: 1 }
const onNode = { nodeName: 'worker-1' }
const statusOf = (cluster: Cluster, name: string) => cluster.get(`${inDefault}/pods/${name}`).status

t.test('a status waits behind that of another pod, and `why` names that pod', async t => {
  const cluster = new ExplainedCluster(small)
  cluster.inject('api', 'worker-1/kubelet', { verb: 'patch', resource: 'pods/status', delay: '20s' })
  cluster.createPod('first', onNode)
  cluster.wait(2)
  cluster.createPod('second', onNode)
  cluster.wait(5)
  const waits = cluster.why('pod/second').waiting.map(({ text }) => text)
  t.match(waits.join(' '), 'it writes one status at a time, and this one waits behind that of pod first.')
  cluster.wait(20)
  t.equal(statusOf(cluster, 'second').startTime, undefined, 'the second status has not been written')
  cluster.inject('heal', [], { all: true })
  cluster.until('both are ready', () =>
    ['first', 'second'].every(name => conditionOf({ status: statusOf(cluster, name) }, 'Ready') === 'True')
  )
  cluster.wait(1)
  t.strictSame(cluster.why('pod/second').waiting, [])
})

t.test('the periodic sync restores a status that another client has overwritten', async t => {
  const cluster = new Cluster(small)
  cluster.runPod('web')
  cluster.request('PATCH', `${inDefault}/pods/web/status`, { status: { phase: 'Pending' } })
  t.ok(cluster.until('the pod runs', () => statusOf(cluster, 'web').phase === 'Running') <= 10.5)
})

t.test('a pod that was deleted before its kubelet saw it ends as Failed', async t => {
  const cluster = new Cluster(small)
  cluster.inject('kill', 'worker-1/kubelet', { forMs: 5_000 })
  const pod = podOf('web', onNode)
  cluster.request('POST', `${inDefault}/pods`, { ...pod, metadata: { name: 'web', finalizers: ['example.com/hold'] } })
  cluster.request('DELETE', `${inDefault}/pods/web`)
  cluster.until('the pod has failed', () => statusOf(cluster, 'web').phase === 'Failed')
  t.equal(statusOf(cluster, 'web').containerStatuses[0].state.terminated.reason, 'ContainerStatusUnknown')
})

t.test('a kubelet rejects a pod that does not tolerate a NoExecute taint of its Node', async t => {
  const cluster = new Cluster(small)
  cluster.runPod('earlier')
  cluster.inject('kill', 'controller-manager', { stayDown: true })
  cluster.request('PATCH', '/api/v1/nodes/worker-1', { spec: { taints: [{ key: 'broken', effect: 'NoExecute' }] } })
  cluster.createPod('web', onNode)
  cluster.wait(2)
  t.hasStrict(statusOf(cluster, 'web'), { phase: 'Failed', reason: 'TaintToleration' })
  t.equal(statusOf(cluster, 'earlier').phase, 'Running')
  cluster.inject('kill', 'worker-1/kubelet')
  cluster.until('a restart ends the earlier pod', () => statusOf(cluster, 'earlier').phase === 'Succeeded')
})
