// Tests an API server whose watch cache is behind the store.

import t, { type Test } from 'tap'
import { sleep } from '../../../../../lib/runtime/actor/index.js'
import { TestCluster } from '../fixture-cluster.js'

const crds = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const crdPath = `${crds}/widgets.example.com`
const widgets = '/apis/example.com/v1/widgets'
const admission = '/apis/admissionregistration.k8s.io/v1'
const crd = {
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Cluster',
    names: { kind: 'Widget', plural: 'widgets' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }]
  }
}
const widget = (metadata: object) => ({ apiVersion: 'example.com/v1', kind: 'Widget', metadata })

async function startWithCrd(t: Test) {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  await cluster.post(crds, crd)
  return cluster
}

/** Starts a second server, whose cache can neither load nor get events while `isHeld` is set. */
function startSecond(cluster: TestCluster, isHeld: boolean) {
  cluster.startServer(1)
  const second = {
    isHeld,
    request: (method, path, body?) => cluster.request({ method, path, body }, undefined, 1),
    ready: () =>
      cluster.until('the second server is ready', () => cluster.facts('control-1/apiserver').complete === true)
  }
  const { store } = cluster.servers[1].components.storage
  const readPages = store.readPages.bind(store)
  store.readPages = function* (...args) {
    while (second.isHeld) yield* sleep('monotonic', 5)
    return yield* readPages(...args)
  }
  store.decryptBatches = function* (batches) {
    while (second.isHeld) yield* sleep('monotonic', 5)
    return batches
  }
  return second
}

t.test('a read includes the objects that were written after its kind was redefined', async t => {
  const cluster = await startWithCrd(t)
  const second = startSecond(cluster, false)
  await second.ready()
  second.isHeld = true
  await cluster.patch(crdPath, 'merge-patch+json', { spec: { names: { shortNames: ['w'] } } })
  await cluster.post(widgets, widget({ name: 'a' }))
  const [list, get] = [second.request('GET', widgets), second.request('GET', `${widgets}/a`)]
  const query = 'watch=true&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan'
  const watch = cluster.watch(`${widgets}?${query}`, { server: 1 })
  await cluster.settle()
  second.isHeld = false
  t.equal((await list).body.items.length, 1)
  t.equal((await get).status, 200)
  await cluster.until('the watch ends', () => watch.ended !== undefined)
  t.strictSame(watch.types, [], 'the watch ends without a bookmark that would skip the object')
})

t.test('a collection delete includes the objects that were written after its kind was redefined', async t => {
  const cluster = await startWithCrd(t)
  const second = startSecond(cluster, false)
  await second.ready()
  second.isHeld = true
  await cluster.patch(crdPath, 'merge-patch+json', { spec: { names: { shortNames: ['w'] } } })
  await cluster.post(widgets, widget({ name: 'a' }))
  const deleted = second.request('DELETE', widgets)
  await cluster.settle()
  second.isHeld = false
  t.equal((await deleted).status, 200)
  t.equal((await cluster.get(`${widgets}/a`)).status, 404)
})

t.test('a starting server knows the current kinds and policies before it responds', async t => {
  const cluster = await startWithCrd(t)
  const metadata = { name: 'none' }
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['nodes'] }]
  const spec = { matchConstraints: { resourceRules }, validations: [{ expression: 'false' }] }
  await cluster.post(`${admission}/validatingadmissionpolicies`, { metadata, spec })
  await cluster.post(`${admission}/validatingadmissionpolicybindings`, {
    metadata,
    spec: { policyName: 'none', validationActions: ['Deny'] }
  })
  const second = startSecond(cluster, true)
  const responses = [second.request('GET', '/apis'), second.request('GET', '/apis/example.com/v1')]
  const created = ['/api', '/%61pi'].map(root => second.request('POST', `${root}/v1/nodes`, { metadata }))
  t.equal((await second.request('GET', '/version')).status, 200)
  await cluster.settle()
  second.isHeld = false
  t.match(JSON.stringify((await responses[0]).body), 'example.com')
  t.equal((await responses[1]).status, 200)
  for (const response of created) t.match((await response).body.message, 'denied')
})

t.test(
  'a server that cannot catch up responds with 503, and does not finish the deletion of an earlier CRD',
  async t => {
    const cluster = await startWithCrd(t)
    await cluster.post(widgets, widget({ name: 'a', finalizers: ['example.com/hold'] }))
    await cluster.remove(crdPath)
    await cluster.settle()
    await cluster.patch(`${widgets}/a`, 'merge-patch+json', { metadata: { finalizers: [] } })
    await cluster.until('the CRD is created again', async () => (await cluster.post(crds, crd)).status === 201)
    await cluster.post(widgets, widget({ name: 'a' }))
    const second = startSecond(cluster, true)
    // The server's own tasks have the same timeout as a request, so theirs has expired when the second request fails.
    await second.request('GET', '/apis')
    const discovery = await second.request('GET', '/apis')
    t.match(discovery, { status: 503, body: { details: { retryAfterSeconds: 1 } } })
    second.isHeld = false
    await second.ready()
    t.equal((await cluster.get(`${widgets}/a`)).status, 200)
  }
)
