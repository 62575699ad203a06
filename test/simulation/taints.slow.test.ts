// Tests when a failed node gets and loses its NoExecute taint, and what becomes of the evictions of its pods.

import t from 'tap'
import { addDeadWebhook, Cluster, conditionOf, inDefault, removeDeadWebhook } from './simulated-cluster.js'

const small = { nodes: 2, stores: 1 }
const isTainted = (cluster: Cluster, name: string, effect = 'NoExecute'): boolean =>
  cluster.get(`/api/v1/nodes/${name}`).spec.taints?.some(taint => taint.effect === effect) === true
const report = (cluster: Cluster, name: string, status: string) =>
  cluster.request('PATCH', `/api/v1/nodes/${name}/status`, { status: { conditions: [{ type: 'Ready', status }] } })
const setTaints = (cluster: Cluster, ...keys: string[]) =>
  cluster.request('PATCH', '/api/v1/nodes/worker-1', {
    spec: { taints: keys.map(key => ({ key, effect: 'NoExecute' })) }
  })
const tolerating = (seconds: Record<string, number>) => ({
  nodeName: 'worker-1',
  tolerations: Object.entries(seconds).map(([key, tolerationSeconds]) => ({
    key,
    effect: 'NoExecute',
    tolerationSeconds
  }))
})
const exists = (cluster: Cluster, name: string): boolean => cluster.try('GET', `${inDefault}/pods/${name}`).ok
const evictionEvents = (cluster: Cluster) =>
  cluster.get(`${inDefault}/events?fieldSelector=reason%3DTaintManagerEviction`).items

/** Creates a node without a kubelet, and returns just after the health check that registers it. */
function addNode(cluster: Cluster, name: string, labels = {}): void {
  cluster.request('POST', '/api/v1/nodes', {
    metadata: { name, labels },
    status: { conditions: [{ type: 'Ready', status: 'True' }] }
  })
  cluster.until(
    'the node is registered',
    () => cluster.get(`/api/v1/events?fieldSelector=involvedObject.name%3D${name}`).items.length > 0
  )
}

t.test('the NoExecute taint follows a report at the next health check, and the NoSchedule taint at once', async t => {
  const cluster = new Cluster(small)
  const taints = () => [isTainted(cluster, 'far', 'NoSchedule'), isTainted(cluster, 'far')]
  addNode(cluster, 'far')
  report(cluster, 'far', 'False')
  cluster.wait(2)
  t.strictSame(taints(), [true, false])
  cluster.wait(3)
  t.strictSame(taints(), [true, true])
  report(cluster, 'far', 'True')
  cluster.wait(2)
  t.strictSame(taints(), [false, true])
  cluster.wait(3)
  t.strictSame(taints(), [false, false])
})

t.test('pods stay Ready on a node that reports False, also when it then becomes Unknown', async t => {
  const cluster = new Cluster(small)
  addNode(cluster, 'far')
  cluster.createPod('web', { nodeName: 'far' })
  cluster.request('PATCH', `${inDefault}/pods/web/status`, {
    status: { conditions: [{ type: 'Ready', status: 'True' }] }
  })
  report(cluster, 'far', 'False')
  cluster.until('the node is Unknown', () => cluster.nodeStatus('far') === 'Unknown')
  cluster.wait(6)
  t.equal(conditionOf(cluster.get(`${inDefault}/pods/web`), 'Ready'), 'True')
  t.strictSame(cluster.get('/api/v1/events?fieldSelector=reason%3DNodeNotReady').items, [])
})

t.test(
  'when a node returns after all were down, the others get new grace periods and are tainted 10 s later',
  async t => {
    const cluster = new Cluster({ nodes: 0, stores: 1 })
    for (const name of ['a', 'b']) addNode(cluster, name)
    for (const name of ['a', 'b']) report(cluster, name, 'False')
    cluster.wait(35)
    t.notOk(isTainted(cluster, 'b'))
    report(cluster, 'a', 'True')
    const seconds = cluster.until('the other node is tainted', () => isTainted(cluster, 'b'))
    t.ok(seconds >= 10 && seconds <= 15.5, `${seconds} s`)
    cluster.wait(25)
    t.equal(cluster.nodeStatus('b'), 'False', 'it is not yet Unknown, although its last report is 70 s old')
  }
)

t.test('a node with the label exclude-disruption does not count in its zone', async t => {
  const cluster = new Cluster(small)
  cluster.request('PATCH', '/api/v1/nodes/worker-2', {
    metadata: { labels: { 'node.kubernetes.io/exclude-disruption': '' } }
  })
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.until('the node is lost', () => cluster.nodeStatus('worker-1') === 'Unknown')
  cluster.wait(20)
  t.notOk(isTainted(cluster, 'worker-1'), 'all nodes that count are down')
  cluster.request('PATCH', '/api/v1/nodes/worker-1', {
    metadata: { labels: { 'node.kubernetes.io/exclude-disruption': '' } }
  })
  cluster.until('an excluded node is tainted', () => isTainted(cluster, 'worker-1'), 20)
})

for (const [cause, fail, recover] of [
  ['a webhook is dead', cluster => addDeadWebhook(cluster, ['pods']), removeDeadWebhook],
  ['the API is down', cluster => cluster.inject('kill', 'control-0/apiserver', { forMs: 4_000 }), () => undefined]
])
  t.test(`an eviction is given up if ${cause}, until the taints change`, async t => {
    const cluster = new Cluster(small)
    cluster.runPod('web', tolerating({ a: 5 }))
    setTaints(cluster, 'a')
    cluster.wait(3)
    fail(cluster)
    cluster.wait(5)
    recover(cluster)
    cluster.request('PATCH', `${inDefault}/pods/web`, { metadata: { labels: { changed: 'yes' } } })
    cluster.wait(60)
    t.ok(exists(cluster, 'web'))
    t.match(evictionEvents(cluster), [{ message: 'Marking for deletion Pod default/web', count: 1 }])
    setTaints(cluster, 'a', 'b')
    cluster.until('the pod is evicted', () => !exists(cluster, 'web'), 5)
  })

t.test('deleting a pod cancels its eviction with an Event that has no UID', async t => {
  const cluster = new Cluster(small)
  cluster.runPod('web', tolerating({ a: 300 }))
  setTaints(cluster, 'a')
  cluster.request('DELETE', `${inDefault}/pods/web`)
  cluster.wait(5)
  t.strictSame(
    evictionEvents(cluster).map(({ involvedObject, message }) => [involvedObject, message]),
    [[{ apiVersion: 'v1', kind: 'Pod', namespace: 'default', name: 'web' }, 'Cancelling deletion of Pod default/web']]
  )
})

t.test('a scheduled eviction keeps its time when the taint changes or the node is deleted', async t => {
  const cluster = new Cluster(small)
  cluster.runPod('web', tolerating({ a: 20, b: 2 }))
  setTaints(cluster, 'a')
  cluster.wait(1)
  setTaints(cluster, 'b')
  cluster.wait(10)
  t.ok(exists(cluster, 'web'))
  cluster.request('DELETE', '/api/v1/nodes/worker-1')
  cluster.wait(11)
  t.match(evictionEvents(cluster), [{ message: 'Marking for deletion Pod default/web' }])
})

t.test('a pod that is stuck terminating is evicted too', async t => {
  const cluster = new Cluster(small)
  cluster.runPod('web', tolerating({ a: 5 }))
  cluster.inject('kill', 'worker-1', { stayDown: true })
  cluster.request('DELETE', `${inDefault}/pods/web`)
  setTaints(cluster, 'a')
  cluster.wait(6)
  t.equal(conditionOf(cluster.get(`${inDefault}/pods/web`), 'DisruptionTarget'), 'True')
})

t.test("a node that has not reported yet does not use up its zone's evictions", async t => {
  const cluster = new Cluster(small)
  cluster.request('POST', '/api/v1/nodes', { metadata: { name: 'new' } })
  addNode(cluster, 'far')
  report(cluster, 'far', 'False')
  cluster.wait(5)
  t.strictSame([isTainted(cluster, 'new'), isTainted(cluster, 'far')], [false, true])
})
