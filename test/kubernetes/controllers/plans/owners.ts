// Owners: who owns what, and what becomes of what nobody owns.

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

t.test('the graph of owners', async t => {
  const graph = new OwnerGraph()
  const see = (object: ApiObject) => graph.observed(object, resources.configMaps)
  const nothing = { examine: [], orphan: [], misplaced: [] }
  t.strictSame(see(owned('owner', [{ uid: 'root' }])).examine, ['owner'])
  t.strictSame(see(owned('child', [{ uid: 'owner', block: true }])), nothing)
  t.strictSame(see(owned('stray', [{ uid: 'nobody' }])).examine, ['stray'], 'an owner that is not known is looked for')
  const deleting = { deletionTimestamp: now, finalizers: ['foregroundDeletion'] }
  t.strictSame(see(owned('owner', [], deleting)).examine, ['child', 'owner'])
  t.strictSame(
    graph.blockingDependentsOf('owner').map(({ uid }) => uid),
    ['child']
  )
  t.strictSame(see(owned('child', [{ uid: 'owner' }])).examine, ['owner'], 'it does not block any more')
  t.strictSame(graph.blockingDependentsOf('owner'), [])
  t.strictSame(see(owned('other', [], { deletionTimestamp: now, finalizers: ['orphan'] })).orphan, ['other'])
  t.strictSame(graph.gone('owner').examine, ['child'])
  t.strictSame(graph.gone('child'), nothing)
  t.equal(graph.gone('unknown').examine.length, 0)
})

t.test('a reference means an owner by kind, apiVersion, name and namespace, not by uid alone', async t => {
  const right = { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: 'owner' }
  const table: [string, Partial<ApiObject['metadata']>, { examined: boolean; told: boolean }][] = [
    ['the right one', {}, { examined: false, told: false }],
    ['another kind', { ownerReferences: [{ ...right, kind: 'Secret' }] }, { examined: true, told: false }],
    ['another version', { ownerReferences: [{ ...right, apiVersion: 'v2' }] }, { examined: true, told: false }],
    ['another name', { ownerReferences: [{ ...right, name: 'other' }] }, { examined: true, told: false }],
    ['one right, one wrong', { ownerReferences: [right, { ...right, name: 'other' }] }, { examined: true, told: false }],
    ['another namespace', { namespace: 'other' }, { examined: true, told: true }],
    ['no namespace', { namespace: undefined as unknown as string }, { examined: true, told: true }]
  ]
  for (const [name, metadata, { examined, told }] of table) {
    const owner = owned('owner', [{ uid: 'root' }])
    const child = owned('child', [], { ownerReferences: [right], ...metadata })
    const late = new OwnerGraph()
    late.observed(owner, resources.configMaps)
    const due = late.observed(child, resources.configMaps)
    t.strictSame([due.examine, due.misplaced.length], [examined ? ['child'] : [], told ? 1 : 0], `${name}, of an owner that is known`)
    t.strictSame(late.observed(child, resources.configMaps).examine, [], `${name}: looked at once`)
    const early = new OwnerGraph()
    t.strictSame(early.observed(child, resources.configMaps).examine, ['child'], `${name}, of an owner that is not known`)
    const recognised = early.observed(owned('owner'), resources.configMaps)
    t.strictSame(
      [recognised.examine, recognised.misplaced.length],
      [examined ? ['child'] : [], told ? 1 : 0],
      `${name}, seen before its owner`
    )
    const asked = new OwnerGraph()
    asked.observed(child, resources.configMaps)
    const found = asked.found(owned('owner'), resources.configMaps, asked.familyOf('owner') as Family)
    t.strictSame(
      [found.examine, found.misplaced.length],
      [examined ? ['child'] : [], told ? 1 : 0],
      `${name}, of an owner that was asked for`
    )
  }
  const graph = new OwnerGraph()
  const reference = { apiVersion: 'v1', kind: 'Node', name: 'node', uid: 'node' }
  const ofNode = (name: string): ApiObject => owned('child', [], { ownerReferences: [{ ...reference, name }] })
  graph.observed({ ...owned('node'), metadata: { name: 'node', uid: 'node', deletionTimestamp: now } }, resources.nodes)
  t.strictSame(graph.observed(ofNode('node'), resources.configMaps).examine, [], 'an owner of no namespace may be named from each')
  t.strictSame(graph.observed(ofNode('other'), resources.configMaps).examine, ['child'], 'a reference that is changed is looked at again')
})

t.test('an owner that is tied to nothing is known from when it was found until its end may have been passed over', async t => {
  const child = owned('child', [{ uid: 'owner' }])
  const graphOf = (first: ApiObject): { graph: OwnerGraph; family: Family } => {
    const graph = new OwnerGraph()
    graph.observed(first, resources.configMaps)
    return { graph, family: graph.familyOf('owner') as Family }
  }
  const free = owned('child')
  // What happens between the question and its answer, and after it: is the owner known, and what is looked at again?
  const table: [string, (graph: OwnerGraph) => readonly string[], { before: boolean; after: boolean; examined: string[] }][] = [
    ['nothing', () => [], { before: true, after: true, examined: [] }],
    ['its end', graph => graph.gone('owner', 'it').examine, { before: false, after: false, examined: ['child'] }],
    ['a list of its kind', graph => graph.doubted('configmaps').examine, { before: false, after: false, examined: ['child'] }],
    ['a list of another kind', graph => graph.doubted('secrets').examine, { before: false, after: true, examined: [] }],
    ['the end of others', graph => graph.gone('other', 'other').examine, { before: true, after: true, examined: [] }],
    ['it has no dependents', graph => graph.observed(free, resources.configMaps).examine, { before: false, after: false, examined: [] }],
    [
      'it lost its dependent, and got it back',
      graph => [graph.observed(free, resources.configMaps), graph.observed(child, resources.configMaps)].flatMap(({ examine }) => examine),
      { before: false, after: false, examined: ['child'] }
    ]
  ]
  for (const [name, happens, { before, after, examined }] of table) {
    const early = graphOf(child)
    happens(early.graph)
    early.graph.found(owned('owner'), resources.configMaps, early.family)
    t.equal(early.graph.get('owner') !== undefined, before, `${name}, while it is asked for`)
    const late = graphOf(child)
    late.graph.found(owned('owner'), resources.configMaps, late.family)
    t.strictSame(late.graph.observed(owned('twin', [{ uid: 'owner' }]), resources.configMaps).examine, [], 'whoever comes later has it')
    late.graph.gone('twin', 'twin')
    t.strictSame(happens(late.graph), examined, `${name}, when it is known`)
    t.equal(late.graph.get('owner') !== undefined, after, `${name}, when it is known`)
  }
  const { graph } = graphOf(child)
  graph.gone('child', 'child')
  t.equal(graph.size, 0, 'nothing is kept of what is gone')
  graph.observed(owned('plain'), resources.configMaps)
  t.equal(graph.size, 0, 'nor of what is tied to nothing')
})

t.test('what becomes of an object whose owners are gone', async t => {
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
