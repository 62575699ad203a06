// Tests aggregated API servers: when they count as available, how discovery lists them, and which requests reach them.

import t from 'tap'
import type { FetchRequest } from '../../../../lib/io/sockets/index.js'
import type { AnyActor } from '../../../../lib/runtime/actor/index.js'
import { reject } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { TestCluster } from './fixture-cluster.js'

const group = 'wardle.example.com'
const base = `/apis/${group}/v1alpha1`
const services = '/apis/apiregistration.k8s.io/v1/apiservices'
const name = `v1alpha1.${group}`
const list = {
  kind: 'APIResourceList',
  groupVersion: `${group}/v1alpha1`,
  resources: [
    { name: 'flunders', singularName: 'flunder', namespaced: true, kind: 'Flunder', verbs: ['get', 'list', 'watch'] },
    { name: 'flunders/status', singularName: '', namespaced: true, kind: 'Flunder', verbs: ['get'] }
  ]
}

const reference = (name: string) => ({ schema: { $ref: `#/definitions/${name}` } })
const documents: Readonly<Record<string, object>> = {
  [base]: list,
  '/openapi/v3': {
    paths: {
      [base.slice(1)]: { serverRelativeURL: `/openapi/v3${base}?hash=ABC` },
      version: { serverRelativeURL: '/x' }
    }
  },
  '/openapi/v2': {
    paths: { [`${base}/flunders`]: { get: { responses: { 200: reference('Flunder') } } }, '/version/': { get: {} } },
    definitions: {
      Flunder: { properties: { metadata: reference('io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta').schema } },
      'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta': { type: 'object', description: 'of old' },
      Unused: {}
    }
  }
}

let isUp = true
let requests: FetchRequest[] = []
const sockets = (): AnyActor =>
  ({
    name: 'sockets',
    init: () => null,
    on: {
      fetch(_ctx: unknown, _state: null, request: FetchRequest) {
        requests.push(request)
        if (!isUp) return reject('ECONNREFUSED', '')
        const response = documents[request.path] ?? { kind: 'FlunderList', items: [], path: request.path }
        return {
          status: 200,
          headers: { 'content-type': 'application/json' },
          body: Buffer.from(JSON.stringify(response))
        }
      }
    }
  }) as AnyActor
const cluster = await TestCluster.start({ ports: { sockets } })
afterFile(() => cluster.close())

const condition = async () => (await cluster.get(`${services}/${name}`)).body.status.conditions?.[0]
const waitForReason = (reason: string) => cluster.until(reason, async () => (await condition())?.reason === reason)

t.test('an APIService reports each missing prerequisite until it becomes available', async t => {
  const spec = {
    group,
    version: 'v1alpha1',
    groupPriorityMinimum: 2000,
    versionPriority: 200,
    service: { name: 'api', namespace: 'default' }
  }
  t.hasStrict(await cluster.post(services, { metadata: { name }, spec }), { status: 201 })
  await waitForReason('ServiceNotFound')
  t.hasStrict(await condition(), { status: 'False', message: 'service/api in "default" is not present' })
  t.hasStrict(await cluster.get(`${base}/flunders`), { status: 503 })
  const discovered = await cluster.get('/apis')
  t.hasStrict(discovered.body.groups.at(0), { name: 'apiregistration.k8s.io' })
  t.ok(
    discovered.body.groups.some((entry: { name: string }) => entry.name === group),
    'discovery lists the group even while it is unavailable'
  )
  const service = (port: number) => ({ metadata: { name: 'api' }, spec: { ports: [{ port, targetPort: 7443 }] } })
  await cluster.post('/api/v1/namespaces/default/services', service(80))
  await waitForReason('ServicePortError')
  await cluster.remove('/api/v1/namespaces/default/services/api')
  await cluster.post('/api/v1/namespaces/default/services', service(443))
  await waitForReason('EndpointsNotFound')
  const slice = (ready: boolean) => ({
    metadata: { name: 'api', labels: { 'kubernetes.io/service-name': 'api' } },
    addressType: 'IPv4',
    endpoints: [{ addresses: ['10.1.2.3'], conditions: { ready } }],
    ports: [{ name: '', port: 7443 }]
  })
  const slices = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices'
  t.hasStrict(await cluster.post(slices, slice(false)), { status: 201 })
  await waitForReason('MissingEndpoints')
  isUp = false
  t.hasStrict(await cluster.put(`${slices}/api`, slice(true)), { status: 200 })
  await waitForReason('FailedDiscoveryCheck')
  t.match(await condition(), {
    message: /^failing or missing response from .*: dial tcp 10.1.2.3:7443: connect: connection refused$/
  })
  isUp = true
  await waitForReason('Passed')
  t.hasStrict(await condition(), { status: 'True', message: 'all checks passed' })
})

t.test("a request is proxied to the aggregated server with the user's identity", async t => {
  requests = []
  const path = `${base}/namespaces/default/flunders?limit=5`
  t.hasStrict(await cluster.get(path), { status: 200, body: { path } })
  const { headers, trust, address, port } = requests.at(-1) as FetchRequest
  t.hasStrict({ address, port }, { address: '10.1.2.3', port: 7443 })
  t.hasStrict(headers, { 'x-remote-user': 'system:root', 'x-remote-group': ['system:masters', 'system:authenticated'] })
  t.match(trust, { serverName: 'api.default.svc', caPem: /^$/ })
  t.strictSame(
    (await cluster.get(base)).body.resources[0].verbs,
    ['get', 'list'],
    'the watch verb is hidden from built-in components'
  )
  t.hasStrict(
    await cluster.get(`${base}/flunders`, 'nobody/there'),
    { status: 403 },
    'an unauthorized request is not proxied'
  )
})

t.test("an aggregated server's OpenAPI documents are merged with the built-in ones", async t => {
  const index = await cluster.get('/openapi/v3')
  t.equal(index.body.paths[base.slice(1)].serverRelativeURL, `/openapi/v3${base}?hash=ABC`)
  t.ok(index.body.paths['apis/apps/v1'])
  t.hasStrict(await cluster.get(`/openapi/v3${base}?hash=ABC`), {
    status: 200,
    body: { path: `/openapi/v3${base}?hash=ABC` }
  })
  const { paths, definitions } = (await cluster.get('/openapi/v2')).body
  t.hasStrict(paths[`${base}/flunders`].get.responses[200], reference('Flunder'))
  const renamed = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta_v2'
  t.hasStrict(definitions.Flunder.properties.metadata, reference(renamed).schema, 'a conflicting definition is renamed')
  t.hasStrict(definitions[renamed], { description: 'of old' })
  t.notOk(definitions.Unused)
})

t.test('the built-in metrics API is served while its aggregated server is unavailable', async t => {
  const usage = async () => (await cluster.get('/apis/metrics.k8s.io/v1beta1/nodes')).body.kind
  const apiServicePath = `${services}/v1beta1.metrics.k8s.io`
  t.equal((await cluster.get(apiServicePath)).status, 404, 'the metrics API has no APIService by default')
  t.equal(await usage(), 'NodeMetricsList')
  const service = { name: 'metrics-server', namespace: 'kube-system' }
  const spec = { group: 'metrics.k8s.io', version: 'v1beta1', service, groupPriorityMinimum: 100, versionPriority: 100 }
  const apiService = {
    apiVersion: 'apiregistration.k8s.io/v1',
    kind: 'APIService',
    metadata: { name: 'v1beta1.metrics.k8s.io' },
    spec
  }
  t.equal((await cluster.post(services, apiService)).status, 201)
  await cluster.until(
    'the APIService is unavailable',
    async () => (await cluster.get(apiServicePath)).body.status?.conditions?.[0]?.reason === 'ServiceNotFound'
  )
  t.equal(await usage(), 'NodeMetricsList')
  await cluster.remove(apiServicePath)
  t.equal(await usage(), 'NodeMetricsList')
})

t.test(
  'an aggregated API returns 503 after its Service is deleted, and 404 after its APIService is deleted',
  async t => {
    isUp = false
    await cluster.remove('/api/v1/namespaces/default/services/api')
    await waitForReason('ServiceNotFound')
    t.hasStrict(await cluster.get(`${base}/flunders`), { status: 503, body: { message: 'service unavailable' } })
    await cluster.remove(`${services}/${name}`)
    await cluster.until('the group is removed', async () => (await cluster.get(base)).status === 404)
    t.notOk((await cluster.get('/apis')).body.groups.some((entry: { name: string }) => entry.name === group))
  }
)
