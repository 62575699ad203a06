// Tests what becomes of the Lease and the work of a controller manager or scheduler that is killed or paused.

import t from 'tap'
import { Cluster, inDefault, podOf } from './simulated-cluster.js'

const leasePath = (component: string) => `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-${component}`
const leaseOf = (cluster: Cluster, component: string) => cluster.get(leasePath(component)).spec
const withStandbys = { nodes: 0, stores: 1, schedulers: 2, controllerManagers: 2 }

/** A candidate reads the Lease at least this often. */
const attemptSMax = 4.4

for (const component of ['controller-manager', 'scheduler'])
  t.test(`a restarted ${component} has a new identity, and waits for its old Lease`, async t => {
    const cluster = new Cluster({ nodes: 0, stores: 1 })
    const holder = () => leaseOf(cluster, component).holderIdentity
    const first = holder()
    cluster.inject('kill', first)
    const seconds = cluster.until('the Lease has a new holder', () => holder() !== first)
    t.ok(seconds >= 15 && seconds <= 15 + attemptSMax + 1, `${seconds} s`)
    t.equal(leaseOf(cluster, component).leaseTransitions, 1)

    const second = holder()
    cluster.inject('kill', second) // A holder's identity is also a target.
    cluster.wait(2)
    t.equal(holder(), second)
    cluster.advanceClock(15 + attemptSMax)
    cluster.wait(1)
    t.notOk([first, second].includes(holder()), 'advancing the clock passes the time of the Lease')
  })

t.test(
  'a controller manager that was paused past its Lease creates pods beside its successor, and then exits',
  async t => {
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
    t.ok(createReplicaSet('during') + createReplicaSet('still') > 4, 'the two race, and create too many pods')
    cluster.wait(10)
    t.equal(createReplicaSet('after'), 2)
  }
)

t.test('a fault that targets the leader waits until the old Lease has expired', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.inject('kill', 'scheduler:leader')
  t.match(cluster.inject('kill', 'scheduler:leader').done, /^control-0\/scheduler is restarted/)
})

t.test('a fault that needs a running controller waits until its manager leads again', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  for (const [seconds, state] of [
    [0.5, 'is restarting'],
    [3, 'waits for its Lease']
  ] as const) {
    cluster.inject('kill', 'controller-manager')
    cluster.wait(seconds)
    const { done } = cluster.inject('kill', 'deployment-controller')
    t.match(done, /control-0\/deployment-controller/, `the manager ${state}`)
  }
})

for (const [component, source] of [
  ['controller-manager', 'kube-controller-manager'],
  ['scheduler', 'default-scheduler']
]) {
  t.test(`advancing the clock passes the Lease of a dead ${component}, and each election has an Event`, async t => {
    const cluster = new Cluster(withStandbys)
    const holder = () => leaseOf(cluster, component).holderIdentity
    const first = holder()
    cluster.inject('kill', first, { stayDown: true })
    cluster.wait(1)
    cluster.advanceClock(10)
    cluster.wait(1)
    t.equal(holder(), first)
    cluster.advanceClock(5 + 2 * attemptSMax)
    t.not(holder(), first)
    const { items } = cluster.get(
      `/api/v1/namespaces/kube-system/events?fieldSelector=involvedObject.name=kube-${component}`
    )
    const common = {
      type: 'Normal',
      reason: 'LeaderElection',
      source: { component: source },
      involvedObject: { kind: 'Lease' }
    }
    t.hasStrict(
      items,
      [first, holder()].map(identity => ({ ...common, message: `${identity} became leader` }))
    )
  })

  t.test(`advancing the clock deposes a ${component} that is paused, but not one that is running`, async t => {
    const cluster = new Cluster(withStandbys)
    const first = leaseOf(cluster, component).holderIdentity
    cluster.advanceClock(60)
    t.equal(leaseOf(cluster, component).holderIdentity, first)
    cluster.inject('pause', first, { forMs: 5_000 })
    cluster.advanceClock(60)
    t.not(leaseOf(cluster, component).holderIdentity, first)
  })
}

t.test('advancing the clock passes the time until a standby notices a released Lease', async t => {
  const cluster = new Cluster(withStandbys)
  const first = leaseOf(cluster, 'scheduler').holderIdentity
  cluster.inject('stop', first)
  cluster.wait(0.1)
  cluster.advanceClock(5)
  cluster.wait(0.1)
  t.notOk([first, '', undefined].includes(leaseOf(cluster, 'scheduler').holderIdentity))
})

t.test('a restarted component takes over as soon as it finds its old Lease deleted', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.inject('kill', 'scheduler')
  cluster.wait(1)
  cluster.request('DELETE', leasePath('scheduler'))
  t.ok(cluster.until('the Lease exists', () => cluster.try('GET', leasePath('scheduler')).ok) <= 5)
})

t.test('a leader creates its deleted Lease again, and keeps running', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const before = leaseOf(cluster, 'scheduler')
  cluster.request('DELETE', leasePath('scheduler'))
  cluster.wait(2.5)
  const after = leaseOf(cluster, 'scheduler')
  t.hasStrict(after, { holderIdentity: before.holderIdentity, leaseTransitions: 0 })
  t.not(after.acquireTime, before.acquireTime)
})

t.test('a change to the metadata of a Lease does not count as a renewal', async t => {
  const cluster = new Cluster(withStandbys)
  const first = leaseOf(cluster, 'scheduler').holderIdentity
  cluster.inject('pause', first)
  for (let seconds = 0; seconds < 24; seconds += 3) {
    cluster.request('PATCH', leasePath('scheduler'), { metadata: { annotations: { at: String(seconds) } } })
    cluster.wait(3)
  }
  t.not(leaseOf(cluster, 'scheduler').holderIdentity, first)
})

t.test('a new leader renews its Lease at once', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.inject('kill', 'scheduler')
  cluster.until('the Lease has a new holder', () => leaseOf(cluster, 'scheduler').leaseTransitions === 1)
  cluster.wait(0.1)
  const { acquireTime, renewTime } = leaseOf(cluster, 'scheduler')
  t.ok(renewTime > acquireTime)
})

t.test('leaders whose API server freezes lose their Leases, and lead again through another server', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1, apiservers: 2 })
  const holderOf = (component: string) =>
    JSON.parse(cluster.send('GET', leasePath(component), undefined, 'control-1/apiserver').text).spec.holderIdentity
  const before = { scheduler: holderOf('scheduler'), 'controller-manager': holderOf('controller-manager') }
  cluster.inject('pause', 'control-0/apiserver')
  cluster.wait(45)
  for (const [component, holder] of Object.entries(before)) t.not(holderOf(component), holder, component)
})
