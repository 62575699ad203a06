// Tests kubelets with stand-in containers, which are actors in a separate thread, in the simulator.

import t from 'tap'
import type { Container } from '../../../../lib/kubernetes/kinds/index.js'
import { type Flow, open } from '../../../../lib/runtime/actor/index.js'
import { simulatedPorts } from './fake-network-and-shell.js'
import { Cluster, kubeletAddress, shimAddress } from './single-node-cluster.js'

const specWith = (image: string, more: Partial<Container> = {}) => ({ containers: [{ name: 'app', image, ...more }] })
const script = (text: string, more: Partial<Container> = {}) =>
  specWith('busybox', { command: ['sh', '-c', text], ...more })
const decoder = new TextDecoder()

/** Opens a container's log. The returned `lines` grows as output arrives. */
function readLog(cluster: Cluster, query: object): { lines: string; end: string } {
  const log = { lines: '', end: '' }
  const fullQuery = { namespace: 'default', pod: 'web', container: 'app', ...query }
  cluster.world.client.run(function* (): Flow<void> {
    const opened = yield* open(kubeletAddress, 5000, 'logs', fullQuery)
    if (!opened.ok) {
      log.end = `${opened.error.code}: ${opened.error.detail}`
      return
    }
    while (log.end === '') {
      const batch = yield* opened.value.next()
      if (batch.kind === 'items') for (const item of batch.items) log.lines += decoder.decode(item)
      else if (batch.kind !== 'idle') log.end = batch.kind === 'end' ? 'end' : batch.error.code
    }
  })
  return log
}

t.test('an nginx pod becomes ready through its probe, logs requests and terminates gracefully', async t => {
  const { ports, loopback } = simulatedPorts(1023)
  const cluster = new Cluster({ ports })
  const probe = { httpGet: { port: 'http', path: '/' }, periodSeconds: 1 }
  cluster.create('web', specWith('nginx:1.27', { ports: [{ containerPort: 80, name: 'http' }], readinessProbe: probe }))
  cluster.until('running', () => cluster.pod('web')?.status?.phase === 'Running')
  cluster.until('ready', () => cluster.ready('web'))
  t.match(cluster.status('web'), {
    image: 'docker.io/library/nginx:1.27',
    imageID: /^docker.io\/library\/nginx@sha256:[0-9a-f]{64}$/,
    containerID: /^kabuki:/
  })
  t.strictSame([...loopback.moved], [['127.9.2.2:80', 50_080]], 'a privileged port is remapped')
  t.match(
    cluster.events('web').join('\n'),
    /Port 80 of container app cannot be bound on this host and is served on 127.9.2.2:50080; the cluster finds it there/
  )
  cluster.until(
    'annotated',
    () => cluster.pod('web')?.metadata.annotations?.['kabuki.dev/port-80'] === '127.9.2.2:50080'
  )
  const log = readLog(cluster, { follow: true, timestamps: true })
  cluster.until('access log', () => /"GET \/ HTTP\/1.1" 200 \d+ "-" "kube-probe\/1.34"/.test(log.lines))
  t.match(log.lines, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z /)
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/web', {})
  cluster.until('gone', () => cluster.pod('web') === undefined, 5_000)
  t.match(log.lines, /signal 3 \(SIGQUIT\) received/)
  t.equal(log.end, 'end')
  t.equal(loopback.servers.size, 0)
})

t.test('a crash loop doubles the back-off, counts restarts and keeps the previous log', async t => {
  const cluster = new Cluster()
  cluster.create('web', script('echo hello; sleep 1; exit 7'))
  const waiting = (): boolean => cluster.status('web')?.state?.waiting?.reason === 'CrashLoopBackOff'
  const gaps: number[] = []
  for (let restarts = 1; restarts <= 4; restarts++) {
    cluster.until('back-off', () => waiting() && cluster.status('web')?.restartCount === restarts)
    const from = cluster.world.nowMs
    cluster.until('restart', () => cluster.status('web')?.restartCount === restarts + 1, 200_000)
    gaps.push((cluster.world.nowMs - from) / 1000)
  }
  for (const [index, backOffS] of [10, 20, 40, 80].entries())
    t.ok(gaps[index] > backOffS - 1 && gaps[index] < backOffS + 16, `the first sync after ${backOffS} s restarts it`)
  t.hasStrict(cluster.status('web')?.lastState, { terminated: { exitCode: 7, reason: 'Error' } })
  t.ok(
    cluster
      .events('web')
      .some(text => /^BackOff: Back-off restarting failed container app in pod web_default\(uid-web-\d+\)$/.test(text))
  )
  const previous = readLog(cluster, { previous: true })
  cluster.until('log', () => previous.end !== '')
  t.equal(previous.lines, 'hello\n')
})

t.test('a container keeps its previous log when another container of the pod starts', async t => {
  const cluster = new Cluster()
  const [app, other] = [script('echo hello; sleep 100'), script('sleep 120', { name: 'other' })]
  cluster.create('web', { ...app, containers: [...app.containers, ...other.containers] })
  const haveRestarted = (): boolean =>
    cluster.pod('web')?.status?.containerStatuses?.every(({ restartCount }) => restartCount === 1) === true
  cluster.until('both have restarted', haveRestarted, 200_000)
  const previous = readLog(cluster, { previous: true })
  cluster.until('log', () => previous.end !== '')
  t.strictSame(previous, { lines: 'hello\n', end: 'end' })
})

t.test('a container that cannot start goes into back-off', async t => {
  const cluster = new Cluster()
  cluster.create('web', specWith('busybox', { command: ['nonsense'] }))
  cluster.until('back-off', () => cluster.status('web')?.state?.waiting?.reason === 'CrashLoopBackOff', 5_000)
  cluster.advance(5_000)
  t.hasStrict(cluster.status('web'), {
    restartCount: 1,
    lastState: { terminated: { reason: 'StartError', exitCode: 128 } }
  })
  t.match(cluster.events('web').join('\n'), /Failed: Error: failed to create containerd task: exec: "nonsense"/)
  t.notOk(cluster.events('web').some(text => text.startsWith('Started')))
})

t.test('logs support tailLines, limitBytes and follow, and an unknown container is an error', async t => {
  const cluster = new Cluster()
  cluster.create('web', script('echo one; echo two; sleep 5; echo three; sleep 5; exit 0', {}), {})
  cluster.until('running', () => cluster.status('web')?.state?.running !== undefined)
  cluster.advance(500)
  const [tail, limited, follow, missing] = [
    { tailLines: 1 },
    { limitBytes: 5 },
    { follow: true },
    { container: 'other' }
  ].map(query => readLog(cluster, query))
  cluster.until(
    'the log requests have finished',
    () => tail?.end === 'end' && limited?.end === 'end' && missing?.end !== ''
  )
  t.equal(tail?.lines, 'two\n')
  t.equal(limited?.lines, 'one\nt')
  t.match(missing?.end, /bad request: container "other" in pod "web" is waiting to start/)
  t.equal(follow?.lines, 'one\ntwo\n')
  cluster.until('three', () => follow?.lines === 'one\ntwo\nthree\n', 6_000)
  cluster.until('the followed log ends', () => follow?.end === 'end')
})

t.test('deleting a pod runs preStop, sends SIGTERM, and sends SIGKILL after the grace period', async t => {
  const cluster = new Cluster()
  const lifecycle = { preStop: { sleep: { seconds: 3 } } }
  cluster.create('deaf', { ...script('trap; sleep 1000', { lifecycle }), terminationGracePeriodSeconds: 10 })
  cluster.create('meek', script('sleep 1000'))
  for (const name of ['deaf', 'meek']) cluster.until('ready', () => cluster.ready(name))
  const from = cluster.world.nowMs
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/meek', {})
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/deaf', { gracePeriodSeconds: 10 })
  cluster.until('meek is gone', () => cluster.pod('meek') === undefined)
  // The kubelet sees an exit within a second, and then needs a few requests to remove the pod.
  t.ok(cluster.world.nowMs - from < 1_100)
  cluster.until('deaf is gone', () => cluster.pod('deaf') === undefined)
  const tookMs = cluster.world.nowMs - from
  t.ok(tookMs >= 10_000 && tookMs < 11_100, `deletion takes the grace period of 10 s: ${tookMs} ms`)
})

t.test('init containers run in order and share volumes, and a sidecar keeps running', async t => {
  const cluster = new Cluster()
  const mount = { volumeMounts: [{ name: 'shared', mountPath: '/shared' }] }
  cluster.create('web', {
    initContainers: [
      { name: 'first', image: 'busybox', command: ['sh', '-c', 'write /shared/note hello; sleep 2'], ...mount },
      { name: 'side', image: 'busybox', command: ['sleep', '1000'], restartPolicy: 'Always' }
    ],
    containers: [
      { name: 'app', image: 'busybox', command: ['sh', '-c', 'cat /shared/note; sleep 3; exit 0'], ...mount }
    ],
    restartPolicy: 'Never',
    volumes: [{ name: 'shared', emptyDir: {} }]
  })
  cluster.until(
    'initializing',
    () => cluster.pod('web')?.status?.initContainerStatuses?.[0]?.state?.running !== undefined
  )
  t.hasStrict(cluster.status('web')?.state, { waiting: { reason: 'PodInitializing' } })
  t.hasStrict(cluster.pod('web')?.status?.conditions?.[1], {
    status: 'False',
    message: 'containers with incomplete status: [first side]'
  })
  cluster.until('running', () => cluster.pod('web')?.status?.phase === 'Running')
  const log = readLog(cluster, { follow: true })
  cluster.until('succeeded', () => cluster.pod('web')?.status?.phase === 'Succeeded')
  t.equal(log.lines, 'hello')
  t.hasStrict(
    cluster.pod('web')?.status?.initContainerStatuses?.[1]?.state,
    { terminated: { exitCode: 143 } },
    'the sidecar is stopped last'
  )
})

t.test('an invalid image name fails, and an unknown image runs only with `--unknown-images simulate`', async t => {
  const cluster = new Cluster()
  cluster.create('unknown', specWith('example.com/own/thing:1', { imagePullPolicy: 'Always' }))
  cluster.create('broken', specWith('nginx:not a tag'))
  cluster.until('ErrImagePull', () => cluster.status('unknown')?.state?.waiting?.reason === 'ErrImagePull')
  t.match(
    cluster.status('unknown')?.state?.waiting?.message,
    /--image example.com\/own\/thing:1=.*--unknown-images simulate/
  )
  cluster.until('ImagePullBackOff', () => cluster.status('unknown')?.state?.waiting?.reason === 'ImagePullBackOff')
  cluster.until('InvalidImageName', () => cluster.status('broken')?.state?.waiting?.reason === 'InvalidImageName')
  t.equal(cluster.pod('unknown')?.status?.phase, 'Pending')
  const lenient = new Cluster({ args: { unknownImages: 'simulate' } })
  lenient.create('unknown', specWith('example.com/own/thing:1'))
  lenient.until('ready', () => lenient.ready('unknown'))
  t.match(lenient.events('unknown').join('\n'), /simulated/)
  lenient.create('waiting', specWith('nginx', { envFrom: [{ secretRef: { name: 'made-by-it' } }] }))
  lenient.until(
    'the pod waits for the Secret',
    () => lenient.status('waiting')?.state?.waiting?.reason === 'CreateContainerConfigError'
  )
  t.match(
    lenient.status('waiting')?.state?.waiting?.message,
    /not found: if .*: kubectl create secret generic made-by-it -n default$/
  )
})

t.test('changing the image restarts a container under any restart policy and resets its back-offs', async t => {
  const cluster = new Cluster()
  const setImage = (name: string, image: string): void => {
    const spec = { ...cluster.pod(name)?.spec, ...specWith(image, { command: ['sleep', '1000'] }) }
    cluster.call('PATCH', `/api/v1/namespaces/default/pods/${name}`, { spec })
  }
  cluster.create('once', { ...script('echo first; sleep 1000'), restartPolicy: 'Never' })
  cluster.create('unknown', specWith('example.com/typo'))
  cluster.create('crashing', script('exit 1'))
  cluster.until('ready', () => cluster.ready('once'))
  cluster.until('back-off', () => cluster.status('unknown')?.state?.waiting?.reason === 'ImagePullBackOff')
  cluster.until('crash loop', () => (cluster.status('crashing')?.restartCount ?? 0) >= 4)
  for (const name of ['once', 'unknown', 'crashing']) setImage(name, 'alpine')
  for (const name of ['once', 'unknown', 'crashing']) cluster.until(`${name} runs`, () => cluster.ready(name), 5_000)
  t.match(cluster.status('once'), { restartCount: 1, image: /alpine/, lastState: { terminated: { exitCode: 143 } } })
  t.ok(cluster.events('once').includes('Killing: Container app definition changed, will be restarted'))
  cluster.advance(20_000)
  t.hasStrict(cluster.status('once'), { restartCount: 1 })
})

t.test('a container waits for a missing ConfigMap and then gets its environment', async t => {
  const cluster = new Cluster()
  const env = [
    { name: 'COLOUR', valueFrom: { configMapKeyRef: { name: 'settings', key: 'colour' } } },
    { name: 'TEXT', value: '$(COLOUR) on $(NODE) $$(NODE)' },
    { name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }
  ]
  cluster.create('web', script('env COLOUR; env TEXT; env NODE; sleep 1000', { env, args: [] }))
  cluster.until('a config error', () => cluster.status('web')?.state?.waiting?.reason === 'CreateContainerConfigError')
  t.equal(cluster.status('web')?.state?.waiting?.message, 'configmap "settings" not found')
  const settings = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'settings', namespace: 'default' },
    data: { colour: 'red' }
  }
  cluster.call('POST', '/api/v1/namespaces/default/configmaps', settings)
  cluster.until('ready', () => cluster.ready('web'))
  const log = readLog(cluster, {})
  cluster.until('log', () => log.end === 'end')
  t.equal(log.lines, 'red\nred on $(NODE) $(NODE)\nworker-1\n')
})

t.test(
  'a startup probe delays the other probes, readiness follows its probe, and a liveness failure restarts the container',
  async t => {
    const cluster = new Cluster()
    const mount = { volumeMounts: [{ name: 'state', mountPath: '/state' }] }
    const exec = (path: string) => ({ exec: { command: ['cat', path] }, periodSeconds: 1, failureThreshold: 2 })
    cluster.create('web', {
      ...script('sleep 2; write /state/up 1; sleep 3; write /state/ok 1; sleep 1000', {
        ...mount,
        startupProbe: { ...exec('/state/up'), failureThreshold: 10 },
        readinessProbe: exec('/state/ok')
      }),
      volumes: [{ name: 'state', emptyDir: {} }]
    })
    cluster.until('running', () => cluster.status('web')?.state?.running !== undefined)
    t.equal(cluster.status('web')?.started, false)
    cluster.until('started', () => cluster.status('web')?.started === true)
    t.equal(cluster.ready('web'), false)
    cluster.until('ready', () => cluster.ready('web'))
    t.ok(cluster.events('web').some(text => text.startsWith('Unhealthy: Startup probe failed: cat: /state/up')))
    const liveness = { tcpSocket: { port: 81 }, periodSeconds: 1 }
    cluster.create('dead', specWith('nginx', { livenessProbe: liveness }))
    cluster.until('restarted', () => (cluster.status('dead')?.restartCount ?? 0) > 0)
    t.ok(cluster.events('dead').includes('Killing: Container app failed liveness probe, will be restarted'))
    t.ok(
      cluster
        .events('dead')
        .some(text =>
          /^Unhealthy: Liveness probe failed: dial tcp 127.9.2.\d+:81: connect: connection refused$/.test(text)
        )
    )
  }
)

t.test('a restarted kubelet adopts the containers that kept running', async t => {
  const cluster = new Cluster()
  cluster.create('web', script('echo a; sleep 8; echo b; sleep 1000'))
  cluster.create('done', { ...script('sleep 3; exit 4'), restartPolicy: 'Never' })
  cluster.until('ready', () => cluster.ready('web') && cluster.ready('done'))
  const before = cluster.status('web')
  const held = { addresses: [kubeletAddress] }
  cluster.world.client.tell('root/worker-1' as never, 'hold' as never, held as never)
  cluster.advance(10)
  cluster.world.killThread(kubeletAddress)
  cluster.advance(6_000)
  t.equal(cluster.world.isRunning(kubeletAddress), false)
  t.equal(cluster.pod('done')?.status?.phase, 'Running', 'the status is unchanged while the kubelet is down')
  cluster.world.client.tell('root/worker-1' as never, 'release' as never, held as never)
  cluster.until('done', () => cluster.pod('done')?.status?.phase === 'Failed')
  t.hasStrict(cluster.status('done')?.state, { terminated: { exitCode: 4 } })
  t.strictSame(cluster.status('web'), before)
  const log = readLog(cluster, { follow: true })
  cluster.until('the same run goes on', () => log.lines === 'a\nb\n')
})

t.test("when the containers' thread dies, containers exit with code 137 and follow their restart policy", async t => {
  const cluster = new Cluster()
  cluster.create('web', script('sleep 1000'))
  cluster.create('once', { ...script('sleep 1000'), restartPolicy: 'Never' })
  cluster.until('ready', () => cluster.ready('web') && cluster.ready('once'))
  cluster.world.killThread(shimAddress)
  cluster.until('restarted', () => cluster.status('web')?.restartCount === 1 && cluster.ready('web'))
  t.hasStrict(cluster.status('web')?.lastState, { terminated: { exitCode: 137 } })
  cluster.until('failed', () => cluster.pod('once')?.status?.phase === 'Failed')
})

t.test('after a power loss pods restart, except those that were deleted in the meantime', async t => {
  const cluster = new Cluster()
  for (const name of ['web', 'gone']) cluster.create(name, script('sleep 1000'))
  cluster.until('ready', () => cluster.ready('web') && cluster.ready('gone'))
  cluster.world.killMachine('worker-1', true)
  cluster.advance(1000)
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/gone', { gracePeriodSeconds: 0 })
  cluster.create('late', script('sleep 1000'))
  cluster.advance(3000)
  cluster.world.restartMachine('worker-1')
  cluster.until(
    'back',
    () => cluster.status('web')?.restartCount === 1 && cluster.ready('web') && cluster.ready('late')
  )
  t.hasStrict(cluster.status('web')?.lastState, { terminated: { exitCode: 137, reason: 'ContainerStatusUnknown' } })
  t.equal(cluster.pod('gone'), undefined)
})

t.test('the container of a pod that was deleted while the kubelet was down is cleaned up', async t => {
  const { ports, loopback } = simulatedPorts()
  const cluster = new Cluster({ ports })
  cluster.create('web', specWith('nginx'))
  cluster.until('ready', () => cluster.ready('web'))
  cluster.world.killThread(kubeletAddress)
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/web', { gracePeriodSeconds: 0 })
  t.equal(loopback.servers.size, 1)
  cluster.until('nothing listens', () => loopback.servers.size === 0)
})

t.test('a pod fails when it exceeds activeDeadlineSeconds', async t => {
  const cluster = new Cluster()
  cluster.create('web', { ...script('sleep 1000'), activeDeadlineSeconds: 5 })
  cluster.until('failed', () => cluster.pod('web')?.status?.phase === 'Failed', 10_000)
  t.match(cluster.pod('web')?.status, { reason: 'DeadlineExceeded', message: /longer than the specified deadline/ })
  t.hasStrict(cluster.status('web')?.state, { terminated: { exitCode: 143 } })
})

t.test('a container whose start timed out does not run beside its replacement', async t => {
  const cluster = new Cluster()
  cluster.create('first', specWith('registry.k8s.io/pause:3.10'))
  cluster.until('the runtime has started', () => cluster.ready('first'))
  cluster.world.setThreadPaused(shimAddress, true)
  cluster.create('web', specWith('nginx:1.27'))
  cluster.until('the start fails', () => cluster.events('web').some(event => event.startsWith('Failed:')), 180_000)
  cluster.world.setThreadPaused(shimAddress, false)
  cluster.advance(60_000)
  t.hasStrict(cluster.status('web'), { ready: true, restartCount: 0 })
})

t.test('a module that loads too slowly is killed', async t => {
  const signals: string[] = []
  const on = { run: ctx => ctx.defer(), signal: (_ctx, _state, { name }) => void signals.push(name) }
  const ports = { ...simulatedPorts().ports, module: () => ({ name: 'module', init: () => undefined, on }) }
  const modules = [{ name: 'example.com/own', url: 'file:///own.mjs' }]
  const cluster = new Cluster({ ports, args: { images: modules }, containers: { modules } })
  cluster.create('web', { ...specWith('example.com/own'), restartPolicy: 'Never' })
  cluster.until('the start fails', () => cluster.status('web')?.state?.terminated?.reason === 'StartError')
  t.strictSame(signals, ['SIGKILL'])
})
