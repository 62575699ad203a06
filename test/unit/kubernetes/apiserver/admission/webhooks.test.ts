// Tests which admission webhooks are called, how their responses change the object, and what happens if a webhook is
// slow, unreachable or returns an invalid response.
//
// Each case configures its webhooks, sends one request, and checks the response and the webhooks that were called.

import t from 'tap'
import type { FetchRequest, FetchResponse } from '../../../../../lib/io/sockets/index.js'
import { type AnyActor, type Flow, reject, sleep } from '../../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'

type Review = { apiVersion: string; request: any }
type WebhookResult = object | string | number | undefined

const patch = (...operations: object[]) => ({ patchType: 'JSONPatch', patch: btoa(JSON.stringify(operations)) })
const add = (path: string, value: unknown) => ({ op: 'add', path, value })
const conflict = { code: 409, reason: 'Conflict', message: 'not now' }

/** The fake webhooks by path. Each returns an admission response, raw text, an HTTP status, or undefined to hang. */
const webhooks: Readonly<Record<string, (review: Review) => WebhookResult>> = {
  allow: () => ({ allowed: true }),
  warn: () => ({ allowed: true, warnings: ['mind the gap'] }),
  deny: () => ({ allowed: false }),
  because: () => ({ allowed: false, status: { message: 'it is Friday' } }),
  conflict: () => ({ allowed: false, status: conflict }),
  kindly: () => ({ allowed: false, status: { code: 200, status: 'Success' } }),
  label: () => ({ allowed: true, ...patch(add('/data/label', 'yes')) }),
  count: ({ request: { object } }) => ({
    allowed: true,
    ...patch(add('/data/count', `${Number(object.data.count ?? 0) + 1}`))
  }),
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

let calls: { path: string; review: Review }[] = []

function* fetch({ path, body, timeoutMs }: FetchRequest): Flow<FetchResponse | ReturnType<typeof reject>> {
  const name = path.slice(1).split('?', 1)[0] as string
  const review = JSON.parse(new TextDecoder().decode(body)) as Review
  calls.push({ path: name, review })
  if (name === 'gone') return reject('ECONNREFUSED', '')
  const result = webhooks[name]?.(review)
  if (result === undefined) {
    yield* sleep('monotonic', timeoutMs)
    return reject('ETIMEDOUT', '')
  }
  const { apiVersion } = review
  const responseBody =
    typeof result === 'object'
      ? { kind: 'AdmissionReview', apiVersion, response: { uid: review.request.uid, ...result } }
      : result
  const text = typeof responseBody === 'object' ? JSON.stringify(responseBody) : String(responseBody)
  return { status: typeof result === 'number' ? result : 200, headers: {}, body: new TextEncoder().encode(text) }
}

const sockets = (): AnyActor =>
  ({
    name: 'sockets',
    init: () => null,
    on: { fetch: (_ctx: unknown, _state: null, request: FetchRequest) => fetch(request) }
  }) as AnyActor
const cluster = await TestCluster.start({ ports: { sockets } })
afterFile(() => cluster.close())

const configMaps = '/api/v1/namespaces/default/configmaps'
const registration = '/apis/admissionregistration.k8s.io/v1'
const rule = {
  apiGroups: [''],
  apiVersions: ['v1'],
  operations: ['CREATE', 'UPDATE', 'DELETE'],
  resources: ['configmaps']
}

interface Hook {
  readonly at: string
  readonly kind?: 'Mutating' | 'Validating'
  readonly [field: string]: unknown
}

async function withWebhooks(hooks: readonly Hook[], work: () => Promise<void>): Promise<void> {
  const paths: string[] = []
  for (const [index, { at, kind = 'Validating', ...overrides }] of hooks.entries()) {
    const webhook = {
      name: `${at}.hooks.example.com`,
      clientConfig: { url: `https://127.0.0.1:9443/${at}` },
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      rules: [rule],
      ...overrides
    }
    const path = `${registration}/${kind.toLowerCase()}webhookconfigurations`
    const response = await cluster.post(path, { metadata: { name: `${index}-${at}` }, webhooks: [webhook] })
    if (response.status !== 201) throw new Error(response.body.message)
    paths.push(`${path}/${index}-${at}`)
  }
  const cacheRevision = () => cluster.servers[0]?.components.storage.cache.revision ?? 0
  await cluster.until('the cache has the webhooks', () => cacheRevision() >= cluster.store.mvcc.revision)
  calls = []
  try {
    await work()
  } finally {
    for (const path of paths) await cluster.remove(path)
    await cluster.until('the webhooks are removed from the cache', () => cacheRevision() >= cluster.store.mvcc.revision)
  }
}

const created = { status: 201 }
const failed = (name: string, cause: string | RegExp) => ({
  status: 500,
  body: {
    message:
      typeof cause === 'string'
        ? `Internal error occurred: failed calling webhook "${name}.hooks.example.com": ${cause}`
        : cause
  }
})
const denied = (name: string, tail: string) => `admission webhook "${name}.hooks.example.com" denied the request${tail}`
const mutating = (at: string, overrides: object = {}): Hook => ({ at, kind: 'Mutating', ...overrides })
const data = (overrides: object) => ({ status: 201, body: { data: { a: 'b', ...overrides } } })
const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })

const cases: readonly [name: string, hooks: readonly Hook[], expected: object, asked: string][] = [
  ['a webhook can allow a request', [{ at: 'allow' }], created, 'allow'],
  [
    'a webhook can deny a request without a reason',
    [{ at: 'deny' }],
    { status: 400, body: { message: denied('deny', ' without explanation') } },
    'deny'
  ],
  [
    'the reason for a denial reaches the client',
    [{ at: 'because' }],
    { status: 400, body: { message: denied('because', ': it is Friday') } },
    'because'
  ],
  [
    'the status of a denial becomes the response',
    [{ at: 'conflict' }],
    { status: 409, body: { ...conflict, message: denied('conflict', ': not now') } },
    'conflict'
  ],
  [
    'a denial with a success status still fails the request',
    [{ at: 'kindly' }],
    { status: 400, body: { status: 'Failure' } },
    'kindly'
  ],
  [
    'one denial among several webhooks rejects the request',
    [{ at: 'allow' }, { at: 'deny' }],
    { status: 400 },
    'allow deny'
  ],
  ['a mutating webhook can patch the object', [mutating('label')], data({ label: 'yes' }), 'label'],
  [
    'mutating webhooks run before validating ones',
    [{ at: 'allow' }, mutating('label')],
    data({ label: 'yes' }),
    'label allow'
  ],
  ['unknown fields added by a patch are dropped', [mutating('unknown')], data({ kept: 'yes' }), 'unknown'],
  [
    'a webhook with reinvocationPolicy IfNeeded is called again after a later change',
    [mutating('count', { reinvocationPolicy: 'IfNeeded' }), mutating('label')],
    data({ count: '2', label: 'yes' }),
    'count label count'
  ],
  [
    'a webhook is not reinvoked by default',
    [mutating('count'), mutating('label')],
    data({ count: '1', label: 'yes' }),
    'count label'
  ],
  [
    'the path of a webhook URL is normalized',
    [{ at: 'deny', clientConfig: { url: 'https://127.0.0.1:9443//other/../deny/' } }],
    { status: 400 },
    'deny'
  ],
  [
    'a webhook for other operations is not called',
    [{ at: 'deny', rules: [{ ...rule, operations: ['DELETE'] }] }],
    created,
    ''
  ],
  [
    'a webhook for a subresource is not called for the main resource',
    [{ at: 'deny', rules: [{ ...rule, resources: ['configmaps/status'] }] }],
    created,
    ''
  ],
  [
    'a webhook with wildcard rules is called',
    [{ at: 'deny', rules: [{ ...rule, apiGroups: ['*'], apiVersions: ['*'], resources: ['*/*'] }] }],
    { status: 400 },
    'deny'
  ],
  [
    'a cluster-scoped rule does not match a namespaced object',
    [{ at: 'deny', rules: [{ ...rule, scope: 'Cluster' }] }],
    created,
    ''
  ],
  [
    'a webhook whose objectSelector does not match is not called',
    [{ at: 'deny', objectSelector: { matchLabels: { app: 'other' } } }],
    created,
    ''
  ],
  [
    'a webhook whose namespaceSelector does not match is not called',
    [{ at: 'deny', namespaceSelector: { matchLabels: { team: 'a' } } }],
    created,
    ''
  ],
  [
    'a webhook whose namespaceSelector matches is called',
    [{ at: 'deny', namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'default' } } }],
    { status: 400 },
    'deny'
  ],
  [
    'a false match condition skips the webhook',
    [{ at: 'deny', ...when('object.metadata.name != "one"') }],
    created,
    ''
  ],
  [
    'a true match condition calls the webhook',
    [{ at: 'deny', ...when('request.userInfo.username == "system:root" && !has(object.spec)') }],
    { status: 400 },
    'deny'
  ],
  [
    'a match condition can use the authorizer',
    [{ at: 'deny', ...when('!authorizer.requestResource.check("create").allowed()') }],
    created,
    ''
  ],
  [
    'an error in a match condition rejects the request',
    [{ at: 'allow', ...when('object.spec.x == 1') }],
    { status: 403, body: { message: /resulted in error: no such key: spec$/ } },
    ''
  ],
  [
    'an error in a match condition skips the webhook with failurePolicy Ignore',
    [{ at: 'deny', failurePolicy: 'Ignore', ...when('object.spec.x == 1') }],
    created,
    ''
  ],
  [
    'an unreachable webhook fails the request',
    [{ at: 'gone' }],
    failed(
      'gone',
      'failed to call webhook: Post "https://127.0.0.1:9443/gone?timeout=10s": dial tcp 127.0.0.1:9443: connect: connection refused'
    ),
    'gone'
  ],
  [
    'an unreachable webhook is ignored with failurePolicy Ignore',
    [{ at: 'gone', failurePolicy: 'Ignore' }],
    created,
    'gone'
  ],
  [
    'a webhook that times out fails the request',
    [{ at: 'hang', timeoutSeconds: 1 }],
    failed('hang', 'failed to call webhook: Post "https://127.0.0.1:9443/hang?timeout=1s": context deadline exceeded'),
    'hang'
  ],
  ['a webhook response that is not JSON fails the request', [{ at: 'text' }], { status: 500 }, 'text'],
  [
    'a webhook that returns 500 fails the request',
    [{ at: 'crash' }],
    failed('crash', 'failed to call webhook: an error on the server ("500") has prevented the request from succeeding'),
    'crash'
  ],
  [
    'a webhook that returns 404 fails the request',
    [{ at: 'missing' }],
    failed('missing', 'failed to call webhook: the server could not find the requested resource'),
    'missing'
  ],
  [
    'a webhook response with the wrong uid fails the request',
    [{ at: 'stranger' }],
    { status: 500, body: { message: /expected response.uid=".*", got "another"$/ } },
    'stranger'
  ],
  [
    'a validating webhook may not return a patch',
    [{ at: 'label' }],
    failed('label', 'received invalid webhook response: validating webhook may not return response.patch'),
    'label'
  ],
  [
    'a patch without a patchType fails the request',
    [mutating('untyped')],
    failed('untyped', 'received invalid webhook response: webhook returned response.patch but not response.patchType'),
    'untyped'
  ],
  ['a malformed patch fails the request', [mutating('broken')], { status: 500 }, 'broken'],
  ['a patch that makes the object undecodable fails the request', [mutating('nonsense')], { status: 500 }, 'nonsense'],
  [
    'a webhook whose Service does not exist fails the request',
    [{ at: 'allow', clientConfig: { service: { name: 'x', namespace: 'default' } } }],
    failed('allow', 'failed to call webhook: Post "https://x.default.svc:443/?timeout=10s": services "x" not found'),
    ''
  ]
]

for (const [name, hooks, expected, expectedCalls] of cases)
  t.test(name, async t => {
    await withWebhooks(hooks, async () => {
      t.match(await cluster.post(configMaps, { metadata: { name: 'one' }, data: { a: 'b' } }), expected)
      t.equal(calls.map(({ path }) => path).join(' '), expectedCalls)
    })
    await cluster.remove(`${configMaps}/one`)
  })

t.test('a scale request calls the webhooks of the scale subresource with a Scale object', async t => {
  const deployments = '/apis/apps/v1/namespaces/default/deployments'
  const template = { metadata: { labels: { app: 'x' } }, spec: { containers: [{ name: 'x', image: 'x' }] } }
  const response = await cluster.post(deployments, {
    metadata: { name: 'x' },
    spec: { selector: { matchLabels: { app: 'x' } }, template }
  })
  t.equal(response.status, 201)
  const rules = [{ ...rule, apiGroups: ['apps'], resources: ['deployments/scale'] }]
  await withWebhooks(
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
      t.hasStrict(calls.at(-1), {
        path: 'allow',
        review: { request: { kind: { kind: 'Scale' }, subResource: 'scale', oldObject: { spec: { replicas: 1 } } } }
      })
    }
  )
})
