// Kinds that come, go or cannot be read: controllers do their other work, and say what holds them up.

import t from 'tap'
import { type Resource, resources } from '../../../lib/kubernetes/client/index.js'
import { status } from '../client/fake-api.js'
import { Cluster } from './cluster.js'

const widgets: Resource = { group: 'example.com', version: 'v1', kind: 'Widget', plural: 'widgets', namespaced: true }
const gadgets: Resource = { ...widgets, version: 'v1alpha1', kind: 'Gadget', plural: 'gadgets' }
const at = (name: string) => ({ namespace: 'default', name })
const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'nobody', uid: 'nobody' }]

const troubles = [
  { what: 'gone since discovery', path: '/v1/(namespaces/default/)?widgets', code: 404 },
  { what: 'a broken conversion webhook', path: '/v1/(namespaces/default/)?widgets', code: 500 },
  { what: 'forbidden', path: '/v1/(namespaces/default/)?widgets', code: 403 },
  { what: 'a dead APIService', path: '/v1', code: 503 }
]

function start(trouble?: (typeof troubles)[number]) {
  const problems = new Map<string, unknown>()
  const cluster = new Cluster({ seed: 1, shows: (address, problem) => problems.set(address, problem) })
  cluster.history.served.push(widgets, gadgets)
  const broken = new RegExp(`^/apis/example.com${trouble?.path}(\\?|$)`)
  cluster.history.intercept = ({ path }) => (trouble !== undefined && broken.test(path) ? status(trouble.code, '', 'no') : undefined)
  const wait = (ms: number): void => cluster.world.run(cluster.world.nowMs + ms)
  return { cluster, wait, problemOf: (name: string) => problems.get(`control-0/${name}`) }
}

t.test('the garbage collector collects, orphans and deletes in the foreground', async t => {
  for (const trouble of troubles) {
    const { cluster, wait, problemOf } = start(trouble)
    for (const [propagationPolicy, left] of [
      ['Foreground', 0],
      ['Background', 0],
      ['Orphan', 1]
    ] as const) {
      cluster.create(cluster.deployment('web', { replicas: 0 }))
      cluster.until('rolled out', () => cluster.complete('web'))
      cluster.call(client => client.delete(resources.deployments, at('web'), { propagationPolicy }))
      wait(2000)
      const counts = [cluster.all(resources.deployments).length, cluster.all(resources.replicaSets).length]
      t.strictSame(counts, [0, left], `${trouble.what}: ${propagationPolicy}`)
    }
    t.equal(problemOf('garbage-collector'), undefined, 'it is patient')
    wait(10_000)
    t.equal(
      problemOf('garbage-collector'),
      trouble.code === 503 ? 'cannot discover example.com/v1: no' : 'cannot list widgets.example.com: no'
    )
    cluster.history.served.splice(cluster.history.served.indexOf(widgets), 1)
    wait(31_000)
    t.equal(problemOf('garbage-collector'), undefined, 'a kind that is gone is no problem')
  }
})

t.test('an owner orphans its dependents of a kind that is slow to be listed', async t => {
  const { cluster, wait } = start()
  const owner = cluster.call(client => client.create(resources.configMaps, { metadata: at('nobody') }))
  const references = ownerReferences.map(one => ({ ...one, uid: owner.ok ? (owner.value.metadata.uid ?? '') : '' }))
  const later = status(429, 'TooManyRequests', 'later', { retryAfterSeconds: 1 })
  cluster.history.intercept = ({ method, path }) => (method === 'GET' && path.includes('/widgets?') ? later : undefined)
  cluster.call(client => client.create(widgets, { metadata: { ...at('child'), ownerReferences: references } }))
  cluster.call(client => client.delete(resources.configMaps, at('nobody'), { propagationPolicy: 'Orphan' }))
  wait(5000)
  cluster.history.intercept = undefined
  wait(5000)
  t.strictSame(
    cluster.all(widgets).map(({ metadata }) => metadata.ownerReferences),
    [[]]
  )
})

t.test('kinds outside their group’s preferred version, or in another by now, are collected and go with their namespace', async t => {
  const { cluster, wait } = start()
  cluster.call(client => client.create(gadgets, { metadata: { ...at('stray'), ownerReferences } }))
  cluster.until('collected', () => cluster.all(gadgets).length === 0)
  const next = { ...gadgets, version: 'v1beta1' }
  cluster.history.served.splice(-1, 1, next)
  for (const address of cluster.history.apiservers) cluster.world.killThread(address)
  cluster.world.restart(() => true)
  wait(1000)
  cluster.call(client => client.create(next, { metadata: { ...at('stray'), ownerReferences } }))
  cluster.until('collected in its new version', () => cluster.all(gadgets).length === 0)
  cluster.call(client => client.create(next, { metadata: at('kept') }))
  cluster.call(client => client.delete(resources.namespaces, { name: 'default' }))
  cluster.until('the namespace goes', () => cluster.all(resources.namespaces).length === 2)
  t.strictSame(cluster.all(gadgets), [])
})

t.test('a quota counts all other kinds', async t => {
  for (const trouble of troubles) {
    const { cluster, wait, problemOf } = start(trouble)
    const hard = { pods: '3', 'count/widgets.example.com': '1' }
    const counted = () => cluster.all(resources.resourceQuotas)[0]?.status
    cluster.call(client => client.create(resources.resourceQuotas, { metadata: at('few'), spec: { hard } }))
    wait(11_000)
    t.strictSame(counted(), { hard, used: { pods: '0' } }, trouble.what)
    t.match(problemOf('resourcequota-controller'), /^cannot count quota default\/few: .*: no$/)
    cluster.history.intercept = undefined
    wait(31_000)
    t.strictSame([counted()?.used, problemOf('resourcequota-controller')], [{ pods: '0', 'count/widgets.example.com': '0' }, undefined])
  }
})

t.test('a namespace that is stuck is emptied of the rest, and looked at seldom', async t => {
  for (const trouble of [undefined, ...troubles.slice(1)]) {
    const { cluster, wait, problemOf } = start(trouble)
    const held = trouble === undefined ? ['example.com/held'] : []
    cluster.call(client => client.create(resources.configMaps, { metadata: { ...at('held'), finalizers: held } }))
    cluster.call(client => client.create(resources.secrets, { metadata: at('other') }))
    cluster.call(client => client.delete(resources.namespaces, { name: 'default' }))
    wait(60_000)
    cluster.history.requests = []
    wait(60_000)
    const asked = cluster.history.requests.filter(request => request.includes('/namespaces/default')).length
    t.ok(asked <= 50, `${trouble?.what ?? 'a finalizer'}: ${asked} requests a minute`)
    t.strictSame([cluster.all(resources.secrets), cluster.all(resources.namespaces).length], [[], 3])
    if (trouble !== undefined) t.match(problemOf('namespace-controller'), /^cannot empty namespace default: .*no$/)
    cluster.history.intercept = undefined
    cluster.call(client => client.patch(resources.configMaps, at('held'), { metadata: { finalizers: null } }))
    cluster.until('it goes', () => cluster.all(resources.namespaces).length === 2, 61_000)
  }
})
