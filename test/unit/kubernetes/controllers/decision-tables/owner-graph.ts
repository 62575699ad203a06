// Tests the garbage collector's owner graph, and its decision for an object whose owners are gone.

import t from 'tap'
import { resources } from '../../../../../lib/kubernetes/client/index.js'
import { decideByOwners, OwnerGraph } from '../../../../../lib/kubernetes/controllers/garbage-collector/owner-graph.js'
import type { ApiObject } from '../../../../../lib/kubernetes/object/index.js'
import { now } from './fixture-objects.js'

const objectOwnedBy = (
  name: string,
  owners: { uid: string; block?: boolean }[] = [],
  extra: Partial<ApiObject['metadata']> = {}
): ApiObject => ({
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
  const observe = (object: ApiObject) => graph.observe(object, resources.configMaps)
  const noWork = { examine: [], orphan: [], crossNamespace: [] }
  t.strictSame(observe(objectOwnedBy('owner', [{ uid: 'root' }])).examine, ['owner'])
  t.strictSame(observe(objectOwnedBy('child', [{ uid: 'owner', block: true }])), noWork)
  t.strictSame(
    observe(objectOwnedBy('stray', [{ uid: 'nobody' }])).examine,
    ['stray'],
    'an object with an unknown owner is examined'
  )
  const deleting = { deletionTimestamp: now, finalizers: ['foregroundDeletion'] }
  t.strictSame(observe(objectOwnedBy('owner', [], deleting)).examine, ['child', 'owner'])
  t.strictSame(
    graph.blockingDependentsOf('owner').map(({ uid }) => uid),
    ['child']
  )
  t.strictSame(
    observe(objectOwnedBy('child', [{ uid: 'owner' }])).examine,
    ['owner'],
    'an owner is examined when a dependent stops blocking its deletion'
  )
  t.strictSame(graph.blockingDependentsOf('owner'), [])
  t.strictSame(observe(objectOwnedBy('other', [], { deletionTimestamp: now, finalizers: ['orphan'] })).orphan, [
    'other'
  ])
  t.strictSame(graph.remove('owner').examine, ['child'])
  t.strictSame(graph.remove('child'), noWork)
  t.equal(graph.remove('unknown').examine.length, 0)
})

t.test('an owner reference must match the kind, apiVersion, name and namespace as well as the uid', async t => {
  const validReference = { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: 'owner' }
  const table: [string, Partial<ApiObject['metadata']>, { examined: boolean; warned: boolean }][] = [
    ['a valid reference', {}, { examined: false, warned: false }],
    [
      'a reference with the wrong kind',
      { ownerReferences: [{ ...validReference, kind: 'Secret' }] },
      { examined: true, warned: false }
    ],
    [
      'a reference with the wrong version',
      { ownerReferences: [{ ...validReference, apiVersion: 'v2' }] },
      { examined: true, warned: false }
    ],
    [
      'a reference with the wrong name',
      { ownerReferences: [{ ...validReference, name: 'other' }] },
      { examined: true, warned: false }
    ],
    [
      'one valid and one invalid reference',
      { ownerReferences: [validReference, { ...validReference, name: 'other' }] },
      { examined: true, warned: false }
    ],
    ['a dependent in another namespace', { namespace: 'other' }, { examined: true, warned: true }],
    ['a cluster-scoped dependent', { namespace: undefined as unknown as string }, { examined: true, warned: true }]
  ]
  for (const [name, metadata, { examined, warned }] of table) {
    const owner = objectOwnedBy('owner', [{ uid: 'root' }])
    const child = objectOwnedBy('child', [], { ownerReferences: [validReference], ...metadata })
    const late = new OwnerGraph()
    late.observe(owner, resources.configMaps)
    const work = late.observe(child, resources.configMaps)
    t.strictSame(
      [work.examine, work.crossNamespace.length],
      [examined ? ['child'] : [], warned ? 1 : 0],
      `${name}, when the owner is already known`
    )
    t.strictSame(
      late.observe(child, resources.configMaps).examine,
      [],
      `${name}: an unchanged dependent is not examined again`
    )
    const early = new OwnerGraph()
    t.strictSame(early.observe(child, resources.configMaps).examine, ['child'], `${name}, when the owner is unknown`)
    const recognised = early.observe(objectOwnedBy('owner'), resources.configMaps)
    t.strictSame(
      [recognised.examine, recognised.crossNamespace.length],
      [examined ? ['child'] : [], warned ? 1 : 0],
      `${name}, when the dependent is observed before its owner`
    )
  }
  const graph = new OwnerGraph()
  const reference = { apiVersion: 'v1', kind: 'Node', name: 'node', uid: 'node' }
  const childOfNode = (name: string): ApiObject =>
    objectOwnedBy('child', [], { ownerReferences: [{ ...reference, name }] })
  graph.observe(
    { ...objectOwnedBy('node'), metadata: { name: 'node', uid: 'node', deletionTimestamp: now } },
    resources.nodes
  )
  t.strictSame(
    graph.observe(childOfNode('node'), resources.configMaps).examine,
    [],
    'a cluster-scoped owner can be referenced from any namespace'
  )
  t.strictSame(
    graph.observe(childOfNode('other'), resources.configMaps).examine,
    ['child'],
    'a dependent is examined again when its reference changes'
  )
})

t.test('a dependent is deleted only when none of its owners is alive', async t => {
  const withTwoOwners = objectOwnedBy('x', [{ uid: 'a' }, { uid: 'b' }])
  t.equal(decideByOwners(objectOwnedBy('x'), [], false).action, 'keep')
  t.equal(decideByOwners(withTwoOwners, ['solid', 'solid'], false).action, 'keep')
  t.hasStrict(decideByOwners(withTwoOwners, ['gone', 'solid'], false), { action: 'release', owners: [{ uid: 'b' }] })
  t.hasStrict(decideByOwners(withTwoOwners, ['gone', 'gone'], false), {
    action: 'delete',
    propagationPolicy: 'Background'
  })
  t.hasStrict(decideByOwners(withTwoOwners, ['waiting', 'gone'], true), {
    action: 'delete',
    propagationPolicy: 'Foreground'
  })
  t.hasStrict(decideByOwners(withTwoOwners, ['waiting', 'gone'], false), {
    action: 'delete',
    propagationPolicy: 'Background'
  })
  t.hasStrict(
    decideByOwners(
      { ...withTwoOwners, metadata: { ...withTwoOwners.metadata, finalizers: ['orphan'] } },
      ['gone', 'gone'],
      true
    ),
    {
      propagationPolicy: 'Orphan'
    }
  )
})
