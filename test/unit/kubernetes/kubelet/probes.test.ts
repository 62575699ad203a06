// Tests how probe responses are evaluated, and how the kubelet reacts to them while containers run, fail and terminate.

import t from 'tap'
import type { Container, Pod, Probe } from '../../../../lib/kubernetes/kinds/index.js'
import { newContainerView } from '../../../../lib/kubernetes/kubelet/container-state-snapshot.js'
import { isReadyToTerminate } from '../../../../lib/kubernetes/kubelet/pod-sync-plan.js'
import { healthOutcome } from '../../../../lib/kubernetes/kubelet/probes/grpc.js'
import { probeHeaders, resolveRedirect } from '../../../../lib/kubernetes/kubelet/probes/http.js'
import { simulatedOutcome } from '../../../../lib/kubernetes/kubelet/probes/simulated.js'
import { simulatedPorts } from './fake-network-and-shell.js'
import { Cluster } from './single-node-cluster.js'

const encoder = new TextEncoder()

t.test("a redirect's Location is resolved against the request URL", async t => {
  const from = { scheme: 'http', host: '127.9.2.2', port: 8080, path: '/a/b?x=1' }
  const cases: [location: string | undefined, to: string | undefined][] = [
    ['/c', 'http 127.9.2.2 8080 /c'],
    ['c', 'http 127.9.2.2 8080 /a/c'],
    ['../c?y=2#z', 'http 127.9.2.2 8080 /c?y=2'],
    ['./', 'http 127.9.2.2 8080 /a/'],
    ['?y=2', 'http 127.9.2.2 8080 /a/b?y=2'],
    ['//127.9.2.2/c', 'http 127.9.2.2 80 /c'],
    ['https://127.9.2.2', 'https 127.9.2.2 443 /'],
    ['HTTPS://Shop.Example:444?q', 'https shop.example 444 /?q'],
    ['http://[::1]:81/c d', 'http ::1 81 /c%20d'],
    [undefined, undefined]
  ]
  for (const [location, to] of cases) {
    const found = resolveRedirect(from, location)
    t.equal(found && `${found.scheme} ${found.host} ${found.port} ${found.path}`, to, String(location))
  }
})

t.test("an HTTP probe sends the configured headers, which override the kubelet's defaults", async t => {
  const cases: [given: [string, string][], headers: object][] = [
    [[], { 'user-agent': 'kube-probe/1.34', accept: '*/*' }],
    [
      [
        ['Accept', ''],
        ['User-Agent', 'me'],
        ['X-A', '1'],
        ['x-a', '2'],
        ['Host', 'shop.example']
      ],
      { 'user-agent': 'me', 'x-a': ['1', '2'], host: 'shop.example' }
    ]
  ]
  for (const [configured, headers] of cases) {
    t.strictSame(
      probeHeaders(
        configured.map(([name, value]) => ({ name, value })),
        'probe'
      ),
      headers
    )
  }
})

t.test("a gRPC health response maps to upstream's probe result and message", async t => {
  const cases: [code: number, status: number, text: string, result: string, output: string][] = [
    [0, 1, '', 'success', 'service healthy'],
    [0, 2, '', 'failure', 'service unhealthy (responded with "NOT_SERVING")'],
    [0, 0, '', 'failure', 'service unhealthy (responded with "UNKNOWN")'],
    [
      5,
      0,
      'unknown service',
      'failure',
      'error: health rpc probe failed: rpc error: code = NotFound desc = unknown service'
    ],
    [
      12,
      0,
      'no',
      'failure',
      'error: this server does not implement the grpc health protocol (grpc.health.v1.Health): no'
    ]
  ]
  for (const [code, status, text, result, output] of cases)
    t.strictSame(healthOutcome({ code, status, text }), { result, output })
})

t.test('an annotation selects which probes of simulated containers fail', async t => {
  const cases: [text: string | undefined, failing: string][] = [
    [undefined, ''],
    ['', ''],
    ['readiness', 'app/readiness side/readiness'],
    ['startup, side/liveness', 'app/startup side/startup side/liveness'],
    ['ready', 'app/startup app/readiness app/liveness side/startup side/readiness side/liveness']
  ]
  for (const [text, failing] of cases) {
    const pod = {
      metadata: text === undefined ? {} : { annotations: { 'kabuki.dev/failing-probes': text } }
    } as unknown as Pod
    const found = ['app', 'side'].flatMap(name =>
      (['startup', 'readiness', 'liveness'] as const)
        .filter(kind => simulatedOutcome(pod, name, kind).result === 'failure')
        .map(kind => `${name}/${kind}`)
    )
    t.equal(found.join(' '), failing, String(text))
  }
})

const ready: Probe = { periodSeconds: 1, failureThreshold: 1 }

t.test('a simulated image passes every probe and hook until a pod annotation makes one fail', async t => {
  const cluster = new Cluster({ args: { unknownImages: 'simulate' } })
  const exec = { exec: { command: ['shopctl', 'ping'] } }
  const image = 'example.com/shop:1'
  cluster.create('web', {
    initContainers: [{ name: 'side', image, restartPolicy: 'Always', startupProbe: { ...ready, grpc: { port: 1 } } }],
    containers: [
      {
        name: 'app',
        image,
        startupProbe: { ...ready, tcpSocket: { port: 'no such port' } },
        readinessProbe: { ...ready, httpGet: { port: 8080, path: '/ready' } },
        livenessProbe: { ...ready, ...exec },
        lifecycle: { postStart: exec }
      }
    ]
  })
  cluster.until('ready', () => cluster.ready('web'))
  const annotate = (value: string | null): unknown =>
    cluster.call('PATCH', '/api/v1/namespaces/default/pods/web', {
      metadata: { annotations: { 'kabuki.dev/failing-probes': value } }
    })
  annotate('readiness')
  cluster.until('unready', () => !cluster.ready('web'))
  annotate(null)
  cluster.until('ready again', () => cluster.ready('web'))
  t.equal(cluster.status('web')?.restartCount, 0)
  annotate('app/liveness')
  cluster.until('restarted', () => cluster.status('web')?.restartCount === 1)
  t.hasStrict(cluster.pod('web')?.status?.initContainerStatuses?.[0], {
    restartCount: 0,
    ready: true,
    state: { running: {} }
  })
})

t.test("failed gRPC probes, redirects and probe errors produce upstream's events", async t => {
  const { ports, loopback } = simulatedPorts()
  const cluster = new Cluster({ ports })
  const page = (status: number, location?: string) => ({
    status,
    headers: location === undefined ? {} : { location },
    body: encoder.encode('moved')
  })
  loopback.health.set(5000, { code: 0, status: 2, text: '' })
  loopback.pages.set(':81/', page(302, '/deep'))
  loopback.pages.set(':81/deep', page(503))
  loopback.pages.set(':82/', page(301, 'http://shop.example/'))
  loopback.pages.set(':83/', page(302, '/'))
  const events: [name: string, probe: Probe, event: string][] = [
    [
      'grpc',
      { grpc: { port: 5000 } },
      'Unhealthy: Readiness probe failed: service unhealthy (responded with "NOT_SERVING")'
    ],
    [
      'closed',
      { grpc: { port: 5001 }, timeoutSeconds: 2 },
      'Unhealthy: Readiness probe failed: timeout: failed to connect service "IP:5001" within 2s: context deadline exceeded'
    ],
    ['within', { httpGet: { port: 81 } }, 'Unhealthy: Readiness probe failed: HTTP probe failed with statuscode: 503'],
    [
      'around',
      { httpGet: { port: 83 } },
      'Unhealthy: Readiness probe failed: Get "http://IP:83/": stopped after 10 redirects'
    ],
    [
      'nameless',
      { httpGet: { port: 'web' } },
      'Unhealthy: Readiness probe errored and resulted in unknown state: strconv.Atoi: parsing "web": invalid syntax'
    ],
    [
      'away',
      { httpGet: { port: 82 } },
      'ProbeWarning: Readiness probe warning: Probe terminated redirects, Response body: moved'
    ]
  ]
  for (const [name, probe] of events) {
    cluster.create(name, { containers: [{ name: 'app', image: 'pause', readinessProbe: { ...ready, ...probe } }] })
  }
  for (const [name, , event] of events) {
    const hasEvent = (): boolean => cluster.events(name).some(text => text.replace(/127\.9\.2\.\d+/, 'IP') === event)
    cluster.until(`${name}: ${event}`, hasEvent, 5_000)
    t.equal(cluster.ready(name), name === 'away', name)
  }
  loopback.health.set(5000, { code: 0, status: 1, text: '' })
  cluster.until('the gRPC pod is ready', () => cluster.ready('grpc'))
})

t.test(
  'a terminating pod runs only readiness probes, and its containers and sidecars share one grace period',
  async t => {
    const { ports, loopback } = simulatedPorts()
    const cluster = new Cluster({ ports })
    loopback.health.set(1, { code: 0, status: 1, text: '' })
    const grpc = { ...ready, grpc: { port: 1 } }
    const ignoringSigterm = (name: string, more: Partial<Container> = {}): Container => ({
      name,
      image: 'busybox',
      command: ['sh', '-c', 'trap; sleep 1000'],
      ...more
    })
    cluster.create('web', {
      initContainers: [
        ignoringSigterm('first', { restartPolicy: 'Always' }),
        ignoringSigterm('second', { restartPolicy: 'Always' })
      ],
      containers: [ignoringSigterm('app', { readinessProbe: grpc, livenessProbe: grpc })],
      terminationGracePeriodSeconds: 10
    })
    cluster.until('ready', () => cluster.ready('web'))
    const fromMs = cluster.world.nowMs
    cluster.call('DELETE', '/api/v1/namespaces/default/pods/web', { gracePeriodSeconds: 10 })
    cluster.advance(1500)
    t.equal(cluster.ready('web'), true)
    loopback.health.set(1, { code: 0, status: 2, text: '' })
    cluster.until('unready', () => !cluster.ready('web'), 3_000)
    cluster.until('gone', () => cluster.pod('web') === undefined)
    const tookMs = cluster.world.nowMs - fromMs
    t.ok(
      tookMs >= 12_000 && tookMs < 13_100,
      `termination takes the shared 10 s plus 2 s for containers that were not signalled yet: ${tookMs} ms`
    )
    t.notOk(cluster.events('web').some(text => text.includes('Liveness')))
  }
)

t.test('a liveness probe uses its own grace period, and a failed postStart hook restarts the container', async t => {
  const { ports, loopback } = simulatedPorts()
  const cluster = new Cluster({ ports })
  loopback.pages.set(':81/', { status: 500, headers: {}, body: encoder.encode('') })
  const ignoringSigterm = { image: 'busybox', command: ['sh', '-c', 'trap; sleep 1000'] }
  const livenessProbe = { ...ready, tcpSocket: { port: 1 }, terminationGracePeriodSeconds: 4 }
  cluster.create('brief', {
    containers: [{ name: 'app', ...ignoringSigterm, livenessProbe }],
    terminationGracePeriodSeconds: 100
  })
  cluster.until('killing', () =>
    cluster.events('brief').includes('Killing: Container app failed liveness probe, will be restarted')
  )
  const fromMs = cluster.world.nowMs
  cluster.until('restarted', () => cluster.status('brief')?.restartCount === 1)
  const tookMs = cluster.world.nowMs - fromMs
  t.ok(tookMs > 3_900 && tookMs < 5_100, `the kubelet sees the exit within a second of the grace period (${tookMs} ms)`)

  const withPostStart = (handler: object) => ({
    containers: [{ name: 'app', ...ignoringSigterm, lifecycle: { postStart: handler } }],
    terminationGracePeriodSeconds: 3
  })
  cluster.create('answered', withPostStart({ httpGet: { port: 81 } }))
  cluster.create('unheard', withPostStart({ httpGet: { port: 82 } }))
  cluster.until('the hook failed', () => cluster.events('unheard').includes('Killing: FailedPostStartHook'))
  t.ok(cluster.events('unheard').includes('FailedPostStartHook: PostStartHook failed'))
  cluster.until('restarted', () => cluster.status('unheard')?.restartCount === 1)
  t.hasStrict(
    cluster.status('answered'),
    { ready: true, restartCount: 0 },
    'an HTTP 500 response counts as success for a hook'
  )
})

t.test('a container is neither running nor probed until its postStart hook has finished', async t => {
  const cluster = new Cluster({ ports: simulatedPorts().ports })
  const lifecycle = { postStart: { sleep: { seconds: 20 } } }
  const livenessProbe = { ...ready, tcpSocket: { port: 1 } }
  const container = { name: 'app', image: 'busybox', command: ['sleep', '1000'], lifecycle }
  cluster.create('plain', { containers: [container] })
  cluster.create('probed', { containers: [{ ...container, livenessProbe }] })
  cluster.world.run(cluster.world.nowMs + 15_000)
  for (const name of ['plain', 'probed'])
    t.hasStrict(cluster.status(name), {
      ready: false,
      restartCount: 0,
      state: { waiting: { reason: 'ContainerCreating' } }
    })
  cluster.until('the pod is ready', () => cluster.status('plain')?.ready)
})

t.test('main containers stop first, and then sidecars in reverse order', async t => {
  const sidecar = { restartPolicy: 'Always' }
  const pod = {
    spec: {
      initContainers: [
        { name: 'a', ...sidecar },
        { name: 'b', ...sidecar }
      ],
      containers: [{ name: 'app' }]
    }
  } as Pod
  const cases: [running: string, turn: string][] = [
    ['a b app', 'app'],
    ['a b', 'b'],
    ['a', 'a']
  ]
  for (const [running, next] of cases) {
    const run = { id: '', attempt: 0, phase: 'running' as const, image: '', imageId: '', startedAtMs: 0 }
    const containers = new Map(running.split(' ').map(name => [name, { ...newContainerView, run }]))
    const all = [...(pod.spec.initContainers ?? []), ...pod.spec.containers].filter(({ name }) => containers.has(name))
    const view = { containers, podIp: undefined, startedAtMs: undefined, termination: undefined }
    t.strictSame(
      all.filter(container => isReadyToTerminate(pod, view, container)).map(({ name }) => name),
      [next],
      running
    )
  }
})

t.test('a pod does not reach Succeeded until its sidecar has exited', async t => {
  const cluster = new Cluster()
  cluster.create('job', {
    restartPolicy: 'Never',
    initContainers: [
      { name: 'side', image: 'busybox', command: ['sh', '-c', 'trap; sleep 1000'], restartPolicy: 'Always' }
    ],
    containers: [{ name: 'app', image: 'busybox', command: ['sleep', '1'] }],
    terminationGracePeriodSeconds: 5
  })
  cluster.until('the main container has exited', () => cluster.status('job')?.state?.terminated !== undefined)
  t.equal(cluster.pod('job')?.status?.phase, 'Running')
  cluster.until('succeeded', () => cluster.pod('job')?.status?.phase === 'Succeeded')
  t.hasStrict(cluster.pod('job')?.status?.initContainerStatuses?.[0], {
    ready: false,
    restartCount: 0,
    state: { terminated: { exitCode: 137 } }
  })
})
