// Tests which cluster the scenarios build for an application.

import t from 'tap'
import { clusterFields, prepareManifests, setUp } from '../../../../../lib/tools/chaos/scenarios/index.js'
import { deployment, service } from './manifests.js'

const setupOf = (objects, settings = {}) =>
  setUp(
    objects.map(object => ({ object, file: 'f' })),
    { runtime: 'stand-in', host: 'simulator', hasPlaceholders: true, ...settings }
  )
const selecting = nodeSelector => deployment('a', { pod: { nodeSelector } })
const requiring = (...matchExpressions) =>
  deployment('b', {
    pod: {
      affinity: {
        nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions }] } }
      }
    }
  })
const withClaim = spec =>
  deployment('db', { kind: 'StatefulSet', volumeClaimTemplates: [{ metadata: { name: 'data' }, spec }] })

const plans = {
  'a plain application gets three nodes in three zones': [
    [deployment('a')],
    { nodes: 3, zones: ['zone-1', 'zone-2', 'zone-3'], capacity: {} }
  ],
  'labels that agree share a pool': [
    [selecting({ a: '1' }), requiring({ key: 'b', operator: 'Gt', values: ['4'] })],
    { nodes: 3, pools: [{ a: '1', b: '5' }] }
  ],
  'labels that conflict get a pool each': [
    [selecting({ a: '1' }), requiring({ key: 'a', operator: 'DoesNotExist' })],
    { nodes: 6, pools: [{ a: '1' }, {}] }
  ],
  'a selected zone exists, with two nodes': [
    [selecting({ 'topology.kubernetes.io/zone': 'east' })],
    { nodes: 6, zones: ['east', 'zone-1', 'zone-2'] }
  ],
  'a disk needs a second node in its zone': [[withClaim({})], { nodes: 6 }],
  'a malformed manifest is left to the API server': [[deployment('a', { pod: { volumes: 7 } })], { nodes: 3 }]
}
for (const [title, [objects, expected]] of Object.entries(plans))
  t.test(title, async t => {
    for (const [field, value] of Object.entries(expected)) t.strictSame(setupOf(objects).plan[field], value)
  })

t.test('a program is assumed to start before its own liveness probe gives up, and that hastens no other', async t => {
  const hasty = deployment('a', { container: { livenessProbe: { periodSeconds: 1, failureThreshold: 2 } } })
  const { plan, manifests, assumptions } = setupOf([hasty, deployment('b')])
  const annotations = manifests.map(({ object }) => object.spec.template.metadata.annotations)
  t.strictSame(annotations, [{ 'kabuki.dev/listen-after': '1000ms' }, undefined])
  t.equal(plan.listenAfterMs, 3_000)
  t.match(assumptions.join('\n'), /listen sooner.*--listen-after.*deployment\/a/)
})

t.test('the assumptions name an autoscaler, a hook of unknown duration and undeclared ports', async t => {
  const autoscaler = {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'a' },
    spec: { scaleTargetRef: { kind: 'Deployment', name: 'a' }, minReplicas: 3, maxReplicas: 5 }
  }
  const hooked = deployment('a', { container: { lifecycle: { preStop: { exec: { command: ['drain'] } } } } })
  const manifests = [hooked, autoscaler, service('a')].map(object => ({ object, file: 'f' }))
  const prepared = prepareManifests(manifests, () => true)
  const text = setUp(prepared, { runtime: 'stand-in', host: 'simulator' }, { losesZones: false }).assumptions.join('\n')
  for (const pattern of [
    /minReplicas.* 3 of deployment\/a/,
    /hooks of deployment\/a take 5s/,
    /no containerPort.*deployment\/a/
  ])
    t.match(text, pattern)
  t.notMatch(text, /zone-dies/)
  t.notMatch(setupOf([deployment('a')]).assumptions.join('\n'), /minReplicas|hooks|containerPort/)
})

t.test('each pool has a node in each zone, and the options override the plan', async t => {
  const { plan, settings } = setupOf([selecting({ pool: 'a' }), selecting({ pool: 'b' })])
  t.equal(
    clusterFields(plan, settings)
      .manifests.map(({ metadata }) => metadata.labels.pool)
      .join(''),
    'aaabbb'
  )
  t.hasStrict(setupOf([withClaim({})], { nodes: 2, zones: 1, nodeCapacity: { cpu: '1' } }).plan, {
    nodes: 2,
    zones: ['zone-1'],
    capacity: { cpu: '1' }
  })
})

t.test('a placeholder is supplied only for what is required and missing', async t => {
  const supplied = (...args) =>
    setupOf(...args).manifests.flatMap(({ file, object }) => (file === 'f' ? [] : object.metadata.name))
  const envFrom = [
    { secretRef: { name: 'needed' } },
    { secretRef: { name: 'maybe', optional: true } },
    { configMapRef: { name: 'own' } }
  ]
  const objects = [
    deployment('a', { container: { envFrom } }),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'own' } }
  ]
  t.strictSame(supplied([...objects, withClaim({ storageClassName: 'fast' })]), ['needed', 'fast'])
  const role = { kind: 'Role', metadata: { name: 'r' }, rules: [{ resources: ['secrets'], verbs: ['create'] }] }
  t.strictSame(
    supplied([...objects, role], { runtime: 'runc', host: 'threads' }),
    [],
    'a real program may create its own Secret'
  )
})

t.test(
  'real programs keep a fixed address in the range of Services, and a missing class follows the faulty default',
  async t => {
    const services = ['10.96.0.50', '172.20.0.50'].map((clusterIP, index) => ({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: `s${index}` },
      spec: { clusterIP }
    }))
    const { manifests } = setupOf([...services, withClaim({ storageClassName: 'gp3' })], {
      runtime: 'runc',
      host: 'threads',
      defaultStorageClass: 'faulty'
    })
    t.strictSame(
      manifests.flatMap(({ object }) => object.spec?.clusterIP ?? []),
      ['10.96.0.50']
    )
    t.match(manifests.find(({ object }) => object.kind === 'StorageClass').object.provisioner, /faulty/)
  }
)

t.test('the assumptions name a larger cluster, a replaced volume and a replaced platform', async t => {
  const assumed = (object, settings) => setupOf([object], settings).assumptions.join('\n')
  t.match(assumed(deployment('a')), /zone-dies uses 6 nodes/)
  for (const settings of [{ nodes: 3 }, { host: 'threads' }])
    t.notMatch(assumed(deployment('a'), settings), /zone-dies/)
  for (const spec of [{ volumeName: 'v' }, { selector: {} }, { storageClassName: '' }])
    t.match(assumed(withClaim(spec)), /provisioned.*statefulset\/db/)
  t.notMatch(assumed(withClaim({})), /provisioned|zone-dies/)
  t.match(assumed(selecting({ 'kubernetes.io/arch': 'arm64' })), /linux\/amd64.*deployment\/a/)
  t.notMatch(assumed(selecting({ 'kubernetes.io/os': 'linux' })), /amd64/)
  t.notMatch(assumed(requiring({ key: 'kubernetes.io/arch', operator: 'In', values: ['arm64', 'amd64'] })), /amd64/)
})

t.test('a missing class is a file share if it is named like one, and the assumptions say so', async t => {
  const cases = {
    azurefile: true,
    'azurefile-csi': true,
    'efs-sc': true,
    'standard-rwx': true,
    gp3: false,
    profiles: false,
    prefs: false
  }
  for (const [storageClassName, isShare] of Object.entries(cases)) {
    const { manifests, assumptions } = setupOf([withClaim({ storageClassName })])
    t.equal(manifests.at(-1).object.provisioner.startsWith('file.'), isShare, storageClassName)
    t.equal(/guesses that these are file shares/.test(assumptions.join('\n')), isShare)
  }
})

t.test("a cluster's own Services, their endpoints and its mirror pods are left out", async t => {
  const dns = { name: 'kube-dns', namespace: 'kube-system' }
  const sliceOf = (name, namespace) => ({
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: `${name}-x`, namespace, labels: { 'kubernetes.io/service-name': name } }
  })
  const mirror = { name: 'etcd-a', annotations: { 'kubernetes.io/config.mirror': 'hash' } }
  const objects = [
    service('kubernetes'),
    { apiVersion: 'v1', kind: 'Endpoints', metadata: { name: 'kubernetes' } },
    sliceOf('kubernetes', 'default'),
    { apiVersion: 'v1', kind: 'Pod', metadata: mirror, spec: { containers: [{ name: 'etcd', image: 'etcd' }] } },
    { ...service('kube-dns'), metadata: dns },
    { apiVersion: 'v1', kind: 'Endpoints', metadata: dns },
    sliceOf('kube-dns', 'kube-system'),
    { ...service('kubernetes'), metadata: { name: 'kubernetes', namespace: 'shop' } },
    service('kube-dns')
  ]
  const installed = settings => setupOf(objects, settings).manifests.map(({ object }) => objects.indexOf(object))
  t.strictSame(installed({}), [7, 8])
  t.strictSame(installed({ hasPlaceholders: false }), [7, 8])
  t.strictSame(installed({ runtime: 'runc', host: 'threads' }), [4, 5, 6, 7, 8], 'a real DNS server may take over')
})
