// Tests server-side apply with several managers, using tables and properties that must hold for any sequence of
// applies.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import {
  type ApiObject,
  applyConfiguration,
  checkApplySchema,
  type FieldSet,
  type ManagedFieldsEntry,
  pathTexts,
  resolveRequestedEntries,
  type Schema,
  validateFieldManager
} from '../../../../lib/kubernetes/object/index.js'
import {
  compare,
  difference,
  fieldsOf,
  merge,
  readFieldSet,
  sortFieldSet,
  union,
  withoutSubtrees
} from '../../../../lib/kubernetes/object/structured-merge/index.js'

const text: Schema = { type: 'string' }
const models: Record<string, Schema> = {
  X: {
    type: 'object',
    properties: { apiVersion: text, kind: text, metadata: { ref: 'Meta' }, spec: { ref: 'Spec' } }
  },
  Meta: {
    type: 'object',
    properties: { name: text, labels: { type: 'object', additionalProperties: text } }
  },
  Spec: {
    type: 'object',
    properties: {
      size: { type: 'integer' },
      deep: { ref: 'Spec' },
      tags: { type: 'array', items: text, listType: 'set' },
      atoms: { type: 'array', items: text, listType: 'atomic' },
      choice: { type: 'object', mapType: 'atomic', properties: { a: text, b: text } },
      ports: { type: 'array', items: { ref: 'Port' }, listType: 'map', listMapKeys: ['port', 'protocol'] },
      amount: { type: 'string', format: 'quantity' }
    }
  },
  Port: {
    type: 'object',
    properties: {
      port: { type: 'integer' },
      protocol: { type: 'string', default: 'TCP' },
      name: text,
      tags: { type: 'array', items: text, listType: 'set' }
    }
  }
}
const schemas = { get: (name: string): Schema | undefined => models[name] }
const typed = { schemas, schemaName: 'X' }
const root = { ref: 'X' }

type Config = Record<string, unknown>
const config = (spec?: Config, labels?: Config): Config => ({
  apiVersion: 'v1',
  kind: 'X',
  metadata: { name: 'x', ...(labels === undefined ? {} : { labels }) },
  ...(spec === undefined ? {} : { spec })
})

t.test('a merged list follows the applied order, and keeps live-only items in their relative order', async t => {
  const table: readonly [live: string, stated: string, merged: string][] = [
    ['', 'ba', 'ba'],
    ['ab', '', 'ab'],
    ['ab', 'ba', 'ba'],
    ['abc', 'cab', 'cab'],
    ['axb', 'ba', 'xba'],
    ['ab', 'bc', 'abc'],
    ['ab', 'cb', 'acb'],
    ['xaby', 'bna', 'xbyna'],
    ['ab', 'cd', 'abcd'],
    ['abcd', 'dc', 'abdc']
  ]
  for (const [live, applied, merged] of table) {
    const tags = (
      merge({ spec: { tags: [...live] } }, { spec: { tags: [...applied] } }, root, schemas) as {
        spec: { tags: string[] }
      }
    ).spec.tags
    t.equal(tags.join(''), merged, `applying ${applied} to ${live}`)
  }
  const ports = merge(
    {
      spec: {
        ports: [
          { port: 1, protocol: 'TCP', name: 'a' },
          { port: 2, protocol: 'TCP' }
        ]
      }
    },
    { spec: { ports: [{ port: 2 }, { port: 1, tags: ['t'] }, { port: 1, protocol: 'UDP' }] } },
    root,
    schemas
  )
  t.strictSame(ports, {
    spec: {
      ports: [
        { port: 2, protocol: 'TCP' },
        { port: 1, protocol: 'TCP', name: 'a', tags: ['t'] },
        { port: 1, protocol: 'UDP' }
      ]
    }
  })
})

t.test("a configuration that violates its schema is rejected with upstream's message", async t => {
  const table: readonly [Config, string | undefined][] = [
    [{ spec: { size: 1, tags: null, deep: { deep: { size: 2 } }, amount: 5 } }, undefined],
    [{ sepc: {} }, '.sepc: field not declared in schema'],
    [{ spec: { deep: { x: 1 } } }, '.spec.deep.x: field not declared in schema'],
    [{ spec: { tags: ['a', 'b', 'a'] } }, '.spec.tags: duplicate entries for key [="a"]'],
    [
      { spec: { ports: [{ port: 1 }, { port: 1, protocol: 'TCP' }] } },
      '.spec.ports: duplicate entries for key [port=1,protocol="TCP"]'
    ],
    [{ spec: { atoms: ['a', 'a'] } }, undefined],
    [{ spec: { size: '1' } }, '.spec.size: expected numeric (int or float), got string'],
    [{ metadata: { name: 5 } }, '.metadata.name: expected string, got &value.valueUnstructured{Value:5}'],
    [{ metadata: { labels: ['a'] } }, '.metadata.labels: expected map, got &{[a]}'],
    [{ spec: { tags: { b: 1, a: 'x' } } }, '.spec.tags: expected list, got &{map[a:x b:1]}'],
    [
      { spec: { tags: [null] } },
      ".spec.tags: element 0: associative list without keys has an element that's an explicit null"
    ],
    [
      { spec: { size: true, atoms: [1] } },
      'errors:\n  .spec.size: expected numeric (int or float), got bool\n  .spec.atoms[0]: expected string, got &value.valueUnstructured{Value:1}'
    ]
  ]
  for (const [applied, error] of table) t.equal(checkApplySchema(applied, typed), error, JSON.stringify(applied))
})

t.test("a configuration's field set contains its leaves, map keys and list items", async t => {
  const table: readonly [Config, FieldSet][] = [
    [
      { spec: { size: 1, atoms: ['a'], choice: { a: 'x' } } },
      { 'f:spec': { 'f:size': {}, 'f:atoms': {}, 'f:choice': {} } }
    ],
    [{ metadata: { labels: { a: '1' } } }, { 'f:metadata': { 'f:labels': { 'f:a': {} } } }],
    [{ metadata: { labels: {} } }, { 'f:metadata': { 'f:labels': {} } }],
    [{ spec: { tags: [] } }, {}],
    [{ spec: { tags: ['a'] } }, { 'f:spec': { 'f:tags': { 'v:"a"': {} } } }],
    [
      { spec: { ports: [{ port: 1 }] } },
      { 'f:spec': { 'f:ports': { 'k:{"port":1,"protocol":"TCP"}': { '.': {}, 'f:port': {} } } } }
    ]
  ]
  for (const [applied, fields] of table) t.strictSame(fieldsOf(applied, root, schemas), fields, JSON.stringify(applied))
})

interface State {
  readonly object: ApiObject
  readonly conflicts: readonly string[]
}

/** Performs a forced apply as `manager`. Conflicts are formatted as `manager path`. */
function apply(live: ApiObject | undefined, manager: string, applied: Config): State {
  const applier = { manager, apiVersion: 'v1', time: 'now', reset: {} }
  const { object, entries, conflicts } = applyConfiguration(live, applied, applier, typed)
  const stored = JSON.parse(JSON.stringify(object), (_name, value) => (value === null ? undefined : value)) as ApiObject
  stored.metadata = { ...stored.metadata, managedFields: entries }
  return {
    object: stored,
    conflicts: conflicts.flatMap(({ entry, fields }) => pathTexts(fields).map(path => `${entry.manager} ${path}`))
  }
}

const specOf = (object: ApiObject): unknown => (object as ApiObject & { spec?: unknown }).spec
const ownersOf = (object: ApiObject): unknown =>
  Object.fromEntries(
    (object.metadata.managedFields ?? []).map(entry => [entry.manager, pathTexts(entry.fieldsV1 ?? {})])
  )

t.test('several appliers share fields, conflict on them and release them', async t => {
  const one = apply(undefined, 'one', config({ size: 1, tags: ['a', 'b'], ports: [{ port: 1, name: 'x' }] })).object
  const two = apply(one, 'two', config({ tags: ['b', 'c'], size: 1 }))
  t.strictSame(two.conflicts, [], 'applying the same value causes no conflict')
  const three = apply(two.object, 'three', config({ size: 3, ports: [{ port: 1, name: 'y' }] }))
  t.strictSame(three.conflicts.toSorted(), [
    'one .spec.ports[port=1,protocol="TCP"].name',
    'one .spec.size',
    'two .spec.size'
  ])
  const reduced = apply(two.object, 'one', config()).object
  t.strictSame(specOf(reduced), { size: 1, tags: ['b', 'c'] }, 'fields that another manager owns are kept')
  t.strictSame(
    ownersOf(reduced),
    { two: ['.spec.size', '.spec.tags[="b"]', '.spec.tags[="c"]'] },
    'a manager without fields has no entry'
  )
  const withNulls = config({ size: 1, tags: null, atoms: null })
  t.strictSame(
    apply(apply(undefined, 'one', withNulls).object, 'two', withNulls).conflicts,
    ['one .spec.atoms', 'one .spec.tags'],
    'a null is not stored, so it is a change each time'
  )
  const untracked: ApiObject = { ...reduced, metadata: { name: 'x' } }
  t.strictSame(apply(untracked, 'one', config({ size: 2 })).conflicts, ['before-first-apply .spec.size'])
})

const word = fc.constantFrom('a', 'b', 'c')
const { spec } = fc.letrec<{ spec: Config }>(tie => ({
  spec: fc.record(
    {
      size: fc.constantFrom(1, 2),
      deep: fc.option(tie('spec'), { maxDepth: 1, nil: { size: 1 } }),
      tags: fc.uniqueArray(word, { minLength: 1 }),
      atoms: fc.array(word, { minLength: 1, maxLength: 2 }),
      choice: fc.record({ a: word }),
      ports: fc.uniqueArray(
        fc.record({ port: fc.constantFrom(1, 2), name: word, tags: fc.uniqueArray(word, { minLength: 1 }) }),
        {
          minLength: 1,
          selector: port => port.port
        }
      )
    },
    { requiredKeys: [], noNullPrototype: true }
  )
}))
const anyConfig = fc
  .tuple(spec, fc.dictionary(word, word, { noNullPrototype: true, minKeys: 1 }))
  .map(([generated, labels]) => config(generated, labels))
const steps = fc.array(fc.tuple(fc.constantFrom('one', 'two', 'three'), anyConfig), { minLength: 1, maxLength: 5 })
const seed = 20_251
const fields = (object: ApiObject): FieldSet => {
  const { managedFields: _entries, ...metadata } = object.metadata
  const { 'f:apiVersion': _version, 'f:kind': _kind, ...rest } = fieldsOf({ ...object, metadata }, root, schemas)
  return difference(rest, { 'f:metadata': { 'f:name': {} } })
}
const run = (sequence: readonly (readonly [string, Config])[]): ApiObject =>
  sequence.reduce<ApiObject | undefined>(
    (live, [manager, applied]) => apply(live, manager, applied).object,
    undefined
  ) as ApiObject

t.test("apply is idempotent, tracks every field's owner and commutes for disjoint fields", async () => {
  const bare = ['one', 'two', 'three'].map(name => [name, config()] as const)
  await fc.assert(
    fc.property(steps, sequence => {
      const object = run(sequence)
      const [manager, last] = sequence.at(-1) as [string, Config]
      assert.deepEqual(apply(object, manager, last), { object, conflicts: [] }, 'applying again changes nothing')
      const managed = (object.metadata.managedFields ?? []).map(entry => entry.fieldsV1 ?? {}).reduce(union, {})
      assert.deepEqual(managed, fields(object), 'exactly the existing fields have an owner')
      const remaining = run([...sequence, ...bare])
      assert.deepEqual(
        [fields(remaining), remaining.metadata.managedFields],
        [{}, []],
        'a field is removed when its last owner drops it'
      )
    }),
    { seed, numRuns: 100 }
  )
  const disjointConfig = (
    letters: readonly string[],
    port: number,
    more: Record<string, fc.Arbitrary<unknown>>
  ): fc.Arbitrary<Config> => {
    const some = fc.uniqueArray(fc.constantFrom(...letters), { minLength: 1 })
    const ports = fc.record({ port: fc.constant(port), name: word }).map(generated => [generated])
    return fc
      .tuple(fc.record({ tags: some, ports, ...more }, { requiredKeys: [], noNullPrototype: true }), some)
      .map(([generated, labels]) => config(generated, Object.fromEntries(labels.map(label => [label, 'x']))))
  }
  const firstConfig = disjointConfig(['a', 'b'], 1, { size: fc.constantFrom(1, 2), deep: fc.constant({ size: 1 }) })
  const secondConfig = disjointConfig(['c', 'd'], 2, { atoms: fc.constant(['x']), deep: fc.constant({ tags: ['y'] }) })
  const together = (...sequence: (readonly [string, Config])[]): Config => ({ ...run(sequence) })
  await fc.assert(
    fc.property(firstConfig, secondConfig, (a, b) => {
      const difference = compare(together(['one', a], ['two', b]), together(['two', b], ['one', a]), root, schemas)
      assert.deepEqual(
        difference,
        { changed: {}, removed: {} },
        'applies of disjoint fields give the same result in any order'
      )
    }),
    { seed, numRuns: 100 }
  )
})

t.test("field sets are sorted in upstream's order", async t => {
  const ports = {
    'k:{"port":80}': {},
    'k:{"port":9}': { 'f:port': {}, '.': {}, 'f:name': {} },
    'f:b': {},
    'v:"x"': {},
    'f:a': {}
  }
  t.equal(
    JSON.stringify(sortFieldSet({ 'f:spec': ports, 'f:data': {} })),
    '{"f:data":{},"f:spec":{"f:a":{},"f:b":{},"k:{\\"port\\":9}":{".":{},"f:name":{},"f:port":{}},"k:{\\"port\\":80}":{},"v:\\"x\\"":{}}}'
  )
  const sorted = sortFieldSet(ports)
  t.equal(sortFieldSet(sorted), sorted, 'a sorted set is returned without being copied')
})

t.test('managedFields from a client replace or clear the live entries, unless they are invalid', async t => {
  const entry = (more: object = {}): ManagedFieldsEntry =>
    ({
      manager: 'm',
      operation: 'Update',
      apiVersion: 'v1',
      fieldsType: 'FieldsV1',
      fieldsV1: { 'f:spec': { 'f:size': {} } },
      ...more
    }) as ManagedFieldsEntry
  const live = [entry({ manager: 'live' })]
  const table: readonly [name: string, stated: unknown, expected: unknown][] = [
    ['absent entries keep the live ones', undefined, live],
    ['an empty list clears the entries', [], []],
    ['a single empty entry clears the entries', [{}], []],
    ['valid entries replace the live ones', [entry({ operation: 'Apply' })], [entry({ operation: 'Apply' })]],
    ['an entry without fieldsType is ignored', [entry({ fieldsType: undefined })], live],
    ['an entry without apiVersion is ignored', [entry({ apiVersion: '' })], live],
    ['an entry with an unknown operation is ignored', [entry({ operation: 'Burn' })], live],
    ['an entry with a malformed path element is ignored', [entry({ fieldsV1: { 'f:spec': { size: {} } } })], live],
    ['an entry with a malformed key is ignored', [entry({ fieldsV1: { 'k:{"a"': {} } })], live],
    [
      'path elements are canonicalized and unknown ones are dropped',
      [entry({ fieldsV1: { 'k:{"b": 1, "a": 2}': { '.': {} }, 'z:1': {} } })],
      [entry({ fieldsV1: { 'k:{"a":2,"b":1}': {} } })]
    ],
    [
      'the last entry of a manager wins',
      [entry(), entry({ fieldsV1: { 'f:kind': {} } })],
      [entry({ fieldsV1: { 'f:kind': {} } })]
    ]
  ]
  for (const [name, applied, expected] of table)
    t.strictSame(resolveRequestedEntries(applied as ManagedFieldsEntry[], live), expected, name)
  let deep: object = {}
  for (let level = 0; level < 200; level++) deep = { 'f:a': deep }
  t.equal(readFieldSet(deep), undefined, 'a field set that is nested too deeply is rejected')
  t.strictSame(
    ['kubectl', 'a b', 'ö', 'x'.repeat(129), 'a\u0007b'].map(name =>
      validateFieldManager(name, 'p').map(error => error.message)
    ),
    [
      [],
      [],
      [],
      ['Too long: may not be more than 128 bytes'],
      ['Invalid value: "a\\ab": invalid character U+0007 (at position 1)']
    ]
  )
})

t.test('comparing two objects returns the changed and removed fields, without the skipped ones', async () => {
  const tags = fc.shuffledSubarray(['a', 'a b', 'b', 'é"'])
  const port = fc.record(
    { port: fc.constantFrom(9, 80, 443), name: fc.constantFrom('x', 'y'), tags },
    { requiredKeys: ['port'] }
  )
  const ports = fc.uniqueArray(port, { selector: one => one.port })
  const spec = fc.record({ tags, size: fc.constantFrom(1, 2), ports, deep: fc.record({ ports }) }, { requiredKeys: [] })
  const labels = fc.dictionary(fc.string({ maxLength: 2 }), fc.constantFrom('x', 'y'), { maxKeys: 40, size: 'max' })
  const state = fc.tuple(spec, labels).map(([generated, generatedLabels]) => config(generated, generatedLabels))
  const skipped: FieldSet = { 'f:metadata': {}, 'f:spec': { 'f:deep': { 'f:ports': {} } } }
  await fc.assert(
    fc.property(state, state, (old, now) => {
      const { changed, removed } = compare(old, now, root, schemas)
      assert.equal(sortFieldSet(changed), changed, 'the changed set is already sorted')
      assert.equal(difference(changed, removed), changed, 'a difference that removes nothing returns the same set')
      const all = union(changed, removed)
      assert.equal(union(all, removed), all, 'a union that adds nothing returns the same set')
      const rest = compare(old, now, root, schemas, skipped)
      assert.deepEqual(
        rest,
        { changed: withoutSubtrees(changed, skipped), removed: withoutSubtrees(removed, skipped) },
        'skipping fields equals removing them afterwards'
      )
    }),
    { seed, numRuns: 100 }
  )
})

t.test('list items with the same key change as one atomic value', async t => {
  const state = (first: string, other: string, second: string): Config =>
    config({ ports: [first, other, second].map((name, at) => ({ port: at === 1 ? 9 : 80, name })) })
  const [repeated = '', single = ''] = [80, 9].map(port => `k:{"port":${port},"protocol":"TCP"}`)
  const cases = [
    [state('a', 'x', 'c'), { [repeated]: {} }],
    [state('c', 'y', 'd'), { [single]: { 'f:name': {} }, [repeated]: {} }],
    [state('a', 'y', 'b'), { [single]: { 'f:name': {} } }]
  ] as const
  for (const [now, ports] of cases)
    t.strictSame(compare(state('a', 'x', 'b'), now, root, schemas), {
      changed: { 'f:spec': { 'f:ports': ports } },
      removed: {}
    })
})
