// Tests the HTTP transport of the API server: compression, upgrade offers, repeated headers and shutdown.

import { once } from 'node:events'
import * as http from 'node:http'
import { connect, type IncomingHttpHeaders } from 'node:http2'
import * as https from 'node:https'
import type { AddressInfo } from 'node:net'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import type { FetchRequest } from '../../../../../lib/io/sockets/index.js'
import { loadSockets } from '../../../../../lib/io/sockets/node/port.js'
import { afterFile } from '../../../../support/after-file.js'
import { PortHarness } from '../../../io/port-harness.js'
import { TestCluster } from '../fixture-cluster.js'

const cookies = ['a=1; Expires=Wed, 21 Oct 2099 07:28:00 GMT', 'b=ä']
const pod = http.createServer(async (request, response) => {
  const body = Buffer.concat(await request.toArray()).toString()
  const responseHeaders = {
    'set-cookie': cookies.map(text => Buffer.from(text).toString('latin1')),
    connection: 'x-hop',
    'x-hop': '1'
  }
  response.writeHead(200, responseHeaders).end(Buffer.from(JSON.stringify({ fields: request.headersDistinct, body })))
})
await once(pod.listen(0, '127.0.0.1'), 'listening')
const podAddress = { address: '127.0.0.1', port: (pod.address() as AddressInfo).port, allowsHost: true }

/**
 * The API server sends its outgoing requests through the real sockets port, to the HTTP server that stands in for a
 * pod.
 */
const realSockets = await PortHarness.start('sockets', loadSockets, {})
const sockets = (_owner, post) => ({
  name: 'sockets',
  init: () => null,
  on: {
    fetch(ctx, _state, request: FetchRequest) {
      const deferredReply = ctx.defer()
      void realSockets
        .askOrThrow('fetch', { ...request, ...podAddress })
        .then(response => post('fetched', { later: deferredReply, response }))
      return deferredReply
    },
    fetched: (ctx, _state, { later: deferredReply, response }) => ctx.reply(deferredReply, response)
  }
})
const cluster = await TestCluster.start({ listen: true, ports: { sockets } })
const { caPem, admin } = cluster.pki as NonNullable<typeof cluster.pki>
const tls = { ca: caPem, cert: admin.certPem, key: admin.keyPem }
const session = connect(`https://127.0.0.1:${cluster.port}`, tls).on('error', () => undefined)
const agent = new https.Agent({ ...tls, keepAlive: true })
afterFile(() => [session.destroy(), agent.destroy(), cluster.close(), realSockets.kill(), pod.close()])

type HeaderFields = Record<string, string | string[]>
interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly bytes: Buffer
}

async function overHttp1(method: string, path: string, fields: HeaderFields = {}, body = ''): Promise<HttpResponse> {
  const headers = { 'content-length': body.length, ...fields }
  const [response] = await once(
    https.request({ host: '127.0.0.1', port: cluster.port, agent, method, path, headers }).end(body),
    'response'
  )
  return { status: response.statusCode, headers: response.headers, bytes: Buffer.concat(await response.toArray()) }
}

async function overHttp2(method: string, path: string, fields: HeaderFields = {}, body = ''): Promise<HttpResponse> {
  const stream = session.request({ ':method': method, ':path': path, ...fields }, { endStream: false }).end(body)
  const [headers] = await once(stream, 'response')
  return { status: headers[':status'], headers, bytes: Buffer.concat(await stream.toArray()) }
}

const base = '/api/v1/namespaces/default'
const json = { 'content-type': 'application/json' }

t.test('a watch whose client stops reading ends normally, after whole events', async t => {
  const secrets = `${base}/secrets`
  const watch = session.request({ ':path': `${secrets}?watch=1` })
  await once(watch, 'response')
  const data = { a: 'x'.repeat(400_000) }
  const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
  for (const name of names) await cluster.post(secrets, { metadata: { name }, data })
  const lines = Buffer.concat(await watch.toArray())
    .toString()
    .trim()
    .split('\n')
  const received = lines.map(line => JSON.parse(line).object.metadata.name)
  t.equal(watch.rstCode, 0)
  t.ok(received.length < names.length, 'the watch has ended early')
  t.strictSame(received, names.slice(0, received.length))
})

t.test('responses over 128 KiB are compressed if the client accepts gzip', async t => {
  const configMap = (name: string, bytes: number) => ({
    metadata: { name, labels: { size: name } },
    data: { text: 'a'.repeat(bytes) }
  })
  for (const object of [configMap('small', 120_000), configMap('large', 300_000), configMap('larger', 900_000)])
    await cluster.post(`${base}/configmaps`, object)
  const rows: readonly (readonly [path: string, fields: HeaderFields, isCompressed: boolean])[] = [
    ['/small', {}, false],
    ['/large', {}, true],
    ['/large', { 'accept-encoding': 'br, gzip' }, true],
    ['/large', { 'accept-encoding': 'gzip;q=0' }, false],
    ['/large', { 'accept-encoding': 'identity' }, false],
    ['', {}, true],
    ['', { accept: 'application/yaml' }, true],
    ['', { accept: 'application/vnd.kubernetes.protobuf' }, true],
    ['?labelSelector=size=small', { accept: 'application/yaml' }, false]
  ]
  for (const send of [overHttp1, overHttp2])
    for (const [suffix, fields, isCompressed] of rows) {
      const path = `${base}/configmaps${suffix}`
      const plain = await send('GET', path, { ...fields, 'accept-encoding': 'identity' })
      const { headers, bytes } = await send('GET', path, { 'accept-encoding': 'gzip', ...fields })
      const actual = [
        headers['content-encoding'],
        headers.vary,
        (isCompressed ? gunzipSync(bytes) : bytes).equals(plain.bytes)
      ]
      t.strictSame(
        actual,
        isCompressed ? ['gzip', 'Accept-Encoding', true] : [undefined, undefined, true],
        `${suffix} ${JSON.stringify(fields)}`
      )
    }
})

t.test('a response that is written in chunks keeps its status code', async t => {
  const body = JSON.stringify({ metadata: { name: 'pieces' }, data: { text: 'a'.repeat(600_000) } })
  t.equal((await overHttp2('POST', `${base}/configmaps?pretty=true`, json, body)).status, 201)
})

t.test('an Upgrade header on an ordinary request is ignored', async t => {
  for (const upgrade of ['h2c', 'websocket']) {
    const body = JSON.stringify({ metadata: { name: upgrade } })
    const { status, headers } = await overHttp1(
      'POST',
      `${base}/configmaps`,
      { ...json, connection: 'Upgrade', upgrade },
      body
    )
    t.strictSame([status, headers.connection], [201, 'keep-alive'], upgrade)
  }
})

t.test('the name of an impersonated group may contain a comma', async t => {
  const groups = ['cn=dev, ou=people', 'other']
  for (const send of [overHttp1, overHttp2]) {
    const fields = { ...json, 'impersonate-user': 'jane', 'impersonate-group': groups }
    const { bytes } = await send('POST', '/apis/authentication.k8s.io/v1/selfsubjectreviews', fields, '{}')
    t.strictSame(JSON.parse(bytes.toString()).status.userInfo.groups, [...groups, 'system:authenticated'])
  }
})

t.test('the pod proxy keeps repeated headers separate, and drops hop-by-hop and impersonation headers', async t => {
  await cluster.createDefaultServiceAccount()
  await cluster.post(`${base}/pods`, { metadata: { name: 'web' }, spec: { containers: [{ name: 'c', image: 'i' }] } })
  await cluster.patch(`${base}/pods/web/status`, 'merge-patch+json', { status: { podIP: '127.9.2.2' } })
  await cluster.post('/api/v1/nodes', {
    metadata: { name: 'n' },
    status: { addresses: [{ type: 'InternalIP', address: '127.9.2.1' }] }
  })
  const fields = {
    'x-twice': ['a, b', 'c'],
    'impersonate-user': 'jane',
    'impersonate-group': 'system:masters',
    'proxy-authorization': 'x'
  }
  for (const [send, hopHeaders] of [
    [overHttp1, { connection: 'x-hop', 'x-hop': '1' }],
    [overHttp2, {}]
  ] as const) {
    const { headers, bytes } = await send('DELETE', `${base}/pods/web/proxy/`, { ...fields, ...hopHeaders }, 'why')
    const {
      fields: { host: _, ...forwarded },
      body
    } = JSON.parse(bytes.toString())
    t.strictSame(
      [forwarded, body],
      [{ 'x-twice': ['a, b', 'c'], 'content-length': ['3'], connection: ['close'] }, 'why']
    )
    t.strictSame(
      [headers['set-cookie']?.map(text => Buffer.from(text, 'latin1').toString()), headers['x-hop']],
      [cookies, undefined]
    )
  }
})

t.test('the server sends GOAWAY when it stops', async t => {
  const ended = new Promise(resolve => session.on('goaway', resolve).on('close', () => resolve('closed without')))
  cluster.close()
  t.equal(await ended, 0)
})
