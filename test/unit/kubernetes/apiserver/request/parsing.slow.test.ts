// Unit tests for the stages of request handling: paths, content negotiation, continue tokens, stored entries, protobuf
// and identities.

import * as fc from 'fast-check'
import t from 'tap'
import { addressAt, parseCidr } from '../../../../../lib/kubernetes/apiserver/admission/services/cidr.js'
import { verdictOf } from '../../../../../lib/kubernetes/apiserver/authorization/authorizer.js'
import { authorizersOf } from '../../../../../lib/kubernetes/apiserver/authorization/authorizers.js'
import { RoleIndex } from '../../../../../lib/kubernetes/apiserver/authorization/rbac/role-index.js'
import { parseCrdWithoutSchemas } from '../../../../../lib/kubernetes/apiserver/crd/parse-without-schemas.js'
import { userOfAddress } from '../../../../../lib/kubernetes/apiserver/filters/authentication.js'
import { sendWithTrustFallback } from '../../../../../lib/kubernetes/apiserver/remote/https-client.js'
import { negotiate } from '../../../../../lib/kubernetes/apiserver/request/content-negotiation.js'
import { parseBody } from '../../../../../lib/kubernetes/apiserver/request/decoding.js'
import { ProtobufCodec } from '../../../../../lib/kubernetes/apiserver/request/protobuf/codec.js'
import type { WireMessages } from '../../../../../lib/kubernetes/apiserver/request/protobuf/messages.js'
import { parseTarget } from '../../../../../lib/kubernetes/apiserver/request/request-info.js'
import { parseYaml } from '../../../../../lib/kubernetes/apiserver/request/yaml.js'
import { Catalogue } from '../../../../../lib/kubernetes/apiserver/resources/catalogue.js'
import { makeUid } from '../../../../../lib/kubernetes/apiserver/resources/uid.js'
import { type FindStores, StoreClient } from '../../../../../lib/kubernetes/apiserver/storage/store-client.js'
import { type CacheEntry, EntryFormat } from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/entry.js'
import { WatchCache } from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/watch-cache.js'
import {
  encodeContinueToken,
  parseContinueToken
} from '../../../../../lib/kubernetes/apiserver/verbs/continue-token.js'
import { configMapKind, kinds } from '../../../../../lib/kubernetes/kinds/index.js'
import type { ApiObject } from '../../../../../lib/kubernetes/object/index.js'
import { formatYaml } from '../../../../../lib/kubernetes/yaml/index.js'
import type { Flow } from '../../../../../lib/runtime/actor/index.js'
import { decodePackedValue, packValue, seededRandom } from '../../../../../lib/runtime/std/index.js'
import type { StoreRef } from '../../../../../lib/store/storage/index.js'

// The store can move to other machines. The supervisor knows its current members.
t.test('the store client looks up the current members after all known members have failed', async t => {
  const storeRefs = (...names: string[]): StoreRef[] => names.map(name => name as string as StoreRef)
  const flows: Generator<unknown, void, unknown>[] = []
  const context = { nowMs: 0, run: (flow: Flow<void>) => void flows.push(flow as (typeof flows)[number]) }
  let currentMembers: StoreRef[] = []
  const find: FindStores = function* () {
    yield* []
    return currentMembers
  }
  const client = new StoreClient(storeRefs('a', 'b'), context, { find })
  const [a, b, c] = storeRefs('a', 'b', 'c')
  t.strictSame([client.memberAfter(a), flows.length], ['b', 0], 'the client tries the next member before a lookup')
  client.memberAfter(b)
  t.strictSame([client.memberAfter(b), flows.length], ['a', 1], 'only one lookup runs at a time')
  flows.pop()?.next()
  t.equal(client.memberAfter(b), 'a', 'an empty lookup result leaves the members unchanged')
  currentMembers = storeRefs('c', 'b', 'd')
  flows.pop()?.next()
  t.strictSame(
    [a, b, c].map(failed => client.memberAfter(failed)),
    ['c', 'd', 'b']
  )
  const clientWithoutDiscovery = new StoreClient(storeRefs('a'), context)
  t.strictSame([clientWithoutDiscovery.memberAfter(a), flows.length], ['a', 0])
})

const idleContext = { nowMs: 0, run: () => undefined, isAcknowledgedBy: () => true }

t.test('the store client asks the members in turn, and repeats a request at the next one', async t => {
  const client = new StoreClient(['a', 'b', 'c'] as string[] as StoreRef[], idleContext)
  const write = (...responses: readonly object[]): string => {
    const success = [{ type: 'put', key: '/registry/pods/a', value: new Uint8Array(1) }]
    const flow = client.txn({ compares: [], success, failure: [] }, 1e6, true)
    const contacted: string[] = []
    let step = flow.next()
    for (const response of responses) {
      contacted.push(step.value.to)
      step = flow.next(response)
    }
    return contacted.join(' ')
  }
  const succeeded = { ok: true, value: { succeeded: true, revision: 2, results: [] } }
  const failed = (code: string, detail = '') => ({ ok: false, error: { code, definite: true, detail } })
  t.strictSame([write(succeeded), write(succeeded), write(succeeded)], ['a', 'b', 'c'])
  t.equal(write(failed('down'), succeeded), 'a b')
  t.equal(write(failed('no leader', 'this member is recovering'), succeeded), 'b c')
})

t.test('a write waits for a stalled member as long as etcd would', async t => {
  const waitMs = (members: string[], isRepeatable: boolean, deadlineMs = 60_000) => {
    const client = new StoreClient(members as StoreRef[], idleContext)
    return (
      client.txn({ compares: [], success: [], failure: [] }, deadlineMs, isRepeatable).next().value as {
        timeoutMs: number
      }
    ).timeoutMs
  }
  t.equal(waitMs(['a', 'b', 'c'], false), 7_000)
  t.equal(waitMs(['a', 'b', 'c'], false, 2_000), 2_000, "the request's deadline comes first")
  t.equal(waitMs(['a', 'b', 'c'], true), 7_000, 'another write waits as long')
  t.equal(waitMs(['a'], false), 60_000, 'a single member gets all the time')
})

t.test('a method and a path are parsed into a verb and a resource', async t => {
  const rows: readonly (readonly [method: string, url: string, expected: string])[] = [
    ['GET', '/api/v1/pods', 'list  v1 pods'],
    ['GET', '/api/v1/pods?watch=true', 'watch  v1 pods'],
    ['GET', '/api/v1/pods?watch=0', 'list  v1 pods'],
    ['GET', '/api/v1/watch/namespaces/a/pods', 'watch  v1 pods in a'],
    ['GET', '/api/v1/namespaces/a/pods/b', 'get  v1 pods in a named b'],
    ['GET', '/api/v1/namespaces/a/pods/b/log', 'get  v1 pods in a named b / log'],
    ['POST', '/apis/apps/v1/namespaces/a/deployments', 'create apps v1 deployments in a'],
    ['PUT', '/apis/apps/v1/namespaces/a/deployments/b/status', 'update apps v1 deployments in a named b / status'],
    ['PATCH', '/api/v1/nodes/a%2Db', 'patch  v1 nodes named a-b'],
    ['DELETE', '/api/v1/namespaces/a/pods', 'deletecollection  v1 pods in a'],
    ['DELETE', '/api/v1/namespaces/a', 'delete  v1 namespaces in a named a'],
    ['PUT', '/api/v1/namespaces/a/finalize', 'update  v1 namespaces in a named a / finalize'],
    ['GET', '/api/v1', 'none'],
    ['GET', '/apis/apps/v1', 'none'],
    ['GET', '/healthz', 'none'],
    ['TRACE', '/api/v1/pods', 'none']
  ]
  for (const [method, url, expected] of rows) {
    const { resource } = parseTarget(method, url)
    const text =
      resource === undefined
        ? 'none'
        : `${resource.verb} ${resource.group} ${resource.version} ${resource.resource}` +
          (resource.namespace === '' ? '' : ` in ${resource.namespace}`) +
          (resource.name === '' ? '' : ` named ${resource.name}`) +
          (resource.subresource === '' ? '' : ` / ${resource.subresource}`)
    t.equal(text, expected, `${method} ${url}`)
  }
  t.throws(() => parseTarget('GET', '/api/v1/nodes/%zz'), { name: 'StatusError' })
  const { query } = parseTarget('GET', '/x?a=1&a=2&b=c+d%20e&__proto__=f')
  t.strictSame(
    [query.all('a'), query.get('b'), query.get('none'), query.get('__proto__')],
    [['1', '2'], 'c d e', undefined, 'f']
  )
})

t.test('content negotiation selects the most preferred format that is supported', async t => {
  const { query } = parseTarget('GET', '/')
  const rows: readonly (readonly [accept: string | undefined, expected: string])[] = [
    [undefined, 'object'],
    ['*/*', 'object'],
    ['application/yaml', 'object yaml'],
    ['application/json;q=0.5, application/yaml', 'object yaml'],
    ['application/json;as=Table;v=v1;g=meta.k8s.io,application/json', 'table'],
    ['application/json;as=Table;v=v1beta1;g=meta.k8s.io,application/json', 'table'],
    ['application/json;as=Table;v=v2;g=meta.k8s.io,application/json', 'object'],
    ['application/vnd.kubernetes.protobuf;as=Table;v=v1;g=meta.k8s.io,application/json', 'object'],
    ['application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io', 'partial'],
    ['application/json, */*', 'object'], // Sent by client-go.
    ['application/vnd.kubernetes.protobuf, */*', 'object protobuf'],
    [
      'application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;v=v1;g=meta.k8s.io,application/json',
      'partial protobuf'
    ],
    ['application/vnd.kubernetes.protobuf;stream=watch', 'object protobuf'],
    ['application/yaml;stream=watch', '406'],
    ['application/cbor,application/json;q=0.9', 'object'],
    ['application/json;stream=watch', 'object'],
    ['application/json; charset=utf-8', 'object'],
    ['text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2', 'object'], // Sent by Java clients.
    ['text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8', 'object'], // Sent by browsers.
    ['*/*, application/yaml', 'object yaml'],
    ['application/json;as=Table', '406'],
    ['text/html', '406'],
    ['application/json;q=0', '406']
  ]
  for (const [accept, expected] of rows) {
    let actual: string
    try {
      const { shape, form: codec } = negotiate(accept, query)
      actual = codec === 'json' ? shape : `${shape} ${codec}`
    } catch (error) {
      actual = String((error as { status: { code: number } }).status.code)
    }
    t.equal(actual, expected, accept ?? 'nothing')
  }
})

t.test('a decoded watch cache entry equals the stored object, with its revision as resourceVersion', async () => {
  const format = new EntryFormat(configMapKind)
  const object = fc.record({
    apiVersion: fc.constant('v1'),
    kind: fc.constant('ConfigMap'),
    metadata: fc.record({
      name: fc.string({ minLength: 1 }),
      resourceVersion: fc.option(fc.string(), { nil: undefined })
    }),
    data: fc.dictionary(
      fc.string().filter(name => name !== '__proto__'),
      fc.string({ unit: 'grapheme' })
    )
  })
  await fc.assert(
    fc.property(object, fc.integer({ min: 1 }), fc.integer({ min: 1 }), (original, first, second) => {
      const entry = format.decode('/registry/configmaps/a/b', format.encode(original as ApiObject), first)
      if (entry === undefined) return false
      const expected = (revision: number) =>
        JSON.parse(
          JSON.stringify({ ...original, metadata: { ...original.metadata, resourceVersion: String(revision) } })
        )
      t.strictSame(entry.object(), expected(first))
      t.strictSame(entry.atRevision(second).object(), expected(second))
      return true
    }),
    { seed: 1, numRuns: 50 }
  )
  t.equal(format.decode('k', new TextEncoder().encode('{"kind":"Other","metadata":{"name":"a"}}'), 1), undefined)
  const externallyWritten = format.decode(
    'k',
    new TextEncoder().encode('{"metadata":{"name":"a"},"kind":"ConfigMap"}'),
    7
  )
  t.hasStrict(
    externallyWritten?.object(),
    { apiVersion: 'v1', metadata: { name: 'a', resourceVersion: '7' } },
    'an object that another program stored with a different field order is decoded'
  )
})

t.test('a large repetitive watch cache entry is compressed in memory and decodes to the same object', async t => {
  const format = new EntryFormat(configMapKind)
  const data = Object.fromEntries(Array.from({ length: 3000 }, (_, n) => [`key-${n}`, 'the same text again and again']))
  const annotations = { braces: '}{"\\', long: 'text'.repeat(10_000) }
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', annotations }, data } as ApiObject
  const stored = format.encode(object)
  const original = format.decode('/registry/configmaps/a/a', stored, 7) as CacheEntry
  const expectedViews = [original.bytes, original.object(), original.atRevision(8).object()]
  for (const entry of [
    original.packIfLarge(),
    format.decode('/registry/configmaps/a/a', packValue(stored), 7) as CacheEntry
  ]) {
    t.strictSame([entry.bytes, entry.object(), entry.atRevision(8).object()], expectedViews)
    t.strictSame(decodePackedValue(format.storedBytesOf(entry)), stored)
    t.ok(entry.sizeBytes * 4 < stored.length)
    const { data: _data, ...head } = expectedViews[1] as Record<string, unknown>
    t.strictSame(JSON.parse(Buffer.from(entry.metadataBytes).toString()), head)
  }
  const { kind, ...rest } = object
  const externallyWritten = packValue(new TextEncoder().encode(JSON.stringify({ ...rest, kind })))
  t.strictSame(
    format.decode('/registry/configmaps/a/a', externallyWritten, 7)?.object(),
    expectedViews[1],
    'a compressed object with a different field order is decoded'
  )
})

t.test('`parseCrdWithoutSchemas` returns everything in a CRD except its schemas', async t => {
  const trickySchema = { description: '}"openAPIV3Schema":{\\', properties: { openAPIV3Schema: { type: 'object' } } }
  const crdWithSchema = (openAPIV3Schema: unknown) => ({
    metadata: {
      name: 'a',
      annotations: { last: JSON.stringify({ openAPIV3Schema: trickySchema }), openAPIV3Schema: '{' }
    },
    spec: {
      versions: [
        { name: 'v1', schema: { openAPIV3Schema }, served: true },
        { name: 'v2' },
        { schema: { openAPIV3Schema } }
      ]
    }
  })
  t.strictSame(parseCrdWithoutSchemas(JSON.stringify(crdWithSchema(trickySchema))), crdWithSchema({}))
  t.strictSame(
    parseCrdWithoutSchemas(JSON.stringify(crdWithSchema(null))),
    JSON.parse(JSON.stringify(crdWithSchema(undefined)))
  )
})

t.test('continue tokens round-trip, CIDR ranges have the right addresses, and UIDs are unique', async t => {
  const prefix = '/registry/pods/'
  const token = encodeContinueToken({ revision: 7, start: '/registry/pods/default/a\0' }, prefix)
  t.match(token, /^[\w-]+$/)
  t.strictSame(parseContinueToken(token, prefix), { revision: 7, start: '/registry/pods/default/a\0' })
  for (const bad of [
    '',
    '!',
    btoa('{}'),
    btoa('{"v":"meta.k8s.io/v1","rv":0,"start":"a"}'),
    btoa('{"v":"meta.k8s.io/v1","rv":1}')
  ]) {
    t.throws(() => parseContinueToken(bad, prefix), { name: 'StatusError' }, bad)
  }
  const cidr = parseCidr('10.96.0.0/16')
  t.strictSame([addressAt(cidr, 1), addressAt(cidr, 65_534), cidr.size], ['10.96.0.1', '10.96.255.254', 65_536])
  t.strictSame(['10.96.0.0', '10.96.0.1', '10.96.255.255', '10.97.0.0', '10.96.0.1.2', 'x'].map(cidr.contains), [
    false,
    true,
    false,
    false,
    false,
    false
  ])
  const random = seededRandom(1)
  const uids = Array.from({ length: 1000 }, () => makeUid({ clusterMs: 1.7e12, random }))
  t.equal(new Set(uids).size, 1000)
  t.ok(uids.every(uid => /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/.test(uid)))
})

// The expected values are the results of sigs.k8s.io/yaml v1.6.0 with go-yaml v2.4.2 for the same input.
const yamlTexts: readonly (readonly [text: string, json: unknown])[] = [
  ['a: 9:30\nb: 2024-02-29\nc: 2024-02-29T10:00:00Z', { a: '9:30', b: '2024-02-29', c: '2024-02-29T10:00:00Z' }],
  ['[0o400, 0400, 08, 0x1F, 0b11, -0b11, +12, 1_000]', [256, 256, 8, 31, 3, -3, 12, 1000]],
  ['[1e3, .5, 1.50, 12345678901234567000, 1_, _1, 0o8]', [1000, 0.5, 1.5, 12345678901234567000, 1, '_1', '0o8']],
  ['[yes, No, ON, off, y, N, TRUE, tRue]', [true, false, true, false, true, false, true, 'tRue']],
  ['[~, null, NULL, nUll, "", ""]', [null, null, null, 'nUll', '', '']],
  ['["yes", "9", !!str 5, !!int "7", !!float 5, ! 7, !own 7, !!binary aGk=]', ['yes', '9', '5', 7, 5, '7', '7', 'hi']],
  [
    '1: a\nyes: b\n1.10: c\n0x10: d\n1234567.0: e\n0.00001: f',
    { '1': 'a', true: 'b', '1.1': 'c', '16': 'd', '1.234567e+06': 'e', '1e-05': 'f' }
  ],
  ['base: &x {a: 1}\na: 2\n<<: *x\nb: *x', { base: { a: 1 }, a: 1, b: { a: 1 } }],
  ['<<: [{a: 1}, {a: 2, b: 3}]\nb: 4', { a: 1, b: 4 }],
  ['"<<": 1', { '<<': 1 }],
  ['a: 1\na: 2', { a: 2 }],
  ['a: 1\n---\nb: 2\n---\n{', { a: 1 }],
  ['\r\na: |\r\n  x\r\n  y\r\n', { a: 'x\ny\n' }],
  ['# nothing', null],
  ['{"a": "\\u00e9", "b": [1.0]}', { a: 'é', b: [1] }]
]
const badYaml: readonly (readonly [text: string, message: RegExp])[] = [
  ['a: 1\nb: c: d', /^yaml: line 2: /],
  ['a: *x', /unknown anchor 'x' referenced/],
  ['a: &x [*x]', /anchor 'x' value contains itself/],
  ['<<: 3', /map merge requires map or sequence of maps as the value/],
  ['~: 1', /unsupported map key/],
  ['? [a]\n: 1', /invalid map key/],
  ['a: !!int x', /^yaml: cannot decode !!str `x` as a !!int/],
  ['a: .inf', /json: unsupported value/],
  ['a: 1\nb: \x01', /^yaml: control characters are not allowed/],
  [
    `a: &a [x]\n${'bcdefgh'.replace(/./g, name => `${name}: &${name} [${`*${String.fromCharCode(name.charCodeAt(0) - 1)},`.repeat(20)}]\n`)}`,
    /excessive aliasing/
  ]
]

t.test('YAML is parsed in the same way as upstream parses it', async t => {
  for (const [text, json] of yamlTexts) t.strictSame(parseYaml(text).value, json, text)
  for (const [text, message] of badYaml) t.throws(() => parseYaml(text), { message }, text.slice(0, 40))
  t.equal(
    parseYaml('a: 1\nb: {c: 1,\n  c: 2}').duplicates,
    'yaml: unmarshal errors:\n  line 3: key "c" already set in map'
  )
  t.equal(parseYaml('{"a":1,"a":2}').duplicates, 'yaml: unmarshal errors:\n  line 1: key "a" already set in map')
  const ordinary = fc.string({ unit: 'grapheme' }).filter(text => text !== '__proto__')
  const specialScalars = fc.constantFrom(
    'yes',
    '<<',
    '9:30',
    '0400',
    '0o400',
    '2024-01-01',
    '1_0',
    '~',
    '',
    ' x',
    'a\n',
    '\u0085',
    '\u2028',
    '- a',
    'a: b'
  )
  await fc.assert(
    fc.property(
      fc.dictionary(
        fc.oneof(ordinary, specialScalars),
        fc.oneof(ordinary, specialScalars, fc.integer(), fc.boolean(), fc.constant(null))
      ),
      value => {
        t.strictSame(parseYaml(formatYaml(value)).value, { ...value })
      }
    ),
    { seed: 1, numRuns: 200 }
  )
})

t.test('a YAML body may be UTF-16, and a JSON body must not have a byte-order mark', async t => {
  const text = 'a: é\n'
  const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le')
  for (const body of [Buffer.from(text), Buffer.from(`\ufeff${text}`), utf16, Buffer.from(utf16).swap16()]) {
    t.strictSame(parseBody(body, 'application/yaml', 'ConfigMap').value, { a: 'é' })
  }
  const latin = Buffer.from('a: b\nc: é\n', 'latin1')
  t.throws(() => parseBody(latin, 'application/yaml', 'ConfigMap'), {
    message: /line 2 is not UTF-8: save it as UTF-8/
  })
  const expectedError = { message: /it begins with a byte-order mark/ }
  t.throws(() => parseBody(Buffer.from('\ufeff{}'), 'application/json', 'ConfigMap'), expectedError)
})

t.test('valid protobuf bodies are decoded, and malformed ones are rejected', async t => {
  const messages: WireMessages = {
    'io.k8s.api.core.v1.Thing': [
      [1, 'name', 's', 1],
      [2, 'count', 'i', 0],
      [3, 'tags', '[]s', 0],
      [4, 'labels', '{}s', 0],
      [5, '', 'm:Inlined', 0],
      [6, 'when', 't', 0],
      [7, 'size', 'q', 0],
      [8, 'port', 'x', 0],
      [9, 'raw', 'y', 0],
      [10, 'on', 'b', 1]
    ],
    Inlined: [[1, 'inner', 's', 0]]
  }
  const codec = new ProtobufCodec(messages)
  const varint = (value: number): number[] => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)])
  const bytes = (number: number, body: readonly number[] | string): number[] => {
    const payload = typeof body === 'string' ? [...Buffer.from(body)] : body
    return [...varint(number * 8 + 2), ...varint(payload.length), ...payload]
  }
  const int = (number: number, value: readonly number[]): number[] => [number * 8, ...value]
  const wrap = (raw: readonly number[], kind = 'Thing'): Uint8Array =>
    Uint8Array.from([0x6b, 0x38, 0x73, 0, ...bytes(1, [...bytes(1, 'v1'), ...bytes(2, kind)]), ...bytes(2, raw)])
  const minusOne = [255, 255, 255, 255, 255, 255, 255, 255, 255, 1]
  const raw = [
    ...bytes(1, 'a'),
    ...int(2, minusOne),
    ...bytes(3, 'x'),
    ...bytes(3, 'y'),
    ...bytes(4, [...bytes(1, 'k'), ...bytes(2, 'v')]),
    ...bytes(4, bytes(1, 'empty')),
    ...bytes(5, bytes(1, 'deep')),
    ...bytes(6, int(1, varint(86_400))),
    ...bytes(7, bytes(1, '100m')),
    ...bytes(8, [...int(1, [1]), ...bytes(3, 'http')]),
    ...bytes(9, [1, 2, 3]),
    ...int(10, [0]),
    ...bytes(99, 'unknown')
  ]
  t.strictSame(codec.read(wrap(raw)), {
    apiVersion: 'v1',
    kind: 'Thing',
    name: 'a',
    count: -1,
    tags: ['x', 'y'],
    labels: { k: 'v', empty: '' },
    inner: 'deep',
    when: '1970-01-02T00:00:00Z',
    size: '100m',
    port: 'http',
    raw: 'AQID'
  })
  for (const bad of [
    Uint8Array.of(1, 2),
    wrap([0x0a, 0x7f]),
    wrap([0x0b]),
    wrap([], 'Nothing'),
    wrap([0x0a, 1, 0x80])
  ]) {
    t.throws(() => codec.read(bad), { name: 'StatusError' })
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), junk => {
      try {
        codec.read(wrap([...junk]))
      } catch (error) {
        return (error as { status?: { code: number } }).status?.code === 400
      }
      return true
    }),
    { seed: 1, numRuns: 300 }
  )
})

t.test('each component has its identity and permissions before any role is stored', async t => {
  const roles = new RoleIndex(new WatchCache(new Catalogue(kinds)))
  const rows: readonly (readonly [address: string, user: string, may: string, mayNot: string])[] = [
    ['control-0/scheduler', 'system:kube-scheduler', 'create pods/binding', 'create pods'],
    ['control-1/controller-manager', 'system:kube-controller-manager', 'list nodes', 'delete nodes'],
    [
      'control-0/replicaset-controller',
      'system:serviceaccount:kube-system:replicaset-controller',
      'create pods',
      'delete nodes'
    ],
    [
      'control-0/pod-garbage-collector',
      'system:serviceaccount:kube-system:pod-garbage-collector',
      'delete pods',
      'create pods'
    ],
    ['worker-1/kubelet', 'system:node:worker-1', 'patch pods/status', 'delete services'],
    ['worker-1/kube-proxy', 'system:kube-proxy', 'watch services', 'list secrets'],
    ['root/dns', 'kabuki:dns', '', 'list secrets'],
    ['root/main', 'system:root', 'delete nodes', ''],
    ['worker-1/other', 'system:anonymous', '', 'list pods']
  ]
  for (const [address, name, allowedAction, deniedAction] of rows) {
    const user = userOfAddress(address)
    t.equal(user.name, name)
    const isAllowed = (text: string): boolean => {
      const [verb = '', path = ''] = text.split(' ')
      const [resource = '', subresource = ''] = path.split('/')
      const attributes = { verb, group: '', resource, subresource, namespace: 'a', name: '' }
      return verdictOf({ authorizers: authorizersOf({}, {}), roles } as never, user, attributes).decision === 'allow'
    }
    if (allowedAction !== '') t.ok(isAllowed(allowedAction), `${name} may ${allowedAction}`)
    if (deniedAction !== '') t.notOk(isAllowed(deniedAction), `${name} may not ${deniedAction}`)
  }
})

t.test('the CAs that verify a webhook depend on its caBundle and on whether it is a Service or a URL', async t => {
  const kubeletClient = { certPem: '', keyPem: '', caPem: 'kubelets' }
  const authoritiesTried = (caPem: string | undefined, service: object | undefined, failure?: string): string => {
    const authorities: string[] = []
    const trust = { serverName: 'hook.ns.svc', ...(caPem !== undefined && { caPem }) }
    const flow = sendWithTrustFallback(
      { kubeletClient },
      { ...(service && { service }) },
      trust,
      function* ({ caPem = 'nobody' }) {
        yield* []
        authorities.push(caPem.trim())
        return failure === undefined
          ? { ok: true, value: 1 }
          : { ok: false, error: { code: failure, definite: true, detail: '' } }
      }
    )
    flow.next()
    return authorities.join(' then ')
  }
  t.equal(authoritiesTried('its own', {}), 'its own')
  t.equal(
    authoritiesTried('\n', {}),
    'kubelets',
    'an empty CA bundle selects the kubelet CA, because a simulated program presents the certificate of its kubelet'
  )
  t.equal(
    authoritiesTried('', {}, 'untrusted'),
    'kubelets then ',
    'the system CAs are tried if the kubelet CA does not match'
  )
  t.equal(authoritiesTried('', {}, 'ECONNREFUSED'), 'kubelets')
  t.equal(authoritiesTried('', undefined), '', 'the kubelet CA is not used for a URL, which points outside the cluster')
  t.equal(authoritiesTried(undefined, {}), 'nobody')
})
