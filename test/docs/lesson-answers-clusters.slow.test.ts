// Runs the claims of the closing answers of the lessons about Kubernetes, in the simulator. A test's title begins with
// the number of its lesson.

import t from 'tap'
import { readProbeFlag } from '../../lib/tools/chaos/experiment/index.js'
import { Cluster, conditionOf, inDefault } from '../simulation/simulated-cluster.js'
import { skipUnlessLong } from '../support/long.js'

const configMaps = `${inDefault}/configmaps`
const long = { skip: skipUnlessLong, timeout: 600_000 }
const labels = { app: 'web' }

function deploy(cluster: Cluster, replicas: number, { metadata = {}, container = {} } = {}): void {
  const spec = { containers: [{ name: 'web', image: 'nginx', ...container }] }
  cluster.request('POST', '/apis/apps/v1/namespaces/default/deployments', {
    metadata: { name: 'web' },
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels, ...metadata }, spec } }
  })
}

const podsOf = (cluster: Cluster) => cluster.get(`${inDefault}/pods`).items
const readyCountOf = (cluster: Cluster) => podsOf(cluster).filter(pod => conditionOf(pod, 'Ready') === 'True').length

t.test('1: without a scheduler, a Deployment has three Pending pods, which get nodes later', long, async t => {
  const cluster = new Cluster({ stores: 1 })
  cluster.inject('kill', 'scheduler', { stayDown: true })
  deploy(cluster, 3)
  cluster.wait(60)
  const states = podsOf(cluster).map(({ spec, status }) => [status.phase, spec.nodeName])
  t.strictSame(states, Array(3).fill(['Pending', undefined]))
  cluster.inject('resume', 'control-0/scheduler')
  cluster.until('the pods are ready', () => readyCountOf(cluster) === 3)
})

t.test('2: after a restart of the API server, a deleted object is in neither a watch nor a list', long, async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const { resourceVersion } = cluster.get(configMaps).metadata
  cluster.request('POST', configMaps, { metadata: { name: 'brief' } })
  cluster.request('DELETE', `${configMaps}/brief`)
  cluster.inject('kill', 'apiserver')
  cluster.wait(10)
  const events: any[] = []
  const path = `${configMaps}?watch=true&resourceVersion=${resourceVersion}`
  const result = cluster.resultOf(cluster.host.watch(path, 5_000, event => events.push(event)))
  t.match(JSON.stringify([result, events]), /"code":410/)
  t.notMatch(JSON.stringify([events, cluster.get(configMaps)]), /brief/)
})

t.test('3: a patch loses a vote, unless it has a resourceVersion', long, async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const votes = `${configMaps}/votes`
  const read = cluster.request('POST', configMaps, { metadata: { name: 'votes' }, data: { yes: '2' } })
  const vote = (metadata = {}) => cluster.try('PATCH', votes, { metadata, data: { yes: '3' } })
  t.strictSame([vote().ok, vote().ok, cluster.get(votes).data.yes], [true, true, '3'])
  t.equal(vote({ resourceVersion: read.metadata.resourceVersion }).error.code, 409)
})

t.test('5: a read from the cache can miss your write, and one with its version waits or fails', long, async t => {
  const cluster = new Cluster({ nodes: 0, apiservers: 2 })
  const read = (version: string) =>
    cluster.send('GET', `${configMaps}?resourceVersion=${version}`, undefined, 'control-1/apiserver')
  cluster.wait(5)
  for (const store of ['control-0', 'control-2']) cluster.inject('cut', ['control-1', store])
  cluster.wait(5)
  const written = JSON.parse(cluster.send('POST', configMaps, { metadata: { name: 'mine' } }).text)
  const stale = read('0')
  t.equal(stale.status, 200)
  t.notMatch(stale.text, /mine/)
  t.hasStrict(read(written.metadata.resourceVersion), { status: 504, seconds: 3 })
  cluster.inject('heal', [], { all: true })
  cluster.until('the read succeeds', () => read(written.metadata.resourceVersion).status === 200)
  t.match(read(written.metadata.resourceVersion).text, /mine/)
})

t.test('7: the second binding of a pod is rejected', long, async t => {
  const cluster = new Cluster({ stores: 1 })
  cluster.createPod('web', { schedulerName: 'nobody' })
  const bind = (name: string) =>
    cluster.send('POST', `${inDefault}/pods/web/binding`, { metadata: { name: 'web' }, target: { name } }).status
  t.strictSame([bind('worker-3'), bind('worker-2')], [201, 409])
  t.equal(cluster.get(`${inDefault}/pods/web`).spec.nodeName, 'worker-3')
})

t.test('8: a Service without a ready pod refuses connections', long, async t => {
  const cluster = new Cluster({ stores: 1 })
  const { call } = readProbeFlag('service/web')
  deploy(cluster, 3, { container: { ports: [{ containerPort: 80 }], readinessProbe: { tcpSocket: { port: 80 } } } })
  const service = { metadata: { name: 'web' }, spec: { selector: labels, ports: [{ port: 80 }] } }
  cluster.request('POST', `${inDefault}/services`, service)
  cluster.until('the pods are ready', () => readyCountOf(cluster) === 3)
  cluster.wait(5)
  const connect = () => cluster.resultOf(cluster.host.probe(call))
  t.ok(connect().isAnswered)
  const metadata = { annotations: { 'kabuki.dev/failing-probes': 'readiness' } }
  for (const pod of podsOf(cluster)) cluster.request('PATCH', `${inDefault}/pods/${pod.metadata.name}`, { metadata })
  cluster.until('no pod is ready', () => readyCountOf(cluster) === 0)
  cluster.wait(5)
  t.hasStrict(connect(), { isAnswered: false, failedAt: 'connection', why: 'it has no ready endpoint' })
})

/** Each silent node has a pod that tolerates that for no time. The times count from the first eviction. */
function evictionTimesS(nodeCount: number, silent: readonly number[], forS = 110): number[] {
  const cluster = new Cluster({ nodes: nodeCount, stores: 1, zones: ['a', 'b'] })
  const names = silent.map(number => `worker-${number}`)
  const tolerations = [
    { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 0 }
  ]
  for (const nodeName of names) cluster.runPod(nodeName, { nodeName, tolerations })
  cluster.inject('partition', names.join())
  cluster.wait(forS)
  const timesS = podsOf(cluster)
    .flatMap(({ metadata }) => metadata.deletionTimestamp ?? [])
    .map(time => Date.parse(time) / 1000)
    .sort((a, b) => a - b)
  return timesS.map(timeS => timeS - timesS[0])
}

/** The odd nodes are in zone a. */
const nodesInZoneA = (count: number) => Array.from({ length: count }, (_, index) => 2 * index + 1)

t.test('9: a zone that is wholly silent is emptied at the normal rate', async t => {
  const timesS = evictionTimesS(6, nodesInZoneA(3))
  t.equal(timesS.length, 3)
  t.ok(timesS[2] <= 25)
})

t.test('9: evictions slow down or stop if most of a zone is silent, and stop if all zones are', long, async t => {
  t.strictSame(evictionTimesS(8, nodesInZoneA(3)), [], 'a small zone')
  t.equal(evictionTimesS(6, nodesInZoneA(2)).length, 2, 'two nodes are too few to count as most')
  const timesS = evictionTimesS(104, nodesInZoneA(32), 290)
  t.ok(timesS.length > 1 && timesS.every((timeS, index) => timeS >= 99 * index), 'a large zone')
  t.strictSame(evictionTimesS(4, [1, 2, 3, 4]), [], 'all zones')
})

t.test('10: a finalizer or a dead aggregated API keeps a namespace Terminating', long, async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const stuckReasonsOf = (name: string) =>
    cluster
      .get(`/api/v1/namespaces/${name}`)
      .status.conditions.filter(({ status }) => status === 'True')
      .map(({ type }) => type)
  const isGone = (name: string) => !cluster.try('GET', `/api/v1/namespaces/${name}`).ok
  for (const name of ['a', 'b']) cluster.request('POST', '/api/v1/namespaces', { metadata: { name } })
  cluster.request('POST', '/api/v1/namespaces/a/configmaps', { metadata: { name: 'c', finalizers: ['example.com/x'] } })
  cluster.request('DELETE', '/api/v1/namespaces/a')
  cluster.wait(120)
  t.ok(stuckReasonsOf('a').includes('NamespaceFinalizersRemaining'))
  cluster.request('PATCH', '/api/v1/namespaces/a/configmaps/c', { metadata: { finalizers: null } })
  cluster.until('the namespace is deleted', () => isGone('a'), 300)

  const service = { namespace: 'default', name: 'dead' }
  cluster.request('POST', '/apis/apiregistration.k8s.io/v1/apiservices', {
    metadata: { name: 'v1.example.com' },
    spec: { group: 'example.com', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1, service }
  })
  cluster.wait(5)
  cluster.request('DELETE', '/api/v1/namespaces/b')
  cluster.wait(120)
  t.strictSame(stuckReasonsOf('b'), ['NamespaceDeletionDiscoveryFailure'])
})
