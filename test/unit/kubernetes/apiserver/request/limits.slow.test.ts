// Tests that the cost of a request body is bounded by its size. Hostile bodies are rejected with a specific reason, and
// the largest legitimate ones are accepted. The decoders are also fuzzed, for about a second, or for 30 s with
// `KABUKI_LONG`. A failure reports its seed, and `KABUKI_FUZZ_SEED` sets the first seed.
//
// No assertion measures time. Without the limits, each hostile body would take minutes or gigabytes.

import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import t from 'tap'
import { ProtobufCodec } from '../../../../../lib/kubernetes/apiserver/request/protobuf/codec.js'
import { AdmissionEnvironment } from '../../../../../lib/kubernetes/cel/index.js'
import { parseFieldSelector, parseLabelSelector, StatusError } from '../../../../../lib/kubernetes/object/index.js'
import { formatYaml, readYaml } from '../../../../../lib/kubernetes/yaml/index.js'
import { integerBelow, type Random, seededRandom } from '../../../../../lib/runtime/std/index.js'
import { afterFile } from '../../../../support/after-file.js'
import { isLong } from '../../../../support/long.js'
import { TestCluster, type TestResponse } from '../fixture-cluster.js'
import { configMap, configMaps, deployment, deployments, pods } from '../sample-objects-and-paths.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
await cluster.createDefaultServiceAccount()
await cluster.post(deployments, deployment('web'))

const post = (path: string, type: string, body: string): Promise<TestResponse> =>
  cluster.request({ method: 'POST', path, contentType: `application/${type}`, body })
const patch = (type: string, body: unknown, query = ''): Promise<TestResponse> =>
  cluster.patch(`${deployments}/web?dryRun=All${query}`, type, body)
const review = (type: string, body: string): Promise<TestResponse> =>
  post('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', type, body)
const generate = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index))
const nested = (depth: number, inner = ''): string => '['.repeat(depth) + inner + ']'.repeat(depth)
const withMetadata = (metadata: object): Promise<TestResponse> =>
  cluster.post(configMaps, { metadata: { name: 'a', ...metadata } })
const withCondition = (expression: string): Promise<TestResponse> =>
  cluster.post('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    webhooks: [{ matchConditions: [{ name: 'a', expression }] }]
  })
const owner = (index: number) => ({ apiVersion: 'v1', kind: 'Pod', name: 'a', uid: `${index}`, controller: true })
const move = (from: string, path: string) => ({ op: 'move', from, path })

const hostileRequests: readonly [name: string, ask: () => Promise<TestResponse>, status: number, why: RegExp][] = [
  [
    'many YAML aliases of a long string are rejected',
    () => review('yaml', `a: [&a ${'x'.repeat(5e5)}${',*a'.repeat(20_000)}]`),
    400,
    /excessive aliasing/
  ],
  [
    'many YAML aliases used as keys are rejected',
    () => review('yaml', `a: &a ${'x'.repeat(5e5)}\nb: [${'{*a : 1},'.repeat(20_000)}]`),
    400,
    /excessive aliasing/
  ],
  [
    'YAML aliases that exceed the depth limit are rejected',
    () => review('yaml', `a: &a ${nested(600)}\nb: ${nested(600, '*a')}`),
    400,
    /max depth of 1000/
  ],
  ['deeply nested YAML is rejected', () => review('yaml', `a:\n${'- '.repeat(1e6)}b`), 400, /max depth of 1000/],
  ['deeply nested JSON is rejected', () => review('json', `{"a":${nested(50_000)}}`), 400, /max depth of 1000/],
  [
    'deeply nested JSON in an apply patch is rejected',
    () => patch('apply-patch+yaml', `{"a":${nested(50_000)}}`, '&fieldManager=m'),
    400,
    /max depth of 1000/
  ],
  [
    'a deeply nested merge patch is rejected',
    () => patch('merge-patch+json', `{"a":${nested(50_000)}}`),
    400,
    /max depth of 1000/
  ],
  [
    'YAML with a million empty maps is rejected',
    () => review('yaml', `a: [${'{},'.repeat(1e6)}]`),
    400,
    /max number of 400000 values/
  ],
  [
    'a pod with half a million empty containers is rejected',
    () => post(pods, 'json', `{"spec":{"containers":[${'{},'.repeat(5e5)}{}]}}`),
    400,
    /max number of 400000 values/
  ],
  [
    'a long list of validation errors is truncated',
    () => cluster.post(pods, { spec: { containers: generate(5000, () => ({})) } }),
    422,
    /further faults are not listed/
  ],
  [
    'validation errors that each quote a large value are truncated',
    () => withMetadata({ ownerReferences: generate(10_000, owner) }),
    422,
    /further faults are not listed/
  ],
  [
    'validation errors for each character of a long string are truncated',
    () => {
      const entry = {
        manager: '\u200b'.repeat(2e5),
        operation: 'Update',
        apiVersion: 'apps/v1',
        fieldsType: 'FieldsV1'
      }
      return patch('merge-patch+json', { metadata: { managedFields: [{ ...entry, fieldsV1: { 'f:spec': {} } }] } })
    },
    422,
    /further faults are not listed/
  ],
  [
    'many duplicate keys under a long field name are rejected',
    () => post(`${configMaps}?fieldValidation=Strict`, 'json', `{"${'x'.repeat(5e5)}":{${'"a":1,'.repeat(1e5)}"a":1}}`),
    400,
    /strict decoding error/
  ],
  [
    'JSON patch moves that exceed the depth limit are rejected',
    () => {
      const deeper = [{ op: 'add', path: '/b', value: {} }, move('/a', '/b/a'), move('/b', '/a')]
      return patch('json-patch+json', [{ op: 'add', path: '/a', value: {} }, ...generate(2000, () => deeper).flat()])
    },
    400,
    /max depth of 1000/
  ],
  [
    'errors for many identical allowedTopologies are truncated',
    () => cluster.post('/apis/storage.k8s.io/v1/storageclasses', { allowedTopologies: generate(20_000, () => ({})) }),
    422,
    /further faults/
  ],
  [
    'a CEL expression whose type grows exponentially is rejected',
    () => withCondition(`[1]${'.map(a, {a: a})'.repeat(40)} == []`),
    422,
    /too complex to check/
  ],
  [
    'a duration that could cause regex backtracking is rejected',
    () => cluster.get(`${configMaps}?timeout=${'11s'.repeat(60)}x`),
    400,
    /invalid timeout/
  ]
]

t.test('a request that exceeds a limit gets an error response smaller than 3 MiB', async t => {
  for (const [name, send, status, expectedMessage] of hostileRequests) {
    const response = await send()
    t.strictSame(
      [response.status, expectedMessage.test(response.body.message), JSON.stringify(response.body).length < 3 << 20],
      [status, true, true],
      name
    )
  }
})

t.test('a custom object is rejected if defaulting would make it too large', async t => {
  const item = { type: 'object', properties: { text: { type: 'string', default: 'x'.repeat(100_000) } } }
  const schema = { openAPIV3Schema: { type: 'object', properties: { items: { type: 'array', items: item } } } }
  const spec = { group: 'example.com', scope: 'Cluster', names: { plural: 'bags', kind: 'Bag' } }
  await cluster.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'bags.example.com' },
    spec: { ...spec, versions: [{ name: 'v1', served: true, storage: true, schema }] }
  })
  const createBag = (count: number): Promise<TestResponse> =>
    cluster.post('/apis/example.com/v1/bags?dryRun=All', {
      apiVersion: 'example.com/v1',
      kind: 'Bag',
      metadata: { name: 'a' },
      items: generate(count, () => ({}))
    })
  t.hasStrict(await createBag(50_000), { status: 413 })
  t.hasStrict(await createBag(2), { status: 201 })
})

t.test('the escalation check rejects a role that would expand into billions of permissions', async t => {
  const names = generate(300, index => `a${index}`)
  const rules = [{ apiGroups: names, resources: names, resourceNames: names, verbs: names }]
  const at = '/apis/rbac.authorization.k8s.io/v1/namespaces/default'
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'maker' }
  await cluster.post(`${at}/roles`, {
    metadata: { name: 'maker' },
    rules: [{ apiGroups: ['*'], resources: ['roles'], verbs: ['create'] }]
  })
  const subjects = [{ kind: 'User', name: 'system:kube-scheduler' }]
  await cluster.post(`${at}/rolebindings`, { metadata: { name: 'maker' }, roleRef, subjects })
  await cluster.until(
    'the watch cache has the role and its binding',
    () => (cluster.servers[0]?.components.storage.cache.revision ?? 0) >= cluster.store.mvcc.revision
  )
  t.match(
    (await cluster.post(`${at}/roles`, { metadata: { name: 'a' }, rules }, 'control-0/scheduler')).body.message,
    /too many to check/
  )
})

t.test('large legitimate bodies are accepted', async t => {
  const text = `metadata: {name: large}\ndata:\n${generate(20_000, index => `  # A comment.\n  k${index}: v\n`).join('')}`
  t.equal(Object.keys((await post(`${configMaps}?dryRun=All`, 'yaml', text)).body.data).length, 20_000)
  const shared = `a: &a ${'x'.repeat(50_000)}\nb: [${'*a,'.repeat(20)}]\nc: ${nested(900)}`
  t.equal((readYaml(shared).value as { b: unknown[] }).b.length, 20)
})

// Fuzzing ------------------------------------------------------------------------------------------

const syntaxTokens = [
  ...'{}[]():,-?&*!|>"\'\\#%=<.@ \n\t\0é',
  'null',
  '1e999',
  '9'.repeat(19),
  '&a ',
  '*a',
  '<<: ',
  '$patch',
  '__proto__',
  '\n---\n'
]

/** Randomly inserts, deletes and repeats pieces of the text. Repetition exposes quadratic behavior. */
function mutate(random: Random, text: string): string {
  let result = text
  for (let changes = 1 + integerBelow(random, 3); changes > 0; changes--) {
    const start = integerBelow(random, result.length + 1)
    const end = start + integerBelow(random, 12)
    const piece =
      random() < 0.5 ? (syntaxTokens[integerBelow(random, syntaxTokens.length)] as string) : result.slice(start, end)
    const times = random() < 0.05 ? 10 ** integerBelow(random, isLong ? 6 : 4) : integerBelow(random, 3)
    result = result.slice(0, start) + piece.repeat(times) + result.slice(random() < 0.5 ? start : end)
  }
  return result
}

/** Matches the errors for which upstream also responds with 500. */
const upstreamInternalErrors =
  /^(failed to (create typed patch|convert new) object|unknown patch type|map: .* merge key|expected a |list element|merging|cannot merge|The order in)/s

/** Runs one fuzz iteration. Returns a description of the failure, or undefined if there is none. */
type FuzzTarget = (random: Random) => Promise<string | undefined> | string | undefined

const requestTarget =
  (sample: string, send: (text: string) => Promise<TestResponse>): FuzzTarget =>
  async random => {
    const { status, body } = await send(mutate(random, sample))
    return status < 500 || upstreamInternalErrors.test(body.message) ? undefined : body.message
  }

const parserTarget =
  (sample: string, parse: (text: string) => unknown): FuzzTarget =>
  random =>
    void parse(mutate(random, sample))

const web = deployment('web')
const webYaml = `${formatYaml(web)}status: &s {conditions: [{type: "a\\n", message: 'b'}]}\nx:\n  <<: *s\n  y: |\n    z\n`
const entries = (await cluster.get(`${deployments}/web`)).body.metadata.managedFields
const operations = [
  move('/spec/replicas', '/spec/a'),
  { op: 'copy', from: '/spec', path: '/metadata/labels' },
  { op: 'remove', path: '/spec/a' }
]
const containers = {
  '$setElementOrder/containers': [{ name: 'c' }],
  containers: [{ name: 'c', $patch: 'delete' }],
  $retainKeys: ['containers']
}
const codec = new ProtobufCodec(
  JSON.parse(readFileSync(new URL('../../../../../resources/protobuf.json', import.meta.url), 'utf8'))
)
const wire = Buffer.from(
  codec.write({ ...web, metadata: { ...web.metadata, managedFields: entries } }) as Uint8Array
).toString('latin1')
const environment = new AdmissionEnvironment({})
const token = ['{"alg":"ES256"}', '{"iss":"a","sub":"b","aud":["c"],"exp":1}', 'd']
  .map(part => Buffer.from(part).toString('base64url'))
  .join('.')

const targets: Readonly<Record<string, FuzzTarget>> = {
  json: requestTarget(JSON.stringify(configMap('a', { data: { b: 'c' }, binaryData: { d: 'eA==' } })), text =>
    post(`${configMaps}?dryRun=All`, 'json', text)
  ),
  yaml: requestTarget(webYaml, text => post(`${deployments}?dryRun=All`, 'yaml', text)),
  apply: requestTarget(formatYaml(web), text => patch('apply-patch+yaml', text, '&fieldManager=m')),
  'JSON patch': requestTarget(JSON.stringify(operations), text => patch('json-patch+json', text)),
  'strategic patch': requestTarget(JSON.stringify({ spec: { template: { spec: containers } } }), text =>
    patch('strategic-merge-patch+json', text)
  ),
  managedFields: requestTarget(JSON.stringify({ metadata: { managedFields: entries } }), text =>
    patch('merge-patch+json', text)
  ),
  token: requestTarget(token, text =>
    cluster.post('/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token: text } })
  ),
  'label selector': parserTarget('a.b/c in (d,e),!f,g>1,h!=i', parseLabelSelector),
  'field selector': parserTarget('metadata.name=a,metadata.namespace!=b', text => parseFieldSelector(text, undefined)),
  cel: parserTarget(
    'object.a.all(b, b.c.matches("^d+$") ? [1u, {"e": 2.0}].size() > 1 : duration("1h") < null)',
    text => environment.compile(text, ['bool'])
  ),
  protobuf: parserTarget(wire, text => {
    try {
      codec.read(Buffer.from(text, 'latin1'))
    } catch (error) {
      if (!(error instanceof StatusError)) throw error
    }
  }),
  'YAML round trip': random => {
    const value = { [mutate(random, 'a: b').slice(0, 200)]: [mutate(random, ' c\n d\n').slice(0, 2000)] }
    return isDeepStrictEqual(readYaml(formatYaml(value)).value, value)
      ? undefined
      : `does not come back: ${JSON.stringify(value)}`
  }
}

t.test('fuzzed input never causes an unexpected server error', async t => {
  const firstSeed = Number(process.env.KABUKI_FUZZ_SEED ?? 1)
  const endMs = performance.now() + 30_000
  const failures: string[] = []
  for (
    let seed = firstSeed;
    failures.length < 10 && (isLong ? performance.now() < endMs : seed < firstSeed + 50);
    seed++
  ) {
    for (const [name, target] of Object.entries(targets)) {
      const failure = await Promise.resolve(seededRandom(seed)).then(target).catch(String)
      if (failure !== undefined) failures.push(`${name}, seed ${seed}: ${failure.slice(0, 500)}`)
    }
  }
  t.strictSame(failures, [])
})
