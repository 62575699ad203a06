// Tests that conversion webhooks convert custom objects for reads, writes and watches, including after the storage
// version changes.

import t from 'tap'
import type { FetchRequest, FetchResponse } from '../../../../../lib/io/sockets/index.js'
import { type AnyActor, type Flow, reject } from '../../../../../lib/runtime/actor/index.js'
import { TestCluster } from '../fixture-cluster.js'

/** Converts between v1, which has `address: host:port`, and v2, which has separate fields for the host and the port. */
function convert({ address, host, port, ...object }: any, apiVersion: string): any {
  const [hostName, portText] = (address ?? `${host}:${port}`).split(':')
  return {
    ...object,
    ...(apiVersion.endsWith('/v1') ? { address: `${hostName}:${portText}` } : { host: hostName, port: portText }),
    apiVersion
  }
}

let webhookCalls = 0
let fault: undefined | 'gone' | 'refuses' | 'renames'

function* fetch({ body }: FetchRequest): Flow<FetchResponse | ReturnType<typeof reject>> {
  webhookCalls++
  const { apiVersion, kind, request } = JSON.parse(new TextDecoder().decode(body))
  if (fault === 'gone') return reject('ECONNREFUSED', '')
  const result = fault === 'refuses' ? { status: 'Failed', message: 'it is Friday' } : { status: 'Success' }
  const objects = request.objects.map((object: object) => convert(object, request.desiredAPIVersion))
  if (fault === 'renames') for (const object of objects) object.metadata.name = 'other'
  const review = { apiVersion, kind, response: { uid: request.uid, result, convertedObjects: objects } }
  return { status: 200, headers: {}, body: new TextEncoder().encode(JSON.stringify(review)) }
}

const sockets = (): AnyActor =>
  ({
    name: 'sockets',
    init: () => null,
    on: { fetch: (_ctx: unknown, _state: null, request: FetchRequest) => fetch(request) }
  }) as AnyActor

const stringSchema = { type: 'string' }
const version = (name: string, storage: boolean, properties: object) => ({
  name,
  served: true,
  storage,
  schema: { openAPIV3Schema: { type: 'object', properties } }
})
const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const definition = (storageVersion: string) => ({
  metadata: { name: 'doors.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'doors', kind: 'Door' },
    versions: [
      version('v1', storageVersion === 'v1', { address: stringSchema }),
      version('v2', storageVersion === 'v2', { host: stringSchema, port: stringSchema })
    ],
    conversion: {
      strategy: 'Webhook',
      webhook: { conversionReviewVersions: ['v1'], clientConfig: { url: 'https://127.0.0.1:9443/convert' } }
    }
  }
})
const doors = (version: string) => `/apis/example.com/${version}/namespaces/default/doors`
const door = (version: string, name: string, extraFields: object) => ({
  apiVersion: `example.com/${version}`,
  kind: 'Door',
  metadata: { name },
  ...extraFields
})

t.test('every object can be read in every version, whichever version it was written in', async t => {
  const cluster = await TestCluster.start({ ports: { sockets } })
  t.teardown(() => cluster.close())
  t.hasStrict(await cluster.post(definitions, definition('v1')), { status: 201 })
  await cluster.until('doors are served', async () => (await cluster.get(doors('v2'))).status === 200)

  const watch = cluster.watch(`${doors('v2')}?watch=1`)
  t.hasStrict(await cluster.post(doors('v1'), door('v1', 'a', { address: 'x:1' })), {
    status: 201,
    body: { address: 'x:1' }
  })
  t.hasStrict(await cluster.post(doors('v2'), door('v2', 'b', { host: 'y', port: '2' })), {
    status: 201,
    body: { host: 'y', port: '2' }
  })
  t.hasStrict(await cluster.get(`${doors('v2')}/a`), { body: { apiVersion: 'example.com/v2', host: 'x', port: '1' } })
  t.hasStrict(await cluster.get(`${doors('v1')}/b`), { body: { apiVersion: 'example.com/v1', address: 'y:2' } })
  const patched = await cluster.patch(`${doors('v2')}/a`, 'merge-patch+json', { port: '3' })
  t.hasStrict(patched, { status: 200, body: { host: 'x', port: '3' } })
  t.hasStrict(await cluster.get(doors('v1')), { body: { items: [{ address: 'x:3' }, { address: 'y:2' }] } })

  const before = webhookCalls
  t.hasStrict(await cluster.get(doors('v2')), { body: { items: [{ port: '3' }, { port: '2' }] } })
  t.equal(webhookCalls, before, 'conversion results are cached, so the webhook is not called again')

  t.hasStrict(await cluster.remove(`${doors('v1')}/b`), { status: 200 })
  await cluster.until('the watch receives all four events', () => watch.events.length >= 4)
  t.strictSame(watch.types, ['ADDED a', 'ADDED b', 'MODIFIED a', 'DELETED b'])
  t.hasStrict(
    watch.events.map(({ object }) => [object.apiVersion, object.host, object.port]),
    ['x1', 'y2', 'x3', 'y2'].map(([host, port]: any) => ['example.com/v2', host, port])
  )

  t.hasStrict(await cluster.patch(`${definitions}/doors.example.com`, 'merge-patch+json', definition('v2')), {
    status: 200
  })
  await cluster.post(doors('v2'), door('v2', 'c', { host: 'z', port: '4' }))
  for (const name of ['v1', 'v2']) {
    const { status, body } = await cluster.get(doors(name))
    t.equal(status, 200)
    t.hasStrict(
      body.items,
      name === 'v1' ? [{ address: 'x:3' }, { address: 'z:4' }] : [{ port: '3' }, { port: '4' }],
      `${name} lists every object after v2 becomes the storage version`
    )
  }
})

t.test('a request fails with 500 if the conversion webhook fails', async t => {
  const cluster = await TestCluster.start({ ports: { sockets } })
  t.teardown(() => cluster.close())
  await cluster.post(definitions, definition('v1'))
  await cluster.until('doors are served', async () => (await cluster.get(doors('v2'))).status === 200)
  t.hasStrict(await cluster.post(doors('v1'), door('v1', 'a', { address: 'x:1' })), { status: 201 })
  const internalError = (pattern: RegExp) => ({ status: 500, body: { message: pattern } })
  fault = 'gone'
  t.match(
    await cluster.get(`${doors('v2')}/a`),
    internalError(/conversion webhook for example.com\/v1, Kind=Door failed: Post .*refused/)
  )
  t.hasStrict(
    await cluster.get(`${doors('v1')}/a`),
    { status: 200 },
    'a read in the storage version does not need the webhook'
  )
  fault = 'refuses'
  t.match(await cluster.get(doors('v2')), internalError(/failed: it is Friday/))
  fault = 'renames'
  t.match(await cluster.get(`${doors('v2')}/a`), internalError(/must have the same name: a != other/))
  fault = undefined
  t.hasStrict(await cluster.get(`${doors('v2')}/a`), { status: 200, body: { host: 'x' } })
})

t.test('a deleted CRD names the conversion webhook that holds it up, and goes when its spec is repaired', async t => {
  const cluster = await TestCluster.start({ ports: { sockets } })
  t.teardown(() => cluster.close())
  const path = `${definitions}/doors.example.com`
  await cluster.post(definitions, definition('v1'))
  await cluster.post(doors('v1'), door('v1', 'a', { address: 'x:1' }))
  await cluster.patch(path, 'merge-patch+json', definition('v2'))
  fault = 'gone'
  await cluster.remove(path)
  let condition: any
  await cluster.until('the deletion fails', async () => {
    condition = (await cluster.get(path)).body.status.conditions.find(({ type }) => type === 'Terminating')
    return condition.reason === 'InstanceDeletionFailed'
  })
  t.match(condition.message, /^could not list instances: conversion webhook for example.com\/v1, Kind=Door failed/)
  await cluster.patch(path, 'merge-patch+json', { spec: { conversion: { strategy: 'None', webhook: null } } })
  await cluster.until('the CRD is gone', async () => (await cluster.get(path)).status === 404)
})

t.test('server-side apply tracks field ownership across versions', async t => {
  fault = undefined
  const cluster = await TestCluster.start({ ports: { sockets } })
  t.teardown(() => cluster.close())
  await cluster.post(definitions, definition('v1'))
  const apply = (manager: string, version: string, fields: object, query = '') =>
    cluster.patch(
      `${doors(version)}/front?fieldManager=${manager}${query}`,
      'apply-patch+yaml',
      door(version, 'front', fields)
    )
  const managers = ({ metadata }: any): string[] => metadata.managedFields.map((entry: any) => entry.manager).sort()
  await apply('one', 'v1', { address: 'a:1' })
  t.equal(
    (await apply('two', 'v2', { port: '2' })).body.message,
    'Apply failed with 1 conflict: conflict with "one": .address'
  )
  t.strictSame(
    managers((await apply('two', 'v2', { host: 'a', port: '1' })).body),
    ['one', 'two'],
    'a manager that applies the same value shares ownership'
  )
  t.equal(
    (await apply('one', 'v1', {})).body.address,
    'a:1',
    'a field stays if another manager owns it in another version'
  )
  const patched = await cluster.patch(`${doors('v1')}/front?fieldManager=three`, 'merge-patch+json', { address: 'b:2' })
  t.strictSame(managers(patched.body), ['three'], 'an update takes ownership of the field in every version')
  t.strictSame(managers((await apply('one', 'v2', { host: 'c', port: '3' }, '&force=true')).body), ['one'])
  t.match((await apply('one', 'v2', { host: null })).body.message, /host in body must be of type string: "null"/)
})

t.test('a field is removed when its manager omits it from an apply in another version', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const apply = (version: string, extraFields: object) =>
    cluster.patch(
      `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers/a?fieldManager=one`,
      'apply-patch+yaml',
      {
        apiVersion: `autoscaling/${version}`,
        kind: 'HorizontalPodAutoscaler',
        metadata: { name: 'a' },
        spec: {
          scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' },
          maxReplicas: 5,
          ...extraFields
        }
      }
    )
  await apply('v2', { minReplicas: 2, behavior: { scaleUp: { stabilizationWindowSeconds: 3 } } })
  const { body } = await apply('v1', {})
  t.strictSame([body.spec.minReplicas, body.metadata.annotations], [1, undefined])
})
