// Admission webhooks: who is asked, what the answer does to the object, and what becomes of a request whose webhook is slow, wrong, gone or lying.
//
// Each case configures its webhooks, makes one request, and tells what the client gets and which webhooks were asked.

import t from 'tap'
import type { FetchRequest, FetchResponse } from '../../../../lib/io/sockets/index.js'
import { type AnyActor, type Flow, refuse, sleep } from '../../../../lib/runtime/actor/index.js'
import { TestCluster } from '../fixture-cluster.js'

type Review = { apiVersion: string; request: any }
type Said = object | string | number | undefined

const patch = (...operations: object[]) => ({ patchType: 'JSONPatch', patch: btoa(JSON.stringify(operations)) })
const add = (path: string, value: unknown) => ({ op: 'add', path, value })
const conflict = { code: 409, reason: 'Conflict', message: 'not now' }

/** What the webhook at that path answers: a response, or what is none. */
const webhooks: Readonly<Record<string, (review: Review) => Said>> = {
  allow: () => ({ allowed: true }),
  warn: () => ({ allowed: true, warnings: ['mind the gap'] }),
  deny: () => ({ allowed: false }),
  because: () => ({ allowed: false, status: { message: 'it is Friday' } }),
  conflict: () => ({ allowed: false, status: conflict }),
  kindly: () => ({ allowed: false, status: { code: 200, status: 'Success' } }),
  label: () => ({ allowed: true, ...patch(add('/data/label', 'yes')) }),
  count: ({ request: { object } }) => ({ allowed: true, ...patch(add('/data/count', `${Number(object.data.count ?? 0) + 1}`)) }),
  more: ({ request: { object } }) => ({ allowed: true, ...patch(add('/spec/replicas', object.spec.replicas + 1)) }),
  nonsense: () => ({ allowed: true, ...patch(add('/data', 5)) }),
  unknown: () => ({ allowed: true, ...patch(add('/spice', 'salt'), add('/data/kept', 'yes')) }),
  untyped: () => ({ allowed: true, patch: btoa('[]') }),
  broken: () => ({ allowed: true, patchType: 'JSONPatch', patch: btoa('{') }),
  stranger: () => ({ uid: 'another', allowed: true }),
  text: () => '<html>',
  crash: () => 500,
  missing: () => 404,
  hang: () => undefined
}

let asked: { path: string; review: Review }[] = []

function* fetch({ path, body, timeoutMs }: FetchRequest): Flow<FetchResponse | ReturnType<typeof refuse>> {
  const name = path.slice(1).split('?', 1)[0] as string
  const review = JSON.parse(new TextDecoder().decode(body)) as Review
  asked.push({ path: name, review })
  if (name === 'gone') return refuse('ECONNREFUSED', '')
  const said = webhooks[name]?.(review)
  if (said === undefined) {
    yield* sleep('real', timeoutMs)
    return refuse('ETIMEDOUT', '')
  }
  const { apiVersion } = review
  const answer = typeof said === 'object' ? { kind: 'AdmissionReview', apiVersion, response: { uid: review.request.uid, ...said } } : said
  const text = typeof answer === 'object' ? JSON.stringify(answer) : String(answer)
  return { status: typeof said === 'number' ? said : 200, headers: {}, body: new TextEncoder().encode(text) }
}

const sockets = (): AnyActor =>
  ({ name: 'sockets', init: () => null, on: { fetch: (_ctx: unknown, _state: null, request: FetchRequest) => fetch(request) } }) as AnyActor
const cluster = await TestCluster.start({ ports: { sockets } })
t.teardown(() => cluster.close())

const configMaps = '/api/v1/namespaces/default/configmaps'
const registration = '/apis/admissionregistration.k8s.io/v1'
const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE', 'DELETE'], resources: ['configmaps'] }

interface Hook {
  readonly at: string
  readonly kind?: 'Mutating' | 'Validating'
  readonly [field: string]: unknown
}

async function configured(hooks: readonly Hook[], work: () => Promise<void>): Promise<void> {
  const paths: string[] = []
  for (const [index, { at, kind = 'Validating', ...more }] of hooks.entries()) {
    const webhook = {
      name: `${at}.hooks.example.com`,
      clientConfig: { url: `https://127.0.0.1:9443/${at}` },
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      rules: [rule],
      ...more
    }
    const path = `${registration}/${kind.toLowerCase()}webhookconfigurations`
    const made = await cluster.post(path, { metadata: { name: `${index}-${at}` }, webhooks: [webhook] })
    if (made.status !== 201) throw new Error(made.body.message)
    paths.push(`${path}/${index}-${at}`)
  }
  const shelves = () => cluster.servers[0]?.parts.storage.cache.revision ?? 0
  await cluster.until('the webhooks are known', () => shelves() >= cluster.store.mvcc.revision)
  asked = []
  try {
    await work()
  } finally {
    for (const path of paths) await cluster.remove(path)
    await cluster.until('they are forgotten', () => shelves() >= cluster.store.mvcc.revision)
  }
}

const created = { status: 201 }
const failed = (name: string, why: string | RegExp) => ({
  status: 500,
  body: { message: typeof why === 'string' ? `Internal error occurred: failed calling webhook "${name}.hooks.example.com": ${why}` : why }
})
const denied = (name: string, tail: string) => `admission webhook "${name}.hooks.example.com" denied the request${tail}`
const mutating = (at: string, more: object = {}): Hook => ({ at, kind: 'Mutating', ...more })
const data = (more: object) => ({ status: 201, body: { data: { a: 'b', ...more } } })
const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })

const cases: readonly [name: string, hooks: readonly Hook[], expected: object, asked: string][] = [
  ['allowed', [{ at: 'allow' }], created, 'allow'],
  ['denied', [{ at: 'deny' }], { status: 400, body: { message: denied('deny', ' without explanation') } }, 'deny'],
  ['denied with a reason', [{ at: 'because' }], { status: 400, body: { message: denied('because', ': it is Friday') } }, 'because'],
  [
    'its status is the answer',
    [{ at: 'conflict' }],
    { status: 409, body: { ...conflict, message: denied('conflict', ': not now') } },
    'conflict'
  ],
  ['a refusal is none that succeeds', [{ at: 'kindly' }], { status: 400, body: { status: 'Failure' } }, 'kindly'],
  ['one that says no is enough', [{ at: 'allow' }, { at: 'deny' }], { status: 400 }, 'allow deny'],
  ['changed', [mutating('label')], data({ label: 'yes' }), 'label'],
  ['changed before it is validated', [{ at: 'allow' }, mutating('label')], data({ label: 'yes' }), 'label allow'],
  ['what its kind does not know is dropped', [mutating('unknown')], data({ kept: 'yes' }), 'unknown'],
  [
    'asked once more after a change',
    [mutating('count', { reinvocationPolicy: 'IfNeeded' }), mutating('label')],
    data({ count: '2', label: 'yes' }),
    'count label count'
  ],
  ['and only who wishes so', [mutating('count'), mutating('label')], data({ count: '1', label: 'yes' }), 'count label'],
  ['a path that says too much', [{ at: 'deny', clientConfig: { url: 'https://127.0.0.1:9443//other/../deny/' } }], { status: 400 }, 'deny'],
  ['other operations', [{ at: 'deny', rules: [{ ...rule, operations: ['DELETE'] }] }], created, ''],
  ['subresources alone', [{ at: 'deny', rules: [{ ...rule, resources: ['configmaps/status'] }] }], created, ''],
  ['everything', [{ at: 'deny', rules: [{ ...rule, apiGroups: ['*'], apiVersions: ['*'], resources: ['*/*'] }] }], { status: 400 }, 'deny'],
  ['what has no namespace', [{ at: 'deny', rules: [{ ...rule, scope: 'Cluster' }] }], created, ''],
  ['other labels', [{ at: 'deny', objectSelector: { matchLabels: { app: 'other' } } }], created, ''],
  ['other namespaces', [{ at: 'deny', namespaceSelector: { matchLabels: { team: 'a' } } }], created, ''],
  [
    'this namespace',
    [{ at: 'deny', namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'default' } } }],
    { status: 400 },
    'deny'
  ],
  ['a condition that does not hold', [{ at: 'deny', ...when('object.metadata.name != "one"') }], created, ''],
  ['one that does', [{ at: 'deny', ...when('request.userInfo.username == "system:root" && !has(object.spec)') }], { status: 400 }, 'deny'],
  ['one that asks who may', [{ at: 'deny', ...when('!authorizer.requestResource.check("create").allowed()') }], created, ''],
  [
    'one that fails',
    [{ at: 'allow', ...when('object.spec.x == 1') }],
    { status: 403, body: { message: /resulted in error: no such key: spec$/ } },
    ''
  ],
  ['one that fails and does not matter', [{ at: 'deny', failurePolicy: 'Ignore', ...when('object.spec.x == 1') }], created, ''],
  [
    'gone',
    [{ at: 'gone' }],
    failed(
      'gone',
      'failed to call webhook: Post "https://127.0.0.1:9443/gone?timeout=10s": dial tcp 127.0.0.1:9443: connect: connection refused'
    ),
    'gone'
  ],
  ['gone, and it does not matter', [{ at: 'gone', failurePolicy: 'Ignore' }], created, 'gone'],
  [
    'slow',
    [{ at: 'hang', timeoutSeconds: 1 }],
    failed('hang', 'failed to call webhook: Post "https://127.0.0.1:9443/hang?timeout=1s": context deadline exceeded'),
    'hang'
  ],
  ['no JSON', [{ at: 'text' }], { status: 500 }, 'text'],
  [
    'crashed',
    [{ at: 'crash' }],
    failed('crash', 'failed to call webhook: an error on the server ("500") has prevented the request from succeeding'),
    'crash'
  ],
  [
    'not there',
    [{ at: 'missing' }],
    failed('missing', 'failed to call webhook: the server could not find the requested resource'),
    'missing'
  ],
  [
    'the answer to another question',
    [{ at: 'stranger' }],
    { status: 500, body: { message: /expected response.uid=".*", got "another"$/ } },
    'stranger'
  ],
  [
    'who validates changes nothing',
    [{ at: 'label' }],
    failed('label', 'received invalid webhook response: validating webhook may not return response.patch'),
    'label'
  ],
  [
    'a patch of no type',
    [mutating('untyped')],
    failed('untyped', 'received invalid webhook response: webhook returned response.patch but not response.patchType'),
    'untyped'
  ],
  ['no patch', [mutating('broken')], { status: 500 }, 'broken'],
  ['what is no such object', [mutating('nonsense')], { status: 500 }, 'nonsense'],
  [
    'a service that is not there',
    [{ at: 'allow', clientConfig: { service: { name: 'x', namespace: 'default' } } }],
    failed('allow', 'failed to call webhook: Post "https://x.default.svc:443/?timeout=10s": services "x" not found'),
    ''
  ]
]

for (const [name, hooks, expected, wanted] of cases)
  t.test(name, async t => {
    await configured(hooks, async () => {
      t.match(await cluster.post(configMaps, { metadata: { name: 'one' }, data: { a: 'b' } }), expected)
      t.equal(asked.map(({ path }) => path).join(' '), wanted)
    })
    await cluster.remove(`${configMaps}/one`)
  })

t.test('who scales asks for a Scale', async t => {
  const deployments = '/apis/apps/v1/namespaces/default/deployments'
  const template = { metadata: { labels: { app: 'x' } }, spec: { containers: [{ name: 'x', image: 'x' }] } }
  const made = await cluster.post(deployments, { metadata: { name: 'x' }, spec: { selector: { matchLabels: { app: 'x' } }, template } })
  t.equal(made.status, 201)
  const rules = [{ ...rule, apiGroups: ['apps'], resources: ['deployments/scale'] }]
  await configured(
    [
      mutating('more', { rules }),
      { at: 'allow', rules },
      { at: 'deny', rules: [{ ...rule, apiGroups: ['apps'], resources: ['deployments'] }] }
    ],
    async () => {
      t.hasStrict(await cluster.patch(`${deployments}/x/scale`, 'merge-patch+json', { spec: { replicas: 3 } }), {
        status: 200,
        body: { spec: { replicas: 4 } }
      })
      t.hasStrict(await cluster.get(`${deployments}/x`), { body: { spec: { replicas: 4 } } })
      t.hasStrict(asked.at(-1), {
        path: 'allow',
        review: { request: { kind: { kind: 'Scale' }, subResource: 'scale', oldObject: { spec: { replicas: 1 } } } }
      })
    }
  )
})
