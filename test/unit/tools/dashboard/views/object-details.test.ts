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
import { object, removed, second, stored } from '../../../observability/history/trace-record-builders.js'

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

t.test('the history lists changes up to the given time, newest first, and skips versions without differences', t => {
  const web = (replicas: number) => object('Deployment', 'web', { spec: { replicas } })
  const versions = [
    stored(1, 1, web(1)),
    stored(2, 2, web(1)),
    stored(3, 3, web(2)),
    removed(4, 4, web(2)),
    stored(5, 5, web(7))
  ]
  const changesUntil = (us: number, since = 0) =>
    changeHistoryOf(versions, us, since).map(({ atUs, what }) => `${atUs} ${what}`)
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
