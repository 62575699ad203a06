// Tests field ownership under server-side apply and other writes, and patches that produce invalid objects. Requests
// are sent as actor messages to a server with an in-memory store.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster, type TestResponse } from '../fixture-cluster.js'
import { deployment } from '../sample-objects-and-paths.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
await cluster.createDefaultServiceAccount()

const configMaps = '/api/v1/namespaces/default/configmaps'
const pods = '/api/v1/namespaces/default/pods'
const deployments = '/apis/apps/v1/namespaces/default/deployments'
const leases = '/apis/coordination.k8s.io/v1/namespaces/default/leases'

const configMap = (name: string, data: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name },
  data
})

const apply = (path: string, manager: string, body: unknown, extraQuery = ''): Promise<TestResponse> =>
  cluster.patch(`${path}?fieldManager=${manager}${extraQuery}`, 'apply-patch+yaml', body)

/** Returns the managed fields of a response, keyed by "manager operation subresource". */
const fieldsByManager = ({ body }: TestResponse): Record<string, any> =>
  Object.fromEntries(
    (body.metadata.managedFields ?? []).map((entry: any) => [
      [entry.manager, entry.operation, entry.subresource].filter(Boolean).join(' '),
      entry.fieldsV1
    ])
  )

t.test('a manager owns the fields that it sets with server-side apply', async t => {
  const path = `${deployments}/applied`
  const applied = (manager: string, body: object, force = false): Promise<TestResponse> =>
    cluster.patch(`${path}?fieldManager=${manager}${force ? '&force=true' : ''}`, 'apply-patch+yaml', {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      ...body
    })
  const { spec } = deployment('applied')
  const container = { name: 'c', image: 'nginx', ports: [{ containerPort: 80 }] }
  const template = { ...spec.template, spec: { containers: [container] } }
  const config = { metadata: { name: 'applied', labels: { a: '1', b: '2' } }, spec: { ...spec, template } }
  const created = await applied('one', config)
  t.equal(created.status, 201, created.body.message)
  t.hasStrict(created.body.metadata.managedFields, [
    { manager: 'one', operation: 'Apply', fieldsV1: { 'f:spec': { 'f:replicas': {} } } }
  ])
  t.equal(created.body.metadata.managedFields.length, 1)
  const reapplied = await applied('one', config)
  t.strictSame(
    [reapplied.status, reapplied.body.metadata.resourceVersion],
    [200, created.body.metadata.resourceVersion],
    'applying the same configuration again writes nothing'
  )

  await cluster.patch(`${path}?fieldManager=scaler`, 'merge-patch+json', { spec: { replicas: 5 } })
  const rejected = await applied('one', config)
  t.hasStrict(rejected, {
    status: 409,
    body: {
      reason: 'Conflict',
      message: 'Apply failed with 1 conflict: conflict with "scaler" using apps/v1: .spec.replicas',
      details: { causes: [{ reason: 'FieldManagerConflict', field: '.spec.replicas' }] }
    }
  })
  t.hasStrict((await applied('one', config, true)).body.spec, { replicas: 2 }, 'a forced apply overrides the conflict')

  const sidecar = { name: 'd', image: 'side' }
  const secondApply = await applied('two', {
    metadata: { labels: { c: '3' } },
    spec: { template: { spec: { containers: [sidecar] } } }
  })
  t.strictSame(
    secondApply.body.spec.template.spec.containers.map((item: { name: string }) => item.name),
    ['c', 'd'],
    'a second manager can add a container'
  )
  const { replicas: _replicas, ...rest } = config.spec
  const reduced = await applied('one', {
    metadata: { name: 'applied', labels: { a: '1' } },
    spec: { ...rest, template: { ...template, spec: { containers: [{ name: 'c', image: 'nginx' }] } } }
  })
  t.equal(reduced.status, 200, reduced.body.message)
  t.strictSame(
    reduced.body.metadata.labels,
    { a: '1', c: '3' },
    'a label is removed when its manager stops applying it'
  )
  t.equal(reduced.body.spec.template.spec.containers[0].ports, undefined)
  t.equal(reduced.body.spec.replicas, 1, 'a field that is no longer applied returns to its default')
  t.hasStrict(await applied('two', { spec: { template: { spec: { containers: [{ name: 'c', image: 'other' }] } } } }), {
    status: 409,
    body: {
      message: 'Apply failed with 1 conflict: conflict with "one": .spec.template.spec.containers[name="c"].image'
    }
  })
})

t.test('applying a large object again does not change it', async t => {
  const data = Object.fromEntries(
    Array.from({ length: 500 }, (_, n) => [`key-${n}`, 'the same text again and again. '.repeat(30)])
  )
  const path = `${configMaps}/large`
  const { status, body } = await apply(path, 'one', configMap('large', data))
  t.equal(status, 201)
  t.equal(
    (await apply(path, 'one', configMap('large', data))).body.metadata.resourceVersion,
    body.metadata.resourceVersion
  )
  t.not(
    (await apply(path, 'two', configMap('large', { ...data, more: '' }))).body.metadata.resourceVersion,
    body.metadata.resourceVersion
  )
})

t.test('many large objects can be created concurrently', async t => {
  const data = { text: 'the same text again and again. '.repeat(10_000) }
  const created = await Promise.all(
    Array.from({ length: 20 }, (_, n) => cluster.post(configMaps, configMap(`large-${n}`, data)))
  )
  t.strictSame([...new Set(created.map(({ status }) => status))], [201])
})

t.test('clients can replace and clear managedFields', async t => {
  const path = `${configMaps}/entries`
  const created = await cluster.post(`${configMaps}?fieldManager=creator`, configMap('entries', { a: '1' }))
  t.hasStrict(fieldsByManager(created), { 'creator Update': { 'f:data': { '.': {}, 'f:a': {} } } })
  const entry = {
    manager: 'kubectl',
    operation: 'Apply',
    apiVersion: 'v1',
    fieldsType: 'FieldsV1',
    fieldsV1: { 'f:data': { 'f:a': {} } }
  }
  const reassigned = await cluster.patch(path, 'merge-patch+json', { metadata: { managedFields: [entry] } })
  t.strictSame(fieldsByManager(reassigned), { 'kubectl Apply': { 'f:data': { 'f:a': {} } } })
  const { data: _data, ...withoutData } = configMap('entries')
  t.equal(
    (await apply(path, 'kubectl', withoutData)).body.data,
    undefined,
    'a manager that was assigned a field can remove it'
  )

  await apply(path, 'one', configMap('entries', { a: '1' }))
  const { resourceVersion: _version, ...metadata } = (await cluster.get(path)).body.metadata
  const updated = await cluster.put(path, {
    ...configMap('entries', { a: '1' }),
    metadata: { ...metadata, managedFields: null }
  })
  t.strictSame(
    fieldsByManager(updated),
    { 'one Apply': { 'f:data': { 'f:a': {} } } },
    'setting managedFields to null keeps the existing entries'
  )
  const invalidEntry = { ...entry, operation: 'Burn' }
  t.strictSame(
    fieldsByManager(await cluster.patch(path, 'merge-patch+json', { metadata: { managedFields: [invalidEntry] } })),
    { 'one Apply': { 'f:data': { 'f:a': {} } } },
    'an invalid managedFields entry is ignored'
  )
  t.match(
    await cluster.patch(path, 'merge-patch+json', {
      metadata: { managedFields: [{ ...entry, manager: 'x'.repeat(129) }] }
    }),
    {
      status: 422,
      body: { message: /metadata.managedFields\[0\].manager: Too long/ }
    }
  )
  for (const [emptyEntries, type] of [
    [[{}], 'merge-patch+json'],
    [[], 'strategic-merge-patch+json']
  ] as const) {
    const cleared = await cluster.patch(path, type, { metadata: { managedFields: emptyEntries } })
    t.strictSame([cleared.status, fieldsByManager(cleared)], [200, {}], 'a patch can clear managedFields')
    t.strictSame(
      fieldsByManager(await cluster.patch(path, 'merge-patch+json', { data: { b: '2' } })),
      {},
      'later updates do not resume field tracking'
    )
    t.hasStrict(
      fieldsByManager(await apply(path, 'one', configMap('entries', { a: '1' }))),
      { 'before-first-apply Update': { 'f:data': { '.': {}, 'f:b': {} } }, 'one Apply': {} },
      'the next apply resumes field tracking'
    )
  }
  const put = await cluster.put(path, {
    ...configMap('entries', { a: '1' }),
    metadata: { name: 'entries', managedFields: [] }
  })
  t.strictSame(fieldsByManager(put), {}, 'a PUT can also clear managedFields')
})

t.test('kubectl can migrate from client-side to server-side apply', async t => {
  const path = `${configMaps}/over`
  const annotation = 'kubectl.kubernetes.io/last-applied-configuration'
  const config = configMap('over', { a: '1', b: '2' })
  const annotated = {
    ...config,
    metadata: { name: 'over', annotations: { [annotation]: `${JSON.stringify(config)}\n` } }
  }
  await cluster.post(`${configMaps}?fieldManager=kubectl-client-side-apply`, annotated)
  const next = configMap('over', { a: '9', b: '2' })
  t.equal((await apply(path, 'other', next)).status, 409)
  const migrated = await apply(path, 'kubectl', next)
  t.strictSame(
    [migrated.status, migrated.body.data],
    [200, { a: '9', b: '2' }],
    'kubectl does not conflict with its own client-side apply'
  )
  t.equal(
    migrated.body.metadata.annotations[annotation],
    '{"apiVersion":"v1","data":{"a":"9","b":"2"},"kind":"ConfigMap","metadata":{"name":"over"}}\n',
    'the last-applied annotation is updated'
  )
  await cluster.patch(`${path}?fieldManager=editor`, 'merge-patch+json', { data: { b: '3' } })
  t.match(await apply(path, 'kubectl', config), {
    status: 409,
    body: { message: /conflict with "editor" using v1: .data.b$/ }
  })
})

t.test('invalid apply requests are rejected with the errors of upstream', async t => {
  const path = `${deployments}/none`
  const web = deployment('none')
  const template = (spec: object) => ({ ...web, spec: { ...web.spec, template: { ...web.spec.template, spec } } })
  const errorPrefix = 'failed to create typed patch object (/none; apps/v1, Kind=Deployment): '
  const env = [
    { name: 'A', value: 'a' },
    { name: 'A', value: 'b' }
  ]
  const table: readonly [body: unknown, status: number, message: string | RegExp][] = [
    [{ ...web, spec: { ...web.spec, paces: 1 } }, 500, `${errorPrefix}.spec.paces: field not declared in schema`],
    [
      template({ containers: [{ name: 'c', image: 'nginx', env }] }),
      500,
      `${errorPrefix}.spec.template.spec.containers[name="c"].env: duplicate entries for key [name="A"]`
    ],
    [
      { ...web, spec: { ...web.spec, replicas: 'two' } },
      500,
      `${errorPrefix}.spec.replicas: expected numeric (int or float), got string`
    ],
    [
      template({ containers: [{ name: 'c', image: 'nginx', resources: { limits: { cpu: 'fast' } } }] }),
      500,
      /^failed to convert new object \(\/none; apps\/v1, Kind=Deployment\) to proper version: .*quantities must match/
    ],
    [{ ...web, kind: 'DaemonSet' }, 400, 'invalid object type: apps/v1, Kind=DaemonSet'],
    [{ ...web, metadata: { name: 'none', managedFields: [] } }, 400, 'metadata.managedFields must be nil'],
    [
      { ...web, metadata: { name: 'other' } },
      400,
      'the name of the object (other) does not match the name on the URL (none)'
    ],
    [
      { ...web, metadata: { name: 'none', uid: 'x' } },
      409,
      /uid mismatch: the provided object specified uid x, and no existing object was found/
    ],
    ['apiVersion: [', 400, /^error decoding YAML: /]
  ]
  for (const [body, status, message] of table)
    t.match(await apply(path, 'm', body), { status, body: { message } }, String(message))
  t.equal((await cluster.get(path)).status, 404)
  t.hasStrict(
    await apply(`${path}/status`, 'm', web),
    { status: 404 },
    'applying the status of a missing object returns 404'
  )
  const collector = 'control-0/garbage-collector'
  t.match(
    await cluster.patch(`${path}?fieldManager=m`, 'apply-patch+yaml', web, collector),
    {
      status: 403,
      body: { message: /cannot create resource "deployments" in API group "apps" in the namespace "default"/ }
    },
    'a user who may only patch cannot create an object with apply'
  )
  const duplicateKeyYaml = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: twice}\ndata:\n  a: "1"\n  a: "2"\n'
  t.hasStrict(await apply(`${configMaps}/twice`, 'm', duplicateKeyYaml, '&fieldValidation=Strict'), {
    status: 400,
    body: {
      message:
        'error strict decoding YAML: error converting YAML to JSON: yaml: unmarshal errors:\n  line 6: key "a" already set in map'
    }
  })
  t.hasStrict(await apply(`${configMaps}/twice`, 'm', duplicateKeyYaml), { status: 201, body: { data: { a: '2' } } })
  const timeLikeYaml =
    'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: times}\ndata: {born: 2024-02-29, opens: 9:30}\n'
  t.hasStrict(await apply(`${configMaps}/times`, 'm', timeLikeYaml), {
    status: 201,
    body: { data: { born: '2024-02-29', opens: '9:30' } }
  })
})

t.test('a list field keeps its items in the order of the applied configuration', async t => {
  const path = `${pods}/ordered`
  const pod = (...names: string[]) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'ordered', finalizers: names.map(name => `a.b/${name}`) },
    spec: { containers: [{ name: 'c', image: 'nginx' }] }
  })
  await apply(path, 'm', pod('x', 'y', 'z'))
  t.strictSame((await apply(path, 'm', pod('z', 'x', 'n'))).body.metadata.finalizers, ['a.b/z', 'a.b/x', 'a.b/n'])
})

t.test('concurrent applies or PUTs of a new object do not fail with a conflict', async t => {
  const names = ['a', 'b', 'c', 'd', 'e', 'f']
  const applied = await Promise.all(
    names.map(name => apply(`${configMaps}/joint`, name, configMap('joint', { [name]: name })))
  )
  t.strictSame(applied.map(({ status }) => status).sort(), [200, 200, 200, 200, 200, 201])
  const shared = await cluster.get(`${configMaps}/joint`)
  t.strictSame(Object.keys(shared.body.data).sort(), names)
  t.strictSame(
    Object.keys(fieldsByManager(shared)),
    names.map(name => `${name} Apply`)
  )
  const lease = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata: { name: 'joint' } }
  const put = await Promise.all(
    names.map(name => cluster.put(`${leases}/joint`, { ...lease, spec: { holderIdentity: name } }))
  )
  t.ok(
    put.every(({ status }) => status === 200 || status === 201 || status === 422),
    JSON.stringify(put.map(({ status }) => status))
  )
})

t.test('the status and scale subresources have their own managedFields entries', async t => {
  const path = `${deployments}/apart`
  const { replicas: _replicas, ...spec } = deployment('apart').spec
  const base = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'apart' } }
  await apply(path, 'owner', { ...base, spec })
  const status = await apply(`${path}/status`, 'watcher', { ...base, spec: { replicas: 9 }, status: { replicas: 3 } })
  t.hasStrict(status, { status: 200, body: { spec: { replicas: 1 }, status: { replicas: 3 } } })
  t.strictSame(fieldsByManager(status)['watcher Apply status'], { 'f:status': { 'f:replicas': {} } })
  t.strictSame(
    fieldsByManager(await apply(path, 'idle', { ...base, status: { replicas: 4 } }))['idle Apply'],
    undefined,
    'a manager that owns no fields has no entry'
  )

  const scale = (replicas: number) => ({
    apiVersion: 'autoscaling/v1',
    kind: 'Scale',
    metadata: { name: 'apart' },
    spec: { replicas }
  })
  t.hasStrict(await apply(`${path}/scale`, 'scaler', scale(3)), {
    status: 409,
    body: {
      message:
        'Apply failed with 1 conflict: conflict with "before-first-apply" with subresource "scale" using autoscaling/v1: .spec.replicas'
    }
  })
  t.match(await apply(`${path}/scale`, 'scaler', scale(3), '&force=true'), {
    status: 200,
    body: { kind: 'Scale', spec: { replicas: 3 } }
  })
  const scaled = await cluster.get(path)
  t.equal(scaled.body.spec.replicas, 3)
  t.strictSame(fieldsByManager(scaled)['scaler Apply scale'], { 'f:spec': { 'f:replicas': {} } })
  t.ok(
    scaled.body.metadata.managedFields.every((entry: any) => entry.apiVersion === 'apps/v1'),
    'the scale entry uses the API version of the Deployment'
  )
  t.hasStrict(await apply(path, 'owner', deployment('apart')), {
    status: 409,
    body: { message: 'Apply failed with 1 conflict: conflict with "scaler" with subresource "scale": .spec.replicas' }
  })
  t.hasStrict(await apply(`${path}/scale`, 'other', scale(4)), {
    status: 409,
    body: { message: 'Apply failed with 1 conflict: conflict with "scaler" with subresource "scale": .spec.replicas' }
  })
  await apply(`${path}/scale`, 'other', scale(4), '&force=true')
  t.strictSame(
    Object.keys(fieldsByManager(await cluster.get(path))).filter(name => name.endsWith('scale')),
    ['other Apply scale']
  )
  await cluster.patch(`${path}/scale?fieldManager=hand`, 'merge-patch+json', { spec: { replicas: 5 } })
  t.strictSame(
    Object.keys(fieldsByManager(await cluster.get(path))).filter(name => name.endsWith('scale')),
    ['hand Update scale']
  )
  t.match(await apply(`${path}/scale`, 'other', { ...scale(1), spec: { replica: 1 } }), {
    status: 500,
    body: { message: /field not declared in schema/ }
  })
})

t.test('a conflict error lists every conflicting manager and field', async t => {
  const path = `${configMaps}/many`
  await apply(path, 'one', configMap('many', { a: '1', b: '1' }))
  await apply(path, 'two', configMap('many', { b: '1' }))
  await cluster.patch(`${path}?fieldManager=zed`, 'merge-patch+json', { data: { c: '1' } })
  const rejected = await apply(path, 'me', configMap('many', { a: '2', b: '2', c: '2' }))
  t.equal(
    rejected.body.message,
    [
      'Apply failed with 4 conflicts: conflicts with "one":',
      '- .data.a',
      '- .data.b',
      'conflicts with "two":',
      '- .data.b',
      'conflicts with "zed" using v1:',
      '- .data.c'
    ].join('\n')
  )
  t.equal(rejected.body.details.causes.length, 4)
})

t.test('patches that produce an invalid object are rejected', async t => {
  const path = `${deployments}/patchy`
  await cluster.post(deployments, deployment('patchy'))
  const table: readonly [type: string, body: unknown, status: number, message: string | RegExp][] = [
    [
      'strategic-merge-patch+json',
      { spec: { replicas: 'x' } },
      422,
      ' "" is invalid: patch: Invalid value: "map[spec:map[replicas:x]]": unrecognized type: int32'
    ],
    ['strategic-merge-patch+json', { metadata: { labels: 'x' } }, 422, /cannot restore map from string$/],
    [
      'strategic-merge-patch+json',
      { spec: { template: { spec: { containers: [{ image: 'x' }] } } } },
      500,
      'map: map[image:x] does not contain declared merge key: name'
    ],
    [
      'merge-patch+json',
      { spec: { replicas: 'x' } },
      422,
      /^ "" is invalid: patch: Invalid value: .*cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas of type int32$/
    ],
    ['json-patch+json', [{ op: 'replace', path: '/spec/replicas', value: 'x' }], 422, /cannot unmarshal string/],
    [
      'json-patch+json',
      [{ op: 'remove', path: '/spec/nothing' }],
      422,
      'the server rejected our request due to an error in our request'
    ],
    ['merge-patch+json', { kind: 'Pod' }, 422, /no kind "Pod" is registered for version "apps\/v1"/],
    ['merge-patch+json', { metadata: null }, 400, /was undeterminable/]
  ]
  for (const [type, body, status, message] of table)
    t.match(await cluster.patch(path, type, body), { status, body: { message } }, JSON.stringify(body))
  t.match(await cluster.patch(`${path}?fieldValidation=Strict`, 'merge-patch+json', { spec: { paces: 1 } }), {
    status: 422,
    body: { message: /strict decoding error: unknown field "spec.paces"$/ }
  })
  t.hasStrict(
    await cluster.patch(path, 'json-patch+json', [
      { op: 'add', path: '/metadata/labels', value: { constructor: 'x' } }
    ]),
    {
      status: 200,
      body: { metadata: { labels: { constructor: 'x' } } }
    }
  )
})

t.test('fields that admission adds have no manager, and a PUT of an unchanged pod changes nothing', async t => {
  const manifest = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'same' },
    spec: { containers: [{ name: 'c', image: 'nginx' }] }
  }
  const created = await cluster.post(pods, manifest)
  t.ok(created.body.spec.tolerations.length > 0)
  t.notOk('f:tolerations' in Object.values(fieldsByManager(created))[0]['f:spec'])
  const replaced = await cluster.put(`${pods}/same`, created.body)
  t.strictSame([replaced.status, replaced.body], [200, created.body])
})
