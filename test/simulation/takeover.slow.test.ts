// Tests what a controller manager does first when it takes over.

import t from 'tap'
import { Cluster, inDefault } from './simulated-cluster.js'

const taintOf = (cluster: Cluster, name: string) =>
  cluster.get(`/api/v1/nodes/${name}`).spec.taints?.find(({ effect }) => effect === 'NoExecute')

function failOver(cluster: Cluster): void {
  const lease = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager'
  const holder = () => cluster.get(lease).spec.holderIdentity
  const old = holder()
  cluster.inject('kill', 'controller-manager:leader')
  cluster.until('a new manager leads', () => holder() !== old)
}

function startWithTaintedNode(): Cluster {
  const cluster = new Cluster({ nodes: 4, stores: 1 })
  cluster.runPod('web', { nodeName: 'worker-1' })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.until('the node is tainted', () => taintOf(cluster, 'worker-1'))
  return cluster
}

t.test('a new manager taints a dead node again', async t => {
  const cluster = startWithTaintedNode()
  const old = taintOf(cluster, 'worker-1')
  failOver(cluster)
  cluster.wait(1)
  t.ok(taintOf(cluster, 'worker-1').timeAdded > old.timeAdded)
})

t.test('a new manager calls off the evictions in a small zone in which most nodes have died', async t => {
  const cluster = startWithTaintedNode()
  cluster.inject('kill', 'worker-2,worker-3', { stayDown: true })
  cluster.until('the other nodes are Unknown', () => cluster.nodeStatus('worker-3') === 'Unknown')
  t.ok(taintOf(cluster, 'worker-1'))
  failOver(cluster)
  cluster.wait(320)
  t.equal(taintOf(cluster, 'worker-1'), undefined)
  t.equal(cluster.get(`${inDefault}/pods/web`).metadata.deletionTimestamp, undefined)
})

/** Fails over with an object whose owner is gone. Returns a function that says whether that object still exists. */
function failOverWithGarbage(cluster: Cluster): () => boolean {
  failOver(cluster)
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'nobody', uid: 'nobody' }]
  cluster.request('POST', `${inDefault}/configmaps`, { metadata: { name: 'garbage', ownerReferences } })
  return () => cluster.try('GET', `${inDefault}/configmaps/garbage`).ok
}

const breakListing = (cluster: Cluster) =>
  cluster.inject('api', [], { verb: 'list', resource: 'podtemplates', fail: 500 })

t.test('a new garbage collector waits 30 s for a kind that cannot be listed', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  breakListing(cluster)
  const exists = failOverWithGarbage(cluster)
  cluster.wait(28)
  t.ok(exists())
  cluster.wait(4)
  t.notOk(exists())
})

t.test('a new garbage collector starts as soon as it has listed every kind', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  const exists = failOverWithGarbage(cluster)
  cluster.wait(5)
  t.notOk(exists())
})
