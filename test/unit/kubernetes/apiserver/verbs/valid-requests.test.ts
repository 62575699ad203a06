// Tests that valid requests get the same responses as from upstream. Requests are sent as actor messages to a server
// with an in-memory store. Rejected requests are covered by `invalid-requests.test.ts`.

import t from 'tap'
import type { KubeletProtocol } from '../../../../../lib/kubernetes/client/index.js'
import { kinds } from '../../../../../lib/kubernetes/kinds/index.js'
import { type ApiObject, errors } from '../../../../../lib/kubernetes/object/index.js'
import { type Actor, reject } from '../../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster, type TestResponse, type TestWatch } from '../fixture-cluster.js'
import {
  configMap,
  configMaps,
  deployment,
  deployments,
  pod,
  pods,
  service,
  services
} from '../sample-objects-and-paths.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
await cluster.createDefaultServiceAccount()

const newEvent = {
  metadata: { name: 'new' },
  regarding: { kind: 'Pod', namespace: 'default', name: 'p' },
  eventTime: '2026-01-01T00:00:00.000000Z',
  reportingController: 'a/b',
  reportingInstance: 'c',
  action: 'greet',
  reason: 'Greeted',
  note: 'hello',
  type: 'Normal'
}

t.test('an object can be created, read, updated and deleted', async t => {
  const created = await cluster.post(configMaps, configMap('life', { data: { a: '1' } }))
  t.equal(created.status, 201)
  t.match(created.body, {
    kind: 'ConfigMap',
    apiVersion: 'v1',
    metadata: {
      name: 'life',
      namespace: 'default',
      uid: /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/,
      resourceVersion: /^\d+$/,
      creationTimestamp: /Z$/,
      managedFields: [{ manager: 'test', operation: 'Update', fieldsV1: { 'f:data': { 'f:a': {} } } }]
    }
  })
  t.strictSame(
    (await cluster.get(`${configMaps}/life`)).body,
    created.body,
    'a get returns the same object as the create response'
  )
  t.hasStrict(await cluster.post(configMaps, configMap('life')), {
    status: 409,
    body: { reason: 'AlreadyExists', message: 'configmaps "life" already exists' }
  })

  const changed = await cluster.put(`${configMaps}/life`, { ...created.body, data: { a: '2' } })
  t.equal(changed.status, 200)
  t.equal(changed.body.metadata.uid, created.body.metadata.uid)
  t.ok(Number(changed.body.metadata.resourceVersion) > Number(created.body.metadata.resourceVersion))
  t.hasStrict(await cluster.put(`${configMaps}/life`, created.body), {
    status: 409,
    body: {
      reason: 'Conflict',
      message:
        'Operation cannot be fulfilled on configmaps "life": the object has been modified; please apply your changes to the latest version and try again'
    }
  })
  const noOpUpdate = await cluster.put(`${configMaps}/life`, {
    ...changed.body,
    metadata: { ...changed.body.metadata, resourceVersion: '' }
  })
  t.equal(
    noOpUpdate.body.metadata.resourceVersion,
    changed.body.metadata.resourceVersion,
    'an update without changes keeps the resource version'
  )
  t.hasStrict(await cluster.put(`${configMaps}/life`, configMap('other')), {
    status: 400,
    body: { message: 'the name of the object (other) does not match the name on the URL (life)' }
  })
  t.hasStrict(await cluster.put(`${configMaps}/none`, configMap('none')), { status: 404 })

  t.match(await cluster.remove(`${configMaps}/life`, { preconditions: { uid: 'other' } }), {
    status: 409,
    body: { reason: 'Conflict', message: /the UID in the precondition \(other\) does not match the UID in record/ }
  })
  t.hasStrict(await cluster.remove(`${configMaps}/life?uid=other`), { status: 409 })
  t.hasStrict(await cluster.remove(`${configMaps}/life?resourceVersion=1`), { status: 409 })
  t.hasStrict(await cluster.remove(`${configMaps}/life?dryRun=All`), { status: 200 })
  const deleted = await cluster.remove(`${configMaps}/life`)
  t.hasStrict(deleted, {
    status: 200,
    body: {
      kind: 'Status',
      status: 'Success',
      details: { name: 'life', kind: 'configmaps', uid: created.body.metadata.uid }
    }
  })
  t.equal((await cluster.get(`${configMaps}/life`)).status, 404)
  t.equal((await cluster.remove(`${configMaps}/life`)).status, 404)
})

t.test('merge, strategic merge and JSON patches update an object', async t => {
  await cluster.post(deployments, deployment('patched'))
  const path = `${deployments}/patched`
  const merge = await cluster.patch(path, 'merge-patch+json', {
    metadata: { labels: { a: 'b' } },
    spec: { replicas: 3 }
  })
  t.hasStrict(merge, { status: 200, body: { metadata: { labels: { a: 'b' }, generation: 2 }, spec: { replicas: 3 } } })
  const strategic = await cluster.patch(path, 'strategic-merge-patch+json', {
    spec: { template: { spec: { containers: [{ name: 'd', image: 'x' }] } } }
  })
  t.strictSame(
    strategic.body.spec.template.spec.containers.map((item: { name: string }) => item.name),
    ['d', 'c'],
    'containers merge by name'
  )
  const json = await cluster.patch(path, 'json-patch+json', [{ op: 'remove', path: '/metadata/labels/a' }])
  t.strictSame(json.body.metadata.labels, undefined)
  t.hasStrict(await cluster.patch(path, 'json-patch+json', [{ op: 'test', path: '/spec/replicas', value: 9 }]), {
    status: 422,
    body: { reason: 'Invalid' }
  })
  t.match(await cluster.patch(path, 'merge-patch+json', { spec: { replicas: -1 } }), {
    status: 422,
    body: { message: /spec.replicas: Invalid value: -1/ }
  })
  t.hasStrict(await cluster.patch(path, 'merge-patch+json', { metadata: { resourceVersion: '1' } }), { status: 409 })
  t.hasStrict(await cluster.patch(`${deployments}/none`, 'merge-patch+json', {}), { status: 404 })
  const dryRun = await cluster.patch(`${path}?dryRun=All`, 'merge-patch+json', { spec: { replicas: 9 } })
  t.equal(dryRun.body.spec.replicas, 9)
  t.equal((await cluster.get(path)).body.spec.replicas, 3)
  const writes = await Promise.all(
    Array.from({ length: 20 }, (_, index) =>
      cluster.patch(path, 'merge-patch+json', { metadata: { annotations: { [`k${index}`]: 'v' } } })
    )
  )
  t.ok(
    writes.every(({ status }) => status === 200),
    'patches that race are all applied'
  )
  t.equal(Object.keys((await cluster.get(path)).body.metadata.annotations).length, 20)
})

t.test('the status and scale subresources are updated separately from the object', async t => {
  await cluster.post(deployments, { ...deployment('parts'), status: { replicas: 7 } })
  const path = `${deployments}/parts`
  const created = (await cluster.get(path)).body
  t.strictSame(created.status, {}, 'the status in a create request is ignored')
  const status = await cluster.put(`${path}/status`, {
    ...created,
    spec: { ...created.spec, replicas: 9 },
    status: { replicas: 2, observedGeneration: 1 }
  })
  t.hasStrict(status, {
    status: 200,
    body: { spec: { replicas: 2 }, status: { replicas: 2 }, metadata: { generation: 1 } }
  })
  t.hasStrict((await cluster.patch(path, 'merge-patch+json', { status: { replicas: 9 } })).body.status, { replicas: 2 })
  t.hasStrict((await cluster.get(`${deployments}/none/scale`)).body, {
    code: 404,
    message: 'deployments.apps "none" not found'
  })
  const scale = await cluster.get(`${path}/scale`)
  t.hasStrict(scale.body, {
    kind: 'Scale',
    apiVersion: 'autoscaling/v1',
    spec: { replicas: 2 },
    status: { replicas: 2, selector: 'app=parts' }
  })
  t.hasStrict(await cluster.put(`${path}/scale`, { ...scale.body, spec: { replicas: 5 } }), {
    status: 200,
    body: { spec: { replicas: 5 } }
  })
  t.hasStrict(await cluster.put(`${path}/scale`, { ...scale.body, spec: { replicas: 6 } }), { status: 409 })
  t.hasStrict(await cluster.patch(`${path}/scale`, 'merge-patch+json', { spec: { replicas: 4 } }), {
    status: 200,
    body: { spec: { replicas: 4 } }
  })
  t.hasStrict((await cluster.get(path)).body, { spec: { replicas: 4 }, metadata: { generation: 3 } })
})

// The labels of a Job default to those of its template. A status update must not drop them, or the next write would add
// them back as a change.
t.test('a status update keeps the labels that a Job inherited from its pod template', async t => {
  const template = {
    metadata: { labels: { app: 'a' } },
    spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'busybox' }] }
  }
  const path = '/apis/batch/v1/namespaces/default/jobs'
  const { body: job } = await cluster.post(path, { metadata: { name: 'labelled' }, spec: { suspend: true, template } })
  const { body: afterStatusUpdate } = await cluster.put(`${path}/labelled/status`, {
    metadata: { name: 'labelled' },
    spec: { template: {} }
  })
  t.strictSame(afterStatusUpdate.metadata.labels, job.metadata.labels)
  t.hasStrict(await cluster.put(`${path}/labelled`, afterStatusUpdate), {
    status: 200,
    body: { metadata: { resourceVersion: afterStatusUpdate.metadata.resourceVersion } }
  })
})

t.test('concurrent creates with generateName get distinct names', async t => {
  const created = await Promise.all(
    Array.from({ length: 30 }, () => cluster.post(configMaps, { metadata: { generateName: 'gen-' } }))
  )
  const names = created.map(({ body }) => body.metadata.name as string)
  t.ok(names.every(name => /^gen-[a-z0-9]{5}$/.test(name)))
  t.equal(new Set(names).size, 30)
})

t.test('deletion respects grace periods, finalizers and propagation policies', async t => {
  await cluster.post(pods, pod('free'))
  t.hasStrict(
    await cluster.remove(`${pods}/free`),
    { status: 200, body: { kind: 'Pod' } },
    'an unscheduled pod is deleted immediately'
  )
  t.equal((await cluster.get(`${pods}/free`)).status, 404)

  await cluster.post(pods, pod('bound'))
  const bind = (node: string) =>
    cluster.post(
      `${pods}/bound/binding`,
      { metadata: { name: 'bound' }, target: { kind: 'Node', name: node } },
      'control-0/scheduler'
    )
  t.hasStrict(await bind('worker-1'), { status: 201, body: { status: 'Success' } })
  t.hasStrict(await bind('worker-2'), {
    status: 409,
    body: {
      message: 'Operation cannot be fulfilled on pods/binding "bound": pod bound is already assigned to node "worker-1"'
    }
  })
  t.hasStrict((await cluster.get(`${pods}/bound`)).body, {
    spec: { nodeName: 'worker-1', serviceAccountName: 'default', priority: 0 },
    status: { conditions: [{ type: 'PodScheduled', status: 'True' }] }
  })
  const marked = await cluster.remove(`${pods}/bound`, { gracePeriodSeconds: 20 })
  t.match(marked.body.metadata, { deletionTimestamp: /Z$/, deletionGracePeriodSeconds: 20 })
  t.hasStrict(
    (await cluster.remove(`${pods}/bound`, { gracePeriodSeconds: 30 })).body.metadata,
    { deletionGracePeriodSeconds: 20 },
    'the grace period cannot be extended'
  )
  t.hasStrict((await cluster.remove(`${pods}/bound`, { gracePeriodSeconds: 5 })).body.metadata, {
    deletionGracePeriodSeconds: 5
  })
  t.hasStrict(await cluster.remove(`${pods}/bound`, { gracePeriodSeconds: 0 }, 'worker-1/kubelet'), { status: 200 })
  t.equal((await cluster.get(`${pods}/bound`)).status, 404)

  await cluster.post(configMaps, { metadata: { name: 'held', finalizers: ['a.b/c'] } })
  t.match((await cluster.remove(`${configMaps}/held`)).body.metadata, {
    deletionTimestamp: /Z$/,
    deletionGracePeriodSeconds: 0
  })
  t.match(
    await cluster.patch(`${configMaps}/held`, 'merge-patch+json', { metadata: { finalizers: ['a.b/c', 'd.e/f'] } }),
    {
      status: 422,
      body: { message: /no new finalizers can be added/ }
    }
  )
  t.equal(
    (await cluster.patch(`${configMaps}/held`, 'merge-patch+json', { metadata: { finalizers: null } })).status,
    200
  )
  t.equal((await cluster.get(`${configMaps}/held`)).status, 404)
  for (const [policy, finalizer] of [
    ['Foreground', 'foregroundDeletion'],
    ['Orphan', 'orphan']
  ] as const) {
    await cluster.post(deployments, deployment(policy.toLowerCase()))
    const response = await cluster.remove(`${deployments}/${policy.toLowerCase()}`, { propagationPolicy: policy })
    t.match(response.body.metadata, { finalizers: [finalizer], deletionTimestamp: /Z$/, generation: 2 })
  }
  await cluster.post(pods, pod('evicted'))
  t.hasStrict(
    await cluster.post(`${pods}/evicted/eviction`, {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name: 'evicted' }
    }),
    {
      status: 201,
      body: { status: 'Success' }
    }
  )
  t.equal((await cluster.get(`${pods}/evicted`)).status, 404)
})

t.test('a terminating namespace rejects new objects, and is removed once it has no finalizers', async t => {
  const created = await cluster.post('/api/v1/namespaces', { metadata: { name: 'going' } })
  t.hasStrict(created.body, { spec: { finalizers: ['kubernetes'] }, status: { phase: 'Active' } })
  t.match((await cluster.remove('/api/v1/namespaces/going')).body, {
    status: { phase: 'Terminating' },
    metadata: { deletionTimestamp: /Z$/ }
  })
  t.hasStrict(await cluster.post('/api/v1/namespaces/going/configmaps', configMap('late')), {
    status: 403,
    body: {
      message:
        'configmaps "late" is forbidden: unable to create new content in namespace going because it is being terminated',
      details: { causes: [{ reason: 'NamespaceTerminating' }] }
    }
  })
  const current = (await cluster.get('/api/v1/namespaces/going')).body
  t.hasStrict(await cluster.put('/api/v1/namespaces/going/finalize', { ...current, spec: { finalizers: [] } }), {
    status: 200
  })
  t.equal((await cluster.get('/api/v1/namespaces/going')).status, 404)
})

t.test('a namespace with additional finalizers stays until all of them are removed', async t => {
  const path = '/api/v1/namespaces/held'
  const created = await cluster.post('/api/v1/namespaces', {
    metadata: { name: 'held' },
    spec: { finalizers: ['foregroundDeletion', 'orphan'] }
  })
  t.hasStrict(created, { status: 201, body: { spec: { finalizers: ['foregroundDeletion', 'orphan', 'kubernetes'] } } })
  await cluster.remove(path)
  for (const finalizers of [['foregroundDeletion', 'orphan'], ['orphan']]) {
    t.hasStrict(await cluster.put(`${path}/finalize`, { metadata: { name: 'held' }, spec: { finalizers } }), {
      status: 200
    })
    t.hasStrict(await cluster.remove(path), { status: 200, body: { kind: 'Namespace', spec: { finalizers } } })
  }
  t.equal((await cluster.put(`${path}/finalize`, { metadata: { name: 'held' } })).status, 200)
  t.equal((await cluster.get(path)).status, 404)
})

t.test('cluster IPs and node ports are unique under concurrent allocation', async t => {
  const created = await Promise.all(
    Array.from({ length: 40 }, (_, index) => cluster.post(services, service(`many-${index}`, { type: 'NodePort' })))
  )
  t.ok(created.every(({ status }) => status === 201))
  const ips = created.map(({ body }) => body.spec.clusterIP as string)
  const ports = created.map(({ body }) => body.spec.ports[0].nodePort as number)
  t.equal(new Set(ips).size, 40)
  t.equal(new Set(ports).size, 40)
  t.ok(ips.every(ip => ip.startsWith('10.96.')))
  t.ok(ports.every(port => port >= 30000 && port <= 32767))
  const requestedSpec = { type: 'NodePort', clusterIP: '10.96.0.77', ports: [{ port: 80, nodePort: 30077 }] }
  const race = await Promise.all(
    [1, 2, 3].map(index => cluster.post(services, service(`race-${index}`, requestedSpec)))
  )
  t.strictSame(race.map(({ status }) => status).sort(), [201, 422, 422])
  t.match(race.find(({ status }) => status === 422)?.body.message, /provided (IP|port) is already allocated/)
  const winner = race.find(({ status }) => status === 201)?.body.metadata.name as string
  t.hasStrict(
    await cluster.patch(`${services}/${winner}`, 'merge-patch+json', {
      spec: { type: 'ClusterIP', ports: [{ port: 80, nodePort: null }] }
    }),
    { status: 200 }
  )
  t.hasStrict(
    await cluster.post(services, service('port-again', { type: 'NodePort', ports: [{ port: 80, nodePort: 30077 }] })),
    { status: 201 },
    'a released node port can be allocated again'
  )
  t.equal((await cluster.remove(`${services}/${winner}`)).status, 200)
  t.equal(
    (await cluster.post(services, service('address-again', { clusterIP: '10.96.0.77' }))).status,
    201,
    'a released cluster IP can be allocated again'
  )
  t.strictSame((await cluster.post(services, service('headless', { clusterIP: 'None' }))).body.spec.clusterIPs, [
    'None'
  ])
  const kubernetesServicePath = '/api/v1/namespaces/default/services/kubernetes'
  t.hasStrict((await cluster.get(kubernetesServicePath)).body.spec, { clusterIP: '10.96.0.1' })
  await cluster.remove(kubernetesServicePath)
  await cluster.until(
    'the kubernetes Service is recreated',
    async () => (await cluster.get(kubernetesServicePath)).status === 200
  )
})

t.test('lists support selectors, pagination and resource versions', async t => {
  const path = '/api/v1/namespaces/kube-system/configmaps'
  for (let index = 0; index < 7; index++) {
    await cluster.post(path, { metadata: { name: `m${index}`, labels: { parity: index % 2 === 0 ? 'even' : 'odd' } } })
  }
  const names = ({ body }: TestResponse): string[] =>
    body.items.map((item: { metadata: { name: string } }) => item.metadata.name)
  t.strictSame(names(await cluster.get(`${path}?labelSelector=parity%3Dodd`)), ['m1', 'm3', 'm5'])
  t.strictSame(names(await cluster.get(`${path}?labelSelector=parity+notin+(odd)`)), ['m0', 'm2', 'm4', 'm6'])
  t.strictSame(names(await cluster.get(`${path}?fieldSelector=metadata.name%3Dm4`)), ['m4'])
  const first = await cluster.get(`${path}?limit=3`)
  t.strictSame(names(first), ['m0', 'm1', 'm2'])
  t.equal(first.body.metadata.remainingItemCount, 4)
  await cluster.remove(`${path}/m3`)
  await cluster.post(path, { metadata: { name: 'm9' } })
  const next = await cluster.get(`${path}?limit=3&continue=${first.body.metadata.continue}`)
  t.strictSame(names(next), ['m3', 'm4', 'm5'], 'later pages come from the same snapshot as the first page')
  t.equal(next.body.metadata.resourceVersion, first.body.metadata.resourceVersion)
  t.strictSame(names(await cluster.get(`${path}?limit=9&continue=${next.body.metadata.continue}`)), ['m6'])
  const exact = `${path}?resourceVersionMatch=Exact&resourceVersion=${first.body.metadata.resourceVersion}`
  t.equal(names(await cluster.get(exact)).length, 7)
  t.equal(names(await cluster.get(`${path}?resourceVersion=0`)).length, 7)
  t.strictSame(names(await cluster.get(`${path}?limit=2&labelSelector=parity%3Deven`)), ['m0', 'm2'])

  t.hasStrict(await cluster.remove(`${path}?labelSelector=parity%3Deven`), {
    status: 200,
    body: { kind: 'ConfigMapList' }
  })
  t.strictSame(names(await cluster.get(path)), ['m1', 'm5', 'm9'])
})

t.test('deletecollection honors selectors, pagination, resource versions and preconditions', async t => {
  const path = '/api/v1/namespaces/kube-public/configmaps'
  const names = ({ body }: TestResponse): string[] =>
    body.items.map((item: { metadata: { name: string } }) => item.metadata.name)
  for (let index = 0; index < 9; index++)
    await cluster.post(path, { metadata: { name: `c${index}`, labels: { odd: String(index % 2) } } })
  await cluster.post(path, { metadata: { name: 'other' } })
  const first = await cluster.remove(`${path}?limit=2`)
  t.match(first.body, {
    kind: 'ConfigMapList',
    metadata: { remainingItemCount: 8, continue: /./, resourceVersion: /./ }
  })
  t.strictSame(names(first), ['c0', 'c1'])
  t.strictSame(
    names(await cluster.get(path)),
    ['c2', 'c3', 'c4', 'c5', 'c6', 'c7', 'c8', 'other'],
    'no more objects are deleted than the limit allows'
  )
  t.strictSame(names(await cluster.remove(`${path}?limit=1&continue=${first.body.metadata.continue}`)), ['c2'])
  t.strictSame(
    names(await cluster.remove(`${path}?limit=1&resourceVersion=0`)),
    ['c3'],
    'the limit also applies with resourceVersion=0, where a list ignores it'
  )
  t.strictSame(names(await cluster.remove(`${path}?labelSelector=odd%3D1&dryRun=All`)), ['c5', 'c7'])
  t.strictSame(names(await cluster.remove(`${path}?labelSelector=odd%3D1`)), ['c5', 'c7'])
  t.hasStrict(await cluster.remove(`${path}?fieldSelector=metadata.name%3Dc4`, { preconditions: { uid: 'x' } }), {
    status: 409
  })
  t.hasStrict(await cluster.remove(`${path}?uid=x`), { status: 409 })
  t.strictSame(names(await cluster.remove(`${path}?fieldSelector=metadata.name%3Dc4`)), ['c4'])
  const exact = `resourceVersionMatch=Exact&resourceVersion=${first.body.metadata.resourceVersion}`
  t.equal(
    names(await cluster.remove(`${path}?${exact}&limit=3`)).length,
    3,
    'objects that are already deleted cause no error'
  )
  t.strictSame(names(await cluster.remove(path)), ['c6', 'c8', 'other'])
  t.strictSame(names(await cluster.get(path)), [])
})

t.test('deletecollection deletes in order, and stops after the batch in which a deletion is rejected', async t => {
  await cluster.post('/api/v1/namespaces', { metadata: { name: 'large' } })
  const path = '/api/v1/namespaces/large/configmaps'
  const created = Array.from({ length: 200 }, (_, index) => `c${1000 + index}`)
  const createResponses = await Promise.all(created.map(name => cluster.post(path, configMap(name))))
  const remainingNames = async (): Promise<string[]> =>
    (await cluster.get(path)).body.items.map((item: ApiObject) => item.metadata.name)
  const watch = cluster.watch(
    `${path}?watch=1&resourceVersion=${(await cluster.get(path)).body.metadata.resourceVersion}`
  )
  const { admission } = cluster.servers[0].components.registry
  const admit = admission.admitAndValidate
  admission.admitAndValidate = function (request) {
    if (request.call.target.name === 'c1100') throw errors.badRequest('not this one')
    return admit.call(this, request)
  }
  t.match(await cluster.remove(path), { status: 400, body: { message: 'not this one' } })
  admission.admitAndValidate = admit
  t.strictSame(await remainingNames(), ['c1100', ...created.slice(128)])
  t.equal((await cluster.remove(path)).body.items.length, 73)
  await cluster.until('the watch receives every deletion', () => watch.events.length === createResponses.length)
  t.strictSame(
    watch.events.map(({ object }) => object.metadata.name),
    [...created.slice(0, 100), ...created.slice(101, 128), 'c1100', ...created.slice(128)]
  )
})

t.test(
  'a list returns only objects from its own namespace, even with a continue token from another namespace',
  async t => {
    await cluster.post('/api/v1/namespaces', { metadata: { name: 'aa' } })
    await cluster.post('/api/v1/namespaces', { metadata: { name: 'bb' } })
    for (const name of ['m', 'n', 'o']) await cluster.post('/api/v1/namespaces/aa/configmaps', configMap(name))
    const otherNamespacePath = '/api/v1/namespaces/bb/configmaps'
    await cluster.post(otherNamespacePath, configMap('p'))
    const { body } = await cluster.get('/api/v1/namespaces/aa/configmaps?limit=1')
    // This write forces the next page to be read from the store's history.
    await cluster.post(otherNamespacePath, configMap('q'))
    const page = await cluster.get(`${otherNamespacePath}?continue=${body.metadata.continue}`)
    t.strictSame(
      page.body.items.map((item: ApiObject) => `${item.metadata.namespace}/${item.metadata.name}`),
      ['bb/p']
    )
  }
)

t.test('a new API server can list at a revision from before it started', async t => {
  const path = '/api/v1/namespaces/default/configmaps?labelSelector=old%3Dyes'
  for (const name of ['old-1', 'old-2', 'old-3'])
    await cluster.post(configMaps, { metadata: { name, labels: { old: 'yes' } } })
  const first = await cluster.get(`${path}&limit=1`)
  const { resourceVersion, continue: token } = first.body.metadata
  await cluster.remove(`${configMaps}/old-3`)
  const value = Buffer.from('{}')
  for (let index = 0; index < 1100; index++) cluster.store.mvcc.apply({ type: 'put', key: '/elsewhere', value })
  cluster.startServer(1)
  await cluster.until('the second API server is ready', () => cluster.facts('control-1/apiserver').ready === true)
  const names = async (query: string): Promise<string[]> => {
    const { body } = await cluster.request({ method: 'GET', path: `${path}&${query}` }, undefined, 1)
    return body.items.map((item: ApiObject) => item.metadata.name)
  }
  t.strictSame(await names(`resourceVersionMatch=Exact&resourceVersion=${resourceVersion}`), [
    'old-1',
    'old-2',
    'old-3'
  ])
  t.strictSame(await names(`limit=5&resourceVersion=${resourceVersion}`), ['old-1', 'old-2', 'old-3'])
  t.strictSame(await names(`continue=${token}`), ['old-2', 'old-3'])
  t.strictSame(await names('resourceVersion=0'), ['old-1', 'old-2'])
})

t.test('a dry run returns the object without creating it', async t => {
  const dryRun = await cluster.post(`${configMaps}?dryRun=All`, {
    metadata: { name: 'dry', resourceVersion: '7', uid: 'mine' }
  })
  t.hasStrict(
    dryRun,
    { status: 201, body: { metadata: { name: 'dry', resourceVersion: '7' } } },
    'a dry run accepts a resourceVersion, because only the storage layer rejects it'
  )
  t.not(dryRun.body.metadata.uid, 'mine')
  t.notHas((await cluster.post(`${configMaps}?dryRun=All`, configMap('dry'))).body.metadata, { resourceVersion: /./ })
  t.equal((await cluster.get(`${configMaps}/dry`)).status, 404)
  t.hasStrict((await cluster.post('/apis/events.k8s.io/v1/namespaces/default/events?dryRun=All', newEvent)).body, {
    note: 'hello'
  })
  await cluster.post(configMaps, { metadata: { name: 'there', finalizers: ['a/b'] } })
  t.hasStrict(await cluster.post(`${configMaps}?dryRun=All`, configMap('there')), {
    status: 409,
    body: { reason: 'AlreadyExists' }
  })
  t.hasStrict((await cluster.post(configMaps, { metadata: { name: 'there', generateName: 'the' } })).body, {
    message: 'configmaps "there" already exists, the server was not able to generate a unique name for the object',
    details: { retryAfterSeconds: 1 }
  })
  await cluster.remove(`${configMaps}/there`)
  t.hasStrict((await cluster.post(configMaps, configMap('there'))).body, {
    message: 'object is being deleted: configmaps "there" already exists'
  })
  t.hasStrict(await cluster.remove(`${configMaps}/there`, { orphanDependents: false }), { status: 202 })
})

t.test('invalid log options and rejections by the kubelet are returned as API errors', async t => {
  const rejections: Readonly<Record<string, readonly [code: string, detail: string]>> = {
    early: ['bad request', 'container "c" in pod "p" is waiting to start: ContainerCreating'],
    gone: ['not found', 'pod "p" does not run here'],
    simulated: ['not supported', 'simulated containers write no log'],
    broken: ['down', 'killed']
  }
  const kubelet: Actor<KubeletProtocol, void, null> = {
    name: 'kubelet',
    init: () => null,
    on: { logs: (_ctx, _state, { container }) => reject(...(rejections[container] as readonly [string, string])) }
  }
  cluster.host.start('worker-9/kubelet', kubelet)
  const containers = Object.keys(rejections).map(name => ({ name, image: 'i' }))
  await cluster.post(pods, pod('p', { nodeName: 'worker-9', containers }))
  await cluster.post(pods, pod('waits'))
  const logs = async (query: string): Promise<TestWatch> => {
    const stream = cluster.watch(`${pods}/${query}`)
    await cluster.until(query, () => stream.rejection !== undefined || stream.ended !== undefined)
    return stream
  }
  for (const [query, status, reason, message] of [
    ['p/log?container=early', 400, 'BadRequest', 'container "c" in pod "p" is waiting to start: ContainerCreating'],
    ['p/log?container=gone', 404, 'NotFound', 'the server could not find the requested resource ( pods/log p)'],
    ['p/log?container=simulated', 503, 'ServiceUnavailable', 'simulated containers write no log'],
    ['p/log?container=broken', 500, 'InternalError', /the kubelet of node worker-9 does not answer: down: killed/],
    ['p/log', 400, 'BadRequest', /a container name must be specified for pod p/],
    [
      'p/log?tailLines=-1',
      422,
      'Invalid',
      'PodLogOptions "p" is invalid: tailLines: Invalid value: -1: must be greater than or equal to 0'
    ],
    [
      'p/log?limitBytes=0&sinceSeconds=0',
      422,
      'Invalid',
      /limitBytes: .*greater than 0, sinceSeconds: .*greater than 0/
    ],
    [
      'p/log?sinceSeconds=1&sinceTime=2026-01-01T00:00:00Z',
      422,
      'Invalid',
      /at most one of `sinceTime` or `sinceSeconds`/
    ],
    ['p/log?sinceTime=now', 400, 'BadRequest', /parsing time "now"/],
    ['p/log?stream=Stderr', 422, 'Invalid', /stream: Forbidden: may not be specified/],
    ['none/log', 404, 'NotFound', 'pods "none" not found']
  ] as const) {
    t.match((await logs(query)).rejection, { status, body: { reason, message } }, query)
  }
  t.equal((await logs('waits/log')).ended, 'end', 'an unscheduled pod has an empty log')
})

t.test('an Event is served by both the core API and events.k8s.io', async t => {
  const path = '/api/v1/namespaces/default/events'
  const event = {
    metadata: { name: 'e1' },
    involvedObject: { kind: 'Pod', namespace: 'default', name: 'p' },
    reason: 'Started',
    message: 'hello',
    type: 'Normal'
  }
  t.equal((await cluster.post(path, event)).status, 201)
  const newer = await cluster.get('/apis/events.k8s.io/v1/namespaces/default/events/e1')
  t.hasStrict(newer.body, { apiVersion: 'events.k8s.io/v1', kind: 'Event', note: 'hello', regarding: { name: 'p' } })
  t.equal((await cluster.get('/apis/events.k8s.io/v1/events?fieldSelector=regarding.name%3Dp')).body.items.length, 1)
  t.equal((await cluster.get('/api/v1/events?fieldSelector=involvedObject.name%3Dq')).body.items.length, 0)
})

t.test('self-subject reviews report the identity and permissions of the caller', async t => {
  const reviews = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews'
  const reviewOf = (verb: string, resource: string) => ({ spec: { resourceAttributes: { verb, resource } } })
  t.hasStrict((await cluster.post(reviews, reviewOf('list', 'pods'), 'control-0/scheduler')).body.status, {
    allowed: true
  })
  t.hasStrict((await cluster.post(reviews, reviewOf('create', 'pods'), 'control-0/scheduler')).body.status, {
    allowed: false
  })
  const rules = '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews'
  const all = { verbs: ['*'], apiGroups: ['*'], resources: ['*'] }
  const rulesFor = async (from?: string) =>
    (await cluster.post(rules, { spec: { namespace: 'default' } }, from)).body.status
  t.hasStrict(await rulesFor(), {
    resourceRules: [all],
    nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
    incomplete: false
  })
  const { resourceRules } = await rulesFor('control-0/scheduler')
  t.hasStrict(resourceRules.at(-1), {
    verbs: ['create'],
    apiGroups: ['authentication.k8s.io'],
    resources: ['selfsubjectreviews']
  })
  t.notOk(
    resourceRules.some(({ verbs }: { verbs: string[] }) => verbs.includes('*')),
    'the scheduler has no wildcard verbs'
  )
  t.hasStrict((await cluster.post(rules, { spec: {} })).body, { code: 400, message: 'no namespace on request' })
  const selfReview = await cluster.post('/apis/authentication.k8s.io/v1/selfsubjectreviews', {}, 'worker-1/kubelet')
  t.hasStrict(selfReview.body.status.userInfo, {
    username: 'system:node:worker-1',
    groups: ['system:nodes', 'system:authenticated']
  })
})

t.test('the server serves discovery, version, health and OpenAPI endpoints', async t => {
  const list = (await cluster.get('/api/v1')).body
  t.equal(list.kind, 'APIResourceList')
  const resourceNamed = (name: string) => list.resources.find((item: { name: string }) => item.name === name)
  t.hasStrict(resourceNamed('pods'), {
    namespaced: true,
    kind: 'Pod',
    shortNames: ['po'],
    verbs: ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch']
  })
  t.equal(resourceNamed('pods').storageVersionHash, 'xPOwRZ+Yhw8=', 'the storage version hash matches that of upstream')
  const newer = (await cluster.get('/apis/events.k8s.io/v1')).body.resources[0]
  t.equal(
    newer.storageVersionHash,
    resourceNamed('events').storageVersionHash,
    'both Event APIs have the same storage version'
  )
  t.hasStrict(resourceNamed('pods/eviction'), { group: 'policy', version: 'v1', kind: 'Eviction' })
  t.hasStrict(resourceNamed('pods/exec'), { kind: 'PodExecOptions', verbs: ['create', 'get'] })
  const groups = (await cluster.get('/apis')).body.groups.map((group: { name: string }) => group.name)
  t.strictSame(
    [...new Set(kinds.map(({ group }) => group))].filter(group => group !== '' && !groups.includes(group)),
    [],
    'discovery lists every API group'
  )
  t.strictSame(
    list.resources.map(({ name }: { name: string }) => name),
    list.resources.map(({ name }: { name: string }) => name).toSorted()
  )
  const { paths } = (await cluster.get('/')).body
  for (const path of ['/apis/authorization.k8s.io/v1', '/apis/apps', '/readyz/etcd-readiness', '/version'])
    t.ok(paths.includes(path), path)
  t.hasStrict((await cluster.get('/version')).body, { major: '1', minor: '34' })
  t.equal((await cluster.get('/readyz')).body, 'ok')
  t.match(
    (await cluster.get('/readyz?verbose&exclude=etcd')).body,
    /^\[\+\]ping ok\n[^-]*\[\+\]etcd excluded: ok\n.*\n\[\+\]informer-sync ok\n/
  )
  t.equal((await cluster.get('/livez/poststarthook/crd-informer-synced?verbose')).body, 'ok')
  t.match((await cluster.get('/openapi/v3')).body, {
    paths: { 'api/v1': { serverRelativeURL: /^\/openapi\/v3\/api\/v1\?hash=/ } }
  })
  t.match((await cluster.get('/openapi/v3/apis/apps/v1')).body, { openapi: /^3\./ })
  t.hasStrict((await cluster.get('/openapi/v2')).body, { swagger: '2.0' })
})

t.test('componentstatuses reports the health of the control plane components', async t => {
  const path = '/api/v1/componentstatuses'
  const { body } = await cluster.get(path)
  const actual = body.items.map(({ metadata, conditions }: any) => [
    metadata.name,
    conditions[0].error ?? conditions[0].message
  ])
  t.strictSame(actual, [
    ['controller-manager', 'no kube-controller-manager leads'],
    ['etcd-0', 'ok'],
    ['scheduler', 'no kube-scheduler leads']
  ])
  t.hasStrict((await cluster.get(`${path}/etcd-0`)).body, {
    kind: 'ComponentStatus',
    conditions: [{ type: 'Healthy', status: 'True' }]
  })
  t.equal((await cluster.get(`${path}/nobody`)).status, 404)
  t.equal((await cluster.post(path, { metadata: { name: 'mine' } })).status, 405)
})
