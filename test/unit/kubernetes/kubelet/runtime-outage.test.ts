// Tests what a kubelet reports while its container runtime is dead or hung.

import t from 'tap'
import { Cluster, containersAddress, kubeletAddress, shimAddress } from './single-node-cluster.js'

const spec = { containers: [{ name: 'main', image: 'registry.k8s.io/pause:3.10', imagePullPolicy: 'IfNotPresent' }] }
const down = { status: 'False', reason: 'KubeletNotReady', message: 'container runtime is down' }
const held = { addresses: [containersAddress] }

const readyOf = (cluster: Cluster) =>
  cluster.get('/api/v1/nodes/worker-1').status.conditions.find(({ type }) => type === 'Ready')

const reasonsOf = (cluster: Cluster, name: string) => cluster.events(name).map(event => event.split(':')[0])
const runningOf = (cluster: Cluster): string[] =>
  cluster.world.client
    .call(shimAddress, 1_000, 'list')
    .value.flatMap(({ phase, config }) => (phase === 'running' ? config.pod.name : []))

/** Both a stand-in and a simulated container of this pod exit after 20 s. */
function createBriefPod(cluster: Cluster): void {
  const containers = [{ ...spec.containers[0], image: 'example.com/unknown' }]
  cluster.create('brief', { containers, restartPolicy: 'Never' }, { annotations: { 'kabuki.dev/run-seconds': '20' } })
  cluster.until('the pod is ready', () => cluster.ready('brief'))
}

function startPod(runtime = 'stand-in'): Cluster {
  const cluster = new Cluster({ args: { runtime, unknownImages: 'simulate' } })
  cluster.create('a', spec)
  cluster.until('the pod is ready', () => cluster.ready('a'))
  return cluster
}

t.test('a dead runtime makes the node not ready, and its pods keep their status until it is back', async t => {
  const cluster = startPod()
  const before = cluster.status('a')
  cluster.world.client.call('root/worker-1', 1_000, 'hold', held)
  cluster.world.killThread(shimAddress)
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

t.test(
  'a dead runtime fails one start or stop of each pod, and pods that died with the shim get a new sandbox',
  async t => {
    const cluster = startPod()
    cluster.create('old', spec)
    cluster.create('limited', { ...spec, activeDeadlineSeconds: 50 })
    cluster.until('the pods are ready', () => cluster.ready('old') && cluster.ready('limited'))
    cluster.world.client.call('root/worker-1', 1_000, 'hold', held)
    cluster.world.killThread(shimAddress)
    cluster.advance(5_000)
    cluster.call('DELETE', '/api/v1/namespaces/default/pods/old')
    cluster.create('new', spec)
    cluster.advance(30_000)
    cluster.create('late', spec)
    cluster.advance(30_000)
    t.strictSame(reasonsOf(cluster, 'old').slice(-2), ['Killing', 'FailedKillPod'])
    t.strictSame(reasonsOf(cluster, 'new'), ['FailedCreatePodSandBox'])
    t.strictSame(reasonsOf(cluster, 'late'), [])
    cluster.world.client.call('root/worker-1', 1_000, 'release', held)
    cluster.until('the pods are ready', () => cluster.ready('new') && cluster.ready('late'))
    cluster.advance(5_000)
    t.hasStrict(cluster.status('limited'), { restartCount: 0, state: { terminated: { exitCode: 137 } } })
    t.strictSame(
      ['a', 'old', 'limited', 'new'].filter(name => reasonsOf(cluster, name).includes('SandboxChanged')),
      ['a']
    )
  }
)

t.test('a hung runtime makes the node not ready only after the timeout of a request', async t => {
  const cluster = startPod()
  cluster.world.setThreadPaused(shimAddress, true)
  cluster.advance(95_000)
  t.equal(readyOf(cluster).status, 'True')
  cluster.advance(55_000)
  t.hasStrict(readyOf(cluster), down)
  cluster.world.setThreadPaused(shimAddress, false)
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

for (const runtime of ['stand-in', 'simulated']) {
  t.test(`${runtime} containers outlive their runtime, and then a restart of their kubelet`, async t => {
    const cluster = startPod(runtime)
    createBriefPod(cluster)
    cluster.create('old', spec)
    cluster.until('the pod is ready', () => cluster.ready('old'))
    const before = cluster.status('a')
    cluster.world.client.call('root/worker-1', 1_000, 'hold', held)
    cluster.world.killActor(containersAddress)
    cluster.call('DELETE', '/api/v1/namespaces/default/pods/old')
    cluster.advance(45_000)
    t.hasStrict(readyOf(cluster), down)
    t.strictSame(runningOf(cluster), ['a', 'old'])
    t.equal(cluster.pod('brief').status.phase, 'Running')
    cluster.world.client.call('root/worker-1', 1_000, 'release', held)
    cluster.advance(15_000)
    t.equal(cluster.pod('brief').status.phase, 'Succeeded')
    t.equal(cluster.pod('old'), undefined)

    cluster.world.client.call('root/worker-1', 1_000, 'hold', held)
    cluster.world.killActor(containersAddress)
    cluster.world.killThread(kubeletAddress)
    cluster.advance(45_000)
    cluster.world.client.call('root/worker-1', 1_000, 'release', held)
    cluster.advance(15_000)
    t.strictSame(cluster.status('a'), before)
  })

  t.test(`${runtime} containers exit on time while their runtime hangs, and the kubelet waits`, async t => {
    const cluster = startPod(runtime)
    createBriefPod(cluster)
    const lifecycle = { postStart: { sleep: { seconds: 10 } } }
    cluster.create('hooked', { containers: [{ ...spec.containers[0], lifecycle }] })
    cluster.advance(2_000)
    cluster.world.setActorPaused(containersAddress, true)
    cluster.advance(3_000)
    cluster.create('new', spec)
    cluster.call('DELETE', '/api/v1/namespaces/default/pods/a')
    cluster.advance(115_000)
    t.equal(readyOf(cluster).status, 'True')
    t.strictSame(runningOf(cluster), ['a', 'hooked'])
    t.strictSame([cluster.ready('hooked'), cluster.ready('brief'), cluster.events('new')], [false, true, []])
    t.notOk(reasonsOf(cluster, 'a').includes('Killing'))
    cluster.advance(15_000)
    t.hasStrict(readyOf(cluster), down)
    cluster.world.setActorPaused(containersAddress, false)
    cluster.advance(5_000)
    t.strictSame([cluster.ready('hooked'), cluster.ready('new'), cluster.pod('a')], [true, true, undefined])
    const { startedAt, finishedAt } = cluster.status('brief').state.terminated
    t.equal(Date.parse(finishedAt) - Date.parse(startedAt), 20_000)
  })
}

t.test('a stop that a hung runtime delays beyond its timeout ends with a kill', async t => {
  const cluster = startPod('simulated')
  const lifecycle = { preStop: { sleep: { seconds: 10 } } }
  for (const [name, terminationGracePeriodSeconds] of Object.entries({ short: 20, long: 60 }))
    cluster.create(name, { containers: [{ ...spec.containers[0], lifecycle }], terminationGracePeriodSeconds })
  cluster.until('the pods are ready', () => cluster.ready('short') && cluster.ready('long'))
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/short', { gracePeriodSeconds: 20 })
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/long', { gracePeriodSeconds: 60 })
  cluster.advance(1_000)
  cluster.world.setActorPaused(containersAddress, true)
  cluster.advance(150_000)
  cluster.world.setActorPaused(containersAddress, false)
  cluster.until('the pods are gone', () => cluster.pod('short') === undefined && cluster.pod('long') === undefined)
  t.strictSame(
    ['short', 'long'].filter(name => reasonsOf(cluster, name).includes('FailedKillPod')),
    ['short']
  )
})

t.test(
  'a container that was in its postStart hook survives a kubelet restart, and shows its exit after a reboot',
  async t => {
    const cluster = startPod('simulated')
    const hooked = { containers: [{ ...spec.containers[0], lifecycle: { postStart: { sleep: { seconds: 60 } } } }] }
    cluster.create('first', hooked)
    cluster.advance(5_000)
    cluster.world.killThread(kubeletAddress)
    cluster.advance(5_000)
    t.hasStrict(cluster.status('first'), { ready: true, restartCount: 0 })
    cluster.create('second', { ...hooked, restartPolicy: 'Never' })
    cluster.advance(5_000)
    cluster.world.killMachine('worker-1', false)
    cluster.world.restartMachine('worker-1')
    cluster.advance(10_000)
    t.hasStrict(cluster.status('second').state, { terminated: { exitCode: 255, reason: 'Unknown' } })
  }
)
