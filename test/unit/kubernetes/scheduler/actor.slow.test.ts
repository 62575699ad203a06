import t from 'tap'
import { scheduler } from '../../../../actors/scheduler.js'
import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { eventsOf, type FakeApiRef, type FakeStore, fakeApi, newStore, podsOf } from './fake-api.js'
import { node, type PodOptions, pod } from './fixtures.js'

const api = 'control-0/apiserver' as FakeApiRef
const first = 'control-0/scheduler'
const second = 'control-1/scheduler'

interface Fixture {
  readonly world: World
  readonly store: FakeStore
  put(object: ApiObject): void
  remove(name: string): void
}

const podPath = (name: string): string => `/api/v1/namespaces/default/pods/${name}`

function setUp(seed: number, schedulers: readonly string[] = [first]): Fixture {
  const world = new World({ seed })
  const store = newStore()
  world.start(api, fakeApi(store))
  for (const address of schedulers) world.start(address, scheduler, { apiservers: [api as unknown as Ref<any>] })
  const put = (object: ApiObject): void => {
    const name = object.metadata.name as string
    world.client.tell(api, 'put', { path: object.kind === 'Node' ? `/api/v1/nodes/${name}` : podPath(name), object })
  }
  return {
    world,
    store,
    put,
    remove: name => world.client.tell(api, 'put', { path: podPath(name), object: undefined })
  }
}

const boundCount = (store: FakeStore): number => store.bindings.length
const holder = (store: FakeStore): string =>
  store.objects.get('/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-scheduler')?.spec.holderIdentity ??
  ''
const messages = (store: FakeStore, reason: string): string[] =>
  eventsOf(store)
    .filter(event => event.reason === reason)
    .map(event => event.note)
const seeds = [1, 2, 3]

t.test('the scheduler binds each pod once and records an event', async t => {
  for (const seed of seeds) {
    const { world, store, put } = setUp(seed)
    for (let i = 0; i < 10; i++) put(node(`n${i}`))
    for (let i = 0; i < 200; i++) put(pod(`p${i}`, { requests: { cpu: '100m' } }))
    put(pod('foreign', { spec: { schedulerName: 'mine' } }))
    t.ok(
      world.runUntil(() => boundCount(store) === 200, 5000),
      `seed ${seed}: ${boundCount(store)} bound after ${world.nowMs} ms`
    )
    world.run(world.nowMs + 2000)
    t.equal(store.bindings.length, 200)
    t.equal(new Set(store.bindings.map(text => text.split(' ')[0])).size, 200)
    t.equal(store.objects.get(podPath('foreign')).spec.nodeName, undefined, 'a pod of another scheduler is not bound')
    const counts = new Map<string, number>()
    for (const { spec } of podsOf(store))
      if (spec.nodeName) counts.set(spec.nodeName, (counts.get(spec.nodeName) ?? 0) + 1)
    t.strictSame([...counts.values()], Array(10).fill(20), 'pods are spread evenly')
    const scheduled = messages(store, 'Scheduled')
    t.equal(scheduled.length, 200)
    t.ok(scheduled.every(message => /^Successfully assigned default\/p\d+ to n\d$/.test(message)))
    t.equal(holder(store), first)
  }
})

t.test('an unschedulable pod is reported once, and is bound as soon as a suitable node appears', async t => {
  for (const seed of seeds) {
    const { world, store, put } = setUp(seed)
    put(node('small', { allocatable: { cpu: '1' } }))
    put(pod('p', { requests: { cpu: '2' } }))
    const condition = (): any => store.objects.get(podPath('p'))?.status?.conditions?.[0]
    t.ok(world.runUntil(() => condition() !== undefined, 5000))
    const message =
      '0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.'
    t.hasStrict(condition(), { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message })
    world.run(world.nowMs + 60_000)
    t.strictSame(messages(store, 'FailedScheduling'), [message], 'the failure is reported only once')
    const beforeMs = world.nowMs
    put(node('large'))
    t.ok(world.runUntil(() => boundCount(store) === 1, beforeMs + 1000))
    t.ok(world.nowMs - beforeMs < 20, `${world.nowMs - beforeMs} ms after the node appeared`)
    t.strictSame(store.bindings, ['default/p large'])
  }
})

t.test('the PodScheduled condition is not written again while its message stays the same', async t => {
  const { world, store, put, remove } = setUp(9)
  put(node('x'))
  put(pod('p', { requests: { cpu: '4' }, spec: {} }))
  put(pod('q', { requests: { cpu: '1' } }))
  put(pod('r', { requests: { cpu: '4' } }))
  world.run(3000)
  const writes = (): number => store.changes.filter(({ path }) => path === podPath('r')).length
  const before = writes()
  // Each deletion triggers another attempt, which fails with the same message.
  for (let i = 0; i < 3; i++) {
    put(pod(`gone${i}`, { spec: { nodeName: 'x' }, requests: { cpu: '0' } }))
    world.run(world.nowMs + 5000)
    remove(`gone${i}`)
    world.run(world.nowMs + 5000)
  }
  t.equal(writes(), before)
  const counts = () =>
    eventsOf(store)
      .filter(({ regarding }) => regarding?.name === 'r')
      .map(({ series }) => series?.count ?? 1)
  t.strictSame(counts(), [1, 2], 'the Events about one version of the pod form a series, whose count is written once')
  remove('r')
  world.run(world.nowMs + 720_000)
  t.strictSame(counts(), [1, 3], 'the final count is written when the series has ended')
})

t.test('after the leader dies, another scheduler binds every remaining pod exactly once', async t => {
  for (const seed of seeds) {
    const { world, store, put } = setUp(seed, [first, second])
    for (let i = 0; i < 10; i++) put(node(`n${i}`, { allocatable: { cpu: '10' } }))
    t.ok(world.runUntil(() => holder(store) !== '', 5000))
    const leader = holder(store)
    for (let i = 0; i < 300; i++) put(pod(`p${i}`, { requests: { cpu: '300m' } }))
    t.ok(world.runUntil(() => boundCount(store) > 50, world.nowMs + 5000))
    world.killActor(leader)
    const before = boundCount(store)
    world.run(world.nowMs + 5000)
    t.ok(
      boundCount(store) < 300 && boundCount(store) - before <= 64,
      'only in-flight bindings complete before the lease expires'
    )
    t.ok(
      world.runUntil(() => boundCount(store) === 300, world.nowMs + 40_000),
      `seed ${seed}: ${boundCount(store)} bound`
    )
    t.not(holder(store), leader)
    t.equal(store.bindings.length, 300)
    const counts = new Map<string, number>()
    for (const { spec } of podsOf(store)) counts.set(spec.nodeName, (counts.get(spec.nodeName) ?? 0) + 1)
    t.ok(
      [...counts.values()].every(count => count <= 33),
      'no node is overcommitted'
    )
  }
})

t.test('a scheduler that is not the leader binds no pods', async t => {
  const { world, store, put } = setUp(21, [first, second])
  world.runUntil(() => holder(store) !== '', 5000)
  const other = holder(store) === first ? second : first
  put(node('x'))
  world.killActor(holder(store))
  world.run(world.nowMs + 500)
  put(pod('p'))
  world.run(world.nowMs + 8000)
  t.equal(boundCount(store), 0)
  t.ok(world.isRunning(other))
  t.ok(world.runUntil(() => boundCount(store) === 1, world.nowMs + 30_000))
})

t.test('a failed binding is reported, and is retried unless it actually took effect', async t => {
  for (const isApplied of [false, true]) {
    for (const code of [403, 500]) {
      const { world, store, put } = setUp(31)
      put(node('x', { allocatable: { cpu: '1' } }))
      world.client.tell(api, 'fail', { bindings: 1, code, made: isApplied })
      put(pod('p', { requests: { cpu: '1' } }))
      t.ok(
        world.runUntil(() => boundCount(store) === 1, 10_000),
        `the pod is bound after a ${code} response (binding applied: ${isApplied})`
      )
      world.run(world.nowMs + 5000)
      t.strictSame(store.bindings, ['default/p x'])
      const failed = messages(store, 'FailedScheduling')
      t.match(failed, [/^binding rejected: running Bind plugin "DefaultBinder": /])
      t.equal(messages(store, 'Scheduled').length, isApplied ? 0 : 1)
    }
  }
})

t.test('preemption marks and deletes the victims, and then binds the pod to their node', async t => {
  const { world, store, put } = setUp(41)
  const withPriority = (name: string, priority: number, parts: PodOptions): ApiObject => {
    const object = pod(name, parts)
    return { ...object, spec: { ...object.spec, priority } } as ApiObject
  }
  put(node('x'))
  put(withPriority('low', 1, { requests: { cpu: '3' }, spec: { nodeName: 'x' } }))
  world.run(3000)
  put(withPriority('high', 100, { requests: { cpu: '2' } }))
  t.ok(world.runUntil(() => store.bindings.length === 1, 10_000))
  world.run(world.nowMs + 1000)
  t.strictSame(store.bindings, ['default/high x'])
  t.strictSame(messages(store, 'Preempted'), ['Preempted by pod uid-high on node x'])
  const disruptionUpdate = store.changes
    .map(({ line }) => new TextDecoder().decode(line))
    .find(line => line.includes('DisruptionTarget'))
  t.match(
    disruptionUpdate,
    /"reason":"PreemptionByScheduler","message":"default-scheduler: preempting to accommodate a higher priority pod"/
  )
  t.ok(store.changes.some(({ line }) => new TextDecoder().decode(line).includes('"nominatedNodeName":"x"')))
})

t.test('a restarted leader resumes immediately because it still holds the lease', async t => {
  const { world, store, put } = setUp(61)
  put(node('x'))
  t.ok(world.runUntil(() => holder(store) === first, 5000))
  world.killActor(first)
  put(pod('p'))
  const beforeMs = world.nowMs
  world.run(beforeMs + 100)
  world.restart(() => true)
  t.ok(
    world.runUntil(() => boundCount(store) === 1, beforeMs + 1000),
    `the pod is bound within a second: ${world.nowMs - beforeMs} ms`
  )
})

t.test('a leader that stops gracefully hands its lease over within 3 seconds', async t => {
  const { world, store, put } = setUp(51, [first, second])
  put(node('x'))
  world.runUntil(() => holder(store) !== '', 5000)
  const leader = holder(store)
  world.run(world.nowMs + 3000)
  const beforeMs = world.nowMs
  world.stop(leader, 'update')
  put(pod('p'))
  t.ok(world.runUntil(() => boundCount(store) === 1, beforeMs + 10_000))
  t.ok(world.nowMs - beforeMs < 3000, `the handover takes less than 3 s: ${world.nowMs - beforeMs} ms`)
})

t.test('the replicas of each kind of controller are spread by default', async t => {
  const labels = { app: 'web' }
  const owners = [
    ['apis/apps/v1', 'ReplicaSet', { matchLabels: labels }],
    ['apis/apps/v1', 'StatefulSet', { matchLabels: labels }],
    ['api/v1', 'ReplicationController', labels]
  ] as const
  for (const [root, kind, selector] of owners) {
    const { world, store, put } = setUp(1)
    const apiVersion = root.replace(/^apis?\//, '')
    const object = { apiVersion, kind, metadata: { namespace: 'default', name: 'web' }, spec: { selector } }
    world.client.tell(api, 'put', { path: `/${root}/namespaces/default/${kind.toLowerCase()}s/web`, object })
    // By their free resources alone, the large node would get both replicas.
    put(node('large', { allocatable: { cpu: '100' } }))
    put(node('small', { allocatable: { cpu: '2' } }))
    const ownerReferences = [{ apiVersion, kind, name: 'web', uid: 'u', controller: true }]
    for (const name of ['a', 'b']) put(pod(name, { requests: { cpu: '200m' }, metadata: { labels, ownerReferences } }))
    world.runUntil(() => boundCount(store) === 2, 5000)
    t.strictSame(
      podsOf(store)
        .map(({ spec }) => spec.nodeName)
        .sort(),
      ['large', 'small'],
      kind
    )
  }
})
