// Tests which invariants a history violates, and that the report says when and by whom.

import t from 'tap'
import { brokenNow, type Laws, Past, type Shown, type StoredChange, StoredHistory, standing } from '../../lib/checkers/index.js'
import type { ApiObject } from '../../lib/kubernetes/object/index.js'

type Of = Partial<ApiObject['metadata']> & { spec?: object; status?: object }

/** Builds a change to an object such as "ConfigMap a" in the default namespace. Without fields, the change is a deletion. */
function change(revision: number, what: string, of?: Of): StoredChange {
  const [kind = '', name = ''] = what.split(' ')
  const key = `/registry/${kind.toLowerCase()}s/default/${name}`
  if (of === undefined) return { revision, key, object: undefined }
  const { spec, status, ...metadata } = of
  const object = { apiVersion: 'v1', kind, metadata: { name, namespace: 'default', uid: `${name}-uid`, ...metadata }, spec, status }
  return { revision, key, object: object as ApiObject }
}

const by = (manager: string, time: string): Of => ({ managedFields: [{ manager, time }] })
const few: Laws = { few: now => now.list('v1', 'ConfigMap').length > 1 && `${now.list('v1', 'ConfigMap').length} of them` }

t.test('an invariant is checked after every revision, and its first violation is reported', async t => {
  const told = (begin: StoredChange[], ...steps: StoredChange[]): string[] => {
    const past = new Past(few)
    past.begin(begin, 1)
    past.take(steps, 9)
    t.equal(past.now.revision, 9)
    return past.broken.map(({ excerpt }) => excerpt)
  }
  const a = change(2, 'ConfigMap a', by('jane', '1'))
  const b = change(3, 'ConfigMap b', by('joe', '1'))
  for (const [name, begin, steps, excerpts] of [
    ['a valid initial state has no violation', [a], [], []],
    ['objects that exist one after the other are no violation', [], [a, change(3, 'ConfigMap a'), change(4, 'ConfigMap b', {})], []],
    ['the report names the writer', [], [a, b], ['2 of them\nat 3, when ConfigMap default/b was created by joe']],
    ['a violation in the initial state is reported', [a, b], [], ['2 of them\nat the start']],
    [
      'only the first violation is reported',
      [a],
      [b, change(4, 'ConfigMap c', {})],
      ['2 of them\nat 3, when ConfigMap default/b was created by joe']
    ],
    ['states within one transaction are not checked', [a], [change(3, 'ConfigMap b', {}), change(3, 'ConfigMap a')], []],
    [
      'a kind with the same name in another group is not counted',
      [a],
      [{ ...b, object: { ...(b.object as ApiObject), apiVersion: 'example.com/v1' } }],
      []
    ]
  ] as const)
    t.strictSame(told([...begin], ...steps), excerpts, name)
})

t.test('a violation names the field manager that made the change', async t => {
  const past = new Past({ unchanged: now => (now.revision > 2 ? 'it was' : undefined) })
  past.begin([change(1, 'ConfigMap a', { managedFields: [{ manager: 'jane' }, { manager: 'joe', time: '1' }] })], 2)
  past.take([change(3, 'ConfigMap a', { managedFields: [{ manager: 'jane' }, { manager: 'joe', time: '2' }] })], 3)
  t.match(past.broken[0]?.excerpt, /ConfigMap default\/a was changed by joe$/)
})

t.test('the built-in invariants report stuck deletions, orphans and unobserved generations', async t => {
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'a-uid' }
  const marked = { deletionTimestamp: '2026' }
  for (const [objects, said] of [
    [[change(1, 'Pod p', {}), change(1, 'ConfigMap a', { generation: 2, status: { observedGeneration: 2 } })], ''],
    [[change(1, 'Pod p', marked)], 'Pod default/p still exists'],
    [[change(1, 'Pod p', { ...marked, finalizers: ['x/y'] })], 'Pod default/p still exists: it waits for x/y'],
    [[change(1, 'Pod p', { ownerReferences: [owner] }), change(1, 'ConfigMap a', {})], ''],
    [[change(1, 'Pod p', { ownerReferences: [owner] })], 'Pod default/p still exists without ConfigMap a'],
    [
      [change(1, 'Pod p', { ownerReferences: [owner] }), change(1, 'ConfigMap a', { uid: 'new' })],
      'Pod default/p still exists without ConfigMap a'
    ],
    [[change(1, 'Pod p', { generation: 3, status: { observedGeneration: 2 } })], 'Pod default/p has generation 3, but observedGeneration 2']
  ] as const) {
    const past = new Past({})
    past.begin(objects, 1)
    const excerpts = brokenNow(standing, past.now).map(({ excerpt }) => excerpt)
    t.strictSame(excerpts, said === '' ? [] : [said])
  }
})

t.test('the generation and UID guarantees are checked against the history of the store', async t => {
  const grown = (generation: number, replicas: number | undefined, more: object = {}): Of => ({ generation, spec: { replicas, ...more } })
  for (const [name, before, after, broken] of [
    ['a spec change with a new generation is valid', grown(1, 1), grown(2, 2), 0],
    ['an equivalent spec keeps its generation', grown(1, 1, { a: 1, b: [] }), grown(1, 1, { b: null, a: 1 }), 0],
    ['adding an empty field may increase the generation', grown(1, 1), grown(2, 1, { strategy: {} }), 0],
    ['a spec change without a new generation is a violation', grown(1, 1), grown(1, 2), 1],
    ['a new generation without a spec change is a violation', grown(1, 1), grown(2, 1), 1],
    ['a changed UID is a violation', grown(1, 1), { ...grown(1, 1), uid: 'other' }, 1]
  ] as const) {
    const history = new StoredHistory()
    history.take([change(1, 'Pod p', before), change(2, 'Pod p', after)])
    t.equal(history.violations().length, broken, name)
  }
})

t.test('a client must not receive an older state than it received before', async t => {
  const history = new StoredHistory()
  const old = (name: string): StoredChange => change(4, `ConfigMap ${name}`, {})
  history.begin([old('a'), old('b')], 9)
  history.take([change(10, 'ConfigMap a', { labels: { a: '1' } }), change(11, 'ConfigMap c', {}), change(12, 'ConfigMap b')])
  let us = 0
  const shown = (isRead: boolean, name: string, revision: number, ...objects: readonly string[]): Shown => ({
    group: '',
    plural: 'configmaps',
    namespace: 'default',
    name,
    isRead,
    revision,
    invokedUs: ++us,
    returnedUs: ++us,
    objects: objects.map(text => {
      const [own = '', at] = text.split('@')
      return { namespace: 'default', name: own, revision: Number(at) }
    })
  })
  const wrote = shown(false, 'a', 0, 'a@10')
  for (const [name, broken, ...answers] of [
    ['reading the written revision is valid', 0, wrote, shown(true, 'a', 0, 'a@10')],
    ['reading an older revision after the write is a violation', 1, wrote, shown(true, 'a', 0, 'a@3')],
    ['reading an older revision before the write is valid', 0, shown(true, 'a', 0, 'a@3'), shown(false, 'a', 0, 'a@10')],
    ['a current list is valid', 0, wrote, shown(true, '', 11, 'a@10', 'b@4', 'c@11')],
    ['a stale list is a violation', 1, wrote, shown(true, '', 9, 'a@4', 'b@4')],
    ['a list that omits an object is a violation', 1, shown(true, '', 12, 'a@10')],
    ['not finding a created object is a violation', 1, shown(false, 'c', 0, 'c@11'), shown(true, 'c', 0)],
    ['not finding an object that may be deleted is valid', 0, shown(true, 'b', 0, 'b@4'), shown(true, 'b', 0)],
    ['a resource that is not in the store is ignored', 0, { ...wrote, plural: 'dreams' }]
  ] as const)
    t.equal(history.violations(answers).length, broken, name)
})
