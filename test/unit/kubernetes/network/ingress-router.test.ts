// Tests exactly which bytes the router forwards: upgrade requests, headers, bodies and paths.

import { subscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import * as http from 'node:http'
import * as net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import * as tls from 'node:tls'
import t from 'tap'
import { ensurePki } from '../../../../lib/hosts/threads/index.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessLoopbackRange } from '../../../support/prerequisites.js'
import { reserveAddresses } from '../../../support/reservations.js'
import { testdir } from '../../../support/testdir.js'
import { PortHarness } from '../../io/port-harness.js'

const claimed = await reserveAddresses()
afterFile(() => claimed.release())
const skip = claimed.loopback === 'one' && (skipUnlessLoopbackRange || 'this system has only 127.0.0.1')
const address = `127.${claimed.podOctet}.255.1`

/** The request line and body of every request that a backend has received. */
const seen: string[] = []
let receivedHeaders: readonly string[] = []
const cookies = ['a=1; Expires=Wed, 21 Oct 2099 07:28:00 GMT', 'b=2']
const switching = 'HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n'

async function respond(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
  const body = await request.toArray().catch(() => undefined)
  if (body === undefined) return
  seen.push(`${request.method} ${request.url} ${Buffer.concat(body)}`.trim())
  receivedHeaders = request.rawHeaders
  if (request.url === '/unasked') return void request.socket.end(switching)
  if (request.url === '/huge') return void response.end(Buffer.alloc(64 << 20))
  if (request.url === '/odd') return void request.socket.end('HTTP/1.1 099 Odd\r\n\r\n')
  const extraHeaders = {
    'set-cookie': cookies,
    'www-authenticate': ['Basic', 'Bearer a="b, c"'],
    connection: 'x-hop',
    'x-hop': '1'
  }
  response.writeHead(200, extraHeaders).end(request.url === '/large' ? `${'a'.repeat(300_000)}\n` : '')
}

const declining = http.createServer(respond)
const upgrading = http.createServer(respond).on('upgrade', (_, socket: net.Socket) => {
  socket.on('error', () => undefined).write(`${switching}hello `)
  socket.pipe(socket)
})
const listen = async (server: http.Server) => {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { address: '127.0.0.1', port: (server.address() as net.AddressInfo).port }
}
const [first, second] = [await listen(declining), await listen(upgrading)]
const harness = await PortHarness.start(
  'router',
  async () => (await import('../../../../lib/kubernetes/network/ingress-router/node/port.js')).router,
  {}
)
afterFile(() => {
  harness.kill()
  for (const server of [declining, upgrading]) server.close().closeAllConnections()
})

const endpoints = [{ ...first, allowsHost: true }]
const paths = [
  { path: '/', endpoints },
  { path: '/echo', endpoints: [{ ...second, allowsHost: true }] },
  { path: '/admin', endpoints, options: { login: { realm: 'admin', hashes: {} } } },
  { path: '/small', endpoints, options: { bodyBytesMax: 3 } },
  { path: '/pod', endpoints: [first] }
]
const hosts = [{ host: '', isSecure: false, paths: paths.map(path => ({ ...path, isExact: false })) }]
const routed = skip
  ? undefined
  : await harness.askOrThrow<{ moved: { to: { port: number } }[] }>('route', { address, hosts, certificates: [] })
const port = routed?.moved[0]?.to.port ?? 80

const request = (line: string, more: readonly string[] = [], body = ''): string =>
  `${line} HTTP/1.1\r\n${['Host: shop', ...more].join('\r\n')}\r\n\r\n${body}`
const upgradeHeaders = (protocol: string): string[] => ['Connection: Upgrade', `Upgrade: ${protocol}`]
const closeHeader = 'Connection: close'

/**
 * Sends each text once the response to the previous one has started. Collects the output until the connection closes or
 * `until` matches.
 */
async function exchange(texts: readonly string[], until?: RegExp): Promise<string> {
  seen.length = 0
  const socket = net.connect({ host: address, port }).on('error', () => undefined)
  socket.setTimeout(60_000, () => socket.destroy())
  let received = ''
  let sent = 1
  socket.write(texts[0] as string)
  socket.on('data', bytes => {
    received += bytes
    if (sent < texts.length && statusesIn(received).length === sent) socket.write(texts[sent++] as string)
    if (until?.test(received)) socket.destroy()
  })
  await new Promise(resolve => socket.on('close', resolve))
  return received
}
const statusesIn = (text: string): string[] =>
  [...text.matchAll(/^HTTP\/1\.1 (\d+)/gm)].map(([, status]) => status as string)

const smuggled = request('GET /admin')
const chunked = (text: string): string => `${text.length.toString(16)}\r\n${text}\r\n0\r\n\r\n`
const rows: readonly (readonly [what: string, sent: readonly string[], statuses: string, seen: readonly string[]])[] = [
  [
    'h2c is declined, and the next request is checked',
    [request('GET /echo', upgradeHeaders('h2c')), request('GET /admin', [closeHeader])],
    '200 401',
    ['GET /echo']
  ],
  [
    'a request that follows a declined upgrade is checked',
    [request('GET /a', upgradeHeaders('websocket'), request('GET /admin', [closeHeader]))],
    '200 401',
    ['GET /a']
  ],
  [
    'repeated upgrade requests with large responses are all served',
    [...Array<string>(12).fill(request('GET /large', upgradeHeaders('websocket'))), request('GET /b', [closeHeader])],
    Array(13).fill(200).join(' '),
    [...Array<string>(12).fill('GET /large'), 'GET /b']
  ],
  [
    'an upgrade request with a body is forwarded',
    [request('POST /a', [...upgradeHeaders('websocket'), 'Content-Length: 2'], 'hi'), request('GET /b', [closeHeader])],
    '200 200',
    ['POST /a hi', 'GET /b']
  ],
  [
    'an upgrade request without a password is rejected',
    [request('GET /admin', upgradeHeaders('websocket')), request('GET /b', [closeHeader])],
    '401 200',
    ['GET /b']
  ],
  [
    'a pipelined upgrade request is checked',
    [request('GET /a') + request('GET /admin', ['Connection: Upgrade, close', 'Upgrade: echo'])],
    '200 401',
    ['GET /a']
  ],
  ['an invalid backend status becomes 502', [request('GET /odd', [closeHeader])], '502', ['GET /odd']],
  ['an unsolicited 101 becomes 502', [request('GET /unasked', [closeHeader])], '502', ['GET /unasked']],
  [
    'a chunked GET body cannot smuggle a request',
    [request('GET /a', [closeHeader, 'Transfer-Encoding: chunked'], chunked(smuggled))],
    '200',
    [`GET /a ${smuggled.trim()}`]
  ],
  [
    'listing Content-Length in the Connection header cannot smuggle a request',
    [request('GET /a', [`${closeHeader}, content-length`, `Content-Length: ${smuggled.length}`], smuggled)],
    '200',
    [`GET /a ${smuggled.trim()}`]
  ],
  [
    'a chunked body over the limit is rejected',
    [request('POST /small', [closeHeader, 'Transfer-Encoding: chunked'], chunked('four'))],
    '413',
    []
  ],
  ...['/a/../admin', '//admin', '/%61dmin', '/a/%2e%2e%2fadmin/', '/./admin/x'].map(
    path => [`${path} is /admin`, [request(`GET ${path}`, [closeHeader])], '401', []] as const
  ),
  ["a pod's endpoint cannot point to the host", [request('GET /pod', [closeHeader])], '502', []]
]

t.test("only requests that pass the router's checks reach a backend", { skip }, async t => {
  for (const [title, sent, statuses, requests] of rows)
    t.strictSame([statusesIn(await exchange(sent)).join(' '), seen], [statuses, requests], title)
})

t.test(
  'an upgraded connection forwards bytes both ways, including those sent before the 101 response',
  { skip },
  async t => {
    const received = await exchange([request('GET /echo', upgradeHeaders('echo'), 'early '), 'late'], /late$/)
    t.equal(received, `${switching}hello early late`)
  }
)

t.test('repeated headers stay separate, and hop-by-hop headers are not forwarded', { skip }, async t => {
  const extraHeaders = ['X-Twice: a, b', 'X-Twice: c', 'X-Hop: 1', 'Keep-Alive: 5', 'Proxy-Authorization: secret']
  const received = await exchange([request('GET /a', [`${closeHeader}, X-Hop, X-Real-IP`, ...extraHeaders])])
  const lines = receivedHeaders.flatMap((name, at) => (at % 2 === 0 ? `${name}: ${receivedHeaders[at + 1]}` : []))
  t.strictSame(
    lines.filter(line => /^(x-(twice|hop|real)|keep|proxy)/i.test(line)),
    ['x-twice: a, b', 'x-twice: c', 'x-real-ip: 127.0.0.1']
  )
  t.strictSame(
    received.split('\r\n').filter(line => /^(set-cookie|www|x-hop)/i.test(line)),
    [...cookies.map(cookie => `set-cookie: ${cookie}`), 'www-authenticate: Basic', 'www-authenticate: Bearer a="b, c"']
  )
})

t.test(
  'a large request over TLS is forwarded while the previous response is still being written',
  { skip },
  async t => {
    const until = async (condition: () => boolean): Promise<void> => {
      for (const untilMs = performance.now() + 60_000; !condition() && performance.now() < untilMs;) await sleep(5)
    }
    const { server } = await ensurePki({ directory: testdir(t), nowMs: Date.now() })
    const { moved } = await harness.askOrThrow<typeof routed>('route', {
      address,
      hosts,
      certificates: [{ host: 'shop', ...server }]
    })
    let accepted: net.Socket | undefined
    subscribe('http.server.request.start', ({ socket }) => (accepted ??= socket))
    const socket = tls.connect({
      host: address,
      port: moved[1]?.to.port ?? 443,
      servername: 'shop',
      rejectUnauthorized: false
    })
    t.teardown(() => socket.destroy())
    seen.length = 0
    // The client does not read, so this response fills the router's buffer.
    socket.on('error', () => undefined).write(request('GET /huge'))
    let written = 0
    await until(() => {
      const before = written
      written = accepted?.bytesWritten ?? 0
      return accepted?.writableNeedDrain === true && written === before
    })
    socket.write(request('POST /a', ['Content-Length: 100000'], 'x'.repeat(100_000)))
    await until(() => seen.length > 1 || accepted.destroyed)
    t.equal(seen[1]?.length, 'POST /a '.length + 100_000)
  }
)
