// Tests what a kubelet reports after a restart, a reboot, a partition and the deletion of its Node.

import t from 'tap'
import { addDeadWebhook, Cluster, conditionOf, inDefault, removeDeadWebhook } from './simulated-cluster.js'

const small = { nodes: 2, stores: 1 }
const nodePath = '/api/v1/nodes/worker-1'
const healthy = ['NodeHasNoDiskPressure', 'NodeHasSufficientMemory', 'NodeHasSufficientPID']

const kubeletEvents = (cluster: Cluster) =>
  cluster.get('/api/v1/events?fieldSelector=involvedObject.name%3Dworker-1,source%3Dkubelet').items
/** Returns the sorted reasons of the kubelet's Events, except that of its first start. */
const laterReasons = (cluster: Cluster): string[] =>
  kubeletEvents(cluster)
    .slice(1)
    .map(({ reason }) => reason)
    .sort()

t.test('a restarted kubelet records the Events of a start', async t => {
  const cluster = new Cluster(small)
  cluster.inject('kill', 'worker-1/kubelet')
  cluster.wait(5)
  t.strictSame(laterReasons(cluster), ['NodeAllocatableEnforced', ...healthy, 'Starting'])
})

for (const [kubernetesVersion, expected] of [
  ['1.34', ['True', 'False', 'True']],
  ['1.35', ['True']]
])
  t.test(
    `the readiness of a healthy pod with probes is ${expected} after a restart of ${kubernetesVersion}`,
    async t => {
      const cluster = new Cluster({ ...small, kubernetesVersion })
      const probe = { tcpSocket: { port: 80 } }
      const containers = [{ name: 'main', image: 'nginx', startupProbe: probe, readinessProbe: probe }]
      cluster.runPod('web', { nodeName: 'worker-1', containers })
      cluster.inject('kill', 'worker-1/kubelet')
      const seen: string[] = []
      for (let second = 0; second < 40; second++) {
        const ready = conditionOf(cluster.get(`${inDefault}/pods/web`), 'Ready')
        if (ready !== seen.at(-1)) seen.push(ready)
        cluster.wait(1)
      }
      t.strictSame(seen, expected)
    }
  )

t.test('a pod that kept running on a silent node becomes ready with its old transition time', async t => {
  const cluster = new Cluster(small)
  const readyOf = () => cluster.get(`${inDefault}/pods/web`).status.conditions.find(({ type }) => type === 'Ready')
  cluster.runPod('web', { nodeName: 'worker-1' })
  const before = readyOf()
  cluster.inject('pause', 'worker-1/kubelet')
  cluster.until('the pod is not ready', () => readyOf().status === 'False')
  cluster.inject('resume', 'worker-1/kubelet')
  cluster.until('the pod is ready', () => readyOf().status === 'True')
  t.strictSame(readyOf(), before)
})

// At worst, the link heals after an attempt's last retransmission at 6.2 s. It times out at 10 s, and a back-off of 7 s
// follows.
t.test('a kubelet renews its Lease within 11 s, whenever a partition heals', async t => {
  const cluster = new Cluster(small)
  const lease = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1'
  const versionOf = () => cluster.get(lease).metadata.resourceVersion
  for (let seconds = 100; seconds < 117; seconds += 2) {
    cluster.inject('partition', 'worker-1')
    cluster.wait(seconds)
    const before = versionOf()
    cluster.inject('heal', [], { all: true })
    t.ok(cluster.until('the Lease is renewed', () => versionOf() !== before) <= 11.5, `after ${seconds} s`)
  }
})

t.test('a kubelet that returns from a partition records each condition that it restores', async t => {
  const cluster = new Cluster(small)
  cluster.inject('partition', 'worker-1')
  cluster.until('the node is lost', () => cluster.nodeStatus('worker-1') === 'Unknown')
  cluster.inject('heal', [], { all: true })
  cluster.until('the node is back', () => cluster.nodeStatus('worker-1') === 'True')
  cluster.wait(1)
  t.strictSame(laterReasons(cluster), [...healthy, 'NodeReady'])
})

t.test('a kubelet records that its node was cordoned and uncordoned', async t => {
  const cluster = new Cluster(small)
  for (const unschedulable of [true, false]) {
    cluster.request('PATCH', nodePath, { spec: { unschedulable } })
    cluster.wait(61)
  }
  t.strictSame(laterReasons(cluster), ['NodeNotSchedulable', 'NodeSchedulable'])
})

t.test('a reboot changes the boot ID, and a restart of the kubelet does not', async t => {
  const cluster = new Cluster(small)
  const bootId = () => cluster.get(nodePath).status.nodeInfo.bootID
  const first = bootId()
  cluster.inject('kill', 'worker-1')
  cluster.wait(10)
  const second = bootId()
  t.not(second, first)
  cluster.inject('kill', 'worker-1/kubelet')
  cluster.wait(10)
  t.equal(bootId(), second)
  t.strictSame(
    kubeletEvents(cluster).flatMap(({ reason, type, message }) => (reason === 'Rebooted' ? `${type}: ${message}` : [])),
    [`Warning: Node worker-1 has been rebooted, boot id: ${second}`]
  )
})

t.test('a restarted kubelet rejects a running pod whose node selector no longer matches', async t => {
  const cluster = new Cluster(small)
  const statusOf = (name: string) => cluster.get(`${inDefault}/pods/${name}`).status
  cluster.request('PATCH', nodePath, { metadata: { labels: { kept: 'yes', removed: 'yes' } } })
  for (const name of ['kept', 'removed']) cluster.runPod(name, { nodeSelector: { [name]: 'yes' } })
  cluster.request('PATCH', nodePath, { metadata: { labels: { removed: null } } })
  cluster.wait(10)
  t.equal(statusOf('removed').phase, 'Running')
  cluster.inject('kill', 'worker-1/kubelet')
  cluster.wait(5)
  t.hasStrict(statusOf('removed'), { phase: 'Succeeded' })
  t.ok(statusOf('removed').containerStatuses[0].state.terminated)
  t.equal(statusOf('kept').phase, 'Running')
})

t.test('a kubelet creates its deleted Lease again, but not while its Node is deleted', async t => {
  const cluster = new Cluster(small)
  const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'
  const hasLease = () => cluster.try('GET', `${leases}/worker-1`).ok
  cluster.wait(1)
  cluster.request('DELETE', `${leases}/worker-1`)
  cluster.until('the Lease is back', hasLease, 11)
  cluster.request('DELETE', nodePath)
  cluster.until('the Lease is collected', () => !hasLease(), 30)
  const changes = []
  cluster.host.watch(`${leases}?watch=1&fieldSelector=metadata.name%3Dworker-1`, 60_000, ({ type }) =>
    changes.push(type)
  )
  cluster.wait(30)
  t.strictSame(changes, [])
})

t.test('a kubelet repeats a failed renewal of its Lease before the next one is due', async t => {
  const cluster = new Cluster(small)
  const renewTime = () =>
    cluster.get('/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1').spec.renewTime
  cluster.wait(1)
  const first = renewTime()
  cluster.until('the Lease is renewed', () => renewTime() !== first)
  const last = renewTime()
  addDeadWebhook(cluster, ['leases'])
  cluster.wait(11)
  t.equal(renewTime(), last)
  removeDeadWebhook(cluster)
  cluster.wait(5)
  t.not(renewTime(), last)
})

t.test('a kubelet tries five times to write the status of its node before it waits for the next check', async t => {
  const cluster = new Cluster(small)
  cluster.request('PATCH', `${nodePath}/status`, { status: { nodeInfo: { osImage: 'other' } } })
  cluster.inject('api', 'worker-1/kubelet', { verb: 'patch', resource: 'nodes/status', fail: 403, times: 4 })
  cluster.wait(61)
  t.equal(cluster.get(nodePath).status.nodeInfo.osImage, 'kabuki')
})

t.test('the count of an Event includes the repetitions that its rate limit dropped', async t => {
  const cluster = new Cluster(small)
  const readinessProbe = { tcpSocket: { port: 80 }, periodSeconds: 1 }
  cluster.runPod('web', { containers: [{ name: 'main', image: 'nginx', readinessProbe }] })
  cluster.inject('fail-probe', 'pod/web', { probe: 'readiness' })
  cluster.wait(330)
  const [{ count }] = cluster.get(`${inDefault}/events?fieldSelector=reason%3DUnhealthy`).items
  t.ok(count >= 250, `the count is ${count}`)
})

t.test('a second deletion does not shorten a stop that has begun', async t => {
  const cluster = new Cluster(small)
  const path = `${inDefault}/pods/deaf`
  cluster.runPod('deaf', { containers: [{ name: 'main', image: 'busybox', command: ['sleep', '3600'] }] })
  cluster.request('DELETE', path, { gracePeriodSeconds: 60 })
  cluster.wait(5)
  cluster.request('DELETE', path, { gracePeriodSeconds: 1 })
  const seconds = cluster.until('the pod is gone', () => !cluster.try('GET', path).ok)
  t.ok(seconds >= 50 && seconds <= 60, `${seconds} s`)
})
