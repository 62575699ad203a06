// Tests what becomes of the Lease and the work of a controller manager or scheduler that is killed or paused.

import t from 'tap'
import { Cluster, inDefault, podOf } from './simulated-cluster.js'

const leaseOf = (cluster: Cluster, component: string) =>
  cluster.get(`/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-${component}`).spec

for (const component of ['controller-manager', 'scheduler'])
  t.test(`a restarted ${component} has a new identity, and waits for its old Lease`, async t => {
    const cluster = new Cluster({ nodes: 0, stores: 1 })
    const holder = () => leaseOf(cluster, component).holderIdentity
    const first = holder()
    cluster.inject('kill', first)
    const seconds = cluster.until('the Lease has a new holder', () => holder() !== first)
    t.ok(seconds >= 15 && seconds <= 17, `${seconds} s`)
    t.equal(leaseOf(cluster, component).leaseTransitions, 1)

    const second = holder()
    cluster.inject('kill', second) // A holder's identity is also a target.
    cluster.wait(2)
    t.equal(holder(), second)
    cluster.advanceClock(15)
    cluster.wait(1)
    t.notOk([first, second].includes(holder()), 'advancing the clock passes the time of the Lease')
  })

t.test('a controller manager that was paused past its Lease creates pods beside its successor, and then exits', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1, controllerManagers: 2 })
  const created = []
  const createReplicaSet = (name: string) => {
    const template = { ...podOf(name), metadata: { labels: { name } } }
    const spec = { replicas: 2, selector: { matchLabels: { name } }, template }
    cluster.request('POST', '/apis/apps/v1/namespaces/default/replicasets', { metadata: { name }, spec })
    cluster.wait(1)
    return created.filter(label => label === name).length
  }
  cluster.host.watch(
    `${inDefault}/pods?watch=1`,
    600_000,
    ({ type, object }) => type === 'ADDED' && created.push(object.metadata.labels.name)
  )
  t.equal(createReplicaSet('before'), 2)
  const old = leaseOf(cluster, 'controller-manager').holderIdentity
  cluster.inject('pause', old, { forMs: 30_000 })
  cluster.wait(31)
  t.not(leaseOf(cluster, 'controller-manager').holderIdentity, old)
  t.ok(createReplicaSet('during') > 2)
  cluster.wait(10)
  t.equal(createReplicaSet('after'), 2)
})

t.test('a fault that targets the leader waits until the old Lease has expired', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.inject('kill', 'scheduler:leader')
  t.match(cluster.inject('kill', 'scheduler:leader').done, /^control-0\/scheduler is restarted/)
})

t.test('a fault that needs a running controller waits until its manager leads again', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.inject('kill', 'controller-manager')
  cluster.wait(1)
  t.match(cluster.inject('kill', 'deployment-controller').done, /control-0\/deployment-controller/)
})
