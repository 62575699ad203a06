// Tests the pure decisions of the accounting: ports, empty Services, idle objects, failed starts and custom workloads.

import t from 'tap'
import { findVolatileData } from '../../../../../lib/tools/chaos/diagnosis/lost-data.js'
import { accountFor } from '../../../../../lib/tools/chaos/scenarios/accounting/account.js'
import { caveatFor } from '../../../../../lib/tools/chaos/scenarios/accounting/caveats.js'
import { findObjectsWithoutEffect } from '../../../../../lib/tools/chaos/scenarios/accounting/effects.js'
import { explainEmptyService } from '../../../../../lib/tools/chaos/scenarios/accounting/empty-services.js'
import { checkInputs } from '../../../../../lib/tools/chaos/scenarios/accounting/inputs.js'
import { Ledger } from '../../../../../lib/tools/chaos/scenarios/accounting/ledger.js'
import { judgeTargetPort } from '../../../../../lib/tools/chaos/scenarios/accounting/target-ports.js'
import { checkCustomResources } from '../../../../../lib/tools/chaos/scenarios/accounting/workloads.js'
import { prepareManifests, setUp } from '../../../../../lib/tools/chaos/scenarios/index.js'
import { blameFor } from '../../../../../lib/tools/chaos/scenarios/start-failure.js'
import { deployment, service } from './manifests.js'

const object = (kind, name, fields = {}, apiVersion = 'v1') => ({ apiVersion, kind, metadata: { name }, ...fields })
const manifestsOf = objects => objects.map(each => ({ object: each, file: 'f' }))

function entriesOf(check) {
  const ledger = new Ledger()
  check(ledger)
  return ledger.entries
}

t.test('a workload, Service or route without an entry is untested, and the worst entry decides', async t => {
  const objects = [deployment('a'), service('a'), object('Ingress', 'a'), object('ConfigMap', 'a')]
  const entries = entriesOf(ledger => {
    ledger.exercised('service/a')
    ledger.broken('service/a', { cause: 'dead-service', text: 'Dead.', part: '81' })
  })
  t.match(accountFor(objects, entries), {
    objects: ['untested', 'broken', 'untested', 'installed'].map(status => ({ status })),
    findings: [{ id: 'dead-service:service/a:81' }],
    untested: [{ id: 'untested:deployment/a' }, { id: 'untested:ingress/a' }]
  })
})

t.test('a target port is wrong only if the pod shows that it listens elsewhere', async t => {
  const ports = [{ containerPort: 8080 }]
  const readinessProbe = { tcpSocket: { port: 8080 } }
  const cases = [
    ['unnamed', 'http', { ports }],
    ['known', 8080, { ports }],
    ['known', 8080, { readinessProbe }],
    ['known', 80, { image: 'nginx:1.27' }],
    ['unknown', 81, { image: 'nginx:1.27' }],
    ['unknown', 80, {}],
    ['unknown', 80, { ports: [{ name: 'management', containerPort: 8080 }], readinessProbe }],
    ['assumed', 80, { ports, readinessProbe, args: ['--listen=:80'] }],
    ['assumed', 80, { ports, readinessProbe }, 'listen 80;'],
    ['wrong', 80, { ports: [{ name: 'delivery', containerPort: 8080 }], readinessProbe }],
    ['wrong', 80, { ports: [{ name: 'promotions', containerPort: 8080 }], readinessProbe }],
    ['doubtful', 80, { ports }],
    ['wrong', 80, { ports, readinessProbe }]
  ]
  for (const [verdict, targetPort, container, configuration = ''] of cases) {
    const port = { port: 1, targetPort }
    const own = object('Service', 'a', { spec: { ports: [port] } })
    const evidence = { pod: { spec: { containers: [container] } }, services: [own], configuration }
    t.equal(judgeTargetPort(own, port, evidence).verdict, verdict, JSON.stringify(container))
  }
})

t.test('a Service without pods is broken, unless something else could supply them', async t => {
  const role = (verb, resource) => object('Role', 'r', { rules: [{ verbs: [verb], resources: [resource] }] })
  const primary = { selector: { app: 'a', role: 'primary' } }
  const cases = [
    ['broken', { selector: { app: 'b' } }],
    ['broken', primary],
    ['untested', primary, role('patch', 'pods')],
    ['broken', { selector: { app: 'b' } }, role('patch', 'pods')],
    ['untested', { selector: { app: 'b' } }, role('create', 'pods')],
    [
      'untested',
      { selector: { app: 'b' } },
      object('Kafka', 'k', { spec: { kafka: { replicas: 3 } } }, 'kafka.strimzi.io/v1')
    ],
    ['untested', { selector: { app: 'b' } }, deployment('b', { replicas: 0 })],
    ['untested', {}],
    ['untested', {}, object('Endpoints', 'a')],
    ['untested', { type: 'ExternalName', externalName: 'db.example' }],
    ['broken', { type: 'ExternalName', externalName: '192.0.2.1' }]
  ]
  for (const [status, spec, ...others] of cases) {
    const entries = entriesOf(ledger =>
      explainEmptyService(object('Service', 'a', { spec }), [deployment('a'), ...others], ledger)
    )
    t.match(entries, [{ status }], JSON.stringify([spec, others[0]?.kind]))
  }
})

t.test('an object or a rule that selects nothing is named', async t => {
  const objectsFor = name => {
    const selector = { matchLabels: { app: name } }
    return [
      object('PodDisruptionBudget', 'x', { spec: { selector } }),
      object('NetworkPolicy', 'x', { spec: { podSelector: selector } }, 'networking.k8s.io/v1'),
      object('HorizontalPodAutoscaler', 'x', { spec: { scaleTargetRef: { kind: 'Deployment', name } } }),
      deployment('x', { pod: { topologySpreadConstraints: [{ labelSelector: selector }] } })
    ]
  }
  const sized = deployment('a', { container: { resources: { requests: { cpu: 1 } } } })
  const idle = objects => entriesOf(ledger => findObjectsWithoutEffect(objects, ledger)).map(({ text }) => text)
  t.strictSame(idle([sized, ...objectsFor('a')]), [])
  t.equal(idle([sized, ...objectsFor('b')]).length, 4)
  t.match(idle([deployment('a'), ...objectsFor('a')]), [/requests no cpu/])
})

t.test('an unused object beside a placeholder of its kind is named, and the run keeps its verdict', async t => {
  const user = deployment('a', { container: { envFrom: [{ configMapRef: { name: 'settings' } }] } })
  const ledger = new Ledger()
  checkInputs([user, object('ConfigMap', 'setings'), object('Secret', 'login')], ['configmap/settings'], ledger)
  t.strictSame(ledger.entries, [])
  t.match(ledger.assumptions, [/which no pod requires: configmap\/setings\.$/])
})

t.test('a finding says so if a placeholder may have caused it', async t => {
  const pod = { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'files' } }] }
  const objects = [
    deployment('a', { pod, container: { envFrom: [{ secretRef: { name: 'login' } }] } }),
    deployment('b')
  ]
  const setup = setUp(manifestsOf(objects), { runtime: 'stand-in', host: 'threads', hasPlaceholders: true })
  t.match(caveatFor({ id: 'one-node', subject: 'deployment/a' }, setup), /placeholder persistentvolumeclaim\/files/)
  t.match(caveatFor({ id: 'liveness-probe', subject: 'deployment/a' }, setup), /placeholder secret\/login/)
  t.equal(caveatFor({ id: 'one-replica', subject: 'deployment/a' }, setup), undefined)
  t.equal(caveatFor({ id: 'one-node', subject: 'deployment/b' }, setup), undefined)
  const claim = object('PersistentVolumeClaim', 'files', { spec: { storageClassName: 'standard' } })
  const withClass = setUp(manifestsOf([deployment('a', { pod }), claim]), { host: 'simulator', hasPlaceholders: true })
  t.match(
    caveatFor({ id: 'rollout-stuck', subject: 'deployment/a', obstacle: 'disk' }, withClass),
    /assumes that storageclass\/standard/
  )
})

t.test('it takes evidence to blame a manifest for a failed start, or to excuse a stand-in', async t => {
  const status = { name: 'main', containerID: 'id', ready: false, restartCount: 0 }
  const running = image => ({
    spec: { containers: [{ name: 'main', image }] },
    status: { containerStatuses: [status] }
  })
  const waitingFor = host => ({
    spec: {
      containers: [],
      initContainers: [{ name: 'main', command: ['sh', '-c', `until nc -z ${host} 80; do sleep 1; done`] }]
    },
    status: { initContainerStatuses: [status] }
  })
  const cases = [
    ['manifest', { detail: 'pods "a" is forbidden: exceeded quota' }],
    ['manifest', { detail: 'secret "a" not found' }],
    ['unknown', { detail: 'secret "a" not found' }, { areInputsComplete: false }],
    ['unknown', { detail: '0/3 nodes are available' }],
    ['manifest', { detail: '0/3 nodes are available' }, { areNodesCertain: true }],
    ['unknown', { detail: 'Error: ErrImagePull' }, { programs: 'runc' }],
    ['manifest', { pod: running('busybox'), log: 'no license' }],
    ['unknown', { pod: running('busybox'), log: 'no license' }, { readsPlaceholder: true }],
    ['unknown', { pod: running('busybox'), log: 'no license' }, { programs: 'runc' }],
    ['unknown', { pod: running('busybox'), log: 'sh: psql: not found' }],
    ['unknown', { pod: running('nginx'), log: 'host not found in upstream "api"' }],
    ['stand-in', { pod: running('python'), log: 'python: this stand-in serves files' }],
    ['stand-in', { pod: running('nginx'), detail: 'Readiness probe errored: "tool": executable file not found' }],
    ['manifest', { pod: running('nginx:1.27'), detail: 'Readiness probe failed: statuscode: 404' }],
    ['stand-in', { pod: running('traefik/whoami'), detail: 'Readiness probe failed: statuscode: 404' }],
    ['unknown', { pod: waitingFor('backend') }],
    ['unknown', { pod: waitingFor('db.example') }]
  ]
  const usual = { programs: 'stand-in', areInputsComplete: true }
  for (const [blame, observation, circumstances] of cases)
    t.equal(
      blameFor({ detail: '', log: '', ...observation }, { ...usual, ...circumstances }),
      blame,
      observation.detail ?? observation.log
    )
})

t.test('a custom workload keeps the limits of its strategy, and its autoscaler follows it', async t => {
  const strategy = { canary: { maxSurge: 0, maxUnavailable: 1, steps: [] } }
  const rollout = { ...deployment('a', { strategy }), apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' }
  const autoscaler = object('HorizontalPodAutoscaler', 'a', {
    spec: { scaleTargetRef: { kind: 'Rollout', name: 'a' }, minReplicas: 2 }
  })
  const prepare = (objects, runtime) =>
    prepareManifests(manifestsOf(objects), () => false, undefined, runtime).map(each => each.object)
  t.hasStrict(prepare([rollout, autoscaler]), [
    { kind: 'Deployment', spec: { replicas: 2, strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } } } },
    { spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' } } }
  ])
  t.equal(
    prepare([rollout, deployment('a')])[0].metadata.name,
    'a-rollout',
    'it does not replace a Deployment of the same name'
  )
  const definition = object('CustomResourceDefinition', 'rollouts.argoproj.io', {
    spec: { names: { kind: 'Rollout' } }
  })
  t.equal(prepare([rollout, definition], 'runc')[0].kind, 'Rollout', 'a real operator runs it')
})

t.test('an emptyDir counts only if it holds the files of a database', async t => {
  const env = [{ name: 'PGDATA', value: '/srv/pg/17' }]
  const cases = [
    [true, { image: 'example/ledger' }, '/var/lib/postgresql/data'],
    [true, { image: 'postgres:17', env }, '/srv/pg'],
    [true, { image: 'minio/minio' }, '/data'],
    [true, { name: 'cache', image: 'minio/minio' }, '/data'],
    [true, { name: 'admin', image: 'example/admin-mongodb' }, '/data'],
    [true, { image: 'redis', args: ['--appendonly', 'yes'] }, '/data'],
    [false, { image: 'redis' }, '/data'],
    [false, { image: 'example/app' }, '/data'],
    [false, { image: 'postgres:17' }, '/var/run/postgresql'],
    [false, { image: 'postgres:17' }, '/dev/shm'],
    [false, { image: 'example/mysql-backup' }, '/data'],
    [false, { image: 'postgres:17' }, '/var/lib/postgresql', '/var/lib/postgresql/data']
  ]
  for (const [isFound, container, mountPath, claimPath] of cases) {
    const volumeMounts = [{ name: 'v', mountPath }, ...(claimPath ? [{ name: 'claim', mountPath: claimPath }] : [])]
    const spec = { containers: [{ name: 'main', ...container, volumeMounts }], volumes: [{ name: 'v', emptyDir: {} }] }
    t.equal(/emptyDir/.test(findVolatileData(spec)), isFound, `${container.image} at ${mountPath}`)
  }
})

t.test('a database without a volume loses its data, but its clients and proxies have none', async t => {
  const ports = [{ containerPort: 5432 }]
  const cases = [
    [true, { image: 'registry.example/mirror/postgres:17' }],
    [true, { image: 'postgres:17', command: ['postgres'], ports }],
    [true, { image: 'redis', args: ['--appendonly', 'yes'] }],
    [false, { image: 'postgres:17', volumeMounts: [{ name: 'claim', mountPath: '/var/lib/postgresql/data' }] }],
    [false, { image: 'postgres:17', command: ['psql'] }],
    [false, { image: 'postgres:17', args: ['sleep', 'infinity'] }],
    [false, { image: 'postgrest/postgrest' }],
    [false, { image: 'example/kafka-consumer' }],
    [false, { image: 'haproxy', ports }],
    [false, { image: 'redis' }]
  ]
  for (const [isFound, container] of cases)
    t.equal(
      findVolatileData({ containers: [{ name: 'main', ...container }] }) !== undefined,
      isFound,
      JSON.stringify(container)
    )
})

t.test('the name of a kind, a field or a namespace does not take the verdict away', async t => {
  const all = [
    object('Route', 'a', { spec: {} }, 'ec2.aws.upbound.io/v1'),
    object('Bucket', 'a', { spec: { size: '1Gi', source: 'backup' } }, 'storage.example/v1'),
    object('KafkaTopic', 'a', { spec: { partitions: 3, replicas: 3 } }, 'kafka.strimzi.io/v1')
  ]
  for (const installed of [[], all]) {
    const entries = entriesOf(ledger => checkCustomResources({ all, installed, hasOperator: false }, ledger))
    t.strictSame(
      entries.map(({ status }) => status),
      ['left-out', 'left-out', 'left-out']
    )
  }
  const empty = { ...service('a'), metadata: { name: 'a', namespace: 'kube-system' } }
  t.match(
    entriesOf(ledger => explainEmptyService(empty, [], ledger)),
    [{ status: 'broken' }]
  )
})
