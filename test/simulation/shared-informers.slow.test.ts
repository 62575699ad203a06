// Tests that the controllers of a manager share its informers, and wait only for their own keys.

import t from 'tap'
import { Cluster, inDefault, podOf } from './simulated-cluster.js'

const manager = 'control-0/controller-manager'
const replicaSets = '/apis/apps/v1/namespaces/default/replicasets'

function createReplicaSet(cluster: Cluster, name: string, replicas = 1): void {
  const labels = { app: name }
  const template = { metadata: { labels }, spec: podOf(name).spec }
  cluster.request('POST', replicaSets, {
    metadata: { name },
    spec: { replicas, selector: { matchLabels: labels }, template }
  })
}

const countPods = (cluster: Cluster, name: string): number =>
  cluster.get(`${inDefault}/pods?labelSelector=app%3D${name}`).items.length

t.test('a late watch of pods does not delay the taint of a dead node', async t => {
  const cluster = new Cluster({ nodes: 2, stores: 1 })
  cluster.runPod('web', { nodeName: 'worker-1' })
  cluster.inject('api', manager, { resource: 'pods', watch: 'hold' })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  const isTainted = () =>
    cluster.get('/api/v1/nodes/worker-1').spec.taints?.some(({ effect }) => effect === 'NoExecute')
  const seconds = cluster.until('the node is tainted', isTainted)
  t.ok(seconds >= 40 && seconds <= 65, `${seconds} s`)
})

t.test('a ReplicaSet waits for the pods that it has not seen, and others go on', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  createReplicaSet(cluster, 'other', 0)
  cluster.wait(2)
  cluster.inject('api', manager, { resource: 'pods', watch: 'hold' })
  createReplicaSet(cluster, 'web')
  cluster.wait(2)
  for (const name of ['web', 'other']) cluster.request('PATCH', `${replicaSets}/${name}`, { spec: { replicas: 3 } })
  cluster.wait(5)
  t.strictSame([countPods(cluster, 'web'), countPods(cluster, 'other')], [1, 3])
})

t.test('a relist takes a key out of its back-off', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const enforce = level =>
    cluster.request('PATCH', inDefault, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': level } } })
  enforce('restricted')
  createReplicaSet(cluster, 'web')
  cluster.wait(180)
  enforce('privileged')
  cluster.inject('kill', 'control-0/apiserver')
  cluster.until('the API server is ready', () => cluster.try('GET', '/readyz').ok)
  const seconds = cluster.until('the pod exists', () => countPods(cluster, 'web') === 1, 300)
  t.ok(seconds <= 40, `${seconds} s`)
})

t.test('a manager lists pods once, however many controllers read them', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  createReplicaSet(cluster, 'web')
  cluster.request('POST', `${inDefault}/services`, {
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, ports: [{ port: 80 }] }
  })
  cluster.wait(5)
  cluster.inject('api', manager, { verb: 'list', resource: 'pods', delayMs: 1 })
  cluster.inject('kill', 'control-0/apiserver')
  cluster.wait(60)
  t.equal(cluster.resultOf(cluster.host.faults()).faults.find(({ fault }) => fault.action === 'api').hits, 1)
})

for (const action of ['pause', 'kill'])
  t.test(`a controller catches up after a ${action}, and delays no other`, async t => {
    const cluster = new Cluster({ nodes: 1, stores: 1 })
    createReplicaSet(cluster, 'web')
    cluster.request('POST', `${inDefault}/services`, {
      metadata: { name: 'db' },
      spec: { selector: { app: 'db' }, ports: [{ port: 80 }] }
    })
    cluster.wait(5)
    cluster.inject(action, 'control-0/replicaset-controller', { forMs: 20_000 })
    cluster.request('PATCH', `${replicaSets}/web`, { spec: { replicas: 2 } })
    cluster.request('POST', `${inDefault}/pods`, { ...podOf('db'), metadata: { name: 'db', labels: { app: 'db' } } })
    cluster.wait(10)
    t.equal(countPods(cluster, 'web'), 1)
    t.equal(cluster.get(`${inDefault}/endpoints/db`).subsets[0].addresses.length, 1)
    cluster.wait(15)
    t.equal(countPods(cluster, 'web'), 2)
  })

t.test('a rule for the watch of one controller is rejected, and names the manager', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  createReplicaSet(cluster, 'web')
  cluster.wait(2)
  t.throws(
    () => cluster.inject('api', 'control-0/replicaset-controller', { resource: 'pods', watch: 'hold' }),
    /controller-manager/
  )
})
