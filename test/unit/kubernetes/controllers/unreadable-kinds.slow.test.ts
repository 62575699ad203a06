// Tests that when kinds appear, disappear or cannot be read, controllers continue their other work and report what
// blocks them.

import t from 'tap'
import { type Resource, resources } from '../../../../lib/kubernetes/client/index.js'
import { errorResponse, type FakeStore } from '../client/fake-api.js'
import { ControllerTestCluster } from './fixture-cluster.js'

const widgets: Resource = { group: 'example.com', version: 'v1', kind: 'Widget', plural: 'widgets', namespaced: true }
const gadgets: Resource = { ...widgets, version: 'v1alpha1', kind: 'Gadget', plural: 'gadgets' }
const objectRef = (name: string) => ({ namespace: 'default', name })
const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'nobody', uid: 'nobody' }]

const failureModes = [
  { what: 'a kind that was removed after discovery', path: '/v1/(namespaces/default/)?widgets', code: 404 },
  { what: 'a broken conversion webhook', path: '/v1/(namespaces/default/)?widgets', code: 500 },
  { what: 'forbidden', path: '/v1/(namespaces/default/)?widgets', code: 403 },
  { what: 'an unavailable APIService', path: '/v1', code: 503 }
]

function start(failure?: (typeof failureModes)[number], intercept?: FakeStore['intercept']) {
  const problems = new Map<string, unknown>()
  const cluster = new ControllerTestCluster({
    seed: 1,
    onProblem: (address, problem) => problems.set(address, problem)
  })
  cluster.history.served.push(widgets, gadgets)
  const failingPath = new RegExp(`^/apis/example.com${failure?.path}(\\?|$)`)
  cluster.history.intercept = ({ path }) =>
    failure !== undefined && failingPath.test(path) ? errorResponse(failure.code, '', 'no') : undefined
  cluster.history.intercept = intercept ?? cluster.history.intercept
  const wait = (ms: number): void => cluster.world.run(cluster.world.nowMs + ms)
  wait(30_000) // The garbage collector has just discovered the new kinds.
  return { cluster, wait, problemOf: (name: string) => problems.get(`control-0/${name}`) }
}

t.test('all three propagation policies work while another kind is unreadable', async t => {
  for (const failure of failureModes) {
    const { cluster, wait, problemOf } = start(failure)
    for (const [propagationPolicy, remaining] of [
      ['Foreground', 0],
      ['Background', 0],
      ['Orphan', 1]
    ] as const) {
      cluster.createDeployment(cluster.deployment('web', { replicas: 0 }))
      cluster.until('rolled out', () => cluster.isRolledOut('web'))
      cluster.call(client => client.delete(resources.deployments, objectRef('web'), { propagationPolicy }))
      // The first deletion waits until the informer's list has been rejected three times, with a back-off in between.
      wait(propagationPolicy === 'Foreground' ? 5000 : 1000)
      const counts = [cluster.all(resources.deployments).length, cluster.all(resources.replicaSets).length]
      t.strictSame(counts, [0, remaining], `${failure.what}: ${propagationPolicy}`)
    }
    t.equal(problemOf('garbage-collector'), undefined, 'the collector does not report a problem immediately')
    wait(10_000)
    t.equal(
      problemOf('garbage-collector'),
      failure.code === 503 ? 'cannot discover example.com/v1: no' : 'cannot list widgets.example.com: no'
    )
    cluster.history.served.splice(cluster.history.served.indexOf(widgets), 1)
    wait(31_000)
    t.equal(problemOf('garbage-collector'), undefined, 'the problem clears once the kind is no longer served')
  }
})

t.test('orphan deletion waits for dependents of a kind that is slow to list', async t => {
  const throttled = errorResponse(429, 'TooManyRequests', 'later', { retryAfterSeconds: 1 })
  const { cluster, wait } = start(undefined, ({ method, path }) =>
    method === 'GET' && path.includes('/widgets?') ? throttled : undefined
  )
  const owner = cluster.call(client => client.create(resources.configMaps, { metadata: objectRef('nobody') }))
  const references = ownerReferences.map(reference => ({
    ...reference,
    uid: owner.ok ? (owner.value.metadata.uid ?? '') : ''
  }))
  cluster.call(client => client.create(widgets, { metadata: { ...objectRef('child'), ownerReferences: references } }))
  cluster.call(client => client.delete(resources.configMaps, objectRef('nobody'), { propagationPolicy: 'Orphan' }))
  wait(5000)
  cluster.history.intercept = undefined
  wait(5000)
  t.strictSame(
    cluster.all(widgets).map(({ metadata }) => metadata.ownerReferences),
    [[]]
  )
})

t.test('objects are cleaned up even if their API version is not the preferred one or has changed', async t => {
  const { cluster, wait } = start()
  cluster.call(client => client.create(gadgets, { metadata: { ...objectRef('stray'), ownerReferences } }))
  cluster.until('the object is garbage collected', () => cluster.all(gadgets).length === 0)
  const next = { ...gadgets, version: 'v1beta1' }
  cluster.history.served.splice(-1, 1, next)
  for (const address of cluster.history.apiservers) cluster.world.killThread(address)
  cluster.world.restart(() => true)
  wait(1000)
  cluster.call(client => client.create(next, { metadata: { ...objectRef('stray'), ownerReferences } }))
  cluster.until('the object is garbage collected in the new version', () => cluster.all(gadgets).length === 0)
  cluster.call(client => client.create(next, { metadata: objectRef('kept') }))
  cluster.call(client => client.delete(resources.namespaces, { name: 'default' }))
  cluster.until('the namespace is deleted', () => cluster.all(resources.namespaces).length === 2)
  t.strictSame(cluster.all(gadgets), [])
})

t.test('a quota still counts the other kinds while one kind is unreadable', async t => {
  for (const failure of failureModes) {
    const { cluster, wait, problemOf } = start(failure)
    const hard = { pods: '3', 'count/widgets.example.com': '1' }
    const quotaStatus = () => cluster.all(resources.resourceQuotas)[0]?.status
    cluster.call(client => client.create(resources.resourceQuotas, { metadata: objectRef('few'), spec: { hard } }))
    wait(11_000)
    t.strictSame(quotaStatus(), { hard, used: { pods: '0' } }, failure.what)
    t.match(problemOf('resourcequota-controller'), /^cannot count quota default\/few: .*: no$/)
    cluster.history.intercept = undefined
    wait(31_000)
    t.strictSame(
      [quotaStatus()?.used, problemOf('resourcequota-controller')],
      [{ pods: '0', 'count/widgets.example.com': '0' }, undefined]
    )
  }
})

t.test('a blocked namespace deletion removes the objects that it can and retries with backoff', async t => {
  for (const failure of [undefined, ...failureModes.slice(1)]) {
    const { cluster, wait, problemOf } = start(failure)
    const finalizers = failure === undefined ? ['example.com/held'] : []
    cluster.call(client =>
      client.create(resources.configMaps, { metadata: { ...objectRef('held'), finalizers: finalizers } })
    )
    cluster.call(client => client.create(resources.secrets, { metadata: objectRef('other') }))
    cluster.call(client => client.delete(resources.namespaces, { name: 'default' }))
    wait(60_000)
    cluster.history.requests = []
    wait(60_000)
    const sweeps = cluster.history.requests.filter(request => /^DELETE .*default\/secrets/.test(request)).length
    // Upstream waits 8 s for a finalizer, and backs off to a minute after failures.
    const expected = failure === undefined ? [7, 8] : [1]
    t.ok(expected.includes(sweeps), `${failure?.what ?? 'a finalizer'}: there are ${sweeps} sweeps a minute`)
    t.strictSame([cluster.all(resources.secrets), cluster.all(resources.namespaces).length], [[], 3])
    if (failure !== undefined) t.match(problemOf('namespace-controller'), /^cannot empty namespace default: .*no$/)
    cluster.history.intercept = undefined
    cluster.call(client => client.patch(resources.configMaps, objectRef('held'), { metadata: { finalizers: null } }))
    cluster.until('the namespace is deleted', () => cluster.all(resources.namespaces).length === 2, 61_000)
  }
})
