// Tests the lifecycle of a CustomResourceDefinition: creating it, reading and writing its objects with every verb, and
// deleting it along with its objects.

import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { KubeConfig, Watch } from '@kubernetes/client-node'
import t from 'tap'
import { skipUnlessLong } from '../../../../support/long.js'
import { noKubectl, TestCluster } from '../fixture-cluster.js'

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'

const definition = (schema, versionFields = {}, names = {}) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'widgets', kind: 'Widget', shortNames: ['wd'], ...names },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', ...schema } },
        ...versionFields
      }
    ]
  }
})

const objects = '/apis/example.com/v1/namespaces/default/widgets'
const object = (name, spec) => ({ apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name }, spec })

const schema = {
  properties: {
    spec: {
      type: 'object',
      required: ['size'],
      properties: {
        size: { type: 'integer', minimum: 1, maximum: 10 },
        color: { type: 'string', default: 'red', enum: ['red', 'blue'] },
        replicas: { type: 'integer' },
        port: { 'x-kubernetes-int-or-string': true },
        free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        parts: {
          type: 'array',
          'x-kubernetes-list-type': 'map',
          'x-kubernetes-list-map-keys': ['name'],
          items: {
            type: 'object',
            required: ['name'],
            properties: { name: { type: 'string', pattern: '^[a-z]+$' }, weight: { type: 'number' } }
          }
        }
      }
    },
    status: { type: 'object', properties: { replicas: { type: 'integer' }, phase: { type: 'string' } } }
  }
}
const versionFields = {
  subresources: { status: {}, scale: { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' } },
  additionalPrinterColumns: [{ name: 'Size', type: 'integer', jsonPath: '.spec.size' }],
  selectableFields: [{ jsonPath: '.spec.color' }]
}

t.test('a CRD adds a kind whose objects are pruned, defaulted and validated', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const created = await cluster.post(definitions, definition(schema, versionFields))
  t.strictSame(
    created.body.status,
    { storedVersions: ['v1'], acceptedNames: { kind: '', plural: '' }, conditions: null },
    'the create response has no accepted names or conditions yet, as in upstream'
  )
  const stored = await cluster.get(`${definitions}/widgets.example.com?resourceVersion=0`)
  t.equal(
    stored.body.status.acceptedNames.listKind,
    'WidgetList',
    'the names are accepted by the time of the next read'
  )
  t.strictSame(
    stored.body.status.conditions.map(({ type, status }) => [type, status]),
    [
      ['NamesAccepted', 'True'],
      ['Established', 'True']
    ]
  )
  t.strictSame(
    stored.body.metadata.managedFields.map(({ manager, subresource = '' }) => `${manager} ${subresource}`).sort(),
    ['kube-apiserver status', 'test '],
    'kube-apiserver is the field manager of the status'
  )
  const [statusEntry] = stored.body.metadata.managedFields.filter(({ subresource }) => subresource === 'status')
  t.hasStrict(statusEntry.fieldsV1, {
    'f:status': { 'f:conditions': { 'k:{"type":"Established"}': { 'f:reason': {} } } }
  })
  const first = await cluster.post(
    objects,
    object('a', { size: 3, extra: 1, free: { any: 1 }, parts: [{ name: 'x' }] })
  )
  t.hasStrict(first, { status: 201, body: { metadata: { generation: 1 }, spec: { size: 3, color: 'red' } } })
  t.notOk('extra' in first.body.spec)
  t.strictSame(first.body.spec.free, { any: 1 })
  const rejected = await cluster.post(
    objects,
    object('b', { size: 'x', color: 'green', port: true, parts: [{ name: 'A' }, { name: 'A' }] })
  )
  t.equal(rejected.status, 422)
  t.strictSame(rejected.body.details.causes.map(({ field, message }) => `${field}: ${message}`).sort(), [
    'spec.color: Unsupported value: "green": supported values: "red", "blue"',
    'spec.parts[0].name: Invalid value: "A": spec.parts[0].name in body should match \'^[a-z]+$\'',
    'spec.parts[1].name: Invalid value: "A": spec.parts[1].name in body should match \'^[a-z]+$\'',
    'spec.parts[1]: Duplicate value: {"name":"A"}',
    'spec.port: Invalid value: "boolean": spec.port in body must be of type integer,string: "boolean"',
    'spec.size: Invalid value: "string": spec.size in body must be of type integer: "string"'
  ])
  t.match(
    (await cluster.post(`${objects}?fieldValidation=Strict`, object('b', { size: 1, extra: 1 }))).body.message,
    /unknown field "spec.extra"/
  )
  const merged = await cluster.patch(`${objects}/a`, 'merge-patch+json', { spec: { size: 4 }, status: { phase: 'x' } })
  t.hasStrict(merged.body, { metadata: { generation: 2 }, spec: { size: 4 } })
  t.notOk('status' in merged.body)
  t.hasStrict(
    (await cluster.patch(`${objects}/a/status`, 'merge-patch+json', { status: { phase: 'x', replicas: 2 } })).body,
    {
      metadata: { generation: 2 },
      status: { phase: 'x' }
    }
  )
  t.hasStrict((await cluster.patch(`${objects}/a/scale`, 'merge-patch+json', { spec: { replicas: 5 } })).body, {
    kind: 'Scale',
    spec: { replicas: 5 },
    status: { replicas: 2 }
  })
  t.match(
    (
      await cluster.patch(
        `${objects}/a`,
        'apply-patch+yaml',
        object('a', { parts: [{ name: 'y', weight: 1 }] }),
        'root/test'
      )
    ).body,
    /.*/
  )
  const applied = await cluster.request({
    method: 'PATCH',
    path: `${objects}/a?fieldManager=me`,
    contentType: 'application/apply-patch+yaml',
    body: object('a', { parts: [{ name: 'y', weight: 1 }] })
  })
  t.strictSame(applied.body.spec.parts, [{ name: 'x' }, { name: 'y', weight: 1 }])
  t.hasStrict((await cluster.get(`${objects}?fieldSelector=spec.color%3Dred`)).body.items, [
    { kind: 'Widget', apiVersion: 'example.com/v1' }
  ])
  t.equal((await cluster.get(`${objects}?fieldSelector=spec.color%3Dblue`)).body.items.length, 0)
  const watch = cluster.watch(`${objects}?watch=1`)
  await cluster.until('the watch receives the initial event', () => watch.events.length === 1)
  t.equal((await cluster.remove(`${definitions}/widgets.example.com`)).status, 200)
  await cluster.until(
    'the CRD is deleted',
    async () => (await cluster.get(`${definitions}/widgets.example.com`)).status === 404
  )
  await cluster.until('the watch ends', () => watch.ended === 'end')
  t.strictSame(watch.types, ['ADDED a', 'DELETED a'])
  t.equal((await cluster.get(objects)).status, 404)
})

const crd = `${definitions}/widgets.example.com`
const olderVersionPath = objects.replace('v1', 'v1beta1')

t.test('a schema can use the largest int64 as a maximum', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const size = { type: 'integer', maximum: 'MAX' }
  const manifest = definition({ properties: { spec: { type: 'object', properties: { size } } } })
  t.hasStrict(await cluster.post(definitions, JSON.stringify(manifest).replace('"MAX"', '9223372036854775807')), {
    status: 201
  })
  const largestObject = JSON.stringify(object('a', { size: 'MAX' })).replace('"MAX"', '9223372036854775807')
  t.hasStrict(await cluster.post(objects, largestObject), { status: 201 })
})

t.test('each version applies its own schema, and validation ratcheting allows unchanged invalid values', async t => {
  const cluster = await TestCluster.start({ members: 2 })
  t.teardown(() => cluster.close())
  cluster.startServer(1)
  await cluster.until('the second API server is ready', () => cluster.facts('control-1/apiserver').ready === true)
  const specSchema = properties => ({
    openAPIV3Schema: { type: 'object', properties: { spec: { type: 'object', properties } } }
  })
  const manifest = definition({}, { schema: specSchema({ size: { type: 'integer' }, name: { type: 'string' } }) })
  manifest.spec.versions.push({
    name: 'v1beta1',
    served: true,
    storage: false,
    deprecated: true,
    schema: specSchema({
      size: { type: 'integer' },
      unit: { type: 'string', default: 'cm' },
      color: { type: 'string' }
    })
  })
  t.equal((await cluster.post(definitions, manifest)).status, 201)
  t.equal(
    (await cluster.request({ method: 'POST', path: objects, body: object('a', { size: 30, name: 'x' }) }, undefined, 1))
      .status,
    201,
    'the second server serves the new kind immediately'
  )
  t.hasStrict((await cluster.get(`${olderVersionPath}/a`)).body, {
    apiVersion: 'example.com/v1beta1',
    spec: { size: 30, unit: 'cm', name: undefined }
  })
  t.hasStrict((await cluster.get(`${objects}/a`)).body.spec, { size: 30, name: 'x', unit: undefined })

  // Make the schema stricter, and add a default.
  const live = (await cluster.get(crd)).body
  live.spec.versions[0].schema = specSchema({
    size: { type: 'integer', maximum: 10 },
    name: { type: 'string' },
    color: { type: 'string', default: 'red' }
  })
  t.hasStrict((await cluster.put(crd, live)).body.metadata, { generation: 2 })
  await cluster.until(
    'the new default is applied on read',
    async () => (await cluster.get(`${objects}/a`)).body.spec.color === 'red'
  )
  t.equal(
    (await cluster.get(`${olderVersionPath}/a`)).body.spec.color,
    'red',
    'the default of the storage version also appears in the older version'
  )
  const patch = change => cluster.patch(`${objects}/a`, 'merge-patch+json', { spec: change })
  t.hasStrict(
    await patch({ name: 'y' }),
    { status: 200, body: { spec: { size: 30, name: 'y' } } },
    'the invalid size is accepted because it did not change'
  )
  t.match(await patch({ size: 31 }), {
    status: 422,
    body: { message: /spec.size in body should be less than or equal to 10/ }
  })
  t.match(await cluster.patch(crd, 'merge-patch+json', { spec: { scope: 'Cluster' } }), {
    status: 422,
    body: { message: /field is immutable/ }
  })

  await cluster.remove(crd)
  for (const server of [0, 1])
    await cluster.until(
      'the kind is no longer served',
      async () => (await cluster.request({ method: 'GET', path: objects }, undefined, server)).status === 404
    )
})

t.test('a deleted CRD keeps its names reserved until its objects are finalized', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const statuses = ({ body }) => body.status.conditions.map(({ type, status, reason }) => `${type} ${status} ${reason}`)
  await cluster.post(definitions, definition(schema))
  const conflictingCrd = {
    ...definition(schema, {}, { plural: 'gadgets', singular: 'gadget' }),
    metadata: { name: 'gadgets.example.com' }
  }
  await cluster.post(definitions, conflictingCrd)
  const stored = await cluster.get(`${definitions}/gadgets.example.com`)
  t.strictSame(statuses(stored), ['NamesAccepted False ListKindConflict', 'Established False NotAccepted'])
  t.match(stored.body.status, { acceptedNames: { plural: 'gadgets', kind: /^$/ } })
  t.equal((await cluster.get(objects.replace('widgets', 'gadgets'))).status, 404)
  const protectedGroupCrd = definition(schema, {}, { plural: 'tools', singular: 'tool', kind: 'Tool' })
  const metadata = { name: 'tools.x.k8s.io', annotations: { 'api-approved.kubernetes.io': 'unapproved, a test' } }
  await cluster.post(definitions, {
    ...protectedGroupCrd,
    metadata,
    spec: { ...protectedGroupCrd.spec, group: 'x.k8s.io' }
  })
  t.equal(
    statuses(await cluster.get(`${definitions}/tools.x.k8s.io`)).at(-1),
    'KubernetesAPIApprovalPolicyConformant False UnapprovedAnnotation'
  )

  const withFinalizer = { ...object('a', { size: 1 }), metadata: { name: 'a', finalizers: ['example.com/mine'] } }
  t.equal((await cluster.post(objects, withFinalizer)).status, 201)
  t.match((await cluster.remove(crd)).body, {
    metadata: { deletionTimestamp: /./, finalizers: ['customresourcecleanup.apiextensions.k8s.io'] }
  })
  await cluster.until(
    'the object has a deletion timestamp',
    async () => (await cluster.get(`${objects}/a`)).body.metadata.deletionTimestamp !== undefined
  )
  t.hasStrict(await cluster.post(objects, object('b', { size: 1 })), {
    status: 403,
    body: {
      message:
        'widgets.example.com "b" is forbidden: create not allowed while custom resource definition is terminating'
    }
  })
  t.equal((await cluster.get(crd)).status, 200)
  await cluster.patch(`${objects}/a`, 'merge-patch+json', { metadata: { finalizers: null } })
  await cluster.until('the first CRD is deleted', async () => (await cluster.get(crd)).status === 404)
  await cluster.until(
    'the second CRD is served',
    async () => (await cluster.get(objects.replace('widgets', 'gadgets'))).status === 200
  )
  t.strictSame(statuses(await cluster.get(`${definitions}/gadgets.example.com`)), [
    'NamesAccepted True NoConflicts',
    'Established True InitialNamesAccepted'
  ])
})

t.test('CEL validation rules and transition rules are enforced', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const specSchema = rules => ({
    properties: {
      spec: {
        type: 'object',
        properties: { low: { type: 'integer' }, high: { type: 'integer' }, name: { type: 'string', maxLength: 10 } },
        'x-kubernetes-validations': rules
      }
    }
  })
  t.match(await cluster.post(definitions, definition(specSchema([{ rule: 'self.lo < 3' }]))), {
    status: 422,
    body: {
      message:
        /spec.validation.openAPIV3Schema.properties\[spec\].x-kubernetes-validations\[0\].rule: Invalid value: .*undefined field 'lo'/s
    }
  })
  const rules = [
    { rule: 'self.low <= self.high', message: 'low must not be above high' },
    { rule: '!has(oldSelf.name) || self.name == oldSelf.name', message: 'the name stays' }
  ]
  t.equal((await cluster.post(definitions, definition(specSchema(rules)))).status, 201)
  t.hasStrict(await cluster.post(objects, object('a', { low: 2, high: 1 })), {
    status: 422,
    body: { message: 'Widget.example.com "a" is invalid: spec: Invalid value: "object": low must not be above high' }
  })
  t.match(await cluster.post(objects, object('a', { low: 'x', high: 1 })), {
    status: 422,
    body: { message: /some validation rules were not checked/ }
  })
  t.equal((await cluster.post(objects, object('a', { low: 1, high: 2, name: 'x' }))).status, 201)
  t.match(await cluster.patch(`${objects}/a`, 'merge-patch+json', { spec: { name: 'y' } }), {
    status: 422,
    body: { message: /the name stays/ }
  })
  t.equal((await cluster.patch(`${objects}/a`, 'merge-patch+json', { spec: { high: 3 } })).status, 200)
})

// Set `KABUKI_RECORD=1` to record the current output of kubectl, and then review the diff. Set it to the path of a
// kubeconfig to record from that server instead, such as an upstream cluster.
const directory = resolve('test/unit/kubernetes/apiserver/operator')
const session = join(directory, 'session.txt')
const record = process.env.KABUKI_RECORD ?? ''

/**
 * Collects the watch events that a client library receives for the operator's objects, until their kind is no longer
 * served.
 */
function watchBackups(kubeconfig) {
  const config = new KubeConfig()
  config.loadFromFile(kubeconfig)
  const events = []
  const ended = new Promise(done => {
    const recordEvent = (type, { metadata, spec }) => events.push(`${type} ${metadata.name} ${spec.copies}`)
    new Watch(config).watch('/apis/backup.example.com/v1/backups', {}, recordEvent, () => done(undefined)).catch(done)
  })
  return { told: events, ended }
}

/** Masks ages and timestamps, which differ between runs. */
const maskTimes = text =>
  text
    .trimEnd()
    .replace(/\b\d+m?s$/gm, '0s')
    .replace(/\d{4}-\d\d-\d\dT[\d:]+Z/g, 'TIME')

t.test(
  'kubectl can install an operator and use its custom resources',
  { skip: skipUnlessLong || noKubectl },
  async t => {
    const cluster = await TestCluster.start({ listen: true })
    t.teardown(() => cluster.close())
    const kubeconfig = record.includes('/') ? record : cluster.kubeconfig()
    const kubectl = line => cluster.kubectl([`--kubeconfig=${kubeconfig}`, ...line.split(' ')], { cwd: directory })
    const steps = readFileSync(session, 'utf8')
      .trimEnd()
      .split(/\n\n(?=\$ )/)
    const outputs = []
    let watch: ReturnType<typeof watchBackups> | undefined
    for (const [index, step] of steps.entries()) {
      const [line = ''] = step.split('\n', 1)
      if (line.endsWith('apply -f objects.yaml')) watch ??= watchBackups(kubeconfig)
      outputs.push(`${line}\n${maskTimes(await kubectl(line.slice(2)))}`)
      if (record === '') t.equal(outputs[index], step, line)
    }
    if (record !== '') writeFileSync(session, `${outputs.join('\n\n')}\n`)
    await watch?.ended
    const copies = watch?.told.filter((event, index, all) => event !== all[index - 1])
    t.strictSame(copies, [
      ...['ADDED data 1', 'MODIFIED data 3', 'MODIFIED data 4', 'MODIFIED data 1', 'MODIFIED data 4', 'DELETED data 4'],
      ...['ADDED data 1', 'DELETED data 1']
    ])
  }
)
