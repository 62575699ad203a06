// Tests the extension points of request handling, with an admission plugin that waits, one that adds to the
// transaction, and an authorizer that denies.

import t from 'tap'
import { AdmissionChain } from '../../../../../lib/kubernetes/apiserver/admission/chain.js'
import { plugins } from '../../../../../lib/kubernetes/apiserver/admission/plugins.js'
import { errors } from '../../../../../lib/kubernetes/object/index.js'
import { sleep } from '../../../../../lib/runtime/actor/index.js'
import { TestCluster } from '../fixture-cluster.js'

const path = '/api/v1/namespaces/default/configmaps'
const named = name => ({ metadata: { name } })

async function clusterWith(t, ...added) {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const { registry, pluginContext } = cluster.servers[0].components
  Object.assign(registry, { admission: new AdmissionChain([...plugins, ...added], pluginContext) })
  return cluster
}

t.test('an asynchronous plugin sees the request, and its mutations are stored', async t => {
  const calls = []
  const cluster = await clusterWith(t, {
    name: 'Waiting',
    handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE'], group: '', resources: ['configmaps'] }],
    *admit(_context, { operation, call, object, old, dryRun, options }) {
      yield* sleep('monotonic', 5)
      calls.push([operation, call.user.name, object?.data, old?.data, dryRun, options?.gracePeriodSeconds])
      if (object !== undefined) object.data = { ...object.data, by: 'plugin' }
    },
    *validate(_context, { operation, old }) {
      yield* sleep('monotonic', 5)
      if (operation === 'DELETE' && old.data.keep === 'yes')
        throw errors.forbidden({ group: '', resource: 'configmaps' }, 'a', 'it is kept')
    }
  })
  t.hasStrict((await cluster.post(path, { ...named('a'), data: { keep: 'yes' } })).body, {
    data: { keep: 'yes', by: 'plugin' }
  })
  t.match((await cluster.remove(`${path}/a`, { gracePeriodSeconds: 3 })).body, { code: 403, message: /it is kept/ })
  t.equal((await cluster.put(`${path}/a?dryRun=All`, { ...named('a'), data: { keep: 'dry' } })).status, 200)
  t.hasStrict((await cluster.patch(`${path}/a`, 'merge-patch+json', { data: { keep: 'no' } })).body, {
    data: { keep: 'no', by: 'plugin' }
  })
  t.equal((await cluster.remove(`${path}/a`)).status, 200)
  const before = { keep: 'yes', by: 'plugin' }
  t.strictSame(calls, [
    ['CREATE', 'system:root', { keep: 'yes' }, undefined, false, undefined],
    ['DELETE', 'system:root', undefined, before, false, 3],
    ['UPDATE', 'system:root', { keep: 'dry' }, before, true, undefined],
    ['UPDATE', 'system:root', { keep: 'no', by: 'plugin' }, before, false, undefined],
    ['DELETE', 'system:root', undefined, { keep: 'no', by: 'plugin' }, false, undefined]
  ])
})

t.test('plugins match subresources and connect requests by their subresource names', async t => {
  const calls = []
  const resources = ['pods/binding', 'pods/eviction', 'pods/proxy', 'serviceaccounts/token']
  const cluster = await clusterWith(t, {
    name: 'Refusing',
    handles: [{ operations: ['CREATE', 'CONNECT'], group: '', resources }],
    validate(_context, { operation, call, object }) {
      calls.push([operation, call.target.subresource, object?.kind])
      throw errors.forbidden({ group: '', resource: 'pods' }, 'a', 'not here')
    }
  })
  const namespacePath = '/api/v1/namespaces/default'
  const target = { kind: 'Node', name: 'n' }
  t.equal((await cluster.post(`${namespacePath}/pods/a/binding`, { metadata: { name: 'a' }, target })).status, 403)
  t.equal((await cluster.post(`${namespacePath}/pods/a/eviction`, { metadata: { name: 'a' } })).status, 403)
  // The account must exist, because it is looked up before validating admission.
  await cluster.post(`${namespacePath}/serviceaccounts`, { metadata: { name: 'a' } })
  t.equal((await cluster.post(`${namespacePath}/serviceaccounts/a/token`, {})).status, 403)
  t.equal((await cluster.get(`${namespacePath}/pods/a/proxy/`)).status, 403)
  t.strictSame(calls, [
    ['CREATE', 'binding', 'Binding'],
    ['CREATE', 'eviction', 'Eviction'],
    ['CREATE', 'token', 'TokenRequest'],
    ['CONNECT', 'proxy', 'PodProxyOptions']
  ])
})

t.test("a plugin's writes commit atomically with the object, and are recomputed after a conflict", async t => {
  const limit = 2
  const key = '/registry/ranges/test/used'
  const used = { count: 0, revision: 0 }
  let attempts = 0
  // The plugin keeps a counter that several servers could share. It uses a cached value, which the transaction
  // verifies.
  const cluster = await clusterWith(t, {
    name: 'Counting',
    handles: [{ operations: ['CREATE'], group: '', resources: ['configmaps'] }],
    txnPart() {
      attempts++
      const { count, revision } = used
      if (count >= limit) throw errors.forbidden({ group: '', resource: 'configmaps' }, '', 'exceeded quota')
      return {
        compares: [{ key, target: 'mod', result: 'equal', operand: revision }],
        ops: [{ type: 'put', key, value: new TextEncoder().encode(String(count + 1)) }],
        keys: [key],
        onConflict([found]) {
          used.count = Number(new TextDecoder().decode(found.value))
          used.revision = found.modRevision
        }
      }
    }
  })
  const statuses = []
  for (const name of ['a', 'b', 'c', 'd']) statuses.push((await cluster.post(path, named(name))).status)
  t.strictSame(
    [statuses, attempts],
    [[201, 201, 403, 403], 6],
    'b succeeds on its retry, and c finds the quota exhausted on its retry'
  )
  t.strictSame((await cluster.get(path)).body.items.length, limit)
})

t.test('the first authorizer with an opinion decides, and its reason reaches the client', async t => {
  const cluster = await clusterWith(t)
  const { authorization } = cluster.servers[0].components
  const verdicts = { 'system:root': 'deny', 'system:kube-proxy': 'allow' }
  const authorizer = {
    name: 'Judge',
    decide: ({ name }, { resource }) => ({
      decision: resource === 'secrets' ? (verdicts[name] ?? 'no opinion') : 'no opinion',
      reason: 'because'
    })
  }
  Object.assign(authorization, { authorizers: [authorizer, ...authorization.authorizers] })
  const secrets = '/api/v1/namespaces/default/secrets'
  t.match((await cluster.get(secrets)).body, { code: 403, message: /in the namespace "default": because$/ })
  t.equal((await cluster.get(secrets, 'worker-1/kube-proxy')).status, 200)
  t.equal((await cluster.get(secrets, 'worker-1/other')).status, 403)
  t.equal((await cluster.get(path)).status, 200)
  const review = { spec: { resourceAttributes: { verb: 'get', resource: 'secrets', namespace: 'default' } } }
  const response = await cluster.post('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', review)
  t.strictSame(response.body.status, { allowed: false, denied: true, reason: 'because' })
})
