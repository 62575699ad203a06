// Tests the garbage collector's owner graph, and its decision for an object whose owners are gone.

import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import { type Family, judge, OwnerGraph } from '../../../../lib/kubernetes/controllers/garbage-collector/owner-graph.js'
import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import { now } from './objects.js'

const owned = (name: string, owners: { uid: string; block?: boolean }[] = [], extra: Partial<ApiObject['metadata']> = {}): ApiObject => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: {
    name,
    namespace: 'default',
    uid: name,
    ownerReferences: owners.map(({ uid, block = false }) => ({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      name: uid,
      uid,
      blockOwnerDeletion: block
    })),
    ...extra
  }
})

t.test('the owner graph reports which objects to examine after each change', async t => {
  const graph = new OwnerGraph()
  const see = (object: ApiObject) => graph.observed(object, resources.configMaps)
  const nothing = { examine: [], orphan: [], misplaced: [] }
  t.strictSame(see(owned('owner', [{ uid: 'root' }])).examine, ['owner'])
  t.strictSame(see(owned('child', [{ uid: 'owner', block: true }])), nothing)
  t.strictSame(see(owned('stray', [{ uid: 'nobody' }])).examine, ['stray'], 'an object with an unknown owner is examined')
  const deleting = { deletionTimestamp: now, finalizers: ['foregroundDeletion'] }
  t.strictSame(see(owned('owner', [], deleting)).examine, ['child', 'owner'])
  t.strictSame(
    graph.blockingDependentsOf('owner').map(({ uid }) => uid),
    ['child']
  )
  t.strictSame(
    see(owned('child', [{ uid: 'owner' }])).examine,
    ['owner'],
    'an owner is examined when a dependent stops blocking its deletion'
  )
  t.strictSame(graph.blockingDependentsOf('owner'), [])
  t.strictSame(see(owned('other', [], { deletionTimestamp: now, finalizers: ['orphan'] })).orphan, ['other'])
  t.strictSame(graph.gone('owner').examine, ['child'])
  t.strictSame(graph.gone('child'), nothing)
  t.equal(graph.gone('unknown').examine.length, 0)
})

t.test('an owner reference must match the kind, apiVersion, name and namespace as well as the uid', async t => {
  const right = { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: 'owner' }
  const table: [string, Partial<ApiObject['metadata']>, { examined: boolean; told: boolean }][] = [
    ['a valid reference', {}, { examined: false, told: false }],
    ['a reference with the wrong kind', { ownerReferences: [{ ...right, kind: 'Secret' }] }, { examined: true, told: false }],
    ['a reference with the wrong version', { ownerReferences: [{ ...right, apiVersion: 'v2' }] }, { examined: true, told: false }],
    ['a reference with the wrong name', { ownerReferences: [{ ...right, name: 'other' }] }, { examined: true, told: false }],
    ['one valid and one invalid reference', { ownerReferences: [right, { ...right, name: 'other' }] }, { examined: true, told: false }],
    ['a dependent in another namespace', { namespace: 'other' }, { examined: true, told: true }],
    ['a cluster-scoped dependent', { namespace: undefined as unknown as string }, { examined: true, told: true }]
  ]
  for (const [name, metadata, { examined, told }] of table) {
    const owner = owned('owner', [{ uid: 'root' }])
    const child = owned('child', [], { ownerReferences: [right], ...metadata })
    const late = new OwnerGraph()
    late.observed(owner, resources.configMaps)
    const due = late.observed(child, resources.configMaps)
    t.strictSame([due.examine, due.misplaced.length], [examined ? ['child'] : [], told ? 1 : 0], `${name}, when the owner is already known`)
    t.strictSame(late.observed(child, resources.configMaps).examine, [], `${name}: an unchanged dependent is not examined again`)
    const early = new OwnerGraph()
    t.strictSame(early.observed(child, resources.configMaps).examine, ['child'], `${name}, when the owner is unknown`)
    const recognised = early.observed(owned('owner'), resources.configMaps)
    t.strictSame(
      [recognised.examine, recognised.misplaced.length],
      [examined ? ['child'] : [], told ? 1 : 0],
      `${name}, when the dependent is observed before its owner`
    )
    const asked = new OwnerGraph()
    asked.observed(child, resources.configMaps)
    const found = asked.found(owned('owner'), resources.configMaps, asked.familyOf('owner') as Family)
    t.strictSame(
      [found.examine, found.misplaced.length],
      [examined ? ['child'] : [], told ? 1 : 0],
      `${name}, when the owner is fetched from the server`
    )
  }
  const graph = new OwnerGraph()
  const reference = { apiVersion: 'v1', kind: 'Node', name: 'node', uid: 'node' }
  const ofNode = (name: string): ApiObject => owned('child', [], { ownerReferences: [{ ...reference, name }] })
  graph.observed({ ...owned('node'), metadata: { name: 'node', uid: 'node', deletionTimestamp: now } }, resources.nodes)
  t.strictSame(
    graph.observed(ofNode('node'), resources.configMaps).examine,
    [],
    'a cluster-scoped owner can be referenced from any namespace'
  )
  t.strictSame(
    graph.observed(ofNode('other'), resources.configMaps).examine,
    ['child'],
    'a dependent is examined again when its reference changes'
  )
})

t.test('a fetched owner stays in the graph only as long as its deletion cannot have been missed', async t => {
  const child = owned('child', [{ uid: 'owner' }])
  const graphOf = (first: ApiObject): { graph: OwnerGraph; family: Family } => {
    const graph = new OwnerGraph()
    graph.observed(first, resources.configMaps)
    return { graph, family: graph.familyOf('owner') as Family }
  }
  const free = owned('child')
  // Each event is applied once while the owner is being fetched, and once afterwards. `before` and `after` say whether
  // the owner ends up in the graph in each case. `examined` lists the objects that the second case examines again.
  const table: [string, (graph: OwnerGraph) => readonly string[], { before: boolean; after: boolean; examined: string[] }][] = [
    ['nothing happens', () => [], { before: true, after: true, examined: [] }],
    ['the owner is deleted', graph => graph.gone('owner', 'it').examine, { before: false, after: false, examined: ['child'] }],
    [
      'the kind of the owner is relisted',
      graph => graph.doubted('configmaps').examine,
      { before: false, after: false, examined: ['child'] }
    ],
    ['another kind is relisted', graph => graph.doubted('secrets').examine, { before: false, after: true, examined: [] }],
    ['another object is deleted', graph => graph.gone('other', 'other').examine, { before: true, after: true, examined: [] }],
    [
      'the owner loses its last dependent',
      graph => graph.observed(free, resources.configMaps).examine,
      { before: false, after: false, examined: [] }
    ],
    [
      'the owner loses its dependent and regains it',
      graph => [graph.observed(free, resources.configMaps), graph.observed(child, resources.configMaps)].flatMap(({ examine }) => examine),
      { before: false, after: false, examined: ['child'] }
    ]
  ]
  for (const [name, happens, { before, after, examined }] of table) {
    const early = graphOf(child)
    happens(early.graph)
    early.graph.found(owned('owner'), resources.configMaps, early.family)
    t.equal(early.graph.get('owner') !== undefined, before, `${name} while the owner is being fetched`)
    const late = graphOf(child)
    late.graph.found(owned('owner'), resources.configMaps, late.family)
    t.strictSame(
      late.graph.observed(owned('twin', [{ uid: 'owner' }]), resources.configMaps).examine,
      [],
      'a later dependent uses the cached owner'
    )
    late.graph.gone('twin', 'twin')
    t.strictSame(happens(late.graph), examined, `the right objects are examined when ${name} after the fetch`)
    t.equal(late.graph.get('owner') !== undefined, after, `the owner is kept or dropped correctly when ${name} after the fetch`)
  }
  const { graph } = graphOf(child)
  graph.gone('child', 'child')
  t.equal(graph.size, 0, 'the graph keeps nothing for a deleted object')
  graph.observed(owned('plain'), resources.configMaps)
  t.equal(graph.size, 0, 'the graph keeps nothing for an object without owners, dependents or finalizers')
})

t.test('an object is deleted only when it has no live owner', async t => {
  const two = owned('x', [{ uid: 'a' }, { uid: 'b' }])
  t.equal(judge(owned('x'), [], false).action, 'keep')
  t.equal(judge(two, ['solid', 'solid'], false).action, 'keep')
  t.hasStrict(judge(two, ['gone', 'solid'], false), { action: 'release', owners: [{ uid: 'b' }] })
  t.hasStrict(judge(two, ['gone', 'gone'], false), { action: 'delete', propagationPolicy: 'Background' })
  t.hasStrict(judge(two, ['waiting', 'gone'], true), { action: 'delete', propagationPolicy: 'Foreground' })
  t.hasStrict(judge(two, ['waiting', 'gone'], false), { action: 'delete', propagationPolicy: 'Background' })
  t.hasStrict(judge({ ...two, metadata: { ...two.metadata, finalizers: ['orphan'] } }, ['gone', 'gone'], true), {
    propagationPolicy: 'Orphan'
  })
})
