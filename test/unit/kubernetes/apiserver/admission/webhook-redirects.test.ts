// Tests that webhook calls handle redirects and `Retry-After` as Go's clients do.

import t from 'tap'
import type { FetchRequest } from '../../../../../lib/io/sockets/index.js'
import { resolveUrl, type Url } from '../../../../../lib/kubernetes/apiserver/remote/url.js'
import type { AnyActor } from '../../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'
import { configMap, configMaps, service, services } from '../sample-objects-and-paths.js'

type ScriptedResponse = readonly [status: number, headers: Readonly<Record<string, string>>]

/** The webhook returns these responses in order, and then allows the request. */
let responses: ScriptedResponse[] = []
let requests: FetchRequest[] = []

function fetch(request: FetchRequest): object {
  requests.push(request)
  const [status, headers] = responses.shift() ?? [request.body === undefined ? 405 : 200, {}]
  const { request: admissionRequest, ...review } =
    status === 200 ? JSON.parse(new TextDecoder().decode(request.body)) : { request: {} }
  const responseBody = {
    ...review,
    response: { uid: admissionRequest?.uid, allowed: true },
    status: { authenticated: true, user: { username: 'bob' } }
  }
  return { status, headers, body: Buffer.from(JSON.stringify(responseBody)) }
}

const sockets = (): AnyActor =>
  ({
    name: 'sockets',
    init: () => null,
    on: { fetch: (_ctx: unknown, _state: null, request: FetchRequest) => fetch(request) }
  }) as AnyActor
const server = {
  scheme: 'https',
  host: 'who',
  port: 443,
  path: '/review/',
  trust: { serverName: 'who' },
  authorization: 'Bearer a'
} as const
const cluster = await TestCluster.start({
  ports: { sockets },
  settings: { tokenWebhook: { server, version: 'v1', keptMs: 0 } }
})
afterFile(() => cluster.close())

async function configure(clientConfig: object): Promise<void> {
  const rules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }]
  const webhook = { name: 'a.example.com', clientConfig, admissionReviewVersions: ['v1'], sideEffects: 'None', rules }
  const path = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations'
  await cluster.remove(`${path}/a`)
  await cluster.post(path, { metadata: { name: 'a' }, webhooks: [webhook] })
  await cluster.until(
    'the cache has the webhook',
    () => (cluster.servers[0]?.components.storage.cache.revision ?? 0) >= cluster.store.mvcc.revision
  )
}

/** Returns the error of the webhook call, or '' if it succeeded. */
async function callWith(...scripted: ScriptedResponse[]): Promise<string> {
  ;[responses, requests] = [scripted, []]
  const { body } = await cluster.post(`${configMaps}?dryRun=All`, configMap('a'))
  return body.message?.split('failed to call webhook: ')[1] ?? body.message ?? ''
}

const redirectTo = (location: string, status = 307): ScriptedResponse => [status, { location }]
const retryAfter = (status: number, seconds = '0'): ScriptedResponse => [status, { 'retry-after': seconds }]
const first = 'POST hook/a/b?timeout=10s'

t.test('a webhook call follows redirects and honors Retry-After', async t => {
  await configure({ url: 'https://hook/a/b/' })
  const table: readonly [ScriptedResponse[], string[], string][] = [
    [[redirectTo('/a/b/')], [first, 'POST hook/a/b/'], ''],
    [[redirectTo('https://other:8443/c', 308)], [first, 'POST other:8443/c'], ''],
    [
      [redirectTo('c', 302)],
      [first, 'GET hook/a/c'],
      'the server does not allow this method on the requested resource'
    ],
    [
      Array(10).fill(redirectTo('/c')),
      [first, ...Array(9).fill('POST hook/c')],
      'Post "https://hook/c": stopped after 10 redirects'
    ],
    [[redirectTo('/c'), retryAfter(429), retryAfter(503)], [first, 'POST hook/c', first, first], ''],
    [Array(11).fill(retryAfter(503)), Array(11).fill(first), 'the server is currently unable to handle the request'],
    [
      [retryAfter(429, 'Fri, 31 Dec 1999 23:59:59 GMT')],
      [first],
      'the server has received too many requests and has asked us to try again later'
    ],
    [[retryAfter(400)], [first], 'the server rejected our request for an unknown reason']
  ]
  for (const [scripted, expectedRequests, message] of table) {
    t.equal(await callWith(...scripted), message)
    t.strictSame(
      requests.map(({ method, headers, path }) => `${method} ${headers.host}${path}`),
      expectedRequests
    )
  }
})

t.test('a webhook in a pod cannot redirect the server to a host program', async t => {
  await cluster.post(services, service('hook', { ports: [{ port: 443 }] }))
  const subsets = [{ addresses: [{ ip: '10.0.0.1', targetRef: { kind: 'Pod', name: 'a' } }], ports: [{ port: 8443 }] }]
  await cluster.post('/api/v1/namespaces/default/endpoints', { metadata: { name: 'hook' }, subsets })
  await configure({ service: { namespace: 'default', name: 'hook' }, caBundle: btoa('a') })
  await callWith(redirectTo('/a/'), redirectTo('http://127.0.0.1:1/'))
  t.strictSame(
    requests.map(({ address, port, allowsHost }) => [address, port, allowsHost]),
    [
      ['10.0.0.1', 8443, undefined],
      ['10.0.0.1', 8443, undefined],
      ['127.0.0.1', 1, undefined]
    ]
  )
})

t.test('a redirect keeps the credentials only if it leads to the same host', async t => {
  ;[responses, requests] = [[redirectTo('/review/'), redirectTo('//other/')], []]
  const { body } = await cluster.post('/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token: 'a' } })
  t.equal(body.status.user.username, 'bob')
  t.strictSame(
    requests.map(({ path, headers, trust }) => [path, headers.authorization, trust?.serverName]),
    [
      ['/review', 'Bearer a', 'who'],
      ['/review/', 'Bearer a', 'who'],
      ['/', undefined, 'other']
    ]
  )
})

t.test('relative URLs resolve as in the examples of RFC 3986, section 5.4', async t => {
  const base: Url = { scheme: 'http', host: 'a', port: 80, path: '/b/c/d;p?q' }
  const paths = {
    g: '/b/c/g',
    './g': '/b/c/g',
    'g/': '/b/c/g/',
    '/g': '/g',
    '?y': '/b/c/d;p?y',
    'g?y#s': '/b/c/g?y',
    '.': '/b/c/',
    '..': '/b/'
  }
  const more = {
    '../g': '/b/g',
    '../../../g': '/g',
    'g/../h': '/b/c/h',
    'g?y/../x': '/b/c/g?y/../x',
    '..g': '/b/c/..g'
  }
  for (const [reference, path] of Object.entries({ ...paths, ...more }))
    t.strictSame(resolveUrl(base, reference), { ...base, path }, reference)
  t.equal(resolveUrl(base, 'g:h'), undefined)
})
