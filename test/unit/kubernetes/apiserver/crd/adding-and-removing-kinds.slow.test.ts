// Tests that routes, the watch cache, schemas, discovery and watches are updated when kinds are added to or removed
// from a running server.

import t from 'tap'
import { controller } from '../../../../../actors/controller.js'
import { configMapKind, defineKind, statusSubresource } from '../../../../../lib/kubernetes/kinds/index.js'
import { age, ageColumn, nameColumn } from '../../../../../lib/kubernetes/object/index.js'
import { noKubectl, TestCluster } from '../fixture-cluster.js'

const meta = { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' }
const stringSchema = { type: 'string' }
const freeFormSchema = { type: 'object', preserveUnknownFields: true }
const schemaOf =
  (...fields) =>
  () => ({
    type: 'object',
    properties: {
      apiVersion: stringSchema,
      kind: stringSchema,
      metadata: meta,
      status: freeFormSchema,
      ...Object.fromEntries(fields.map(name => [name, { type: 'integer' }]))
    }
  })
const names = { group: 'example.com', kind: 'Widget', plural: 'widgets', namespaced: true }
const tablePrinting = {
  columns: [nameColumn, ageColumn],
  cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
}

const widget = defineKind({
  ...names,
  ...tablePrinting,
  version: 'v1',
  schemaName: 'com.example.v1.Widget',
  schema: schemaOf('size'),
  storagePrefix: 'example.com/widgets',
  subresources: [statusSubresource('Widget')]
})

// An older version of the same objects, in which the size field is called "width".
const oldWidget = defineKind({
  ...names,
  ...tablePrinting,
  version: 'v1beta1',
  schemaName: 'com.example.v1beta1.Widget',
  schema: schemaOf('width'),
  viewOf: {
    kind: widget,
    toStored: ({ width, ...rest }) => ({ ...rest, apiVersion: 'example.com/v1', size: width }),
    fromStored: ({ size, ...rest }) => ({ ...rest, apiVersion: 'example.com/v1beta1', width: size })
  }
})

const group = '/apis/example.com'
const path = `${group}/v1/namespaces/default/widgets`
const widgetNamed = name => ({ apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name }, size: 3 })

t.test('a kind can be added and removed during watches and a paginated list', async t => {
  const cluster = await TestCluster.start({ members: 2 })
  t.teardown(() => cluster.close())
  cluster.startServer(1)
  await cluster.until('the second API server is ready', () => cluster.facts('control-1/apiserver').ready === true)
  const [first, second] = cluster.servers.map(({ components }) => components.storage.catalogue)
  t.equal((await cluster.get(path)).status, 404)

  first.add([widget, oldWidget])
  for (const name of ['a', 'b', 'c']) t.equal((await cluster.post(path, widgetNamed(name))).status, 201, name)
  t.equal(
    (await cluster.request({ method: 'GET', path }, undefined, 1)).status,
    404,
    'the second server does not serve the kind yet'
  )
  second.add([widget, oldWidget])
  const listed = await cluster.request({ method: 'GET', path }, undefined, 1)
  t.strictSame(
    listed.body.items.map(({ metadata, size }) => [metadata.name, size]),
    [
      ['a', 3],
      ['b', 3],
      ['c', 3]
    ],
    'the second server lists objects that were stored before it added the kind'
  )

  const olderVersionPath = path.replace('v1', 'v1beta1')
  t.hasStrict((await cluster.get(`${olderVersionPath}/a`)).body, { apiVersion: 'example.com/v1beta1', width: 3 })
  const rejected = await cluster.post(`${path}?fieldValidation=Strict`, { ...widgetNamed('d'), width: 3 })
  t.match(
    rejected.body,
    { code: 400, message: /strict decoding error: unknown field "width"/ },
    'an object is validated against the schema of its own version'
  )
  t.match(
    (await cluster.post(path, { ...widgetNamed('d'), kind: 'Gadget' })).body.message,
    /kind: Invalid value: "Gadget": must be Widget/
  )

  const versions = (await cluster.get(group)).body
  t.strictSame([versions.preferredVersion.version, versions.versions.length], ['v1', 2])
  t.strictSame(
    (await cluster.get(`${group}/v1`)).body.resources.map(({ name }) => name),
    ['widgets', 'widgets/status']
  )

  const watches = [cluster.watch(`${path}?watch=1`), cluster.watch(`${olderVersionPath}?watch=1`)]
  const configMapWatch = cluster.watch('/api/v1/namespaces/default/configmaps?watch=1')
  await cluster.until('both watches receive the initial events', () =>
    watches.every(({ events }) => events.length === 3)
  )
  const page = (await cluster.get(`${path}?limit=2`)).body
  t.equal(page.items.length, 2)
  const nextPagePath = `${path}?limit=2&continue=${page.metadata.continue}`

  first.remove([widget, oldWidget])
  await cluster.until('both watches end', () => watches.every(({ ended }) => ended !== undefined))
  t.strictSame(
    watches.map(({ ended, events }) => [ended, events.length]),
    [
      ['end', 3],
      ['end', 3]
    ],
    'both watches end without an error event'
  )
  for (const removedPath of [path, nextPagePath, `${path}/a`, group, `${group}/v1`])
    t.equal((await cluster.get(removedPath)).status, 404, removedPath)
  t.equal((await cluster.post(path, widgetNamed('d'))).status, 404)
  await cluster.post('/api/v1/namespaces/default/configmaps', { metadata: { name: 'x' } })
  await cluster.until('a watch of another kind continues', () => configMapWatch.types.includes('ADDED x'))

  // The second server deletes a widget while the first server does not serve the kind.
  t.equal((await cluster.request({ method: 'DELETE', path: `${path}/b` }, undefined, 1)).status, 200)
  first.add([widget])
  t.strictSame(
    (await cluster.get(nextPagePath)).body.items.map(({ metadata }) => metadata.name),
    ['c'],
    'the continue token still works after the kind is added again'
  )
  t.strictSame(
    (await cluster.get(path)).body.items.map(({ metadata }) => metadata.name),
    ['a', 'c']
  )
  t.equal(
    (await cluster.get(olderVersionPath)).status,
    404,
    'the older version stays unserved, because it was not added again'
  )
})

t.test('controllers discover a new kind and delete its objects with their namespace or owner', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  cluster.servers[0].components.storage.catalogue.add([widget])
  const apiservers = ['control-0/apiserver']
  for (const name of ['namespace-controller', 'garbage-collector'])
    cluster.host.start(`control-0/${name}`, controller, { name, apiservers })
  const owner = (await cluster.post('/api/v1/namespaces/default/configmaps', { metadata: { name: 'owner' } })).body
  const { apiVersion, kind, metadata } = owner
  const ownerReferences = [{ apiVersion, kind, name: metadata.name, uid: metadata.uid }]
  t.equal(
    (
      await cluster.post(path, {
        apiVersion: 'example.com/v1',
        kind: 'Widget',
        metadata: { name: 'owned', ownerReferences }
      })
    ).status,
    201
  )
  t.equal(
    (await cluster.post(path, { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'free' } })).status,
    201
  )
  await cluster.post('/api/v1/namespaces', { metadata: { name: 'shop' } })
  t.equal(
    (
      await cluster.post(path.replace('default', 'shop'), {
        apiVersion: 'example.com/v1',
        kind: 'Widget',
        metadata: { name: 'a' }
      })
    ).status,
    201
  )

  await cluster.remove('/api/v1/namespaces/shop')
  await cluster.until(
    'the namespace is gone',
    async () => (await cluster.get('/api/v1/namespaces/shop')).status === 404
  )
  t.strictSame(
    (await cluster.get(`${group}/v1/widgets`)).body.items.filter(({ metadata: { namespace } }) => namespace === 'shop'),
    []
  )
  await cluster.remove('/api/v1/namespaces/default/configmaps/owner')
  await cluster.until('the owned widget is deleted', async () => (await cluster.get(`${path}/owned`)).status === 404)
  t.equal((await cluster.get(`${path}/free`)).status, 200)
})

t.test('a watch cache listener is called on each change and can add or remove kinds', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const seen = []
  const { cache, catalogue } = cluster.servers[0].components.storage
  // Each config map names a kind to be served.
  const syncCatalogue = kindCache => {
    const desiredKinds = new Set()
    kindCache.visit(kindCache.prefix, '', entry => void desiredKinds.add(entry.object().data?.kind))
    seen.push([...desiredKinds])
    const isServed = catalogue.get('example.com', 'v1', 'widgets') !== undefined
    if (desiredKinds.has('Widget') && !isServed) catalogue.add([widget])
    if (!desiredKinds.has('Widget') && isServed) catalogue.remove([widget])
  }
  cache.subscribe(configMapKind, syncCatalogue)
  const configMapsPath = '/api/v1/namespaces/default/configmaps'
  await cluster.post(configMapsPath, { metadata: { name: 'x' }, data: { kind: 'Widget' } })
  await cluster.until('the kind is served', async () => (await cluster.get(path)).status === 200)
  const watch = cluster.watch(`${path}?watch=1`)
  await cluster.remove(`${configMapsPath}/x`)
  await cluster.until('the watch of the removed kind ends', () => watch.ended === 'end')
  t.equal((await cluster.get(path)).status, 404)
  t.strictSame(seen, [['Widget'], []])
})

t.test('replacing a kind ends its watches and applies the new definition to existing objects', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const kinds = cluster.servers[0].components.storage.catalogue
  kinds.add([widget])
  await cluster.post(path, widgetNamed('a'))
  const watch = cluster.watch(`${path}?watch=1`)
  await cluster.until('the watch receives the initial event', () => watch.events.length === 1)
  kinds.add([{ ...widget, selectableFields: ['size'], fields: ({ size }) => ({ size: String(size) }) }])
  await cluster.until('the watch ends', () => watch.ended === 'end')
  t.equal((await cluster.get(`${path}?fieldSelector=size%3D3`)).body.items.length, 1)
  t.equal((await cluster.get(`${path}?fieldSelector=size%3D4`)).body.items.length, 0)
})

t.test(
  'the server generates OpenAPI documents for a new kind, so that kubectl can explain and apply it',
  { skip: noKubectl },
  async t => {
    const cluster = await TestCluster.start({ listen: true })
    t.teardown(() => cluster.close())
    const before = [(await cluster.get('/openapi/v3')).body, (await cluster.get('/openapi/v2')).body]
    const kinds = cluster.servers[0].components.storage.catalogue
    const openApi = () => ({
      description: 'A thing.',
      properties: { size: { type: 'integer', description: 'How large it is.' } }
    })
    kinds.add([{ ...widget, openApi }])
    const kubectl = (input, ...args) => cluster.kubectl(args, { input })
    t.match(await kubectl('', 'explain', 'widget.size'), /FIELD: size <integer>\s+DESCRIPTION:\s+How large it is\./)
    const inProtobuf = await kubectl('', 'explain', 'widget.size', '--output=plaintext-openapiv2')
    t.match(inProtobuf, /FIELD: +size <integer>\s+DESCRIPTION:\s+How large it is\./)
    const manifest = size =>
      JSON.stringify({ apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'a' }, size })
    t.match(await kubectl(manifest(1), 'apply', '-f', '-'), /widget.example.com\/a created/)
    t.match(await kubectl(manifest(2), 'apply', '-f', '-'), /widget.example.com\/a configured/)
    t.hasStrict((await cluster.patch(`${path}/a`, 'strategic-merge-patch+json', { size: 3 })).body, { code: 415 })

    const index = (await cluster.get('/openapi/v3')).body
    const url = index.paths['apis/example.com/v1'].serverRelativeURL
    t.strictSame(
      { ...index.paths, 'apis/example.com/v1': undefined },
      { ...before[0].paths, 'apis/example.com/v1': undefined }
    )
    const document = (await cluster.get(url)).body
    t.strictSame(
      Object.keys(document.paths).filter(name => name.endsWith('/status')),
      [`${group}/v1/namespaces/{namespace}/widgets/{name}/status`]
    )
    const references = [...JSON.stringify(document).matchAll(/"#\/components\/schemas\/([^"]+)"/g)].map(
      ([, name]) => name
    )
    t.strictSame(
      references.filter(name => document.components.schemas[name] === undefined),
      []
    )
    const swagger = (await cluster.get('/openapi/v2')).body
    t.strictSame(swagger.definitions['com.example.v1.Widget'].properties.size, {
      type: 'integer',
      description: 'How large it is.'
    })
    kinds.add([
      {
        ...widget,
        openApi: () => ({ ...openApi(), 'x-kubernetes-preserve-unknown-fields': true }),
        schemaFingerprint: '2'
      }
    ])
    t.strictSame(Object.keys((await cluster.get('/openapi/v2')).body.definitions['com.example.v1.Widget']), [
      'type',
      'x-kubernetes-group-version-kind'
    ])
    t.not(
      (await cluster.get('/openapi/v3')).body.paths['apis/example.com/v1'].serverRelativeURL,
      url,
      'changing the schema of a kind changes the URL of its OpenAPI document'
    )
    t.equal((await cluster.get(url)).status, 301)
    kinds.remove([widget])
    t.equal((await cluster.get(url)).status, 404)
    t.strictSame([(await cluster.get('/openapi/v3')).body, (await cluster.get('/openapi/v2')).body], before)
  }
)

t.test('the versions of a group are sorted by Kubernetes version priority', async t => {
  const { Catalogue } = await import('../../../../../lib/kubernetes/apiserver/resources/catalogue.js')
  const unsortedVersions = ['v1alpha1', 'v2beta1', 'foo', 'v1', 'v2', 'v1beta2', 'v10', 'v1beta1', 'bar']
  const catalogue = new Catalogue(unsortedVersions.map(version => ({ ...widget, version })))
  t.strictSame(catalogue.versions('example.com'), [
    'v10',
    'v2',
    'v1',
    'v2beta1',
    'v1beta2',
    'v1beta1',
    'v1alpha1',
    'bar',
    'foo'
  ])
  t.equal(catalogue.versions('example.org'), undefined)
})
