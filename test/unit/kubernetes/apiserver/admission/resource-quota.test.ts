// Tests resource quotas, including concurrent requests to several apiservers. Until the last test no quota controller
// runs, so the tests initialize the quota status themselves.

import t from 'tap'
import { controller } from '../../../../../actors/controller.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster, type TestResponse } from '../fixture-cluster.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
cluster.startServer(1)
await cluster.until('the second apiserver is ready', () => cluster.facts('control-1/apiserver').ready === true)

const pathOf = (namespace: string, plural: string): string => `/api/v1/namespaces/${namespace}/${plural}`

/**
 * Creates a namespace with a default service account and an initialized quota. Returns a function that reads the
 * quota's usage.
 */
async function createNamespaceWithQuota(
  namespace: string,
  hard: Record<string, string>,
  spec: object = {}
): Promise<() => Promise<Record<string, string>>> {
  await cluster.post('/api/v1/namespaces', { metadata: { name: namespace } })
  await cluster.post(pathOf(namespace, 'serviceaccounts'), { metadata: { name: 'default' } })
  const quota = await cluster.post(pathOf(namespace, 'resourcequotas'), {
    metadata: { name: 'q' },
    spec: { hard, ...spec }
  })
  t.equal(quota.status, 201, quota.body.message)
  const used = Object.fromEntries(Object.keys(hard).map(name => [name, '0']))
  const counted = await cluster.put(`${pathOf(namespace, 'resourcequotas')}/q/status`, {
    ...quota.body,
    status: { hard, used }
  })
  t.equal(counted.status, 200, counted.body.message)
  return async () => (await cluster.get(`${pathOf(namespace, 'resourcequotas')}/q`)).body.status.used
}

const container = (name: string, requests?: object, limits?: object): object => ({
  name,
  image: 'nginx',
  resources: { requests, limits }
})
const pod = (name: string, ...containers: object[]): object => ({ metadata: { name }, spec: { containers } })
const outcomeOf = ({ status, body }: TestResponse): string =>
  status < 300 ? 'ok' : body.message.replace(/^.* is forbidden: /, '')

t.test('concurrent requests to two servers never exceed a quota', async t => {
  const used = await createNamespaceWithQuota('crowd', { pods: '7', 'requests.cpu': '10', 'count/configmaps': '5' })
  const responses = await Promise.all(
    Array.from({ length: 60 }, (_, index) => {
      const isPod = index % 3 > 0
      const body = isPod ? pod(`p${index}`, container('c', { cpu: '1' })) : { metadata: { name: `c${index}` } }
      return cluster.request(
        { method: 'POST', path: pathOf('crowd', isPod ? 'pods' : 'configmaps'), body },
        'root/test',
        index % 2
      )
    })
  )
  t.strictSame([...new Set(responses.map(({ status }) => status))].sort(), [201, 403])
  const createdCount = (kind: string): number =>
    responses.filter(({ status, body }) => status === 201 && body.kind === kind).length
  t.strictSame([createdCount('Pod'), createdCount('ConfigMap')], [7, 5])
  t.strictSame(await used(), { pods: '7', 'requests.cpu': '7', 'count/configmaps': '5' })
  const rejected = responses.find(({ status, body }) => status === 403 && body.details.kind === 'pods')
  t.equal(outcomeOf(rejected as TestResponse), 'exceeded quota: q, requested: pods=1, used: pods=7, limited: pods=7')

  const names = responses
    .filter(({ status, body }) => status === 201 && body.kind === 'Pod')
    .map(({ body }) => body.metadata.name)
  const deletions = await Promise.all(
    names.map(name => cluster.remove(`${pathOf('crowd', 'pods')}/${name}`, { gracePeriodSeconds: 0 }))
  )
  t.strictSame(new Set(deletions.map(({ status }) => status)), new Set([200]))
  t.strictSame(
    await used(),
    { pods: '0', 'requests.cpu': '0', 'count/configmaps': '5' },
    'deleted pods release their usage'
  )
})

t.test('rejected and dry-run requests use no quota', async t => {
  const used = await createNamespaceWithQuota('tries', { configmaps: '2' })
  const path = pathOf('tries', 'configmaps')
  t.equal((await cluster.post(path, { metadata: { name: 'a' } })).status, 201)
  t.equal((await cluster.post(path, { metadata: { name: 'a' } })).status, 409)
  t.equal((await cluster.post(`${path}?dryRun=All`, { metadata: { name: 'b' } })).status, 201)
  t.equal((await cluster.remove(`${path}/a?dryRun=All`)).status, 200)
  t.strictSame(await used(), { configmaps: '1' })
  t.equal((await cluster.post(path, { metadata: { name: 'b' } })).status, 201)
  const message = 'exceeded quota: q, requested: configmaps=1, used: configmaps=2, limited: configmaps=2'
  t.equal(outcomeOf(await cluster.post(`${path}?dryRun=All`, { metadata: { name: 'c' } })), message)
  t.equal((await cluster.remove(path)).status, 200)
  t.strictSame(await used(), { configmaps: '0' })
})

t.test('a pod must specify each resource that a quota limits, and frees its quota when it terminates', async t => {
  const used = await createNamespaceWithQuota('compute', { 'limits.memory': '1Gi', 'requests.cpu': '1', pods: '5' })
  const path = pathOf('compute', 'pods')
  const rows: readonly (readonly [object, string])[] = [
    [
      pod('a', container('b'), container('a')),
      'failed quota: q: must specify limits.memory for: a,b; requests.cpu for: a,b'
    ],
    [
      pod('a', container('a', { cpu: '500m' }), container('b', { cpu: '1' }, { memory: '1' })),
      'failed quota: q: must specify limits.memory for: a'
    ],
    [
      pod('a', container('a', { cpu: '2' }, { memory: '2Gi' })),
      'exceeded quota: q, requested: limits.memory=2Gi,requests.cpu=2, used: limits.memory=0,requests.cpu=0, limited: limits.memory=1Gi,requests.cpu=1'
    ],
    [pod('a', container('a', { cpu: '750m' }, { memory: '512Mi' })), 'ok'],
    [
      pod('b', container('a', { cpu: '750m' }, { memory: '512Mi' })),
      'exceeded quota: q, requested: requests.cpu=750m, used: requests.cpu=750m, limited: requests.cpu=1'
    ]
  ]
  for (const [object, message] of rows) t.equal(outcomeOf(await cluster.post(path, object)), message)
  t.strictSame(await used(), { 'limits.memory': '512Mi', 'requests.cpu': '750m', pods: '1' })
  t.equal((await cluster.patch(`${path}/a/status`, 'merge-patch+json', { status: { phase: 'Succeeded' } })).status, 200)
  t.strictSame(await used(), { 'limits.memory': '0', 'requests.cpu': '0', pods: '0' })
})

t.test('a scoped quota counts only the pods in its scopes', async t => {
  const used = await createNamespaceWithQuota('scopes', { pods: '1' }, { scopes: ['BestEffort', 'NotTerminating'] })
  const path = pathOf('scopes', 'pods')
  const spec = { activeDeadlineSeconds: 5, containers: [container('c')] }
  t.equal(outcomeOf(await cluster.post(path, pod('burstable', container('c', { cpu: '1' })))), 'ok')
  t.equal(outcomeOf(await cluster.post(path, { metadata: { name: 'terminating' }, spec })), 'ok')
  t.equal(outcomeOf(await cluster.post(path, pod('a', container('c')))), 'ok')
  t.match(outcomeOf(await cluster.post(path, pod('b', container('c')))), /^exceeded quota: q, requested: pods=1/)
  t.equal((await cluster.patch(`${path}/a`, 'merge-patch+json', { spec: { activeDeadlineSeconds: 5 } })).status, 200)
  t.strictSame(await used(), { pods: '0' }, 'a pod that leaves the scope releases its usage')
})

t.test(
  'a claim counts towards the quota of its current VolumeAttributesClass, even if its spec requests another class',
  async t => {
    const classScope = (name: string): object => ({
      scopeSelector: { matchExpressions: [{ scopeName: 'VolumeAttributesClass', operator: 'In', values: [name] }] }
    })
    const used = await createNamespaceWithQuota('classes', { persistentvolumeclaims: '2' }, classScope('gold'))
    const path = pathOf('classes', 'persistentvolumeclaims')
    const resources = { requests: { storage: '1Gi' } }
    const spec = { accessModes: ['ReadWriteOnce'], resources, volumeAttributesClassName: 'silver' }
    t.equal(outcomeOf(await cluster.post(path, { metadata: { name: 'a' }, spec })), 'ok')
    t.strictSame(await used(), { persistentvolumeclaims: '0' })
    const setCurrentClass = (currentVolumeAttributesClassName: string): Promise<TestResponse> =>
      cluster.patch(`${path}/a/status`, 'merge-patch+json', {
        status: { phase: 'Bound', currentVolumeAttributesClassName }
      })
    t.equal(outcomeOf(await setCurrentClass('gold')), 'ok')
    t.strictSame(await used(), { persistentvolumeclaims: '1' })
    t.equal(outcomeOf(await setCurrentClass('silver')), 'ok')
    t.strictSame(await used(), { persistentvolumeclaims: '0' })
  }
)

t.test('a quota limits node ports, load balancers and storage', async t => {
  const hard = {
    'services.nodeports': '2',
    'services.loadbalancers': '1',
    'requests.storage': '2Gi',
    'fast.storageclass.storage.k8s.io/persistentvolumeclaims': '1'
  }
  const used = await createNamespaceWithQuota('others', hard)
  const service = (name: string, type: string, count: number): object => ({
    metadata: { name },
    spec: { type, ports: Array.from({ length: count }, (_, index) => ({ name: `p${index}`, port: 80 + index })) }
  })
  const claim = (name: string, storage: string, storageClassName: string): object => ({
    metadata: { name },
    spec: { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } }
  })
  const [services, claims] = [pathOf('others', 'services'), pathOf('others', 'persistentvolumeclaims')]
  t.equal(outcomeOf(await cluster.post(services, service('a', 'ClusterIP', 3))), 'ok')
  t.equal(outcomeOf(await cluster.post(services, service('b', 'LoadBalancer', 1))), 'ok')
  t.match(
    outcomeOf(await cluster.post(services, service('c', 'LoadBalancer', 1))),
    /requested: services.loadbalancers=1, used: /
  )
  const setType = (type: string): Promise<TestResponse> =>
    cluster.patch(`${services}/a`, 'merge-patch+json', { spec: { type } })
  t.equal(
    outcomeOf(await setType('NodePort')),
    'exceeded quota: q, requested: services.nodeports=3, used: services.nodeports=1, limited: services.nodeports=2'
  )
  t.equal(outcomeOf(await cluster.post(claims, claim('a', '1Gi', 'fast'))), 'ok')
  t.match(
    outcomeOf(await cluster.post(claims, claim('b', '1Gi', 'fast'))),
    /requested: fast.storageclass.storage.k8s.io\/persistentvolumeclaims=1,/
  )
  t.match(
    outcomeOf(await cluster.post(claims, claim('b', '2Gi', 'slow'))),
    /requested: requests.storage=2Gi, used: requests.storage=1Gi,/
  )
  t.strictSame(await used(), { ...hard, 'services.nodeports': '1', 'requests.storage': '1Gi' })
})

t.test('a quota limits claimed devices, and admin access needs a namespace label', async t => {
  const goldDevices = 'gold.deviceclass.resource.k8s.io/devices'
  const used = await createNamespaceWithQuota('devices', {
    [goldDevices]: '4',
    'count/resourceclaims.resource.k8s.io': '9'
  })
  const path = '/apis/resource.k8s.io/v1/namespaces/devices/resourceclaims'
  const deviceRequest = (deviceClassName: string, overrides: object = {}): object => ({ deviceClassName, ...overrides })
  const claim = (name: string, request: object): object => ({
    metadata: { name },
    spec: { devices: { requests: [{ name: 'r', ...request }] } }
  })
  const first = {
    firstAvailable: [
      deviceRequest('gold', { name: 'a', count: 2 }),
      deviceRequest('gold', { name: 'b' }),
      deviceRequest('iron', { name: 'c', count: 9 })
    ]
  }
  t.equal(outcomeOf(await cluster.post(path, claim('a', { exactly: deviceRequest('gold') }))), 'ok')
  t.equal(outcomeOf(await cluster.post(path, claim('b', first))), 'ok')
  t.match(
    outcomeOf(await cluster.post(path, claim('c', { exactly: deviceRequest('gold', { allocationMode: 'All' }) }))),
    `requested: ${goldDevices}=32, used: ${goldDevices}=3`
  )
  t.strictSame(await used(), { [goldDevices]: '3', 'count/resourceclaims.resource.k8s.io': '2' })

  const adminClaim = claim('d', { exactly: deviceRequest('iron', { adminAccess: true }) })
  const rejected = await cluster.post(path, adminClaim)
  t.match(
    rejected.body.message,
    /spec.devices.requests\[0\].adminAccess: Forbidden: admin access to devices requires the/
  )
  const labels = { 'resource.kubernetes.io/admin-access': 'true' }
  await cluster.patch('/api/v1/namespaces/devices', 'merge-patch+json', { metadata: { labels } })
  t.equal(outcomeOf(await cluster.post(path, adminClaim)), 'ok')
})

t.test('the quota controller copies the limits to the status and counts existing objects', async t => {
  const configMaps = pathOf('counted', 'configmaps')
  await cluster.post('/api/v1/namespaces', { metadata: { name: 'counted' } })
  for (const name of ['a', 'b']) await cluster.post(configMaps, { metadata: { name } })
  const address = 'control-0/resourcequota-controller'
  cluster.host.start(address, controller, {
    name: 'resourcequota-controller',
    apiservers: ['control-0/apiserver'],
    manager: 'root/test'
  })
  const hard = {
    configmaps: '3',
    'count/deployments.apps': '1',
    'count/leases.coordination.k8s.io': '0',
    'requests.cpu': '1'
  }
  const quotas = pathOf('counted', 'resourcequotas')
  t.equal((await cluster.post(quotas, { metadata: { name: 'q' }, spec: { hard } })).status, 201)
  const status = async (): Promise<unknown> => (await cluster.get(`${quotas}/q`)).body.status
  const used = {
    configmaps: '2',
    'count/deployments.apps': '0',
    'count/leases.coordination.k8s.io': '0',
    'requests.cpu': '0'
  }
  await cluster.until(
    'the controller has counted the usage',
    async () => ((await status()) as { used?: object }).used !== undefined
  )
  t.strictSame(await status(), { hard, used })
  t.equal(outcomeOf(await cluster.post(configMaps, { metadata: { name: 'c' } })), 'ok')
  t.match(
    outcomeOf(await cluster.post(configMaps, { metadata: { name: 'd' } })),
    /^exceeded quota: q, requested: configmaps=1,/
  )
  await cluster.patch(`${quotas}/q`, 'merge-patch+json', { spec: { hard: { configmaps: '4' } } })
  await cluster.until(
    'the raised limit takes effect',
    async () => outcomeOf(await cluster.post(configMaps, { metadata: { name: 'd' } })) === 'ok'
  )
  t.hasStrict(await status(), { hard: { configmaps: '4' }, used: { configmaps: '4' } })
})
