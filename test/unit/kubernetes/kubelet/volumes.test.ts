// Tests a container's volume files and their updates, its /etc/hosts, its user and its termination message.

import t from 'tap'
import { LogBuffer } from '../../../../lib/containers/runtime/log-buffer.js'
import { withTerminationMessage } from '../../../../lib/containers/runtime/termination-message.js'
import type { Container, Node, Pod, PodSpec } from '../../../../lib/kubernetes/kinds/index.js'
import { validateSubPathExprs, verifyRunAsNonRoot } from '../../../../lib/kubernetes/kubelet/containers/config.js'
import { hostnameOf, hostsFile } from '../../../../lib/kubernetes/kubelet/containers/hosts-file.js'
import { truncateTerminationMessage } from '../../../../lib/kubernetes/kubelet/status/pod-status.js'
import { buildPodVolumes } from '../../../../lib/kubernetes/kubelet/volumes/volume-files.js'
import { Cluster } from './single-node-cluster.js'

const encoder = new TextEncoder()

const podOf = (spec: Partial<PodSpec>, metadata: Pod['metadata'] = {}): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'shop', uid: 'u1', ...metadata },
  spec: { restartPolicy: 'Always', containers: [{ name: 'app' }], ...spec }
})

t.test("each kind of volume yields its files and modes, or upstream's error", async t => {
  const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata: {}, data: { a: '1', b: '2' } }
  const sources = {
    configMap: (name: string) => (name === 'c' ? settings : undefined),
    secret: () => undefined,
    token: () => 'tok',
    image: (name: string) => (name === 'site' ? { '/index.html': 'hello' } : {}),
    claim: () => undefined,
    publishedOf: () => undefined
  }
  const facts = { nodeName: 'n', hostIp: 'h', podIp: 'p', allocatable: {} }
  const cases: [NonNullable<PodSpec['volumes']>[number], unknown][] = [
    [
      { name: 'v', configMap: { name: 'c' } },
      { a: '1', b: '2' }
    ],
    [{ name: 'v', configMap: { name: 'c', items: [{ key: 'a', path: 'x/y' }] } }, { 'x/y': '1' }],
    [{ name: 'v', configMap: { name: 'z', optional: true } }, {}],
    [{ name: 'v', configMap: { name: 'z' } }, 'configmap "z" not found'],
    [{ name: 'v', secret: { secretName: 's' } }, 'secret "s" not found'],
    [{ name: 'v', emptyDir: {} }, {}],
    [{ name: 'v', image: { reference: 'site' } }, { '/index.html': 'hello' }],
    [
      { name: 'v', downwardAPI: { items: [{ path: 'labels', fieldRef: { fieldPath: 'metadata.labels' } }] } },
      { labels: 'app="web"' }
    ],
    [
      { name: 'v', projected: { sources: [{ configMap: { name: 'c' } }, { serviceAccountToken: { path: 'token' } }] } },
      { a: '1', b: '2', token: 'tok' }
    ],
    [
      { name: 'v', configMap: { name: 'c', items: [{ key: 'z', path: 'z' }] } },
      'configmap references non-existent config key: z'
    ],
    [{ name: 'v', nfs: {} }, "volumes of kind nfs are not supported by this node's runtime"]
  ]
  for (const [volume, expected] of cases) {
    const result = buildPodVolumes(podOf({ volumes: [volume] }, { labels: { app: 'web' } }), sources, facts)
    t.strictSame(result.ok ? result.volumes[0]?.files : result.message, expected, JSON.stringify(volume))
  }
  const modes = (volume: NonNullable<PodSpec['volumes']>[number], fsGroup?: number): unknown => {
    const security = fsGroup === undefined ? {} : { securityContext: { fsGroup } }
    const result = buildPodVolumes(podOf({ volumes: [volume], ...security }), sources, facts)
    return (
      result.ok && Object.entries(result.volumes[0]?.modes ?? {}).map(([path, mode]) => `${path} ${mode.toString(8)}`)
    )
  }
  const items = [
    { key: 'a', path: 'a' },
    { key: 'b', path: 'b', mode: 0o600 }
  ]
  t.strictSame(modes({ name: 'v', configMap: { name: 'c', items } }), ['a 644', 'b 600'])
  t.strictSame(modes({ name: 'v', configMap: { name: 'c', items, defaultMode: 0o400 } }), ['a 400', 'b 600'])
  t.strictSame(
    modes({ name: 'v', configMap: { name: 'c', items, defaultMode: 0o400 } }, 7),
    ['a 400', 'b 600'],
    'fsGroup does not change the modes until the volume is mounted'
  )
})

t.test("a pod's hostname follows its spec and is limited in length", async t => {
  const cases: [spec: Partial<PodSpec>, hostname: string | undefined][] = [
    [{}, 'web'],
    [{ hostname: 'db' }, 'db'],
    [{ hostNetwork: true }, 'worker-1'],
    [{ hostNetwork: true, hostname: 'db' }, 'worker-1'],
    [{ hostname: `${'a'.repeat(62)}-b` }, 'a'.repeat(62)],
    [{ setHostnameAsFQDN: true }, 'web'],
    [{ hostnameOverride: 'db.example.com', subdomain: 'db' }, 'db.example.com'],
    [{ setHostnameAsFQDN: true, subdomain: 'db' }, 'web.db.shop.svc.cluster.local'],
    [{ setHostnameAsFQDN: true, subdomain: 'd'.repeat(40) }, undefined]
  ]
  for (const [spec, hostname] of cases) t.equal(hostnameOf(podOf(spec), 'worker-1'), hostname, JSON.stringify(spec))
  const full = { setHostnameAsFQDN: true, subdomain: 'db' }
  t.match(
    hostsFile(podOf(full), ['1.2.3.4'], 'web.db.shop.svc.cluster.local'),
    /^1\.2\.3\.4\tweb\.db\.shop\.svc\.cluster\.local\tweb$/m
  )
})

t.test("/etc/hosts lists the pod's own name and its host aliases", async t => {
  const aliases = [{ ip: '10.1.2.3', hostnames: ['db.example', 'db'] }]
  const cases: [spec: Partial<PodSpec>, head: RegExp, tail: string][] = [
    [{}, /^# Kubernetes-managed hosts file\.\n127\.0\.0\.1\tlocalhost\n/, '1.2.3.4\tweb-1\n'],
    [{ subdomain: 'db' }, /managed/, '1.2.3.4\tweb-1.db.shop.svc.cluster.local\tweb-1\n'],
    [{ subdomain: 'db', hostnameOverride: 'web-1' }, /managed/, '1.2.3.4\tweb-1\n'],
    [
      { hostNetwork: true, hostAliases: aliases },
      /^.* \(host network\)\.\n/,
      '\n\n# Entries added by HostAliases.\n10.1.2.3\tdb.example\tdb\n'
    ]
  ]
  for (const [spec, head, tail] of cases) {
    const text = hostsFile(podOf(spec), ['1.2.3.4'], 'web-1')
    t.match(text, head)
    t.ok(text.endsWith(tail), text)
  }
})

t.test('runAsNonRoot rejects root and non-numeric users', async t => {
  const where = '(pod: "web_shop(u1)", container: app)'
  const cases: [runAsUser: number | undefined, imageUser: string | undefined, refusal: string | undefined][] = [
    [1000, '', undefined],
    [0, '1000', `container's runAsUser breaks non-root policy ${where}`],
    [undefined, '', `container has runAsNonRoot and image will run as root ${where}`],
    [undefined, '0:0', `container has runAsNonRoot and image will run as root ${where}`],
    [undefined, '65535:65535', undefined],
    [
      undefined,
      'app',
      `container has runAsNonRoot and image has non-numeric user (app), cannot verify user is non-root ${where}`
    ],
    [undefined, undefined, undefined]
  ]
  for (const [runAsUser, user, error] of cases) {
    const container: Container = { name: 'app', securityContext: runAsUser === undefined ? {} : { runAsUser } }
    t.equal(
      verifyRunAsNonRoot(podOf({ securityContext: { runAsNonRoot: true } }), container, user),
      error,
      `${runAsUser} ${user}`
    )
    t.equal(verifyRunAsNonRoot(podOf({}), container, user), undefined)
  }
})

t.test('a subPathExpr must expand to a relative path inside its volume', async t => {
  const env = { NAME: 'web', UP: '..', ROOT: '/tmp', EMPTY: '' }
  const cases: [string, string | undefined][] = [
    ['$(NAME)/$$(UP)', undefined],
    ['logs/$(UP)', "unable to provision SubPath `logs/..`: must not contain '..'"],
    ['$(ROOT)', 'error SubPath `/tmp` must not be an absolute path'],
    ['$(OTHER)/$(EMPTY)/$(NAME)', 'missing value for EMPTY, OTHER']
  ]
  for (const [subPathExpr, error] of cases) {
    t.equal(
      validateSubPathExprs({ name: 'app', volumeMounts: [{ name: 'v', mountPath: '/v', subPathExpr }] }, env),
      error,
      subPathExpr
    )
  }
})

t.test('a termination message comes from its file or the end of the log, and is truncated', async t => {
  const log = new LogBuffer()
  for (let i = 0; i < 100; i++) log.append(i % 2 === 0 ? 'stdout' : 'stderr', `line ${i}\n`, 1)
  t.equal(log.diskBytes, 100 * 41 + 690, "the log's size on disk includes each line's time, stream and tag")
  const tail = Array.from({ length: 80 }, (_, i) => `line ${i + 20}\n`).join('')
  const long = new LogBuffer()
  long.append('stdout', `${'é'.repeat(3000)}x\n`, 1)
  const fallback = 'FallbackToLogsOnError'
  const cases: [policy: string, exitCode: number, file: string, log: LogBuffer, message: string | undefined][] = [
    ['File', 1, 'done\n', log, 'done\n'],
    ['File', 1, '', log, undefined],
    [fallback, 0, '', log, undefined],
    [fallback, 1, 'done', log, 'done'],
    [fallback, 1, '', log, tail],
    [fallback, 1, '', long, `${'é'.repeat(1023)}x\n`]
  ]
  for (const [terminationMessagePolicy, exitCode, file, written, message] of cases) {
    const exit = withTerminationMessage(
      { atMs: 1, exitCode },
      { terminationMessagePolicy },
      encoder.encode(file),
      written
    )
    t.equal(exit.message, message, `${terminationMessagePolicy} ${exitCode} ${file}`)
  }
  t.equal(
    withTerminationMessage(
      { atMs: 1, exitCode: 1, message: 'why' },
      { terminationMessagePolicy: 'File' },
      encoder.encode('x'),
      log
    ).message,
    'why: x'
  )
  t.equal(truncateTerminationMessage('x'.repeat(5000), 2).length, 5000)
  t.equal(truncateTerminationMessage('x'.repeat(5000), 4).length, 3072)
  t.equal(truncateTerminationMessage('é'.repeat(5000), 5), 'é'.repeat(1228))
})

const api = '/api/v1/namespaces/default'
const configMap = (name: string, colour: string, more = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'default' },
  data: { colour },
  ...more
})

t.test('mounted files follow changes of their objects, except for subPaths and immutable objects', async t => {
  const cluster = new Cluster()
  for (const name of ['live', 'fixed']) {
    cluster.call('POST', `${api}/configmaps`, configMap(name, 'red', name === 'fixed' ? { immutable: true } : {}))
  }
  cluster.create(
    'web',
    {
      containers: [
        {
          name: 'app',
          image: 'busybox',
          command: ['sh', '-c', 'sleep 1000'],
          env: [{ name: 'COLOUR', valueFrom: { configMapKeyRef: { name: 'live', key: 'colour' } } }],
          volumeMounts: [
            ...['live', 'late', 'fixed', 'labels'].map(name => ({ name, mountPath: `/${name}/` })),
            { name: 'live', mountPath: '/sub', subPath: 'colour' }
          ]
        }
      ],
      volumes: [
        { name: 'live', configMap: { name: 'live' } },
        { name: 'fixed', configMap: { name: 'fixed' } },
        { name: 'late', configMap: { name: 'late', optional: true } },
        {
          name: 'labels',
          downwardAPI: { items: [{ path: 'labels', fieldRef: { fieldPath: "metadata.labels['app']" } }] }
        }
      ]
    },
    { labels: { app: 'web' } }
  )
  cluster.until('ready', () => cluster.ready('web'))
  const read = (path: string): string => {
    const command = { namespace: 'default', pod: 'web', container: 'app', argv: ['cat', path], timeoutMs: 1000 }
    const outcome = cluster.world.client.call(
      'worker-1/kubelet' as never,
      5000,
      'exec' as never,
      command as never
    ) as unknown
    const { value } = outcome as { value?: { stdout: Uint8Array } }
    return new TextDecoder().decode(value?.stdout)
  }
  t.equal(read('/live/colour'), 'red')
  t.match(read('/late/colour'), /No such file/)
  cluster.call('PATCH', `${api}/configmaps/live`, { data: { colour: 'blue' } })
  cluster.call('PATCH', `${api}/configmaps/fixed`, { data: { colour: 'blue' } })
  cluster.call('POST', `${api}/configmaps`, configMap('late', 'green'))
  cluster.call('PATCH', `${api}/pods/web`, { metadata: { labels: { app: 'shop' } } })
  cluster.until('the new colour', () => read('/live/colour') === 'blue')
  cluster.until('the optional ConfigMap appears', () => read('/late/colour') === 'green')
  cluster.until('the new label', () => read('/labels/labels') === 'shop')
  t.equal(read('/fixed/colour'), 'red')
  t.equal(read('/sub/colour'), 'red')
  cluster.call('DELETE', `${api}/configmaps/live`, {})
  const event = 'FailedMount: MountVolume.SetUp failed for volume "live" : configmap "live" not found'
  cluster.until('the mount failure is reported', () => cluster.events('web').includes(event))
  t.equal(read('/live/colour'), 'blue')
  cluster.world.killActor('worker-1/kubelet')
  cluster.call('PATCH', `${api}/configmaps/late`, { data: { colour: 'grey' } })
  cluster.call('POST', `${api}/configmaps`, configMap('live', 'pink'))
  cluster.until(
    'the restarted kubelet applies the changes that it missed',
    () => read('/live/colour') === 'pink' && read('/late/colour') === 'grey'
  )
})

t.test("a running pod's token is renewed after 80% of its lifetime", async t => {
  const cluster = new Cluster()
  const serviceAccountToken = { path: 'token', expirationSeconds: 600 }
  cluster.create('web', {
    containers: [
      { name: 'app', image: 'busybox', command: ['sleep', '1000'], volumeMounts: [{ name: 'me', mountPath: '/me' }] }
    ],
    volumes: [{ name: 'me', projected: { sources: [{ serviceAccountToken }] } }]
  })
  cluster.until('ready', () => cluster.ready('web'))
  const tokenIssuedAt = (): number => {
    const command = { namespace: 'default', pod: 'web', container: 'app', argv: ['cat', '/me/token'], timeoutMs: 1000 }
    const outcome = cluster.world.client.call(
      'worker-1/kubelet' as never,
      5000,
      'exec' as never,
      command as never
    ) as unknown
    return Number(/\d+/.exec(new TextDecoder().decode((outcome as { value?: { stdout: Uint8Array } }).value?.stdout)))
  }
  const first = tokenIssuedAt()
  cluster.advance(460_000)
  t.equal(tokenIssuedAt(), first)
  cluster.advance(30_000)
  const second = tokenIssuedAt()
  t.ok(second - first >= 470 && second - first <= 481, `the token is renewed after about 480 s: ${second - first}`)
  cluster.advance(480_000)
  t.ok(tokenIssuedAt() > second)
})

t.test('a pod whose missing Secret is created starts at the next retry of its mount', async t => {
  const cluster = new Cluster()
  cluster.create('web', {
    containers: [
      { name: 'app', image: 'busybox', command: ['sleep', '1000'], volumeMounts: [{ name: 'key', mountPath: '/key' }] }
    ],
    volumes: [{ name: 'key', secret: { secretName: 'key' } }]
  })
  const event = 'FailedMount: MountVolume.SetUp failed for volume "key" : secret "key" not found'
  cluster.until('the mount failure is reported', () => cluster.events('web').includes(event))
  cluster.advance(100_000)
  t.hasStrict(cluster.status('web')?.state, { waiting: { reason: 'ContainerCreating' } })
  t.hasStrict(cluster.pod('web')?.status?.conditions?.[0], { type: 'PodReadyToStartContainers', status: 'False' })
  t.equal(cluster.pod('web')?.status?.podIP, undefined)
  cluster.call('POST', `${api}/secrets`, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'key', namespace: 'default' },
    data: {}
  })
  cluster.advance(25_000)
  t.notOk(cluster.ready('web'))
  cluster.until('ready', () => cluster.ready('web'), 5_000)
})

t.test("a container's status has the termination message from its file or its log", async t => {
  const cluster = new Cluster()
  const app = (name: string, text: string, more = {}): Container => ({
    name,
    image: 'busybox',
    command: ['sh', '-c', text],
    ...more
  })
  const containers = [
    app('file', 'write /dev/termination-log out of paper; exit 1'),
    app('log', 'echo jammed; exit 1', { terminationMessagePolicy: 'FallbackToLogsOnError' }),
    app('neither', 'echo fine; exit 0', { terminationMessagePolicy: 'FallbackToLogsOnError' })
  ]
  cluster.create('web', { containers, restartPolicy: 'Never' })
  cluster.until('failed', () => cluster.pod('web')?.status?.phase === 'Failed')
  const messages = cluster.pod('web')?.status?.containerStatuses?.map(({ state }) => state?.terminated?.message)
  t.strictSame(messages, ['out of paper', 'jammed\n', undefined])
})

t.test('a container with runAsNonRoot does not start if its image runs as root', async t => {
  const cluster = new Cluster()
  cluster.create('web', { containers: [{ name: 'app', image: 'nginx', securityContext: { runAsNonRoot: true } }] })
  cluster.until(
    'the container is rejected',
    () => cluster.status('web')?.state?.waiting?.reason === 'CreateContainerConfigError'
  )
  t.ok(
    cluster
      .events('web')
      .some(text => text.startsWith('Failed: Error: container has runAsNonRoot and image will run as root'))
  )
})

t.test('a pod stays pending until its node has the handler of its RuntimeClass', async t => {
  const cluster = new Cluster()
  const createRuntimeClass = (name: string, handler: string): unknown =>
    cluster.call('POST', '/apis/node.k8s.io/v1/runtimeclasses', {
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name },
      handler
    })
  createRuntimeClass('usual', 'runc')
  createRuntimeClass('gvisor', 'runsc')
  const containers = [{ name: 'app', image: 'pause' }]
  for (const runtimeClassName of ['usual', 'gvisor', 'none'])
    cluster.create(runtimeClassName, { runtimeClassName, containers })
  cluster.until('the pod with the default handler runs', () => cluster.ready('usual'))
  const errors = {
    gvisor:
      'rpc error: code = Unknown desc = failed to get sandbox runtime: no runtime for "runsc" is configured; ' +
      '`kubectl annotate nodes --all kabuki.dev/runtime-handlers=runsc` adds one',
    none: 'runtimeclass.node.k8s.io "none" not found'
  }
  for (const [name, error] of Object.entries(errors)) {
    const event = `FailedCreatePodSandBox: Failed to create pod sandbox: ${error}`
    cluster.until(`${name} gets a sandbox failure event`, () => cluster.events(name).includes(event))
    t.equal(cluster.pod(name)?.status?.phase, 'Pending')
  }
  cluster.call('PATCH', '/api/v1/nodes/worker-1', {
    metadata: { annotations: { 'kabuki.dev/runtime-handlers': 'kata, runsc' } }
  })
  cluster.until('the pod runs once the node has the handler', () => cluster.ready('gvisor'))
  const handlers = (): unknown =>
    cluster.get<Node>('/api/v1/nodes/worker-1')?.status?.runtimeHandlers?.map(({ name }) => name)
  cluster.until(
    "the node's status lists the new handlers",
    () => JSON.stringify(handlers()) === JSON.stringify(['', 'runc', 'test-handler', 'kata', 'runsc'])
  )
  t.strictSame(cluster.status('gvisor')?.user, { linux: { uid: 65535, gid: 65535, supplementalGroups: [65535] } })
})
