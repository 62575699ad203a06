// Table-driven tests of JSON merge patch, JSON patch and strategic merge patch.

import * as fc from 'fast-check'
import { applyPatch, type Operation } from 'rfc6902'
import t from 'tap'
import {
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  cloneJson,
  type Json,
  type PatchResult,
  type Schema
} from '../../../../lib/kubernetes/object/index.js'

/** Returns the patched value, or the error's code and message. */
const outcome = (result: PatchResult): Json =>
  result.ok ? result.value : `${result.error.code} ${result.error.message}`
const unprocessable = '422 the server rejected our request due to an error in our request'

t.test('a JSON merge patch gives the results in RFC 7386, appendix A', async t => {
  const table: readonly [Json, Json, Json][] = [
    [{ a: 'b' }, { a: 'c' }, { a: 'c' }],
    [{ a: 'b' }, { b: 'c' }, { a: 'b', b: 'c' }],
    [{ a: 'b' }, { a: null }, {}],
    [{ a: 'b', b: 'c' }, { a: null }, { b: 'c' }],
    [{ a: ['b'] }, { a: 'c' }, { a: 'c' }],
    [{ a: 'c' }, { a: ['b'] }, { a: ['b'] }],
    [{ a: { b: 'c' } }, { a: { b: 'd', c: null } }, { a: { b: 'd' } }],
    [{ a: [{ b: 'c' }] }, { a: [1] }, { a: [1] }],
    [
      ['a', 'b'],
      ['c', 'd'],
      ['c', 'd']
    ],
    [{ a: 'b' }, ['c'], ['c']],
    [{ a: 'foo' }, null, null],
    [{ e: null }, { a: 1 }, { e: null, a: 1 }],
    [[1, 2], { a: 'b', c: null }, { a: 'b' }],
    [{}, { a: { bb: { ccc: null } } }, { a: { bb: {} } }]
  ]
  for (const [target, patch, expected] of table) {
    const before = cloneJson(target)
    t.strictSame(outcome(applyMergePatch(target, patch)), expected, JSON.stringify(patch))
    t.strictSame(target, before, 'the target is not changed')
  }
  const polluting = JSON.parse('{"__proto__": {"polluted": true}}') as Json
  const result = outcome(applyMergePatch({}, polluting))
  t.equal(JSON.stringify(result), '{"__proto__":{"polluted":true}}')
  t.equal(({} as Record<string, unknown>).polluted, undefined)
  let deep: Json = {}
  for (let level = 0; level < 200; level++) deep = { a: deep }
  t.match(outcome(applyMergePatch({}, deep)), /^400 /)
})

t.test("a JSON patch applies its operations like upstream's library", async t => {
  const table: readonly [Json, Json, Json][] = [
    [{ a: 1 }, [{ op: 'add', path: '/b', value: 2 }], { a: 1, b: 2 }],
    [{ a: [1, 2] }, [{ op: 'add', path: '/a/1', value: 9 }], { a: [1, 9, 2] }],
    [{ a: [1] }, [{ op: 'add', path: '/a/-', value: 2 }], { a: [1, 2] }],
    [{ a: [1] }, [{ op: 'add', path: '/a/2', value: 2 }], unprocessable],
    [{ a: 1 }, [{ op: 'remove', path: '/a' }], {}],
    [{ a: 1 }, [{ op: 'remove', path: '/b' }], unprocessable],
    [
      { a: { 'x/y': 1, 'm~n': 2 } },
      [
        { op: 'remove', path: '/a/x~1y' },
        { op: 'replace', path: '/a/m~0n', value: 3 }
      ],
      { a: { 'm~n': 3 } }
    ],
    [{ a: 1 }, [{ op: 'replace', path: '/b', value: 2 }], { a: 1, b: 2 }],
    [{ a: [1, 2] }, [{ op: 'replace', path: '/a/2', value: 2 }], unprocessable],
    [{ a: [1, 2] }, [{ op: 'remove', path: '/a/-1' }], { a: [1] }],
    [{ a: [1, 2] }, [{ op: 'add', path: '/a/-1', value: 3 }], { a: [1, 2, 3] }],
    [{ a: [1, 2] }, [{ op: 'replace', path: '/a/-2', value: 3 }], { a: [3, 2] }],
    [{ a: [1, 2] }, [{ op: 'test', path: '/a/-1', value: 2 }], { a: [1, 2] }],
    [{ a: [1, 2] }, [{ op: 'remove', path: '/a/-3' }], unprocessable],
    [{ a: [1, 2] }, [{ op: 'remove', path: '/a/x' }], unprocessable],
    [{ a: [{ b: 1 }] }, [{ op: 'add', path: '/a/-1/c', value: 2 }], { a: [{ b: 1, c: 2 }] }],
    [{ a: {} }, [{ op: 'add', path: '/a/constructor', value: 'x' }], { a: { constructor: 'x' } }],
    [{ a: { prototype: 1 } }, [{ op: 'remove', path: '/a/prototype' }], { a: {} }],
    [{ a: 1 }, [{ op: 'test', path: '/b', value: null }], { a: 1 }],
    [{ a: 1 }, [{ op: 'move', from: '/b', path: '/c' }], unprocessable],
    [{ a: 1, b: 2 }, [{ op: 'move', from: '/a', path: '/c' }], { b: 2, c: 1 }],
    [{ a: { b: 1 } }, [{ op: 'move', from: '/a', path: '/a/b' }], unprocessable],
    [{ a: 1 }, [{ op: 'copy', from: '/a', path: '/b' }], { a: 1, b: 1 }],
    [
      { a: 1 },
      [
        { op: 'test', path: '/a', value: 1 },
        { op: 'add', path: '/ok', value: true }
      ],
      { a: 1, ok: true }
    ],
    [{ a: 1 }, [{ op: 'test', path: '/a', value: 2 }], unprocessable],
    [{ a: [{ b: 1 }] }, [{ op: 'test', path: '/a/0', value: { b: 1 } }], { a: [{ b: 1 }] }],
    [{ a: 1 }, [{ op: 'add', path: '/x/y', value: 1 }], unprocessable],
    [{ a: 1 }, [{ op: 'replace', path: '', value: { z: 1 } }], { z: 1 }],
    [{ a: 1 }, [{ op: 'spin', path: '/a' }], unprocessable],
    [{ a: 1 }, [{ op: 'add', path: 'a', value: 1 }], unprocessable],
    [{ a: 1 }, [{ op: 'add', path: '/toString/x', value: 1 }], unprocessable],
    [{ a: 1 }, [{ op: 'add', path: '/__proto__/x', value: 1 }], unprocessable],
    [{ a: 1 }, { op: 'add' }, '400 json: cannot unmarshal object into Go value of type jsonpatch.Patch'],
    [{ a: 1 }, [], { a: 1 }]
  ]
  for (const [target, patch, expected] of table) {
    const before = cloneJson(target)
    t.strictSame(outcome(applyJsonPatch(target, patch)), expected, JSON.stringify(patch))
    t.strictSame(target, before, 'the target is not changed')
  }
  const many = Array.from({ length: 10_001 }, () => ({ op: 'test', path: '/a', value: 1 }))
  t.match(outcome(applyJsonPatch({ a: 1 }, many)), /^413 .*maximum operations in a JSON patch is 10000, got 10001/)
  const bomb = Array.from({ length: 40 }, (_, index) => ({ op: 'copy', from: '/a', path: `/a/x${index}` }))
  t.equal(
    outcome(applyJsonPatch({ a: { seed: 'x'.repeat(100) } }, bomb)),
    unprocessable,
    'growth through repeated copies is limited'
  )
})

const schemas: Record<string, Schema> = {
  Pod: { type: 'object', properties: { metadata: { ref: 'Meta' }, spec: { ref: 'Spec' } } },
  Meta: {
    type: 'object',
    properties: {
      labels: { type: 'object', additionalProperties: { type: 'string' } },
      finalizers: { type: 'array', items: { type: 'string' }, patchStrategy: ['merge'] }
    }
  },
  Spec: {
    type: 'object',
    properties: {
      containers: { type: 'array', items: { ref: 'Container' }, patchStrategy: ['merge'], patchMergeKey: 'name' },
      strategy: { ref: 'Strategy', patchStrategy: ['retainKeys'] },
      tolerations: { type: 'array', items: { type: 'object' } },
      whole: { type: 'object', properties: {}, patchStrategy: ['replace'] }
    }
  },
  Strategy: { type: 'object', properties: { type: { type: 'string' }, rollingUpdate: { type: 'object' } } },
  Container: {
    type: 'object',
    properties: {
      name: { type: 'string' },
      args: { type: 'array', items: { type: 'string' } },
      env: { type: 'array', items: { type: 'object', properties: {} }, patchStrategy: ['merge'], patchMergeKey: 'name' }
    }
  }
}
const types = { get: (name: string): Schema | undefined => schemas[name] }
const strategic = (target: Json, patch: Json): Json => outcome(applyStrategicMergePatch(target, patch, 'Pod', types))
const containers = (...list: Json[]): Json => ({ spec: { containers: list } })
const c = (name: string, more: { [name: string]: Json } = {}): Json => ({ name, ...more })

t.test('a strategic merge patch merges lists by key and obeys its directives', async t => {
  const table: readonly [string, Json, Json, Json][] = [
    [
      'maps merge, null removes',
      { metadata: { labels: { a: '1', b: '2' } } },
      { metadata: { labels: { a: null, c: '3' } } },
      { metadata: { labels: { b: '2', c: '3' } } }
    ],
    [
      'items merge by key',
      containers(c('a', { image: 'x' }), c('b')),
      containers(c('a', { image: 'y' })),
      containers(c('a', { image: 'y' }), c('b'))
    ],
    ['new items come first without an order', containers(c('a')), containers(c('n')), containers(c('n'), c('a'))],
    [
      'setElementOrder decides',
      containers(c('a')),
      { spec: { containers: [c('n')], '$setElementOrder/containers': [c('a'), c('n')] } },
      containers(c('a'), c('n'))
    ],
    [
      'setElementOrder alone reorders',
      containers(c('a'), c('b')),
      { spec: { '$setElementOrder/containers': [c('b'), c('a')] } },
      containers(c('b'), c('a'))
    ],
    [
      'server-only items keep their place',
      containers(c('a'), c('s'), c('b')),
      { spec: { '$setElementOrder/containers': [c('b'), c('a')] } },
      containers(c('s'), c('b'), c('a'))
    ],
    [
      '$patch delete removes an item',
      containers(c('a'), c('b')),
      containers({ name: 'a', $patch: 'delete' }),
      containers(c('b'))
    ],
    [
      '$patch delete ignores a missing item',
      containers(c('a')),
      containers({ name: 'x', $patch: 'delete' }),
      containers(c('a'))
    ],
    [
      '$patch replace replaces a list',
      containers(c('a'), c('b')),
      containers({ $patch: 'replace' }, c('z')),
      containers(c('z'))
    ],
    [
      '$patch replace replaces a map',
      { metadata: { labels: { a: '1' } } },
      { metadata: { labels: { $patch: 'replace', z: '1' } } },
      { metadata: { labels: { z: '1' } } }
    ],
    [
      '$patch delete empties a map',
      { metadata: { labels: { a: '1' } } },
      { metadata: { labels: { $patch: 'delete' } } },
      { metadata: { labels: {} } }
    ],
    [
      'nested lists merge',
      containers(c('a', { env: [{ name: 'X', value: '1' }] })),
      containers(c('a', { env: [{ name: 'Y', value: '2' }] })),
      containers(
        c('a', {
          env: [
            { name: 'Y', value: '2' },
            { name: 'X', value: '1' }
          ]
        })
      )
    ],
    [
      'lists without strategy are replaced',
      containers(c('a', { args: ['1', '2'] })),
      containers(c('a', { args: ['3'] })),
      containers(c('a', { args: ['3'] }))
    ],
    [
      'lists of maps without strategy are replaced',
      { spec: { tolerations: [{ key: 'a' }] } },
      { spec: { tolerations: [{ key: 'b' }] } },
      { spec: { tolerations: [{ key: 'b' }] } }
    ],
    [
      'primitive lists merge as sets',
      { metadata: { finalizers: ['a', 'b'] } },
      { metadata: { finalizers: ['c', 'a'] } },
      { metadata: { finalizers: ['c', 'a', 'b'] } }
    ],
    [
      'deleteFromPrimitiveList',
      { metadata: { finalizers: ['a', 'b', 'c'] } },
      { metadata: { '$deleteFromPrimitiveList/finalizers': ['b'] } },
      { metadata: { finalizers: ['a', 'c'] } }
    ],
    [
      'add and delete with order',
      { metadata: { finalizers: ['a', 'b'] } },
      {
        metadata: {
          '$deleteFromPrimitiveList/finalizers': ['a'],
          '$setElementOrder/finalizers': ['c', 'b'],
          finalizers: ['c']
        }
      },
      { metadata: { finalizers: ['c', 'b'] } }
    ],
    [
      'retainKeys drops the others',
      { spec: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1 } } } },
      { spec: { strategy: { $retainKeys: ['type'], type: 'Recreate' } } },
      { spec: { strategy: { type: 'Recreate' } } }
    ],
    [
      'retainKeys must list what is set',
      { spec: { strategy: {} } },
      { spec: { strategy: { $retainKeys: [], type: 'x' } } },
      '400 invalid patch format of retainKeys'
    ],
    [
      'replace strategy takes the patch whole',
      { spec: { whole: { a: 1 } } },
      { spec: { whole: { b: 2 } } },
      { spec: { whole: { b: 2 } } }
    ],
    [
      'directives do not leak into new values',
      {},
      {
        spec: {
          containers: [c('a'), { name: 'b', $patch: 'delete' }],
          '$setElementOrder/containers': [c('a')],
          strategy: { $retainKeys: ['type'], type: 'x' }
        }
      },
      { spec: { containers: [c('a')], strategy: { type: 'x' } } }
    ],
    [
      'nulls in new values are dropped',
      {},
      { metadata: { labels: { a: null, b: '1' } } },
      { metadata: { labels: { b: '1' } } }
    ],
    [
      'a value of another type is replaced',
      { spec: { strategy: 'x' } },
      { spec: { strategy: { type: 'y' } } },
      { spec: { strategy: { type: 'y' } } }
    ],
    [
      'an item without its merge key is rejected',
      containers(c('a')),
      containers({ image: 'x' }),
      '500 map: map[image:x] does not contain declared merge key: name'
    ],
    [
      'an unknown $patch is rejected',
      containers(c('a')),
      containers({ name: 'a', $patch: 'burn' }),
      '500 unknown patch type: burn in map: map[$patch:burn name:a]'
    ],
    [
      '$patch is ignored for a missing map',
      {},
      { metadata: { labels: { $patch: 'replace', z: '1' } } },
      { metadata: {} }
    ],
    [
      'lists of lists are rejected',
      { metadata: { finalizers: ['a'] } },
      { metadata: { finalizers: [['b']] } },
      unprocessable
    ],
    [
      'an order that contradicts the patch is rejected',
      containers(c('a')),
      { spec: { containers: [c('x'), c('y')], '$setElementOrder/containers': [c('y'), c('x')] } },
      "500 The order in patch list:\n[map[name:x] map[name:y]]\n doesn't match $setElementOrder list:\n[map[name:y] map[name:x]]\n"
    ],
    [
      'a malformed order is rejected',
      containers(c('a')),
      { spec: { '$setElementOrder/containers': 'x' } },
      '500 expected a []interface {}, but received a string'
    ],
    [
      'an order without a list name is rejected',
      containers(c('a')),
      { spec: { $setElementOrder: [] } },
      '400 invalid patch format of setElementOrder list'
    ],
    [
      'deleteFromPrimitiveList also applies to lists without a merge strategy',
      containers(c('a', { args: ['1', '2'] })),
      containers(c('a', { '$deleteFromPrimitiveList/args': ['1'] })),
      containers(c('a', { args: ['2'] }))
    ],
    [
      'a malformed deletion is rejected',
      { metadata: { finalizers: ['a'] } },
      { metadata: { '$deleteFromPrimitiveList/finalizers': 'a' } },
      '400 invalid patch format of primitive list'
    ]
  ]
  for (const [name, target, patch, expected] of table) {
    const before = cloneJson(target)
    t.strictSame(strategic(target, patch), expected, name)
    t.strictSame(target, before, `${name}: the target is not changed`)
  }
})

t.test('JSON patch agrees with a reference implementation of RFC 6902 on patches that both accept', async t => {
  const names = fc.constantFrom('a', 'b', 'c')
  const leaf = fc.constantFrom<Json>(1, 'x', null, true)
  const plain = { noNullPrototype: true }
  const { tree } = fc.letrec<{ tree: Json }>(tie => ({
    tree: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie('tree'), { maxLength: 3 }),
      fc.dictionary(names, tie('tree'), plain)
    )
  }))
  const path = fc
    .array(fc.constantFrom('a', 'b', 'c', '0', '1', '-'), { minLength: 1, maxLength: 3 })
    .map(tokens => `/${tokens.join('/')}`)
  const operation = fc.oneof(
    fc.record({ op: fc.constantFrom('add', 'replace', 'test'), path, value: tree }),
    fc.record({ op: fc.constant('remove'), path }),
    fc.record({ op: fc.constantFrom('move', 'copy'), from: path, path })
  )
  let compared = 0
  await fc.assert(
    fc.property(fc.dictionary(names, tree, plain), operation, (target, step) => {
      const result = applyJsonPatch(target, [step])
      if (!result.ok) return
      const reference = cloneJson(target)
      const [failure] = applyPatch(reference, [step as Operation])
      // The reference implementation accepts fewer patches. The table above covers the differences.
      if (failure !== null && failure !== undefined) return
      compared++
      t.strictSame(result.value, reference, JSON.stringify([target, step]))
    }),
    { seed: 6902, numRuns: 500 }
  )
  t.ok(compared > 50, `${compared} patches compared`)
})

t.test('a strategic merge patch is idempotent and handles large lists', async t => {
  const names = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd', 'e'))
  await fc.assert(
    fc.property(names, names, (old, added) => {
      const patch = containers(...added.map(name => c(name, { image: 'new' })))
      const once = strategic(containers(...old.map(name => c(name))), patch)
      t.strictSame(strategic(once, patch), once)
      const resultNames = (once as { spec: { containers: { name: string }[] } }).spec.containers.map(
        container => container.name
      )
      return (
        new Set(resultNames).size === resultNames.length && [...old, ...added].every(name => resultNames.includes(name))
      )
    }),
    { seed: 1 }
  )
  const big = containers(...Array.from({ length: 20_000 }, (_, index) => c(`c${index}`)))
  const result = strategic(big, big) as { spec: { containers: Json[] } }
  t.equal(result.spec.containers.length, 20_000)
})
