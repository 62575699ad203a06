// Tests which objects the garbage collector and the namespace controller delete, and which they must keep.

import t from 'tap'
import { type Resource, resources } from '../../../../lib/kubernetes/client/index.js'
import type { Event, Namespace, ReplicaSet } from '../../../../lib/kubernetes/kinds/index.js'
import { type ApiObject, controllerOf } from '../../../../lib/kubernetes/object/index.js'
import { ControllerTestCluster } from './fixture-cluster.js'

t.test('the garbage collector implements Background, Foreground and Orphan deletion', async t => {
  for (const propagationPolicy of ['Background', 'Foreground', 'Orphan']) {
    const cluster = new ControllerTestCluster({ seed: 6 })
    cluster.createDeployment(cluster.deployment('web'))
    cluster.until('rolled out', () => cluster.isRolledOut('web'))
    cluster.call(client =>
      client.delete(resources.deployments, { namespace: 'default', name: 'web' }, { propagationPolicy })
    )
    const count = (resource: Resource): number => cluster.all(resource).length
    cluster.until('the deployment is gone', () => count(resources.deployments) === 0)
    const deploymentGoneFirst =
      cluster.history.events.find(({ type }) => type === 'DELETED')?.collection === 'apps/deployments'
    if (propagationPolicy === 'Orphan') {
      cluster.world.run(cluster.world.nowMs + 10_000)
      t.equal(count(resources.pods), 3)
      t.equal(
        controllerOf(cluster.all(resources.replicaSets)[0] as ReplicaSet),
        undefined,
        'the orphaned ReplicaSet has no controller'
      )
      continue
    }
    t.equal(
      deploymentGoneFirst,
      propagationPolicy === 'Background',
      `${propagationPolicy}: the owner and its dependents are deleted in the right order`
    )
    const tookMs = cluster.until(
      'all dependents are deleted',
      () => count(resources.replicaSets) === 0 && count(resources.pods) === 0
    )
    t.ok(tookMs < 3000, `${propagationPolicy}: the dependents are deleted within 3 s (${tookMs} ms)`)
  }
})

t.test('the garbage collector acts promptly in a new cluster', async t => {
  const deadlineMessage = 'the deletion finishes within a second'
  const metadata = { namespace: 'default', name: 'owner' }
  for (const pauseMs of [0, 100, 1000]) {
    const cluster = new ControllerTestCluster({ seed: 15 })
    const remaining = (): number => cluster.all(resources.configMaps).length
    const owner = cluster.call(client => client.create(resources.configMaps, { metadata }))
    const uid = owner.ok ? (owner.value.metadata.uid ?? '') : ''
    const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid }]
    cluster.call(client =>
      client.create(resources.configMaps, { metadata: { namespace: 'default', name: 'child', ownerReferences } })
    )
    cluster.world.run(cluster.world.nowMs + pauseMs)
    cluster.call(client => client.delete(resources.configMaps, metadata))
    t.ok(cluster.until('the owner and its dependent are deleted', () => remaining() === 0) < 1000, deadlineMessage)
  }
  for (const resource of [resources.configMaps, resources.leases, resources.namespaces] as Resource[]) {
    for (const propagationPolicy of ['Foreground', 'Orphan']) {
      const cluster = new ControllerTestCluster({ seed: 16 })
      const objectRef = { ...(resource.namespaced ? { namespace: 'default' } : {}), name: 'alone' }
      const remaining = (): boolean => cluster.all(resource).some(({ metadata: { name } }) => name === 'alone')
      cluster.call(client => client.create(resource, { metadata: objectRef }))
      cluster.call(client => client.delete(resource, objectRef, { propagationPolicy }))
      t.ok(
        cluster.until(`${resource.plural}: the object is deleted`, () => !remaining()) < 1000,
        `${propagationPolicy}, ${resource.plural}: ${deadlineMessage}`
      )
    }
  }
})

t.test('the collector reads an uncached owner from the server before it deletes a dependent', async t => {
  const cluster = new ControllerTestCluster({ seed: 12 })
  cluster.createDeployment(cluster.deployment('web'))
  cluster.until('the collector runs', () => cluster.world.isRunning('control-0/garbage-collector'))
  cluster.world.run(cluster.world.nowMs + 1000)
  cluster.history.lag = { collection: '/configmaps', ms: 5000 }
  const makeObject = (name: string, ownerReferences: object[]) =>
    ({ metadata: { namespace: 'default', name, ownerReferences } }) as never
  const owner = cluster.call(client => client.create(resources.configMaps, makeObject('owner', [])))
  const uid = owner.ok ? owner.value.metadata.uid : ''
  const reference = { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner' }
  cluster.call(client => client.create(resources.secrets, makeObject('child', [{ ...reference, uid }])))
  cluster.call(client =>
    client.create(resources.secrets, makeObject('stray', [{ ...reference, uid: 'of another life' }]))
  )
  cluster.call(client =>
    client.create(
      resources.secrets,
      makeObject('shared', [
        { ...reference, uid },
        { ...reference, uid: 'gone' }
      ])
    )
  )
  const remaining = (): (string | undefined)[] =>
    cluster
      .all(resources.secrets)
      .map(({ metadata }) => metadata.name)
      .sort()
  cluster.until('the dependent with a stale owner uid is deleted', () => !remaining().includes('stray'), 2000)
  cluster.until('the dangling owner reference is removed', () =>
    cluster.all(resources.secrets).every(({ metadata }) => metadata.ownerReferences?.length === 1)
  )
  cluster.world.run(cluster.world.nowMs + 10_000)
  t.strictSame(remaining(), ['child', 'shared'])
  cluster.history.lag = undefined
  cluster.call(client => client.delete(resources.configMaps, { namespace: 'default', name: 'owner' }))
  cluster.until('the dependents are deleted with their owner', () => remaining().length === 0, 3000)
})

t.test('invalid references to an owner do not cause its valid dependents to be deleted', async t => {
  const cluster = new ControllerTestCluster({ seed: 13 })
  const makeObject = (name: string, ownerReferences: object[] = [], namespace = 'default') => {
    const metadata = { namespace, name, ownerReferences }
    const result = cluster.call(client => client.create(resources.configMaps, { metadata } as never))
    return result.ok ? (result.value.metadata.uid ?? '') : ''
  }
  const referenceTo = (name: string, uid: string, other: object = {}): object => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    name,
    uid,
    ...other
  })
  const owner = makeObject('owner')
  const otherNamespaceOwner = makeObject('foreign', [], 'kube-system')
  const validReference = referenceTo('owner', owner)
  // Each row gives what upstream does with the dependent while the owner exists.
  const table: [string, object[], 'kept' | 'gone'][] = [
    ['right', [validReference], 'kept'],
    ['wrong-kind', [referenceTo('owner', owner, { kind: 'Secret' })], 'gone'],
    ['wrong-name', [referenceTo('other', owner)], 'gone'],
    ['wrong-uid', [referenceTo('owner', 'nobody')], 'gone'],
    ['wrong-namespace', [referenceTo('foreign', otherNamespaceOwner)], 'gone'],
    ['unknown-kind', [referenceTo('owner', owner, { kind: 'Nothing' })], 'kept'],
    ['unknown-version', [referenceTo('owner', owner, { apiVersion: 'v2' })], 'kept'],
    ['unknown-group', [referenceTo('owner', owner, { apiVersion: 'example.com/v1' })], 'kept'],
    ['one-lives', [referenceTo('other', owner), referenceTo('foreign', otherNamespaceOwner), validReference], 'kept'],
    ['one-lives-by-another-name', [referenceTo('owner', owner, { kind: 'Secret' }), validReference], 'kept'],
    ['none-lives', [referenceTo('other', owner), referenceTo('owner', 'nobody')], 'gone'],
    ['one-is-unknown', [referenceTo('other', owner), referenceTo('owner', owner, { kind: 'Nothing' })], 'kept']
  ]
  // Create the objects with invalid references first. Failed lookups of their owners must not affect the objects with
  // valid references.
  for (const [name, owners] of [...table].reverse()) makeObject(name, owners)
  const remaining = (): string[] => cluster.all(resources.configMaps).map(({ metadata }) => metadata.name ?? '')
  const expectedDeleted = table.filter(([, , outcome]) => outcome === 'gone').map(([name]) => name)
  cluster.until(
    'the objects without a live owner are deleted',
    () => expectedDeleted.every(name => !remaining().includes(name)),
    10_000
  )
  makeObject('late', [validReference])
  cluster.call(client =>
    client.create(resources.namespaces, { metadata: { name: 'team', ownerReferences: [validReference] } } as never)
  )
  cluster.world.run(cluster.world.nowMs + 10_000)
  t.strictSame(
    remaining().sort(),
    ['foreign', 'late', 'owner', ...table.flatMap(([name, , outcome]) => (outcome === 'kept' ? [name] : []))].sort()
  )
  const owners = cluster.all(resources.configMaps).find(({ metadata }) => metadata.name === 'one-lives')
    ?.metadata.ownerReferences
  t.strictSame(owners, [validReference], 'an object with one live owner loses its dangling references')
  const warnings = cluster.all<Event>(resources.events).filter(({ reason }) => reason === 'OwnerRefInvalidNamespace')
  t.hasStrict(
    warnings.find(({ involvedObject }) => involvedObject.name === 'wrong-namespace'),
    {
      type: 'Warning',
      source: { component: 'garbage-collector-controller' },
      message: `ownerRef [v1/ConfigMap, namespace: default, name: foreign, uid: ${otherNamespaceOwner}] does not exist in namespace "default"`
    }
  )

  cluster.call(client => client.delete(resources.configMaps, { namespace: 'default', name: 'owner' }))
  cluster.until(
    'the dependents are deleted with their owner',
    () => !['right', 'late', 'one-lives'].some(name => remaining().includes(name)),
    3000
  )
  cluster.world.run(cluster.world.nowMs + 10_000)
  t.ok(
    cluster.all(resources.namespaces).some(({ metadata }) => metadata.name === 'team'),
    'a cluster-scoped object is not collected because of a namespaced owner'
  )
})

t.test('the collector does not fetch a cached owner, and notices its deletion', async t => {
  const start = (seed: number) => {
    const cluster = new ControllerTestCluster({ seed })
    const objectRef = (name: string) => ({ namespace: 'default', name })
    const makeObject = (resource: Resource, name: string, ownerReferences: object[] = []): string => {
      const result = cluster.call(client =>
        client.create(resource, { metadata: { ...objectRef(name), ownerReferences } } as never)
      )
      return result.ok ? (result.value.metadata.uid ?? '') : ''
    }
    const ownedBy = (name: string, uid: string): object[] => [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid }]
    makeObject(resources.secrets, 'first', ownedBy('nobody', 'nobody'))
    cluster.until('the collector is running', () => cluster.all(resources.secrets).length === 0)
    cluster.world.run(cluster.world.nowMs + 1000)
    return { cluster, makeObject, ownedBy, objectRef, remaining: () => cluster.all(resources.secrets).length }
  }
  const remove = ({ cluster, objectRef }: ReturnType<typeof start>): unknown =>
    cluster.call(client => client.delete(resources.configMaps, objectRef('owner')))

  const normalCase = start(21)
  const { cluster, makeObject, ownedBy, objectRef } = normalCase
  const uid = makeObject(resources.configMaps, 'owner')
  cluster.history.requests = []
  for (let n = 0; n < 5; n++) makeObject(resources.secrets, `child-${n}`, ownedBy('owner', uid))
  cluster.world.run(cluster.world.nowMs + 1000)
  const reads = cluster.history.requests.filter(request => request.startsWith('GET /api/v1/namespaces/default/'))
  t.strictSame(reads, [])
  const finalizers = ['example.com/held']
  for (const metadata of [{ finalizers }, { finalizers: null }, { labels: { a: 'b' } }]) {
    cluster.call(client => client.patch(resources.configMaps, objectRef('owner'), { metadata }))
    cluster.world.run(cluster.world.nowMs + 1000)
  }
  t.equal(normalCase.remaining(), 5, 'the dependents are kept when their owner loses its finalizer')
  remove(normalCase)
  cluster.until('the dependents are deleted with their owner', () => normalCase.remaining() === 0, 1000)

  // No watch event reports the deletion of the owner, because the history is compacted while the API servers are down.
  const compactedCase = start(23)
  const { world, history } = compactedCase.cluster
  compactedCase.makeObject(
    resources.secrets,
    'child',
    compactedCase.ownedBy('owner', compactedCase.makeObject(resources.configMaps, 'owner'))
  )
  compactedCase.makeObject(
    resources.secrets,
    'other',
    compactedCase.ownedBy('other', compactedCase.makeObject(resources.configMaps, 'other'))
  )
  world.run(world.nowMs + 1000)
  for (const address of history.apiservers) world.killThread(address)
  const key = '/configmaps/default/owner'
  history.write(key, undefined, history.objects.get(key))
  history.compact()
  world.restart(() => true)
  compactedCase.cluster.until(
    'the dependent of the deleted owner is deleted',
    () => compactedCase.remaining() === 1,
    10_000
  )
  world.run(world.nowMs + 10_000)
  t.equal(compactedCase.remaining(), 1, 'the dependent of the other owner is kept')
})

t.test('an object is kept if it is adopted while the delete request of the collector is in flight', async t => {
  const cluster = new ControllerTestCluster({ seed: 14 })
  const metadata = {
    namespace: 'default',
    name: 'child',
    ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'no', uid: 'no' }]
  }
  const owner = cluster.call(client =>
    client.create(resources.configMaps, { metadata: { namespace: 'default', name: 'owner' } })
  )
  const uid = owner.ok ? owner.value.metadata.uid : ''
  let adopted = false
  cluster.history.intercept = ({ method, path }) => {
    if (method !== 'DELETE' || !path.endsWith('/child') || adopted) return undefined
    adopted = true
    const key = '/configmaps/default/child'
    const child = structuredClone(cluster.history.objects.get(key)) as ApiObject
    child.metadata.ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: uid as string }]
    cluster.history.write(key, child as never, child as never)
    return undefined
  }
  cluster.call(client => client.create(resources.configMaps, { metadata } as never))
  cluster.until('the collector sends the delete request', () => adopted)
  cluster.world.run(cluster.world.nowMs + 5000)
  t.equal(cluster.all(resources.configMaps).length, 2)
})

t.test('deleting a namespace deletes all of its objects and waits for their finalizers', async t => {
  const cluster = new ControllerTestCluster({ seed: 7 })
  cluster.createDeployment(cluster.deployment('web'))
  cluster.until('rolled out', () => cluster.isRolledOut('web'))
  cluster.call(client =>
    client.create(resources.configMaps, {
      metadata: { namespace: 'default', name: 'c', finalizers: ['example.com/hold'] }
    })
  )
  cluster.call(client => client.delete(resources.namespaces, { name: 'default' }))
  const namespace = (): Namespace | undefined =>
    cluster.all<Namespace>(resources.namespaces).find(({ metadata }) => metadata.name === 'default')
  const keysInNamespace = (): string[] => [...cluster.history.objects.keys()].filter(key => key.includes('/default/'))
  cluster.until('only the ConfigMap with a finalizer remains', () =>
    keysInNamespace().every(key => key.startsWith('/configmaps/') || key.startsWith('/events/'))
  )
  cluster.until(
    'the namespace reports the remaining finalizers',
    () =>
      namespace()?.status?.conditions?.some(
        ({ type, status }) => type === 'NamespaceFinalizersRemaining' && status === 'True'
      ) === true
  )
  t.equal(namespace()?.status?.phase, 'Terminating')
  cluster.call(client =>
    client.patch(resources.configMaps, { namespace: 'default', name: 'c' }, { metadata: { finalizers: null } })
  )
  cluster.until('the namespace is deleted', () => namespace() === undefined)
  t.strictSame(keysInNamespace(), [])
})
