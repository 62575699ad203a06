// The control plane works as fast as its rate limits allow, and `kabuki why` says when something waits for one.

import t from 'tap'
import { ExplainedCluster } from '../unit/observability/history/explained-cluster.js'
import { conditionOf, inDefault, podOf } from './simulated-cluster.js'

const replicaSets = '/apis/apps/v1/namespaces/default/replicasets'
const start = (options = {}) => new ExplainedCluster({ nodes: 0, stores: 1, ...options })
const podsOf = cluster => cluster.get(`${inDefault}/pods`).items
const waitsOf = (cluster, target) =>
  cluster
    .why(target)
    .waiting.map(({ text }) => text)
    .join('\n')

function createReplicaSet(cluster, replicas, name = 'web') {
  const labels = { app: name }
  const template = { ...podOf(name), metadata: { labels } }
  const spec = { replicas, selector: { matchLabels: labels }, template }
  cluster.request('POST', replicaSets, { metadata: { name }, spec })
}

for (const [options, secondsMin, secondsMax] of [
  [{}, 3.5, 5],
  [{ kubeApiQps: 5 }, 14, 20],
  [{ kubeApiBurst: 200 }, 0, 0.6],
  [{ timing: 'quick' }, 0, 0.6],
  [{ timing: 'quick', kubeApiBurst: 30 }, 3.5, 5],
  [{ timing: 'quick', kubeApiQps: 20 }, 3.5, 5]
])
  t.test(`with ${JSON.stringify(options)}, 100 pods are created in ${secondsMin} to ${secondsMax} s`, async t => {
    const cluster = start({ schedulers: 0, ...options })
    createReplicaSet(cluster, 100)
    const seconds = cluster.until('the pods exist', () => podsOf(cluster).length === 100)
    t.ok(seconds >= secondsMin && seconds <= secondsMax, `it takes ${seconds} s`)
  })

t.test('why names the rate limits of the ReplicaSet controller and the garbage collector, while they hold', async t => {
  const cluster = start({ schedulers: 0 })
  createReplicaSet(cluster, 200)
  cluster.wait(3)
  t.match(waitsOf(cluster, 'replicaset/web'), /it may send 20 requests a second, and \d\d pods are ahead\./)
  cluster.wait(15)
  t.notMatch(waitsOf(cluster, 'replicaset/web'), /rate limit/)
  cluster.request('DELETE', `${replicaSets}/web`)
  cluster.wait(3)
  const left = podsOf(cluster)
  const aheadOf = ({ metadata }) =>
    Number(/40 requests a second, and (\d+) pods/.exec(waitsOf(cluster, `pod/${metadata.name}`))?.[1] ?? 0)
  const aheadMax = Math.max(...left.map(aheadOf))
  t.ok(Math.abs(aheadMax - left.length) <= 5, `${aheadMax} pods are ahead of the last of ${left.length}`)
})

t.test('the scheduler binds at the rate of its configuration, and why counts the pods ahead', async t => {
  const schedulerConfiguration = {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    clientConnection: { qps: 2, burst: 1 }
  }
  const cluster = start({ nodes: 1, schedulerConfiguration })
  cluster.wait(30) // The lists of its informers count too.
  for (let index = 0; index < 21; index++) cluster.createPod(`p${index}`)
  cluster.wait(5)
  t.match(waitsOf(cluster, 'pod/p20'), /scheduler waits .* 2 requests a second, and (9|10) pods are ahead\./)
  const seconds = cluster.until('all pods are bound', () => podsOf(cluster).every(({ spec }) => spec.nodeName))
  t.ok(seconds >= 4 && seconds <= 5.5, `the rest takes ${seconds} s`)
})

t.test('the pods of failed nodes are marked as not ready at the rate limit', async t => {
  const cluster = start({ nodes: 24 })
  createReplicaSet(cluster, 240)
  const isReady = object => conditionOf(object, 'Ready') === 'True'
  cluster.until('the pods are ready', () => podsOf(cluster).filter(isReady).length === 240)
  for (let index = 1; index <= 12; index++) cluster.inject('kill', `worker-${index}`, { stayDown: true })
  const failedCount = () => cluster.get('/api/v1/nodes').items.filter(node => !isReady(node)).length
  cluster.until('a node fails', () => failedCount() > 0)
  const seconds = cluster.until('the pods are marked', () => podsOf(cluster).filter(isReady).length <= 125)
  t.ok(seconds >= 5, `it takes ${seconds} s`)
})

for (const [timing, secondsMin, secondsMax] of [
  ['kubernetes', 5, 5.6],
  ['quick', 0, 0.6]
])
  t.test(`with ${timing} timing, an empty namespace is gone after ${secondsMin} s`, async t => {
    const cluster = start({ timing })
    cluster.request('POST', '/api/v1/namespaces', { metadata: { name: 'gone' } })
    cluster.request('DELETE', '/api/v1/namespaces/gone')
    const seconds = cluster.until('it is gone', () => !cluster.try('GET', '/api/v1/namespaces/gone').ok)
    t.ok(seconds >= secondsMin && seconds <= secondsMax, `it takes ${seconds} s`)
  })

t.test('a burst in the configuration of the scheduler limits it with quick timing too', async t => {
  const kind = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration' }
  const cluster = start({
    nodes: 1,
    timing: 'quick',
    schedulerConfiguration: { ...kind, clientConnection: { burst: 1 } }
  })
  createReplicaSet(cluster, 100)
  const boundCount = () => podsOf(cluster).filter(({ spec }) => spec.nodeName).length
  const seconds = cluster.until('all pods are bound', () => boundCount() === 100)
  t.ok(seconds >= 1.9, `it takes ${seconds} s`)
})

for (const [concurrentReplicasetSyncs, hasPod] of [
  [1, false],
  [2, true]
])
  t.test(
    `with ${concurrentReplicasetSyncs} as the number of workers, a ReplicaSet ${hasPod ? 'passes' : 'waits for'} a large one`,
    async t => {
      const cluster = start({ schedulers: 0, concurrentReplicasetSyncs })
      createReplicaSet(cluster, 200)
      createReplicaSet(cluster, 1, 'small')
      cluster.wait(5)
      t.equal(
        podsOf(cluster).some(({ metadata }) => metadata.labels.app === 'small'),
        hasPod
      )
    }
  )

for (const [nodeEvictionRate, isTainted] of [
  [0.1, true],
  [0, false]
])
  t.test(
    `with an eviction rate of ${nodeEvictionRate}, a dead node gets ${isTainted ? 'a' : 'no'} NoExecute taint`,
    async t => {
      const cluster = start({ nodes: 2, nodeEvictionRate })
      cluster.wait(10)
      cluster.inject('kill', 'worker-1', { stayDown: true })
      cluster.wait(80)
      t.equal(
        cluster.get('/api/v1/nodes/worker-1').spec.taints.some(({ effect }) => effect === 'NoExecute'),
        isTainted
      )
    }
  )
