// Tests an object's change history, diffs and YAML formatting.

import t from 'tap'
import { parse } from 'yaml'
import {
  changeHistoryOf,
  detailFieldsOf,
  diffObjects,
  isUnredacted,
  toManifest,
  yamlOf
} from '../../../../../lib/tools/dashboard/views/index.js'
import { historyFrom, object, removed, second, stored } from '../../../observability/history/trace-record-builders.js'

t.test('a diff lists the path, old value and new value of each changed field', t => {
  const table: readonly (readonly [unknown, unknown, readonly string[]])[] = [
    [{ spec: { replicas: 3 } }, { spec: { replicas: 5 } }, ['spec.replicas 3 → 5']],
    [{ a: 1 }, { a: 1, b: [] }, ['b  → []']],
    [{ a: { b: 'x' } }, {}, ['a {"b":"x"} → ']],
    [
      { status: { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: '1' }] } },
      { status: { conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: '2' }] } },
      ['status.conditions[Ready].status False → True']
    ],
    [{ c: [] }, { c: [{ name: 'web', image: 'nginx' }] }, ['c[web]  → {"name":"web","image":"nginx"}']],
    [{ metadata: { resourceVersion: '1' } }, { metadata: { resourceVersion: '2' } }, []],
    [{ a: [1, 2] }, { a: [1, 3] }, ['a [1,2] → [1,3]']],
    [{ t: { status: 'x' } }, { t: null }, ['t x → ']]
  ]
  for (const [before, after, lines] of table) {
    const found = diffObjects(before, after).map(item => `${item.path} ${item.before} → ${item.after}`)
    t.strictSame(found, lines)
  }
  t.end()
})

function changesIn(records, us = 100 * second) {
  const { key } = records.find(({ what }) => what === 'object')
  return changeHistoryOf(historyFrom(records), key, us).map(({ atUs, what }) => `${atUs ?? 'earlier'} ${what}`)
}

t.test('a change from before the start of the cluster has no time', async t => {
  const clock = { what: 'clock', atUs: 0, clusterMs: Date.UTC(2030, 0, 1, 12, 0, 0, 900), scale: 1 }
  const map = (time, a) =>
    object('ConfigMap', 'a', { metadata: { creationTimestamp: `2030-01-01T${time}Z` }, spec: { a } })
  const old = [stored(0, 1, map('11:00:00', 1)), stored(0, 2, map('11:00:00', 2)), stored(9, 3, map('11:00:00', 3))]
  t.strictSame(changesIn([clock, ...old]), ['9 changed', 'earlier changed', 'earlier first seen'])
  t.strictSame(changesIn([clock, stored(0, 1, map('12:00:00', 1))]), ['0 created'])
  const late = stored(9 * second, 7, map('12:00:01', 1))
  t.strictSame(changesIn([clock, late]), ['9000000 created'], 'a creation can be seen late, without its write')
  const entry = {
    type: 'write',
    object: 'ConfigMap/default/a',
    resource: 'configmaps',
    revision: 5,
    previous: 0,
    changes: []
  }
  const creation = { what: 'history', atUs: second, clusterMs: 0, address: 'control-0/apiserver', entry }
  t.strictSame(changesIn([clock, creation, late]), ['9000000 first seen'], 'an earlier version has been skipped')
})

t.test('a restore is not shown as a creation or a deletion', async t => {
  const entry = { type: 'restore', id: 'r', backupRevision: 1, backupTerm: 1, revision: 1, term: 2 }
  const restore = { what: 'history', atUs: 3, clusterMs: 0, address: 'root/main', entry }
  const map = object('ConfigMap', 'a')
  t.strictSame(changesIn([stored(1, 1, map), removed(2, 2, map), restore, stored(4, 1, map)]), [
    '4 restored',
    '2 deleted',
    '1 created'
  ])
  t.strictSame(changesIn([stored(2, 2, map), restore, removed(4, 1, map)]), ['4 removed by a restore', '2 created'])
})

t.test('an edit is listed even if it is hidden, or at the end of a long value', async t => {
  const secret = { ...object('Secret', 'a'), data: { password: '(hidden)' } }
  t.strictSame(changesIn([stored(1, 1, secret), stored(2, 2, secret)]), ['2 changed', '1 created'])
  const [difference] = diffObjects({ text: `${'x'.repeat(200)}old` }, { text: `${'x'.repeat(200)}new` })
  t.match(`${difference?.before} ${difference?.after}`, /^…x+old …x+new$/)
})

t.test('the history lists changes up to the given time, newest first, and skips versions without differences', t => {
  const web = (replicas: number) => object('Deployment', 'web', { spec: { replicas } })
  const versions = [
    stored(1, 1, web(1)),
    stored(2, 2, web(1)),
    stored(3, 3, web(2)),
    removed(4, 4, web(2)),
    stored(5, 5, web(7))
  ]
  const changesUntil = (us: number, since = 0) => changesIn([...versions, { what: 'snapshot', atUs: since }], us)
  t.strictSame(changesUntil(4), ['4 deleted', '3 changed', '1 created'])
  t.strictSame(changesUntil(5)[0], '5 created')
  t.strictSame(changesUntil(3, second), ['3 changed', '1 first seen'])
  t.end()
})

t.test('formatted YAML parses back to the same values', t => {
  const values = {
    texts: [
      '',
      'plain text',
      'yes',
      'null',
      '1.28',
      '- a',
      'a: b',
      'a #b',
      ' x',
      'x ',
      '@a',
      '"',
      'ü',
      'a:',
      'nginx:1.28',
      '2026-01-01',
      '0x1f',
      '<b>',
      '*'
    ],
    lines: 'a\n  b\n\nc',
    ended: 'a\nb\n',
    twice: 'a\n\n',
    tabbed: 'a\tb\nc',
    empty: { list: [], map: {}, nothing: null },
    nested: [[1, [2]], [{ a: 1, b: { c: [true, -1.5] } }]],
    'odd key: x': 1,
    on: 1
  }
  t.strictSame(parse(yamlOf(values)), values)
  t.end()
})

t.test('the editable manifest omits the status and server-generated metadata', t => {
  const item = object('ConfigMap', 'c', { metadata: { resourceVersion: '4', labels: { a: 'b' } }, status: { x: 1 } })
  const manifest = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'c', namespace: 'default', labels: { a: 'b' } }
  }
  t.strictSame(parse(yamlOf(toManifest({ ...item, data: { k: 'v' } }))), { ...manifest, data: { k: 'v' } })
  t.equal(isUnredacted({ ...object('Secret', 's'), data: { password: 'c2VjcmV0' } }), true)
  t.equal(isUnredacted({ ...object('Event', 'e'), message: 'Liveness probe failed: (not shown)' }), false)
  t.equal(
    isUnredacted({ ...object('Secret', 's'), data: { password: '(not shown)' } }),
    false,
    'a redacted Secret is detected, because applying it would lose its values'
  )
  t.hasStrict(detailFieldsOf({ ...item, data: { k: 'v' } }), [
    { name: 'status.x', text: '1' },
    { name: 'data.k', text: 'v' },
    { name: 'Labels', text: 'a=b' }
  ])
  t.end()
})
