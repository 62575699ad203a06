// Tests what a kubelet reports while its container runtime is dead or hung.

import t from 'tap'
import { Cluster, containersAddress } from './single-node-cluster.js'

const spec = { containers: [{ name: 'main', image: 'registry.k8s.io/pause:3.10', imagePullPolicy: 'IfNotPresent' }] }
const down = { status: 'False', reason: 'KubeletNotReady', message: 'container runtime is down' }
const held = { addresses: [containersAddress] }

const readyOf = (cluster: Cluster) =>
  cluster.get('/api/v1/nodes/worker-1').status.conditions.find(({ type }) => type === 'Ready')

function startPod(): Cluster {
  const cluster = new Cluster()
  cluster.create('a', spec)
  cluster.until('the pod is ready', () => cluster.ready('a'))
  return cluster
}

t.test('a dead runtime makes the node not ready, and its pods keep their status until it is back', async t => {
  const cluster = startPod()
  const before = cluster.status('a')
  cluster.world.client.call('root/worker-1', 1_000, 'hold', held)
  cluster.world.killThread(containersAddress)
  cluster.advance(25_000)
  t.equal(readyOf(cluster).status, 'True')
  cluster.advance(20_000)
  t.hasStrict(readyOf(cluster), down)
  t.ok(cluster.events('worker-1').includes('NodeNotReady: Node worker-1 status is now: NodeNotReady'))
  cluster.advance(150_000)
  t.match(
    readyOf(cluster).message,
    /^\[container runtime is down, PLEG is not healthy: .* 3m\d.* ago; threshold is 3m0s]$/
  )
  t.strictSame(cluster.status('a'), before)
  cluster.world.client.call('root/worker-1', 1_000, 'release', held)
  cluster.advance(15_000)
  t.equal(readyOf(cluster).status, 'True')
  t.hasStrict(cluster.status('a'), { ready: true, restartCount: 1 })
})

t.test('a dead runtime fails one start or stop of each pod, and its return replaces their sandboxes', async t => {
  const cluster = startPod()
  const reasonsOf = (name: string) => cluster.events(name).map(event => event.split(':')[0])
  cluster.create('old', spec)
  cluster.create('limited', { ...spec, activeDeadlineSeconds: 50 })
  cluster.until('the pods are ready', () => cluster.ready('old') && cluster.ready('limited'))
  cluster.world.client.call('root/worker-1', 1_000, 'hold', held)
  cluster.world.killThread(containersAddress)
  cluster.advance(5_000)
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/old')
  cluster.create('new', spec)
  cluster.advance(30_000)
  cluster.create('late', spec)
  cluster.advance(30_000)
  t.strictSame(reasonsOf('old').slice(-2), ['Killing', 'FailedKillPod'])
  t.strictSame(reasonsOf('new'), ['FailedCreatePodSandBox'])
  t.strictSame(reasonsOf('late'), [])
  cluster.world.client.call('root/worker-1', 1_000, 'release', held)
  cluster.until('the pods are ready', () => cluster.ready('new') && cluster.ready('late'))
  cluster.advance(5_000)
  t.hasStrict(cluster.status('limited'), { restartCount: 0, state: { terminated: { exitCode: 137 } } })
  t.strictSame(
    ['a', 'old', 'limited', 'new'].filter(name => reasonsOf(name).includes('SandboxChanged')),
    ['a']
  )
})

t.test('a hung runtime makes the node not ready only after the timeout of a request', async t => {
  const cluster = startPod()
  cluster.world.setThreadPaused(containersAddress, true)
  cluster.advance(95_000)
  t.equal(readyOf(cluster).status, 'True')
  cluster.advance(55_000)
  t.hasStrict(readyOf(cluster), down)
  cluster.world.setThreadPaused(containersAddress, false)
  cluster.advance(15_000)
  t.equal(readyOf(cluster).status, 'True')
  t.hasStrict(cluster.status('a'), { ready: true, restartCount: 0 })
})

t.test('a runtime that cannot start is healthy until a pod needs it', async t => {
  const cluster = new Cluster()
  cluster.world.client.call('root/worker-1', 1_000, 'hold', held)
  cluster.advance(180_000)
  t.equal(readyOf(cluster).status, 'True')
  cluster.create('a', spec)
  cluster.advance(50_000)
  t.hasStrict(readyOf(cluster), down)
  cluster.world.client.call('root/worker-1', 1_000, 'release', held)
  cluster.until('the pod is ready', () => cluster.ready('a'))
})
