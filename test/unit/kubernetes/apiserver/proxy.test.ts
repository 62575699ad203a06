// Tests the proxy subresources of pods and Services: where a request goes, what it looks like there, and how the
// response is rewritten.

import t from 'tap'
import type { FetchRequest, FetchResponse } from '../../../../lib/io/sockets/index.js'
import { type AnyActor, reject } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { TestCluster } from './fixture-cluster.js'

const encoder = new TextEncoder()
const page = '<a href="/next">next</a> <img src=\'//other/x\'> <p>/next</p>'
const notQuiteJson = '{"a":1,}' // The proxy must pass the body on without parsing it.
const proxied: FetchRequest[] = []

function fetch(request: FetchRequest): FetchResponse | ReturnType<typeof reject> {
  proxied.push(request)
  if (request.port === 81) return reject('ECONNREFUSED', '')
  if (request.path === '/page')
    return { status: 200, headers: { 'content-type': 'text/html' }, body: encoder.encode(page) }
  if (request.path === '/json')
    return { status: 200, headers: { 'content-type': 'application/json' }, body: encoder.encode(notQuiteJson) }
  if (request.path === '/away')
    return { status: 302, headers: { location: '/page', 'x-own': 'yes' }, body: encoder.encode('') }
  return {
    status: 418,
    headers: { 'content-type': 'text/plain' },
    body: encoder.encode(`${request.method} ${request.path}`)
  }
}

const sockets = (): AnyActor =>
  ({
    name: 'sockets',
    init: () => null,
    on: { fetch: (_ctx: unknown, _state: null, request: FetchRequest) => fetch(request) }
  }) as AnyActor
const cluster = await TestCluster.start({ listen: true, ports: { sockets } })
afterFile(() => cluster.close())

const { caPem, admin } = cluster.pki as NonNullable<typeof cluster.pki>
const base = '/api/v1/namespaces/default'
const { request } = await import('node:https')

function send(method: string, path: string, body = ''): Promise<{ status: number; location: string; text: string }> {
  return new Promise((resolve, reject) => {
    const headers = {
      'content-type': 'application/vnd.kubernetes.protobuf',
      accept: 'image/png',
      'user-agent': 'curl/8.5.0',
      'x-mine': 'a',
      'content-length': body.length
    }
    const options = {
      method,
      port: cluster.port,
      path: base + path,
      headers,
      ca: caPem,
      cert: admin.certPem,
      key: admin.keyPem,
      agent: false as const
    }
    request({ host: '127.0.0.1', ...options }, response => {
      const chunks: Buffer[] = []
      response.on('data', chunk => chunks.push(chunk))
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          location: response.headers.location ?? '',
          text: Buffer.concat(chunks).toString()
        })
      )
    })
      .on('error', reject)
      .end(body)
  })
}

t.test('a proxy request reaches the right endpoint, and its response is relayed', async t => {
  await cluster.createDefaultServiceAccount()
  const containers = [{ name: 'c', image: 'i', ports: [{ containerPort: 8080 }] }]
  await cluster.post(`${base}/pods`, { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' }, spec: { containers } })
  await cluster.post(`${base}/pods`, { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'new' }, spec: { containers } })
  await cluster.patch(`${base}/pods/web/status`, 'merge-patch+json', { status: { podIP: '127.9.2.2' } })
  await cluster.post('/api/v1/nodes', {
    metadata: { name: 'worker-1' },
    status: { addresses: [{ type: 'InternalIP', address: '127.9.2.1' }] }
  })
  // The pod and the Service named "away" have an address outside the cluster. It is reserved for documentation, and
  // this test never contacts it.
  await cluster.post(`${base}/pods`, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'away' },
    spec: { containers }
  })
  await cluster.patch(`${base}/pods/away/status`, 'merge-patch+json', { status: { podIP: '192.0.2.1' } })
  const elsewhere = [{ addresses: [{ ip: '192.0.2.1' }], ports: [{ port: 80 }] }]
  await cluster.post(`${base}/services`, {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'away' },
    spec: { ports: [{ port: 80 }] }
  })
  await cluster.post(`${base}/endpoints`, {
    apiVersion: 'v1',
    kind: 'Endpoints',
    metadata: { name: 'away' },
    subsets: elsewhere
  })
  const ports = [
    { name: 'main', port: 80, targetPort: 8080 },
    { name: 'shut', port: 82 }
  ]
  await cluster.post(`${base}/services`, {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { ports }
  })
  const subsets = [
    {
      addresses: [{ ip: '127.9.2.3' }],
      ports: [
        { name: 'main', port: 8080 },
        { name: 'shut', port: 81 }
      ]
    }
  ]
  await cluster.post(`${base}/endpoints`, { apiVersion: 'v1', kind: 'Endpoints', metadata: { name: 'web' }, subsets })
  await cluster.post(`${base}/services`, {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'idle' },
    spec: { ports: [{ port: 80 }] }
  })
  const cases: [request: string, status: number, text: string | RegExp, to?: string][] = [
    ['GET /pods/web/proxy/', 418, 'GET /', 'http 127.9.2.2:8080'],
    ['GET /pods/web:90/proxy/a%2Fb?watch=1&limit=x', 418, 'GET /a%2Fb?watch=1&limit=x', 'http 127.9.2.2:90'],
    ['DELETE /pods/https:web:90/proxy/a', 418, 'DELETE /a', 'https 127.9.2.2:90'],
    ['POST /services/web:main/proxy/a', 418, 'POST /a', 'http 127.9.2.3:8080'],
    ['GET /services/web:80/proxy/a', 418, 'GET /a', 'http 127.9.2.3:8080'],
    ['GET /services/web:80/proxy/page', 200, page.replace('"/next', `"${base}/services/web:80/proxy/next`)],
    ['GET /pods/web/proxy/json', 200, notQuiteJson],
    [
      'GET /services/web:shut/proxy/',
      503,
      /error trying to reach service: dial tcp 127.9.2.3:81: connect: connection refused/
    ],
    ['GET /services/web:7/proxy/', 503, /no service port 7 found for service \\"web\\"/],
    ['GET /services/web/proxy/', 503, /no endpoints available for service \\"web\\"/],
    ['GET /services/idle/proxy/', 503, /no endpoints available for service \\"idle\\"/],
    ['GET /services/none/proxy/', 404, /services \\"none\\" not found/],
    ['GET /pods/new/proxy/', 400, /address not allowed/],
    ['GET /pods/away/proxy/', 400, /address not allowed/],
    ['GET /services/away:80/proxy/', 400, /address not allowed/],
    ['GET /pods/ftp:web:1/proxy/', 400, /invalid pod request/]
  ]
  for (const [requestLine, status, text, to] of cases) {
    const [method = '', path = ''] = requestLine.split(' ')
    const response = await send(method, path, method === 'POST' ? 'k8s' : '')
    t.equal(response.status, status, requestLine)
    if (typeof text === 'string') t.equal(response.text, text, requestLine)
    else t.match(response.text, text, requestLine)
    const { scheme, address, port } = proxied.at(-1) ?? {}
    if (to !== undefined) t.equal(`${scheme} ${address}:${port}`, to, requestLine)
  }
  t.notOk(
    proxied.some(({ address }) => !address.startsWith('127.9.2.')),
    'no address outside the cluster was contacted'
  )
  t.hasStrict(await send('GET', '/pods/web/proxy?a=1'), { status: 301, location: `${base}/pods/web/proxy/?a=1` })
  t.hasStrict(await send('GET', '/pods/web/proxy/away'), { status: 302, location: `${base}/pods/web/proxy/page` })
  t.hasStrict(proxied.at(-1)?.headers, { 'x-mine': 'a', accept: 'image/png', host: '127.9.2.2:8080' })
})
