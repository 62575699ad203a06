// Tests at which points of a request webhooks are called, and which objects they see. The expectations match
// kube-apiserver 1.34.

import t from 'tap'
import type { FetchRequest } from '../../../../../lib/io/sockets/index.js'
import type { AnyActor } from '../../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../../support/after-file.js'
import { noKubectl, TestCluster, type TestResponse } from '../fixture-cluster.js'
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

let reviews: any[] = []
/** The JSON Patch that the mutating webhook returns. */
let operations: readonly object[] = []

function fetch({ path, body }: FetchRequest): object {
  const { request, ...review } = JSON.parse(new TextDecoder().decode(body))
  const phase = path.slice(1, path.indexOf('?'))
  reviews.push({ phase, ...request })
  const patch = phase === 'mutating' && { patchType: 'JSONPatch', patch: btoa(JSON.stringify(operations)) }
  return {
    status: 200,
    headers: {},
    body: Buffer.from(JSON.stringify({ ...review, response: { uid: request.uid, allowed: true, ...patch } }))
  }
}

const sockets = (): AnyActor =>
  ({
    name: 'sockets',
    init: () => null,
    on: { fetch: (_ctx: unknown, _state: null, request: FetchRequest) => fetch(request) }
  }) as AnyActor
const cluster = await TestCluster.start({ listen: true, ports: { sockets } })
afterFile(() => cluster.close())
await cluster.createDefaultServiceAccount()

const waitForCache = (): Promise<void> =>
  cluster.until(
    'the cache has caught up',
    () => (cluster.servers[0]?.components.storage.cache.revision ?? 0) >= cluster.store.mvcc.revision
  )

for (const phase of ['mutating', 'validating']) {
  const rules = [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'], scope: 'Namespaced' }]
  const webhook = {
    name: 'a.example.com',
    clientConfig: { url: `https://hook/${phase}` },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    rules
  }
  await cluster.post(`/apis/admissionregistration.k8s.io/v1/${phase}webhookconfigurations`, {
    metadata: { name: 'all' },
    webhooks: [webhook]
  })
}

/** Sends a request. Returns its response, the last review of each phase, and a summary of all webhook calls. */
async function observe(send: () => Promise<TestResponse>, ...patch: object[]) {
  await waitForCache()
  ;[reviews, operations] = [[], patch]
  const response = await send()
  operations = []
  const last = (phase: string): any => reviews.findLast(entry => entry.phase === phase)
  const calls = reviews.map(({ phase, operation, subResource }) =>
    [phase, operation, subResource ?? []].flat().join(' ')
  )
  return { ...response, mutating: last('mutating'), validating: last('validating'), calls }
}

const merge = (path: string, patch: object): Promise<TestResponse> =>
  cluster.patch(path, 'strategic-merge-patch+json', patch)
const add = (path: string, value: unknown) => ({ op: 'add', path, value })
const fieldsByManager = ({ metadata }: any): object =>
  Object.fromEntries(metadata.managedFields.map((entry: any) => [entry.manager, entry.fieldsV1]))

t.test("a Service's IP and ports are allocated between mutating and validating admission", async t => {
  const { body, mutating, validating } = await observe(() =>
    cluster.post(services, service('web', { type: 'NodePort' }))
  )
  t.strictSame([mutating.object.spec.clusterIP, mutating.object.metadata.uid], [undefined, undefined])
  t.match(body.spec.clusterIP, /^10\./)
  t.strictSame(validating.object.spec, body.spec)
})

t.test('managedFields are computed before admission, so fields added by a webhook have no owner', async t => {
  await cluster.post(`${configMaps}?fieldManager=one`, configMap('owned', { data: { a: 'a' } }))
  const change = (): Promise<TestResponse> => merge(`${configMaps}/owned?fieldManager=two`, { data: { a: 'b' } })
  const { body, mutating, validating } = await observe(change, add('/data/c', 'd'))
  t.strictSame(body.data, { a: 'b', c: 'd' })
  for (const object of [mutating.object, validating.object, body])
    t.strictSame(fieldsByManager(object), { one: { 'f:data': {} }, two: { 'f:data': { 'f:a': {} } } })
  const broken = await observe(change, { op: 'remove', path: '/metadata/managedFields/0/fieldsType' })
  t.strictSame(
    broken.body.metadata.managedFields,
    body.metadata.managedFields,
    'managedFields that a webhook corrupted are restored'
  )
  const gone = await observe(change, { op: 'remove', path: '/metadata/managedFields' })
  t.equal(gone.body.metadata.managedFields, undefined, 'a webhook may remove managedFields')
})

t.test('duplicate owner references are removed before and after mutation', async t => {
  const owner = { apiVersion: 'v1', kind: 'Pod', name: 'a', uid: '1' }
  const sent = { metadata: { name: 'twice', ownerReferences: [owner, owner] } }
  const { body, mutating } = await observe(
    () => cluster.post(configMaps, sent),
    add('/metadata/ownerReferences/-', owner)
  )
  t.strictSame([mutating.object.metadata.ownerReferences, body.metadata.ownerReferences], [[owner], [owner]])
})

t.test('a webhook patch that does not apply is reported with its cause', async t => {
  const { status, body } = await observe(
    () => cluster.post(configMaps, configMap('bad')),
    add('/metadata/annotations/a', 'b')
  )
  const cause = 'add operation does not apply: doc is missing path: "/metadata/annotations/a": missing value'
  t.strictSame([status, body.message], [500, `Internal error occurred: ${cause}`])
})

t.test('webhooks see evictions and deletions as they do upstream', async t => {
  await cluster.post(pods, pod('evicted', { nodeName: 'a' }))
  const evicted = await observe(() =>
    cluster.post(`${pods}/evicted/eviction`, { apiVersion: 'policy/v1beta1', metadata: { name: 'evicted' } })
  )
  t.strictSame([evicted.status, evicted.calls], [201, ['mutating CREATE eviction', 'validating CREATE eviction']])
  t.strictSame(
    (await observe(() => cluster.remove(`${pods}/evicted`))).calls,
    [],
    'deleting a pod again during its grace period calls no webhook'
  )
  t.strictSame((await observe(() => cluster.remove(`${pods}/evicted`, { preconditions: { uid: 'x' } }))).calls, [])
  await cluster.post(pods, pod('deleted', { nodeName: 'a' }))
  const { validating } = await observe(() => cluster.remove(`${pods}?fieldSelector=metadata.name=deleted`))
  t.strictSame(
    [validating.name, validating.oldObject.metadata.name],
    [undefined, 'deleted'],
    'a deletecollection review has no name'
  )
  t.strictSame(validating.options, { kind: 'DeleteOptions', apiVersion: 'meta.k8s.io/v1', gracePeriodSeconds: 30 })
})

t.test("validating webhooks see the mutated Scale with its parent's metadata", async t => {
  await cluster.post(deployments, deployment('scaled'))
  const scale = { metadata: { name: 'scaled' }, spec: { replicas: 3 } }
  const { body, validating } = await observe(
    () => cluster.put(`${deployments}/scaled/scale`, scale),
    add('/spec/replicas', 4)
  )
  t.hasStrict(validating, {
    object: { metadata: { uid: body.metadata.uid }, spec: { replicas: 4 } },
    oldObject: { spec: { replicas: 2 } }
  })
})

t.test('a connect request is admitted before its pod is looked up', async t => {
  const { status, validating } = await observe(() => cluster.get(`${pods}/none/proxy/a/b/?c=d`))
  t.strictSame([status, validating.object], [404, { kind: 'PodProxyOptions', apiVersion: 'v1', path: '/a/b/' }])
})

t.test('built-in plugins validate a pod again after a webhook mutates it', async t => {
  const createMutatedPod = (name: string, value: unknown) =>
    observe(() => cluster.post(pods, pod('changed')), add(`/spec/${name}`, value))
  t.match((await createMutatedPod('serviceAccountName', 'none')).body.message, /serviceaccount "none" not found/)
  t.match(
    (await createMutatedPod('overhead', { cpu: '1' })).body.message,
    /Overhead set without corresponding RuntimeClass/
  )
})

t.test(
  'no client skips webhooks in kube-system, and external ones get the not-ready taint on new nodes',
  { skip: noKubectl },
  async t => {
    const { calls } = await observe(() => cluster.post('/api/v1/namespaces/kube-system/configmaps', configMap('own')))
    t.strictSame(calls, ['mutating CREATE', 'validating CREATE'])
    const node = {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: 'a' },
      status: { conditions: [{ type: 'Ready', status: 'True' }] }
    }
    const objects = [{ ...configMap('a'), metadata: { name: 'a', namespace: 'kube-system' } }, node]
    reviews = []
    await cluster.kubectl(['create', '--validate=false', '-f', '-'], {
      input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects })
    })
    t.equal(reviews.length, 2)
    t.strictSame((await cluster.get('/api/v1/nodes/a')).body.spec.taints, [
      { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }
    ])
  }
)

t.test('LimitRanger and PodSecurity also check pod subresources', async t => {
  const limits = (memory: string) => ({
    containers: [{ name: 'c', image: 'nginx', resources: { limits: { memory }, requests: { memory } } }]
  })
  await cluster.post(pods, pod('grown', limits('1Mi')))
  await cluster.post('/api/v1/namespaces/default/limitranges', {
    metadata: { name: 'a' },
    spec: { limits: [{ type: 'Pod', max: { memory: '2Mi' } }] }
  })
  await merge('/api/v1/namespaces/default', {
    metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } }
  })
  await waitForCache()
  t.match(
    (await merge(`${pods}/grown/resize`, { spec: limits('3Mi') })).body.message,
    /maximum memory usage per Pod is 2Mi/
  )
  const debugging = { ephemeralContainers: [{ name: 'e', image: 'a', securityContext: { privileged: true } }] }
  t.match((await merge(`${pods}/grown/ephemeralcontainers`, { spec: debugging })).body.message, /violates PodSecurity/)
})

t.test('a Service can have hundreds of node ports, and two servers never allocate the same one', async t => {
  cluster.startServer(1)
  await cluster.until('the second apiserver is ready', () => cluster.facts('control-1/apiserver').ready === true)
  const createService = (name: string, ports: object[], server = 0): Promise<TestResponse> =>
    cluster.request(
      { method: 'POST', path: services, body: service(name, { type: 'NodePort', ports }) },
      'root/test',
      server
    )
  const ports = Array.from({ length: 300 }, (_, index) => ({ name: `p${index}`, port: index + 1 }))
  const created = await Promise.all([0, 1, 2, 3].map(index => createService(`many-${index}`, ports, index % 2)))
  t.equal(new Set(created.flatMap(({ body }) => body.spec.ports.map((port: any) => port.nodePort))).size, 1200)
  const requestedPorts = [{ port: 80, nodePort: 30_001 }]
  const rivals = await Promise.all([0, 1].map(server => createService(`rival-${server}`, requestedPorts, server)))
  t.strictSame(rivals.map(({ status }) => status).sort(), [201, 422])
  await cluster.remove(`${services}/rival-${rivals.findIndex(({ status }) => status === 201)}`)
  t.equal((await createService('heir', requestedPorts, 1)).status, 201)
})
