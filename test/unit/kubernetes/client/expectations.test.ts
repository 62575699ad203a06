// Tests that `Expectations` counts a write as seen only once it has reached the informer's cache.

import t from 'tap'
import { ApiClient, type ApiRef, Expectations, Informer, resources } from '../../../../lib/kubernetes/client/index.js'
import type { ConfigMap } from '../../../../lib/kubernetes/kinds/index.js'
import type { Flow } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { FakeStore, fakeApiserver } from './fake-api.js'

const { configMaps } = resources
const address = 'control-0/apiserver'
const lagMs = 1000

/** Starts an informer that has cached the ConfigMap "a" and receives each later write with a delay of one second. */
function start(metadata: object = {}) {
  const world = new World({ seed: 1 })
  const history = new FakeStore()
  const wait = (ms: number): void => world.run(world.nowMs + ms)
  const informers = []
  const expectations = new Expectations(world, informers)
  const a = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { namespace: 'default', name: 'a', uid: 'a', generation: 1, ...metadata }
  }
  history.write('/configmaps/default/a', a, undefined)
  world.start(address, fakeApiserver(history))
  wait(50)
  const options = { apiservers: [address as unknown as ApiRef], expectation: expectations.of('key') }
  world.client.perform(ctx => {
    const informer = new Informer(ctx, new ApiClient(ctx, options), { resource: configMaps })
    informers.push(informer)
    informer.start()
  })
  wait(50)
  history.lag = { collection: '/configmaps', ms: lagMs }
  const [existing] = history.all(configMaps) as [ConfigMap]
  const write = (action: WriteAction): void => {
    world.client.run(ctx => action(new ApiClient(ctx, options), existing))
    wait(50)
  }
  return { history, wait, write, isSeen: (key = 'key') => expectations.areMet(key) }
}

type WriteAction = (client: ApiClient, existing: ConfigMap) => Flow<unknown>

const creation: WriteAction = client => client.create(configMaps, { metadata: { namespace: 'default', name: 'b' } })
const deletion: WriteAction = (client, { metadata }) => client.delete(configMaps, metadata)
const withFinalizer = { finalizers: ['example.com/held'] }

t.test('a client tracks its own write as pending until its informer receives it', async t => {
  const table: [what: string, metadata: object, WriteAction][] = [
    ['a creation', {}, creation],
    ['an update', {}, (client, existing) => client.update(configMaps, { ...existing, data: { a: 'b' } })],
    ['a deletion', {}, deletion],
    ['a deletion that is blocked by a finalizer', withFinalizer, deletion],
    [
      'the removal of the last finalizer',
      { ...withFinalizer, deletionTimestamp: '2026-01-01T00:00:00Z' },
      (client, { metadata }) => client.patch(configMaps, metadata, { metadata: { finalizers: null } })
    ]
  ]
  for (const [title, metadata, action] of table) {
    const { wait, write, isSeen } = start(metadata)
    write(action)
    const before = [isSeen(), isSeen('another key')]
    wait(lagMs)
    t.strictSame([...before, isSeen()], [false, true, true], title)
  }
})

t.test('a client does not wait for its informer after a write that may produce no watch event', async t => {
  const table: [what: string, WriteAction][] = [
    ['a write that changes nothing', (client, existing) => client.update(configMaps, existing)],
    ['a rejected write', (client, existing) => client.create(configMaps, existing)],
    [
      'a write to another kind',
      client => client.create(resources.secrets, { metadata: { namespace: 'default', name: 'b' } })
    ]
  ]
  for (const [title, action] of table) {
    const { write, isSeen } = start()
    write(action)
    t.ok(isSeen(), title)
  }
})

t.test('after a write gets 404, the informer is given up to five minutes to see the deletion', async t => {
  const { history, wait, write, isSeen } = start()
  history.objects.clear() // This removes the object without a watch event.
  write((client, { metadata }) => client.patch(configMaps, metadata, {}))
  wait(290_000)
  const before = isSeen()
  wait(10_000)
  t.strictSame([before, isSeen()], [false, true])
})

t.test('a creation that reuses a revision of the informer is pending until its object is cached', async t => {
  const { history, wait, write, isSeen } = start()
  history.lag = { collection: '/configmaps', ms: 600_000 }
  history.revision -= 50 // A restore without a bump does this.
  write(creation)
  wait(290_000)
  const before = isSeen()
  wait(10_000)
  t.strictSame([before, isSeen()], [false, true])
})
