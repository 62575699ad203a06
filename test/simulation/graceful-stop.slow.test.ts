// Tests what each component does when it is stopped gracefully, as by SIGTERM.

import t from 'tap'
import { Cluster, conditionOf, inDefault } from './simulated-cluster.js'

const leaseOf = (cluster: Cluster, component: string) =>
  cluster.get(`/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-${component}`).spec
const apiAddresses = (cluster: Cluster): string[] =>
  (cluster.get(`${inDefault}/endpoints/kubernetes`).subsets ?? []).flatMap(({ addresses }) =>
    addresses.map(({ ip }) => ip)
  )
const storeLeader = (cluster: Cluster) =>
  cluster.host.cluster.parts().find(({ role, leads }) => role === 'store' && leads)?.address

t.test('a stopped API server refuses requests, and serves its open watches for 60 s', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1, apiservers: 2 })
  const seen = []
  const watch = cluster.host.watch(`${inDefault}/configmaps?watch=1`, 600_000, ({ object }) =>
    seen.push(object.metadata.name)
  )
  cluster.wait(1)
  const holder = leaseOf(cluster, 'scheduler').holderIdentity
  t.match(cluster.inject('stop', 'control-0/apiserver').done, /^stopping control-0\/apiserver; it stays down until/)
  cluster.wait(1)
  t.throws(() => cluster.send('GET', '/readyz'), /unreachable/)
  cluster.wait(50)
  cluster.request('POST', `${inDefault}/configmaps`, { metadata: { name: 'late' } })
  cluster.wait(1)
  t.ok(seen.includes('late'))
  const seconds = cluster.until('the server has exited', () => !cluster.world.isRunning('control-0/apiserver'))
  t.ok(seconds >= 7 && seconds <= 11, `${seconds} s`)
  t.ok(watch.value.ok, 'the watch ends without an error')
  t.equal(leaseOf(cluster, 'scheduler').holderIdentity, holder, 'the components use the other server')
})

t.test('a stopped API server finishes the requests in flight', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.inject('api', [], { user: 'system:root', resource: 'configmaps', delay: '3s' })
  const pending = cluster.host.request(
    { method: 'POST', path: `${inDefault}/configmaps`, body: { metadata: { name: 'slow' } } },
    9_000
  )
  cluster.wait(1)
  t.notOk(pending.done)
  cluster.inject('stop', 'apiserver')
  t.equal(cluster.resultOf(pending).ok, true)
})

t.test('a stopped API server fails its readiness check while it tries to leave the Endpoints', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.inject('pause', 'store')
  cluster.inject('stop', 'apiserver')
  t.hasStrict(cluster.send('GET', '/readyz/shutdown'), {
    status: 500,
    text: 'internal server error: process is shutting down\n'
  })
  cluster.wait(21)
  t.throws(() => cluster.send('GET', '/readyz/shutdown'), /unreachable/)
})

t.test(
  'a stopped API server leaves the Endpoints of the Service kubernetes, and is ready 4 s after it is resumed',
  async t => {
    const cluster = new Cluster({ nodes: 0, stores: 1, apiservers: 2 })
    const addressesWithout = (apiserver: string) => {
      cluster.inject('stop', apiserver)
      cluster.wait(1)
      const addresses = apiAddresses(cluster)
      cluster.inject('resume', apiserver)
      cluster.wait(4)
      t.equal(cluster.send('GET', '/readyz', undefined, apiserver).status, 200)
      return addresses
    }
    cluster.until('both servers are listed', () => apiAddresses(cluster).length === 2)
    const [first, second] = apiAddresses(cluster)
    t.strictSame(addressesWithout('control-0/apiserver'), [second])
    t.strictSame(addressesWithout('control-1/apiserver'), [first])
  }
)

t.test('a stopped scheduler releases its Lease, and a stopped controller manager does not', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1, schedulers: 2, controllerManagers: 2 })
  const secondsToReplace = (component: string): number => {
    const old = leaseOf(cluster, component).holderIdentity
    cluster.inject('stop', `${component}:leader`)
    return cluster.until(
      'there is a new holder',
      () => ![old, '', undefined].includes(leaseOf(cluster, component).holderIdentity)
    )
  }
  t.ok(secondsToReplace('scheduler') <= 5)
  t.ok(secondsToReplace('controller-manager') >= 13)
  cluster.inject('stop', 'scheduler:leader')
  cluster.wait(1)
  t.hasStrict(leaseOf(cluster, 'scheduler'), { leaseDurationSeconds: 1, leaseTransitions: 1 })
})

t.test('the leader of the store hands over before it exits', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 3 })
  const old = storeLeader(cluster)
  cluster.inject('stop', 'store:leader')
  cluster.world.runUntil(() => !cluster.world.isRunning(old), cluster.world.nowMs + 1_000)
  t.notOk(cluster.world.isRunning(old))
  t.notOk([old, undefined].includes(storeLeader(cluster)))
})

t.test('a stopped kubelet leaves its pods and its Node alone, and stays down for the given time', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  cluster.runPod('web')
  cluster.inject('stop', 'kubelet', { forMs: 10_000 })
  cluster.wait(9)
  t.notOk(cluster.world.isRunning('worker-1/kubelet'))
  t.equal(cluster.nodeStatus('worker-1'), 'True')
  cluster.wait(5)
  t.ok(cluster.world.isRunning('worker-1/kubelet'))
  const pod = cluster.get(`${inDefault}/pods/web`)
  t.strictSame([conditionOf(pod, 'Ready'), pod.status.containerStatuses[0].restartCount], ['True', 0])
})

t.test('a control plane machine that shuts down hands over, drains for its grace period, and boots again', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 3, apiservers: 3, schedulers: 3 })
  const leader = storeLeader(cluster)
  const machine = leader.split('/')[0]
  const running = () =>
    ['store', 'apiserver', 'scheduler'].filter(role => cluster.world.isRunning(`${machine}/${role}`))
  // Each watch goes to the next API server.
  const watches = [0, 1, 2].map(() => cluster.host.watch(`${inDefault}/configmaps?watch=1`, 600_000, () => {}))
  cluster.wait(1)
  t.match(cluster.inject('shutdown', 'store:leader', { forMs: 5_000 }).done, /its components have 10 s to terminate/)
  cluster.wait(0.5)
  t.notOk([leader, undefined].includes(storeLeader(cluster)), 'another member leads before an election timeout')
  cluster.wait(9)
  t.strictSame(running(), ['apiserver'])
  cluster.wait(1)
  t.strictSame([running(), watches.filter(({ done }) => done).length], [[], 1])
  cluster.wait(4)
  t.strictSame(running(), [])
  cluster.until('the machine has booted', () => running().length === 3)
  t.strictSame(cluster.host.cluster.activeFaults, [])
})

t.test('a control plane machine powers off as soon as its components have exited', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 3 })
  cluster.inject('shutdown', 'control-2', { forMs: 1_000 })
  cluster.wait(2)
  t.strictSame(cluster.host.cluster.activeFaults, [])
  t.strictSame(cluster.inject('shutdown', '*').targets, ['worker-1'], 'a glob that matches nodes hits only those')
})

t.test('a stopped control plane machine has no deadline, and `resume` ends a shutdown', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const isRunning = (role: string) => cluster.world.isRunning(`control-0/${role}`)
  cluster.inject('shutdown', 'control-0')
  cluster.wait(1)
  cluster.inject('resume', 'control-0')
  cluster.wait(15)
  t.equal(cluster.send('GET', '/readyz').status, 200)
  cluster.host.watch(`${inDefault}/configmaps?watch=1`, 600_000, () => {})
  cluster.wait(1)
  cluster.inject('stop', 'control-0')
  cluster.wait(15)
  t.strictSame(['store', 'controller-manager', 'apiserver'].map(isRunning), [false, false, true])
})

t.test('stop rejects what has no graceful stop, and names another fault', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  t.throws(() => cluster.inject('stop', 'worker-1'), /is a machine.*chaos shutdown worker-1/)
  t.throws(() => cluster.inject('stop', 'deployment-controller'), /has no graceful stop.*--stay-down/)
  cluster.inject('pause', 'scheduler')
  t.throws(() => cluster.inject('stop', 'scheduler'), /is paused, so it cannot shut down/)
  t.throws(() => cluster.inject('stop', 'control-0'), /control-0\/scheduler is paused/)
})
