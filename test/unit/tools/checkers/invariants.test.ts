// Tests which invariants a history violates, and that the report says when and by whom.

import t from 'tap'
import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import {
  builtInInvariants,
  checkInvariants,
  InvariantChecker,
  type Invariants,
  type ObservedResponse,
  type StoredChange,
  StoredHistory
} from '../../../../lib/tools/checkers/index.js'

type ObjectFields = Partial<ApiObject['metadata']> & { spec?: object; status?: object }

/**
 * Builds a change to an object such as "ConfigMap a" in the default namespace. Without fields, the change is a
 * deletion.
 */
function change(revision: number, kindAndName: string, fields?: ObjectFields): StoredChange {
  const [kind = '', name = ''] = kindAndName.split(' ')
  const key = `/registry/${kind.toLowerCase()}s/default/${name}`
  if (fields === undefined) return { revision, key, object: undefined }
  const { spec, status, ...metadata } = fields
  const object = {
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'default', uid: `${name}-uid`, ...metadata },
    spec,
    status
  }
  return { revision, key, object: object as ApiObject }
}

const managedBy = (manager: string, time: string): ObjectFields => ({ managedFields: [{ manager, time }] })
const atMostOneConfigMap: Invariants = {
  few: now => now.list('v1', 'ConfigMap').length > 1 && `${now.list('v1', 'ConfigMap').length} of them`
}

t.test('an invariant is checked after every revision, and its first violation is reported', async t => {
  const excerptsFor = (initial: StoredChange[], ...steps: StoredChange[]): string[] => {
    const tracker = new InvariantChecker(atMostOneConfigMap)
    tracker.initialize(initial, 1)
    tracker.applyChanges(steps, 9)
    t.equal(tracker.snapshot.revision, 9)
    return tracker.violations.map(({ excerpt }) => excerpt)
  }
  const a = change(2, 'ConfigMap a', managedBy('jane', '1'))
  const b = change(3, 'ConfigMap b', managedBy('joe', '1'))
  for (const [name, initial, steps, excerpts] of [
    ['a valid initial state has no violation', [a], [], []],
    [
      'objects that exist one after the other are no violation',
      [],
      [a, change(3, 'ConfigMap a'), change(4, 'ConfigMap b', {})],
      []
    ],
    ['the report names the writer', [], [a, b], ['2 of them\nat 3, when ConfigMap default/b was created by joe']],
    ['a violation in the initial state is reported', [a, b], [], ['2 of them\nat the start']],
    [
      'only the first violation is reported',
      [a],
      [b, change(4, 'ConfigMap c', {})],
      ['2 of them\nat 3, when ConfigMap default/b was created by joe']
    ],
    [
      'states within one transaction are not checked',
      [a],
      [change(3, 'ConfigMap b', {}), change(3, 'ConfigMap a')],
      []
    ],
    [
      'a kind with the same name in another group is not counted',
      [a],
      [{ ...b, object: { ...(b.object as ApiObject), apiVersion: 'example.com/v1' } }],
      []
    ]
  ] as const)
    t.strictSame(excerptsFor([...initial], ...steps), excerpts, name)
})

t.test('a violation names the field manager that made the change', async t => {
  const tracker = new InvariantChecker({ unchanged: now => (now.revision > 2 ? 'it was' : undefined) })
  tracker.initialize(
    [change(1, 'ConfigMap a', { managedFields: [{ manager: 'jane' }, { manager: 'joe', time: '1' }] })],
    2
  )
  tracker.applyChanges(
    [change(3, 'ConfigMap a', { managedFields: [{ manager: 'jane' }, { manager: 'joe', time: '2' }] })],
    3
  )
  t.match(tracker.violations[0]?.excerpt, /ConfigMap default\/a was changed by joe$/)
})

t.test('the built-in invariants report stuck deletions, orphans and unobserved generations', async t => {
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'a-uid' }
  const terminating = { deletionTimestamp: '2026' }
  for (const [objects, expected] of [
    [[change(1, 'Pod p', {}), change(1, 'ConfigMap a', { generation: 2, status: { observedGeneration: 2 } })], ''],
    [[change(1, 'Pod p', terminating)], 'Pod default/p still exists'],
    [[change(1, 'Pod p', { ...terminating, finalizers: ['x/y'] })], 'Pod default/p still exists: it waits for x/y'],
    [[change(1, 'Pod p', { ownerReferences: [owner] }), change(1, 'ConfigMap a', {})], ''],
    [[change(1, 'Pod p', { ownerReferences: [owner] })], 'Pod default/p still exists without ConfigMap a'],
    [
      [change(1, 'Pod p', { ownerReferences: [owner] }), change(1, 'ConfigMap a', { uid: 'new' })],
      'Pod default/p still exists without ConfigMap a'
    ],
    [
      [change(1, 'Pod p', { generation: 3, status: { observedGeneration: 2 } })],
      'Pod default/p has generation 3, but observedGeneration 2'
    ]
  ] as const) {
    const tracker = new InvariantChecker({})
    tracker.initialize(objects, 1)
    const excerpts = checkInvariants(builtInInvariants, tracker.snapshot).map(({ excerpt }) => excerpt)
    t.strictSame(excerpts, expected === '' ? [] : [expected])
  }
})

t.test("a changed UID or an incorrect generation in the store's history is a violation", async t => {
  const withGeneration = (generation: number, replicas: number | undefined, extraSpec: object = {}): ObjectFields => ({
    generation,
    spec: { replicas, ...extraSpec }
  })
  for (const [name, before, after, violationCount] of [
    ['a spec change with a new generation is valid', withGeneration(1, 1), withGeneration(2, 2), 0],
    [
      'an equivalent spec keeps its generation',
      withGeneration(1, 1, { a: 1, b: [] }),
      withGeneration(1, 1, { b: null, a: 1 }),
      0
    ],
    [
      'adding an empty field may increase the generation',
      withGeneration(1, 1),
      withGeneration(2, 1, { strategy: {} }),
      0
    ],
    ['a spec change without a new generation is a violation', withGeneration(1, 1), withGeneration(1, 2), 1],
    ['a new generation without a spec change is a violation', withGeneration(1, 1), withGeneration(2, 1), 1],
    ['a changed UID is a violation', withGeneration(1, 1), { ...withGeneration(1, 1), uid: 'other' }, 1]
  ] as const) {
    const history = new StoredHistory()
    history.applyChanges([change(1, 'Pod p', before), change(2, 'Pod p', after)])
    t.equal(history.violations().length, violationCount, name)
  }
})

t.test('a client must not receive an older state than it received before', async t => {
  const history = new StoredHistory()
  const old = (name: string): StoredChange => change(4, `ConfigMap ${name}`, {})
  history.initialize([old('a'), old('b')], 9)
  history.applyChanges([
    change(10, 'ConfigMap a', { labels: { a: '1' } }),
    change(11, 'ConfigMap c', {}),
    change(12, 'ConfigMap b')
  ])
  let us = 0
  const response = (
    isRead: boolean,
    name: string,
    revision: number,
    ...objects: readonly string[]
  ): ObservedResponse => ({
    group: '',
    plural: 'configmaps',
    namespace: 'default',
    name,
    isRead,
    revision,
    invokedUs: ++us,
    returnedUs: ++us,
    objects: objects.map(text => {
      const [objectName = '', at] = text.split('@')
      return { namespace: 'default', name: objectName, revision: Number(at) }
    })
  })
  const writeResponse = response(false, 'a', 0, 'a@10')
  for (const [name, violationCount, ...responses] of [
    ['reading the written revision is valid', 0, writeResponse, response(true, 'a', 0, 'a@10')],
    ['reading an older revision after the write is a violation', 1, writeResponse, response(true, 'a', 0, 'a@3')],
    [
      'reading an older revision before the write is valid',
      0,
      response(true, 'a', 0, 'a@3'),
      response(false, 'a', 0, 'a@10')
    ],
    ['a current list is valid', 0, writeResponse, response(true, '', 11, 'a@10', 'b@4', 'c@11')],
    ['a stale list is a violation', 1, writeResponse, response(true, '', 9, 'a@4', 'b@4')],
    ['a list that omits an object is a violation', 1, response(true, '', 12, 'a@10')],
    ['not finding a created object is a violation', 1, response(false, 'c', 0, 'c@11'), response(true, 'c', 0)],
    ['not finding an object that may be deleted is valid', 0, response(true, 'b', 0, 'b@4'), response(true, 'b', 0)],
    ['a resource that is not in the store is ignored', 0, { ...writeResponse, plural: 'dreams' }]
  ] as const)
    t.equal(history.violations(responses).length, violationCount, name)
})
