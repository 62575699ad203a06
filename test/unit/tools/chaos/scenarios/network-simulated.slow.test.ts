// Runs applications with routes and dependencies in the simulator.

import t from 'tap'
import { testdir } from '../../../../support/testdir.js'
import { deployment, listOf, service } from './manifests.js'
import { simulate } from './simulate.js'

const run = (t, ...objects) => simulate(testdir(t), listOf(...objects), ['pod-dies'], { triesPatches: false })
const idsOf = ({ objects }) => objects.flatMap(({ ids }) => ids).sort()
const app = (name, spec = {}) => [
  deployment(name, { replicas: 2 }),
  { ...service(name), spec: { ...service(name).spec, ...spec } }
]
const client = (name, value, pod = {}) => deployment(name, { pod, container: { env: [{ name: 'BACKEND', value }] } })
const networking = (kind, name, spec, annotations) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind,
  metadata: { name, annotations },
  spec
})
const policy = (name, spec) =>
  networking('NetworkPolicy', name, { podSelector: { matchLabels: { app: name } }, ...spec })
const path = (text, name, number = 80) => ({
  path: text,
  pathType: 'Prefix',
  backend: { service: { name, port: { number } } }
})
const ingress = (name, paths, spec = {}, annotations = {}) =>
  networking('Ingress', name, { rules: [{ host: `${name}.example`, http: { paths } }], ...spec }, annotations)

t.test('the scenarios call an application through its Ingress, load balancer or NodePort', async t => {
  const foreign = { ingressClassName: 'traefik', tls: [{ secretName: 'certificate' }] }
  const login = {
    'nginx.ingress.kubernetes.io/auth-type': 'basic',
    'nginx.ingress.kubernetes.io/force-ssl-redirect': 'true'
  }
  const report = await run(
    t,
    ...app('web'),
    ...app('balanced', { type: 'LoadBalancer' }),
    ...app('exposed', { type: 'NodePort' }),
    ingress('front', [path('/shop', 'web')], foreign, login)
  )
  t.strictSame([report.errors, report.findings, idsOf(report)], [[], [], []])
  const callers = Object.fromEntries(
    report.scenarios[0].report.probes.map(({ name, nodes }) => [name, nodes.length > 0])
  )
  t.strictSame(callers, {
    'service/balanced:80': false,
    'service/exposed:80': true,
    'service/web:80': true,
    'ingress/front/web': false
  })
  t.match(report.assumptions.join('\n'), /Your controller serves ingress\/front/)
  t.notMatch(report.warnings.join('\n'), /ClusterIP/)
})

t.test('a route that cannot work is a finding, and one that leaves the manifests is untested', async t => {
  const report = await run(
    t,
    ...app('web'),
    ...app('payments'),
    ...app('closed'),
    policy('closed', { ingress: [{ from: [{ podSelector: {} }] }] }),
    ingress('front', [path('/', 'web'), path('/port', 'web', 8080), path('/typo', 'paymnts'), path('/login', 'sso')]),
    ingress('admin', [path('/', 'closed')])
  )
  t.strictSame(idsOf(report), [
    'dead-route:ingress/admin:policy',
    'dead-route:ingress/front:front.example/port',
    'untested:ingress/front:front.example/login',
    'untested:ingress/front:front.example/typo'
  ])
})

t.test('each Service that a pod names is called from that pod', async t => {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'urls' },
    stringData: { A: 'db:80', B: 'hunter:2222' }
  }
  const report = await run(
    t,
    ...app('web'),
    ...app('db'),
    policy('db', { ingress: [{ from: [{ podSelector: { matchLabels: { app: 'friend' } } }] }] }),
    secret,
    client('friend', 'db:80'),
    client('outside', 'https://api.example.com'),
    deployment('stranger', { container: { envFrom: [{ secretRef: { name: 'urls' } }] } }),
    client('wrong-port', 'http://web:8080'),
    client('wrong-name', 'http://web.default.cluster.local'),
    client('on-host', 'http://web', { hostNetwork: true }),
    client('walled', 'http://web'),
    policy('walled', { policyTypes: ['Egress'], egress: [{ to: [{ podSelector: {} }] }] }),
    client('ranged', 'http://web'),
    policy('ranged', {
      policyTypes: ['Egress'],
      egress: [{ ports: [{ port: 53, protocol: 'UDP' }] }, { to: [{ ipBlock: { cidr: '192.168.0.0/16' } }] }]
    })
  )
  t.strictSame(idsOf(report), [
    'unreachable-dependency:deployment/on-host:dns',
    'unreachable-dependency:deployment/stranger:service/db',
    'unreachable-dependency:deployment/walled:dns',
    'unreachable-dependency:deployment/wrong-name:service/web',
    'unreachable-dependency:deployment/wrong-port:service/web'
  ])
  for (const { id, title } of report.findings) t.match(title, /rests on a guess/, id)
  t.notMatch(JSON.stringify(report.findings), /Allow /, 'no finding advises opening a policy')
  t.match(report.warnings.join('\n'), /deployment\/ranged names service\/web .* not tested\. An ipBlock/)
  t.match(report.assumptions.join('\n'), /A pod needs each Service/)
  t.match(report.warnings.join('\n'), /hosts that were not called: api\.example\.com\.$/m)
  t.notMatch(JSON.stringify(report), /hunter/, 'no part of a Secret is printed')
})

t.test('a load balancer leaves a node whose pod is terminating, so a sound rollout loses no call', async t => {
  const text = listOf(...app('web', { type: 'LoadBalancer', externalTrafficPolicy: 'Local' }))
  const report = await simulate(testdir(t), text, ['rollout'], { triesPatches: false })
  t.strictSame([report.errors, report.findings], [[], []])
  t.match(report.assumptions.join('\n'), /load balancer of service\/web follows pods at once/)
})

t.test('after a restart of all machines, a stale status does not count as a recovery', async t => {
  const container = { readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 10 } }
  const text = listOf(deployment('web', { replicas: 2, container }), service('web'))
  const report = await simulate(testdir(t), text, ['restart-all'], { triesPatches: false })
  t.strictSame([report.errors, report.findings], [[], []])
  t.match(report.scenarios[0].report.diagnosis, { unreadyWorkloads: { length: 0 } })
})

t.test("a pod's own Service and a UDP port are listed as not called", async t => {
  const ports = [
    { name: 'web', port: 80 },
    { name: 'stats', port: 8125, protocol: 'UDP' }
  ]
  const report = await run(t, ...app('stats', { ports }), client('web', 'http://web stats:8125'), service('web'))
  t.match(report.warnings.join('\n'), /hosts that were not called: web, stats\.$/m)
})

t.test('a policy that admits only one pod of a StatefulSet is a finding', async t => {
  const queue = deployment('queue', {
    kind: 'StatefulSet',
    replicas: 3,
    container: { env: [{ name: 'BACKEND', value: 'db:80' }] }
  })
  const lastPod = { podSelector: { matchLabels: { 'statefulset.kubernetes.io/pod-name': 'queue-2' } } }
  const report = await run(t, ...app('db'), queue, policy('db', { ingress: [{ from: [lastPod] }] }))
  t.strictSame(idsOf(report), ['unreachable-dependency:statefulset/queue:service/db'])
  t.equal(report.findings.length, 1)
})

t.test('a name that may not be a dependency is listed, and costs neither a finding nor the verdict', async t => {
  const sharing = name => deployment(name, { container: { envFrom: [{ configMapRef: { name: 'common' } }] } })
  const report = await run(
    t,
    ...app('store'),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'common' }, data: { STORE_HOST: 'store' } },
    policy('store', { ingress: [{ from: [{ podSelector: { matchLabels: { app: 'api' } } }] }] }),
    ...['api', 'front', 'sealed'].map(sharing),
    client('linking', 'https://docs.example.com'),
    ...['sealed', 'linking'].map(name => policy(name, { policyTypes: ['Egress'] })),
    client('similar', 'stores:80')
  )
  t.strictSame([report.result, idsOf(report)], ['passed', []])
  for (const pattern of [
    /front names service\/store .* not tested/,
    /sealed cannot look up/,
    /linking cannot look up/,
    /not called: .*stores/
  ])
    t.match(report.warnings.join('\n'), pattern)
})

t.test('a dependency in a command that did not run is listed as not tested, even if its Service responds', async t => {
  const initContainers = [
    { name: 'seed', image: 'example/tools', command: ['sh', '-c', 'until getent hosts web; do sleep 1; done'] }
  ]
  const startupProbe = { exec: { command: ['curl', 'http://api'] } }
  const report = await run(
    t,
    ...app('api'),
    deployment('web', { replicas: 2, pod: { initContainers }, container: { startupProbe } }),
    service('web')
  )
  t.equal(report.result, 'passed')
  t.match(
    report.warnings.join('\n'),
    /not tested: deployment\/web on web \(the command of seed\), deployment\/web on api \(the startup probe of main\)/
  )
})

t.test('a liveness probe that calls anything but its own pods is untested', async t => {
  const calling = (name, livenessProbe) => deployment(name, { replicas: 2, container: { livenessProbe } })
  const curl = url => ({ exec: { command: ['curl', url] } })
  const report = await run(
    t,
    ...app('api'),
    calling('front', curl('http://api')),
    calling('outward', curl('https://status.example.com')),
    calling('hosted', { tcpSocket: { host: 'db.example.com', port: 80 }, initialDelaySeconds: 10 }),
    calling('local', curl('http://localhost/healthz')),
    calling('own', curl('http://own')),
    service('own')
  )
  const untested = ['front', 'hosted', 'outward'].map(name => `untested:deployment/${name}:liveness`)
  t.strictSame([report.result, idsOf(report)], ['error', untested])
  t.match(report.errors, [/liveness probe of deployment\/front calls service\/api/])
})

t.test('a Service whose pods declare no port is untested', async t => {
  const report = await run(
    t,
    deployment('web', { replicas: 2, container: { readinessProbe: undefined } }),
    service('web')
  )
  t.match(report.untested, [{ id: 'untested:service/web:80', title: /Declare that containerPort/ }])
})
