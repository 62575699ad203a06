// Tests kubelets with simulated containers, which have a status but run no program.

import t from 'tap'
import type { Lease, Node } from '../../../../lib/kubernetes/kinds/index.js'
import { Cluster, containersAddress, kubeletAddress, shimAddress } from './single-node-cluster.js'

const simulated = (more = {}) => new Cluster({ args: { runtime: 'simulated' as const, ...more } })
const web = { containers: [{ name: 'web', image: 'nginx:1.27', imagePullPolicy: 'IfNotPresent' }] }

t.test('a node registers and then periodically renews its lease and its status', async t => {
  const cluster = simulated()
  const node = cluster.get<Node>('/api/v1/nodes/worker-1')
  t.equal(node?.metadata.labels?.['kubernetes.io/hostname'], 'worker-1')
  t.equal(node?.spec?.podCIDR, '127.9.2.0/24')
  t.hasStrict(node?.status?.addresses, [
    { address: '127.9.2.1', type: 'InternalIP' },
    { address: 'worker-1', type: 'Hostname' }
  ])
  t.equal(node?.status?.conditions?.find(({ type }) => type === 'Ready')?.status, 'True')
  const renewed = (): string | undefined =>
    cluster.get<Lease>('/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1')?.spec?.renewTime
  cluster.until('a lease', () => renewed() !== undefined)
  const first = renewed()
  cluster.advance(10_500)
  t.not(renewed(), first)
  const heartbeat = (): string | undefined =>
    cluster.get<Node>('/api/v1/nodes/worker-1')?.status?.conditions?.[0]?.lastHeartbeatTime
  const before = heartbeat()
  cluster.advance(100_000)
  t.equal(heartbeat(), before, 'an unchanged node status is not written again within 100 s')
  cluster.advance(220_000)
  t.not(heartbeat(), before)
})

t.test('a simulated image pull succeeds unless the tag is `does-not-exist`', async t => {
  const cluster = simulated()
  for (const tag of ['1', 'does-not-exist'])
    cluster.create(`web-${tag}`, { containers: [{ name: 'web', image: `example.com/web:${tag}` }] })
  cluster.until('ready', () => cluster.ready('web-1'))
  cluster.advance(5_000)
  t.match(cluster.status('web-does-not-exist')?.state?.waiting?.reason, /^(ErrImagePull|ImagePullBackOff)$/)
})

t.test('a pod becomes Running and Ready', async t => {
  const cluster = simulated({ startDelayMs: 500 })
  cluster.create('web', web)
  cluster.until('pending', () => cluster.pod('web')?.status?.phase === 'Pending')
  t.hasStrict(cluster.status('web')?.state, { waiting: { reason: 'ContainerCreating' } })
  cluster.until('ready', () => cluster.ready('web'))
  const pod = cluster.pod('web')
  t.hasStrict(pod?.status, {
    phase: 'Running',
    hostIP: '127.9.2.1',
    podIP: '127.9.2.2',
    podIPs: [{ ip: '127.9.2.2' }],
    observedGeneration: 1
  })
  t.strictSame(
    pod?.status?.conditions?.map(({ type, status }) => `${type}=${status}`),
    ['PodReadyToStartContainers=True', 'Initialized=True', 'Ready=True', 'ContainersReady=True', 'PodScheduled=True']
  )
  t.hasStrict(cluster.status('web'), {
    ready: true,
    started: true,
    restartCount: 0,
    image: 'docker.io/library/nginx:1.27'
  })
})

t.test('a pod becomes unready during an image change only if the new container starts slowly', async t => {
  for (const [startDelayMs, becomesUnready] of [
    [500, false],
    [3_000, true]
  ] as const) {
    const cluster = simulated({ startDelayMs })
    cluster.create('web', web)
    cluster.until('ready', () => cluster.ready('web'))
    const containers = [{ ...web.containers[0], image: 'nginx:1.28' }]
    cluster.call('PATCH', '/api/v1/namespaces/default/pods/web', { spec: { containers } })
    const seen = new Set<boolean>()
    cluster.until('it is replaced', () => {
      seen.add(cluster.ready('web'))
      return cluster.status('web')?.restartCount === 1 && cluster.ready('web')
    })
    t.equal(seen.has(false), becomesUnready, `${startDelayMs} ms`)
  }
})

t.test('a deleted pod is stopped gracefully and its object is then removed', async t => {
  const cluster = simulated()
  cluster.create('web', web)
  cluster.until('ready', () => cluster.ready('web'))
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/web', {})
  cluster.until('gone', () => cluster.pod('web') === undefined)
  t.ok(cluster.events('web').includes('Killing: Stopping container web'))
  t.equal(
    cluster.world.client.call(kubeletAddress, 1000, 'exec', {
      namespace: 'default',
      pod: 'web',
      container: 'web',
      argv: [],
      timeoutMs: 1
    }).ok,
    false
  )
})

t.test(
  'the `kabuki.dev/exit-code` annotation makes a pod succeed, fail or restart according to its restart policy',
  async t => {
    const cluster = simulated()
    const annotated = (seconds: number, code: number) => ({
      annotations: { 'kabuki.dev/run-seconds': String(seconds), 'kabuki.dev/exit-code': String(code) }
    })
    cluster.create('good', { ...web, restartPolicy: 'Never' }, annotated(1, 0))
    cluster.create('bad', { ...web, restartPolicy: 'Never' }, annotated(1, 3))
    cluster.create('again', { ...web, restartPolicy: 'OnFailure' }, annotated(1, 3))
    cluster.until('done', () => cluster.pod('good')?.status?.phase === 'Succeeded')
    cluster.until('failed', () => cluster.pod('bad')?.status?.phase === 'Failed')
    t.hasStrict(cluster.status('bad')?.state, { terminated: { exitCode: 3, reason: 'Error' } })
    cluster.until('back-off', () => cluster.status('again')?.state?.waiting?.reason === 'CrashLoopBackOff')
    t.equal(cluster.status('again')?.restartCount, 1, 'the first restart is immediate')
    t.hasStrict(cluster.status('again')?.lastState, { terminated: { exitCode: 3 } })
    cluster.until('the container restarts after its back-off', () => cluster.status('again')?.restartCount === 2)
  }
)

t.test('a restarted kubelet adopts its pods and keeps their addresses', async t => {
  const cluster = simulated()
  cluster.create('web', web)
  cluster.until('ready', () => cluster.ready('web'))
  const before = cluster.pod('web')
  cluster.world.killActor(kubeletAddress)
  cluster.advance(5000)
  t.equal(cluster.world.isRunning(kubeletAddress), true)
  t.strictSame(cluster.pod('web')?.status, before?.status)
  cluster.create('other', web)
  cluster.until('ready', () => cluster.ready('other'))
  t.not(cluster.pod('other')?.status?.podIP, before?.status?.podIP)
})

// A restarted kubelet must reserve all existing addresses before it allocates new ones.
t.test("a restarted kubelet does not give a running pod's address to a new pod", async t => {
  const cluster = simulated()
  cluster.create('listed-first', { ...web, nodeName: '' })
  cluster.create('web', web)
  cluster.until('ready', () => cluster.ready('web'))
  cluster.world.killThread(kubeletAddress)
  cluster.call('PATCH', '/api/v1/namespaces/default/pods/listed-first', { spec: { nodeName: 'worker-1' } })
  cluster.until('ready', () => cluster.ready('listed-first'))
  t.not(cluster.pod('listed-first')?.status?.podIP, cluster.pod('web')?.status?.podIP)
})

// The kubelet must check its node's conditions after a single missed renewal, whatever the grace period.
t.test('a kubelet that missed lease renewals marks its node Ready soon after it resumes', async t => {
  const cluster = simulated({ leaseRenewMs: 1_000 })
  cluster.advance(1_500)
  const status = (): string | undefined =>
    cluster.get<Node>('/api/v1/nodes/worker-1')?.status?.conditions?.find(({ type }) => type === 'Ready')?.status
  const { world } = cluster
  world.machine('worker-1').threads.get(kubeletAddress)?.pause()
  cluster.advance(5_000)
  const conditions = [{ type: 'Ready', status: 'Unknown', reason: 'NodeStatusUnknown', message: '' }]
  cluster.call('PATCH', '/api/v1/nodes/worker-1/status', { status: { conditions } })
  t.equal(status(), 'Unknown')
  world.machine('worker-1').threads.get(kubeletAddress)?.resume()
  cluster.until('Ready', () => status() === 'True', 3_000)
})

t.test('a runtime on demand starts with the first pod, and a restarted kubelet finds its containers', async t => {
  const cluster = simulated({ hasRuntimeOnDemand: true })
  cluster.advance(60_000)
  t.notOk(cluster.world.isRunning(shimAddress))
  cluster.create('web', web)
  cluster.until('ready', () => cluster.ready('web'))
  const before = cluster.status('web')
  cluster.world.killThread(kubeletAddress)
  cluster.advance(10_000)
  t.strictSame(cluster.status('web'), before)
})

t.test('a kubelet starts a runtime on demand if its first call to it times out', async t => {
  const cluster = simulated({ hasRuntimeOnDemand: true })
  const { world } = cluster
  // This stands for a busy host, which is late to say that nothing runs at the address.
  world.start(containersAddress, { name: 'silent', init: () => ({}), on: { list: ctx => ctx.defer() } })
  world.killThread(kubeletAddress)
  cluster.advance(10_000)
  world.stop(containersAddress, 'stopped')
  cluster.advance(60_000)
  cluster.create('web', web)
  cluster.advance(10_000)
  t.ok(cluster.ready('web'))
})
