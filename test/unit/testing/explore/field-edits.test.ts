// Tests the field edits that are generated from a schema, and the removal of fields to shrink a finding.

import t from 'tap'
import { applyMergePatch } from '../../../../lib/kubernetes/object/index.js'
import {
  applyFieldEdit,
  combineFieldEdits,
  findRemovablePaths,
  formatFieldPath,
  generateFieldEdits,
  mergePatchOf,
  removePaths
} from '../../../../lib/testing/explore/analysis/index.js'

const [string, integer, boolean] = ['string', 'integer', 'boolean'].map(type => ({ type }))
const object = (properties: object, ...required: string[]) => ({ type: 'object', properties, required })
const list = (items: object) => ({ type: 'array', items })
const textMap = { type: 'object', additionalProperties: string }
const sampleOf = (spec: object): any => ({
  apiVersion: 'example.com/v1',
  kind: 'Widget',
  metadata: { name: 'web' },
  spec
})
const rootOf = (spec: object): any =>
  object({ metadata: object({ name: string }), spec, status: object({ ready: boolean }) }, 'spec')

/** Formats each generated edit with its first value. */
const editsFor = (properties: object, spec = {}): string[] =>
  generateFieldEdits(sampleOf(spec), rootOf(object(properties))).map(
    ({ path, how, values }) => `${how} ${formatFieldPath(path.slice(1))} ${JSON.stringify(values[0])}`
  )

const table: [string, object, object, string[]][] = [
  ['a boolean with a default', { on: { ...boolean, default: true } }, {}, ['set .on false']],
  ['an enum', { mode: { ...string, enum: ['a', 'b'] } }, { mode: 'a' }, ['change .mode "b"', 'remove .mode undefined']],
  [
    'every value of an enum',
    { mode: { ...string, enum: ['a', 'b', 'c'] } },
    { mode: 'a' },
    ['change .mode "b"', 'remove .mode undefined', 'change .mode "c"']
  ],
  [
    'a count',
    { replicas: integer },
    { replicas: 3 },
    ['change .replicas 4', 'remove .replicas undefined', 'zero .replicas 0']
  ],
  ['a count at its maximum', { replicas: { ...integer, minimum: 1, maximum: 3, default: 3 } }, {}, ['set .replicas 2']],
  ['a count that must be large', { copies: { ...integer, minimum: 1_000 } }, {}, []],
  [
    'a time that must be large',
    { timeoutMs: { ...integer, minimum: 1_000 } },
    {},
    ['set .timeoutMs 1000', 'change .timeoutMs 1000']
  ],
  [
    'an image',
    { image: string },
    { image: 'registry.example.com:5000/web:1.9@sha256:0a' },
    [
      'change .image "registry.example.com:5000/web:1.10"',
      'break .image "registry.example.com:5000/web:does-not-exist"',
      'remove .image undefined'
    ]
  ],
  ['a quantity', { storage: { ...string, default: '10Gi' } }, {}, ['set .storage "11Gi"', 'change .storage "11Gi"']],
  [
    'labels',
    { labels: textMap },
    { labels: { a: 'b' } },
    ['change .labels {"a":"b","example.com/kabuki":"kabuki-a"}', 'remove .labels undefined']
  ],
  [
    'a new reference to a Secret',
    { tlsSecret: string },
    {},
    ['set .tlsSecret "kabuki-empty"', 'change .tlsSecret "kabuki-empty"']
  ],
  [
    'a Secret that the sample names',
    { secretName: string },
    { secretName: 'a' },
    ['change .secretName "kabuki-b"', 'remove .secretName undefined']
  ],
  [
    'a volume source',
    { volume: object({ emptyDir: object({}), awsElasticBlockStore: object({ readOnly: boolean }) }) },
    {},
    []
  ],
  ['an optional object', { tls: object({ on: boolean }) }, {}, ['set .tls.on true', 'empty .tls {}']],
  ['fields without a specific type', { any: { type: 'object' }, other: {} }, { any: { a: 1 } }, []]
]
for (const [title, properties, spec, expected] of table) t.strictSame(editsFor(properties, spec), expected, title)

t.test('well-known and shallow fields are edited first, and only a few fields of a container are edited', async t => {
  const container = object(
    { name: string, image: string, terminationMessagePath: string, stdin: boolean, workingDir: string },
    'name'
  )
  const edits = editsFor({
    deep: object({ on: boolean }),
    sidecars: list(container),
    resources: object({ limits: textMap, requests: textMap })
  })
  t.match(edits[0], /^set \.resources /)
  t.match(edits[1], /^break \.resources .*"cpu":"100k"/)
  t.ok(edits.includes('set .sidecars [{"name":"kabuki","image":"example.com/kabuki:1"}]'))
  t.notMatch(edits.join(), /workingDir|stdin/)
})

t.test('an edit creates a missing parent with its required fields, and does not mutate the sample', async t => {
  const root = rootOf(object({ users: list(object({ name: string, admin: boolean }, 'name')) }))
  const sample = Object.freeze(sampleOf(Object.freeze({})))
  t.strictSame(
    applyFieldEdit(sample, root, ['spec', 'users', 0, 'admin'], true),
    sampleOf({ users: [{ name: 'kabuki-a', admin: true }] })
  )
})

t.test('the generated merge patch transforms one version into the other', async t => {
  const versions = [{}, { a: { b: 1 } }, { a: { c: [1, 2] }, constructor: 'x' }, { a: {} }, { a: 0 }].map(sampleOf)
  for (const from of versions)
    for (const to of versions) t.strictSame((applyMergePatch(from, mergePatchOf(from, to) as any) as any).value, to)
  t.strictSame((mergePatchOf(versions[1], versions[0]) as any).spec, { a: null })
})

t.test(
  'minimizing two versions of an object keeps the differing field, required fields and the first list item',
  async t => {
    const root = rootOf(object({ size: integer, users: list(object({ name: string })) }, 'size', 'users'))
    const spec = {
      size: 1,
      note: 'long text',
      users: [{ name: 'a', admin: true }, { name: 'b' }, { name: 'c' }],
      tls: { on: true, ca: 'x' }
    }
    const versions = [sampleOf(spec), sampleOf({ ...spec, tls: { on: false, ca: 'x' } })] as const
    const small = { size: 1, users: [{ name: 'a' }] }
    t.strictSame(
      removePaths(versions, findRemovablePaths(versions, root)),
      [true, false].map(on => sampleOf({ ...small, tls: { on } }))
    )
  }
)

t.test('the first object of a map is edited', async t => {
  const edits = editsFor(
    { groups: { type: 'object', additionalProperties: object({ on: boolean }) } },
    { groups: { a: {}, b: {} } }
  )
  t.strictSame(
    edits.filter(edit => edit.startsWith('set')),
    ['set .groups.a.on true']
  )
})

const resources = object({ limits: textMap, requests: textMap })

t.test(
  'a field behind a switch that is off is changed with the switch on, and need not have an effect without it',
  async t => {
    const rows: [title: string, enabled: object, exporter: object, isOff: boolean][] = [
      ['the switch is absent', boolean, {}, true],
      ['the switch is off', { ...boolean, default: true }, { enabled: false }, true],
      ['the switch is on', boolean, { enabled: true }, false],
      ['the switch is on by default', { ...boolean, default: true }, {}, false],
      ['the field is no switch', string, {}, false]
    ]
    for (const [title, enabled, exporter, isOff] of rows) {
      const edits = generateFieldEdits(
        sampleOf({ exporter }),
        rootOf(object({ exporter: object({ enabled, pod: object({ resources }) }) }))
      )
      const [set, change] = ['set', 'change'].map(how =>
        edits.find(edit => edit.how === how && edit.path.at(-1) === 'resources')
      )
      t.strictSame(
        [change.switchPath, set.isKubernetesSetting],
        isOff ? [['spec', 'exporter', 'enabled'], undefined] : [undefined, true],
        title
      )
    }
  }
)

t.test('a claim that the sample lacks is valid, and its resources are storage', async t => {
  const spec = object({ accessModes: list(string), resources, volumeMode: string, storageClassName: string })
  const claim = object({ metadata: object({ name: string }), spec })
  t.ok(editsFor({ claim }).includes('set .claim.spec.resources {"requests":{"storage":"501Gi"}}'))
  const expected = {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
    storageClassName: 'fast'
  }
  t.strictSame(
    applyFieldEdit(sampleOf({}), rootOf(object({ claim })), ['spec', 'claim', 'spec', 'storageClassName'], 'fast'),
    sampleOf({ claim: { metadata: { name: 'data' }, spec: expected } })
  )
})

t.test('the settings of a large schema are combined by group, apart from those that need other fields', async t => {
  const pod = { resources, nodeSelector: textMap, imagePullPolicy: string }
  const properties = {
    ...{ ...pod, image: string, labels: textMap, podLabels: textMap, metadata: object({ labels: textMap }) },
    ...{
      proxy: object(pod),
      backup: object({ ...pod, url: string }, 'url'),
      exporter: object({ ...pod, enabled: boolean })
    }
  }
  const combine = more => {
    const root = rootOf(object({ ...properties, ...more }))
    return combineFieldEdits(sampleOf({}), root, generateFieldEdits(sampleOf({}), root))
  }
  t.strictSame(combine({}), [])
  const edits = combine(Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`flag${index}`, boolean])))
  t.strictSame(
    edits.map(({ how, path, values }) => `${how} ${path} ${Object.keys(values[0])}`),
    [
      'all-settings spec resources,nodeSelector,imagePullPolicy',
      'all-labels spec labels,podLabels,metadata',
      'all-settings spec,proxy resources,nodeSelector,imagePullPolicy'
    ]
  )
})
