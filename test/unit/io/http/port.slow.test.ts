// Tests the HTTP port over real sockets: HTTP/1.1, HTTP/2, certificates, limits, fan-out and stalled readers.

import { EventEmitter } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { request as httpsRequest, type RequestOptions } from 'node:https'
import { connect as connectTcp } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { Script } from 'node:vm'
import t from 'tap'
import { writeKubeconfig } from '../../../../lib/hosts/threads/pki/kubeconfig.js'
import { ensurePki, type Pki } from '../../../../lib/hosts/threads/pki/pki.js'
import { bufferedBytesMax, type HttpOwner, type HttpRequest, httpPort } from '../../../../lib/io/http/index.js'
import { onceDrained } from '../../../../lib/io/http/node/exchange.js'
import { IdleGc } from '../../../../lib/io/http/node/idle-gc.js'
import { BodyQueue } from '../../../../lib/io/http/node/large-body-limiter.js'
import { createHttpPort } from '../../../../lib/io/http/node/port.js'
import { type Actor, ask, type Context, type Flow, type Ref } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { assertMode } from '../../../support/host.js'
import { TestHost } from '../../kubernetes/apiserver/fixture-actor-host.js'

const directory = mkdtempSync(join(tmpdir(), 'kabuki-http-'))
const nowMs = Date.now()
const bodyBytesMax = 3 << 20

interface OwnerProtocol extends HttpOwner {
  serve(): { port: number }
  identify(request: { port: number; certPem: string; keyPem: string }): void
  fan(request: { bytes: Uint8Array; ids: readonly number[] }): void
  flood(request: { id: number; bytes: Uint8Array }): { readonly taken: boolean }
}
interface OwnerState {
  readonly requests: HttpRequest[]
  readonly closed: number[]
  readonly stalled: number[]
  readonly taken: number[]
}
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

function owner(state: OwnerState, pki: Pki | undefined): Actor<OwnerProtocol, void, OwnerState> {
  return {
    name: 'owner',
    init: () => state,
    on: {
      *serve(ctx) {
        const tls = pki && {
          certPem: pki.server.certPem,
          keyPem: pki.server.keyPem,
          clientCaPem: pki.caPem,
          other: pki.kubelet
        }
        const listened = yield* ask(ctx.port(httpPort), 60_000, 'listen', {
          address: '127.0.0.1',
          port: 0,
          bodyBytesMax,
          ...(tls === undefined ? {} : { tls })
        })
        if (!listened.ok) throw new Error(listened.error.detail)
        return listened.value
      },
      *identify(ctx, _state, certificate) {
        const result = yield* ask(ctx.port(httpPort), 60_000, 'identify', { address: '127.0.0.1', ...certificate })
        if (!result.ok) throw new Error(result.error.detail)
      },
      fan(ctx, _state, { bytes, ids }) {
        ctx.tell(ctx.port(httpPort), 'write', { ids, bytes })
      },
      *flood(ctx, _state, { id, bytes }) {
        const written = yield* ask(ctx.port(httpPort), 60_000, 'write', { ids: [id], bytes })
        return { taken: written.ok }
      },
      httpRequest(ctx, ownerState, request) {
        ownerState.requests.push(request)
        const serverPort = ctx.port(httpPort)
        if (request.path === '/watch')
          return ctx.tell(serverPort, 'begin', { id: request.id, status: 200, headers: { 'x-kind': 'watch' } })
        if (request.path === '/hang') return
        if (request.path === '/parts')
          return ctx.tell(serverPort, 'respond', { id: request.id, status: 200, headers: {}, body: bodyChunks })
        if (request.path === '/huge')
          return ctx.tell(serverPort, 'respond', {
            id: request.id,
            status: 200,
            headers: {},
            body: Buffer.alloc(64 << 20)
          })
        if (request.path === '/large') return ctx.run(deliver(ctx, ownerState, request.id))
        const body = {
          method: request.method,
          path: request.path,
          client: request.client,
          body: text(request.body),
          fault: request.fault
        }
        ctx.tell(serverPort, 'respond', {
          id: request.id,
          status: request.fault === undefined ? 200 : 413,
          headers: { 'content-type': 'application/json', 'x-said': `${request.headers['x-say'] ?? ''}\n` },
          body: Buffer.from(JSON.stringify(body))
        })
      },
      httpClosed: (_ctx, ownerState, { id }) => void ownerState.closed.push(id),
      httpStalled: (_ctx, ownerState, { id }) => void ownerState.stalled.push(id)
    }
  }
}

const bodyChunks = [1, 70_000, 0, 3, 16_384, 200_000, 9].map((length, index) => Buffer.alloc(length, String(index)))

/** Sends a response that is larger than the client's flow-control window. */
function* deliver(ctx: Context<OwnerProtocol>, ownerState: OwnerState, id: number): Flow<void> {
  const result = yield* ask(ctx.port(httpPort), 60_000, 'respond', {
    id,
    status: 200,
    headers: {},
    body: Buffer.alloc(4 << 20)
  })
  if (result.ok) ownerState.taken.push(id)
}

interface CallerProtocol {
  call(request: { type: 'serve' | 'fan' | 'flood'; body: unknown; done: (outcome: unknown) => void }): void
}
const caller: Actor<CallerProtocol, void, null> = {
  name: 'caller',
  init: () => null,
  on: {
    *call(_ctx: Context<CallerProtocol>, _state, { type, body, done }) {
      const outcome = yield* ask('m/owner' as Ref<Record<string, (body: unknown) => unknown>>, 60_000, type, body)
      done(outcome.ok ? outcome.value : outcome.error)
    }
  }
}

async function startServer(pki: Pki | undefined) {
  const state: OwnerState = { requests: [], closed: [], stalled: [], taken: [] }
  const host = new TestHost({ http: createHttpPort() })
  host.start('m/owner', owner(state, pki))
  host.start('m/caller', caller)
  const call = <T>(type: 'serve' | 'identify' | 'fan' | 'flood', body?: unknown): Promise<T> =>
    new Promise(done => {
      host.dispatcher.deliver({
        kind: 'tell',
        from: 'm/caller',
        to: 'm/caller',
        incarnation: 0,
        id: 0,
        type: 'call',
        body: { type, body, done },
        count: 0
      })
      host.scheduleDrain()
    })
  const { port } = await call<{ port: number }>('serve')
  return { state, host, call, port }
}

const until = async (description: string, condition: () => boolean): Promise<void> => {
  const deadline = performance.now() + 60_000
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(`never: ${description}`)
    await new Promise(resolve => setImmediate(resolve))
  }
}

interface TestResponse {
  readonly status: number
  readonly headers: Record<string, unknown>
  readonly body: string
}

function h2(
  session: ClientHttp2Session,
  method: string,
  path: string,
  body?: Uint8Array,
  headers = {}
): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ':method': method, ':path': path, ...headers }, { endStream: body === undefined })
    const chunks: Uint8Array[] = []
    let head: Record<string, unknown> = {}
    stream.on('response', headers => {
      head = headers
    })
    stream.on('data', chunk => chunks.push(chunk))
    stream.on('error', reject)
    stream.on('end', () =>
      resolve({ status: Number(head[':status']), headers: head, body: Buffer.concat(chunks).toString() })
    )
    if (body !== undefined) stream.end(body)
  })
}

function h1(
  port: number,
  tls: object,
  method: string,
  path: string,
  body?: Uint8Array,
  headers = {}
): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const options: RequestOptions = { host: '127.0.0.1', port, method, path, agent: false, headers, ...tls }
    const request = httpsRequest(options, response => {
      const chunks: Uint8Array[] = []
      response.on('data', chunk => chunks.push(chunk))
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks).toString() })
      )
    })
    request.on('error', reject)
    request.end(body)
  })
}

afterFile(() => rmSync(directory, { recursive: true, force: true }))

t.test(
  'certificates are created once with private permissions, and renewed when they are about to expire or lack a name',
  async t => {
    const pki = join(directory, 'pki')
    const first = await ensurePki({ directory: pki, nowMs })
    assertMode(t, pki, 0o700)
    for (const file of ['ca.key', 'ca.crt', 'apiserver.key', 'admin.key']) assertMode(t, join(pki, file), 0o600, file)
    t.strictSame(await ensurePki({ directory: pki, nowMs }), first, 'existing certificates are reused')
    const wider = await ensurePki({ directory: pki, nowMs, hosts: ['10.96.0.1', 'api.example'] })
    t.equal(wider.caPem, first.caPem)
    t.strictSame(wider.admin, first.admin)
    t.not(wider.server.certPem, first.server.certPem)
    const nextYear = await ensurePki({ directory: pki, nowMs: nowMs + 364 * 86_400_000 })
    t.equal(nextYear.caPem, first.caPem, 'the CA outlives the certificates that it signed')
    t.not(nextYear.admin.certPem, first.admin.certPem)
    for (const renewed of [wider, nextYear])
      t.equal(renewed.server.keyPem, first.server.keyPem, 'a renewal keeps the key that signs tokens')
    rmSync(join(pki, 'ca.key'))
    t.not(ensurePki({ directory: pki, nowMs }).server.keyPem, first.server.keyPem, 'a new CA replaces that key')
    const file = join(directory, 'kubeconfig')
    writeKubeconfig(file, {
      cluster: 'kabuki',
      user: 'admin',
      server: 'https://127.0.0.1:1',
      caPem: first.caPem,
      client: first.admin
    })
    assertMode(t, file, 0o600)
    t.equal(JSON.parse(readFileSync(file, 'utf8'))['current-context'], 'admin@kabuki')
  }
)

// Waiting for `drain` and `close` must leave no listener behind.
t.test('onceDrained calls back once and removes its listeners', async t => {
  for (const first of ['drain', 'close'] as const) {
    const stream = new EventEmitter()
    let calls = 0
    for (let round = 1; round <= 3; round++) {
      onceDrained(stream, () => calls++)
      stream.emit(first)
      t.equal(calls, round)
      t.equal(stream.listenerCount('drain') + stream.listenerCount('close'), 0)
    }
    stream.emit('close')
    t.equal(calls, 3)
  }
})

t.test('a large body waits for earlier ones, but is admitted eventually', async t => {
  const admitted: string[] = []
  const queuedBody = (name: string) => ({ resumeBody: () => void admitted.push(name) })
  const [a, b, c, d] = ['a', 'b', 'c', 'd'].map(queuedBody) as [
    ReturnType<typeof queuedBody>,
    ...ReturnType<typeof queuedBody>[]
  ]
  const queue = new BodyQueue(10, 10)
  t.ok(queue.enter(a, 100), 'an oversized body is admitted when the queue is empty')
  for (const [one, bytes] of [
    [b, 6],
    [c, 6],
    [d, 1]
  ] as const)
    t.notOk(queue.enter(one as typeof a, bytes))
  queue.leave(a)
  t.strictSame(admitted, ['b'], 'bodies are admitted in order')
  await until('the waiting bodies are admitted after the timeout', () => admitted.length === 3)
  t.strictSame(admitted, ['b', 'c', 'd'])
})

t.test('garbage from large bodies is collected once, when the thread is idle', async t => {
  let collected = 0
  const idleGc = new IdleGc(() => void collected++)
  const megabytes = [0, 40, 0, 0, 5, 0, 0, 20, 20, 0]
  const after = megabytes.map(size => {
    if (size > 0) idleGc.add(size << 20)
    idleGc.collectIfIdle()
    return collected
  })
  t.strictSame(after, [0, 0, 1, 1, 1, 1, 1, 1, 1, 2])

  // A forced collection must not invalidate V8's code cache.
  const cachedData = new Script('1 + 1').createCachedData()
  const real = new IdleGc()
  real.add(1 << 30)
  real.collectIfIdle()
  real.collectIfIdle()
  t.notOk(new Script('1 + 1', { cachedData, filename: 'another' }).cachedDataRejected)
})

t.test('the HTTP port serves HTTP/1.1 and HTTP/2 over TLS', async t => {
  const pki = await ensurePki({ directory: join(directory, 'tls'), nowMs })
  const otherPki = await ensurePki({ directory: join(directory, 'stranger'), nowMs })
  const { state, host, call, port } = await startServer(pki)
  t.teardown(() => host.close())
  const admin = { ca: pki.caPem, cert: pki.admin.certPem, key: pki.admin.keyPem }
  const session = connect(`https://127.0.0.1:${port}`, admin)
  t.teardown(() => session.destroy())
  const adminIdentity = { commonName: 'kubernetes-admin', organizations: ['system:masters'] }

  await t.test('the client certificate identifies the user over both protocols', async t => {
    const two = await h2(session, 'POST', '/a?b=c', Buffer.from('body'))
    t.equal(two.status, 200)
    t.hasStrict(JSON.parse(two.body), { method: 'POST', path: '/a?b=c', client: adminIdentity, body: 'body' })
    const one = await h1(port, admin, 'PUT', '/x', Buffer.from('é'))
    t.hasStrict(JSON.parse(one.body), { method: 'PUT', path: '/x', client: adminIdentity, body: 'é' })
    t.equal(one.headers['content-length'], String(Buffer.byteLength(one.body)))
    t.hasStrict(JSON.parse((await h1(port, { ca: pki.caPem }, 'GET', '/')).body), { client: null })
    const forged = { ca: pki.caPem, cert: otherPki.admin.certPem, key: otherPki.admin.keyPem }
    t.equal(state.requests.at(-1)?.refusedCertificate, undefined)
    t.hasStrict(
      JSON.parse((await h1(port, forged, 'GET', '/')).body),
      { client: null },
      'a certificate from another CA is not trusted'
    )
    t.equal(state.requests.at(-1)?.refusedCertificate, true)
    t.equal(state.requests.at(-1)?.headers.host, `127.0.0.1:${port}`)
  })

  await t.test('a client certificate expires on an open connection', async t => {
    const { now } = Date
    t.teardown(() => {
      Date.now = now
    })
    Date.now = () => nowMs + 400 * 86_400_000
    await h2(session, 'GET', '/')
    t.hasStrict(state.requests.at(-1), { client: null, refusedCertificate: true })
  })

  await t.test('the server selects its certificate by SNI name, and can replace the default one', async t => {
    const presentedCertificate = (servername: string) =>
      new Promise<string>((resolve, reject) => {
        const socket = connectTls({ host: '127.0.0.1', port, servername, rejectUnauthorized: false }, () => {
          resolve(socket.getPeerX509Certificate()?.toString() ?? '')
          socket.destroy()
        })
        socket.on('error', reject)
      })
    t.strictSame(
      [await presentedCertificate('any.example'), await presentedCertificate('kubelet')],
      [pki.server.certPem, pki.kubelet.certPem]
    )
    await call('identify', { port, ...otherPki.server })
    t.strictSame(
      [await presentedCertificate('any.example'), await presentedCertificate('kubelet')],
      [otherPki.server.certPem, pki.kubelet.certPem]
    )
    t.hasStrict(
      JSON.parse((await h1(port, { ...admin, ca: otherPki.caPem }, 'GET', '/')).body),
      { client: adminIdentity },
      'client certificates still work after the replacement'
    )
    await call('identify', { port, ...pki.server })
  })

  await t.test('header values are encoded as UTF-8, without control characters', async t => {
    const value = 'schön, 世界 😀'
    const bytes = Buffer.from(value).toString('latin1') // Node represents header values with one character per byte.
    for (const ask of [
      h1(port, admin, 'GET', '/', undefined, { 'x-say': bytes }),
      h2(session, 'GET', '/', undefined, { 'x-say': bytes })
    ]) {
      const { headers } = await ask
      t.equal(state.requests.at(-1)?.headers['x-say'], value)
      t.equal(headers['x-said'], bytes)
    }
  })

  await t.test('a response given as chunks arrives as one body', async t => {
    const whole = text(Buffer.concat(bodyChunks))
    for (const { body } of [await h2(session, 'GET', '/parts'), await h1(port, admin, 'GET', '/parts')])
      t.ok(body === whole)
  })

  await t.test('long paths are accepted, and oversized ones are rejected with an explanation', async t => {
    const path = (length: number): string => `/${'a'.repeat(length - 1)}`
    for (const length of [20_000, 60_000]) {
      t.equal(JSON.parse((await h2(session, 'GET', path(length))).body).path.length, length)
      t.equal(JSON.parse((await h1(port, admin, 'GET', path(length))).body).path.length, length)
    }
    t.equal((await h1(port, admin, 'GET', path(1_000_000))).status, 200)
    t.match(await h1(port, admin, 'GET', path(1_100_000)), {
      status: 431,
      body: /header fields of a request have at most 1048576 bytes/
    })
    t.equal(session.remoteSettings.maxHeaderListSize, 1 << 20, 'the limit is advertised to HTTP/2 clients')
  })

  await t.test('an oversized body is reported to the owner, and an HTTP/2 connection stays usable', async t => {
    const big = Buffer.alloc(bodyBytesMax + 1)
    t.hasStrict(await h2(session, 'POST', '/big', big), { status: 413 })
    t.hasStrict(JSON.parse((await h2(session, 'POST', '/big', big.subarray(1))).body), { fault: undefined })
    t.hasStrict(await h1(port, admin, 'POST', '/big', big), { status: 413, headers: { connection: 'close' } })
    t.equal(state.requests.filter(request => request.fault === 'too large').length, 2)
  })

  await t.test('large bodies are received a few at a time, and all of them arrive', async t => {
    const body = Buffer.alloc(1 << 20, 'a')
    const holding = Array.from({ length: 8 }, () => session.request({ ':method': 'POST', ':path': '/hang' }))
    for (const stream of holding) {
      stream.on('error', () => undefined)
      stream.end(body)
    }
    const before = state.requests.length
    await until('the first large bodies arrive', () => state.requests.length >= before + 2)
    const others = [1, 2, 3].flatMap(() => [h2(session, 'POST', '/a', body), h1(port, admin, 'POST', '/a', body)])
    t.hasStrict(JSON.parse((await h2(session, 'POST', '/a', Buffer.from('small'))).body), { body: 'small' })
    for (const stream of holding) stream.close()
    for (const { status, body: value } of await Promise.all(others))
      t.strictSame([status, JSON.parse(value).body.length], [200, body.length])
    await until(
      'the hanging requests are closed',
      () => state.closed.length === state.requests.filter(({ path }) => path === '/hang').length
    )
    state.closed.length = 0
  })

  await t.test(
    'one write reaches every stream, and a stalled reader is reported once without blocking the others',
    async t => {
      const readers: { stream: ClientHttp2Stream; bytes: number }[] = []
      const earlierRequests = state.requests.length
      const lazySession = connect(`https://127.0.0.1:${port}`, { ...admin, settings: { initialWindowSize: 65_535 } })
      lazySession.on('error', () => undefined)
      for (let index = 0; index < 50; index++) {
        const reader = { stream: session.request({ ':path': '/watch' }), bytes: 0 }
        reader.stream.on('data', chunk => {
          reader.bytes += chunk.length
        })
        readers.push(reader)
      }
      await until('all streams are open', () => state.requests.length === earlierRequests + 50)
      const lazy = lazySession.request({ ':path': '/watch' })
      lazy.pause()
      await until('the lazy stream is open', () => state.requests.length === earlierRequests + 51)
      const ids = state.requests.slice(earlierRequests).map(request => request.id)
      const lazyId = ids.at(-1) as number
      const chunk = Buffer.alloc(1 << 16, 'x')
      const writes = bufferedBytesMax / chunk.length + 12
      for (let index = 1; index <= writes; index++) {
        await call('fan', { ids, bytes: chunk })
        await until('every reader has received all bytes', () =>
          readers.every(reader => reader.bytes === index * chunk.length)
        )
      }
      t.strictSame(state.stalled, [lazyId])
      const flood = call<{ taken: boolean }>('flood', { id: ids[0], bytes: Buffer.alloc(4 << 20) })
      t.strictSame(await flood, { taken: true }, 'a write sent with ask replies once the client has read it')
      t.strictSame(state.stalled, [lazyId], 'a write sent with ask does not stall the stream')
      lazySession.destroy()
      await until('the owner is notified that the lazy stream closed', () => state.closed.includes(lazyId))
      for (const reader of readers) reader.stream.close()
      await until('the owner is notified that all streams closed', () => state.closed.length === 51)
      t.equal((await h2(session, 'GET', '/')).status, 200)
      t.equal(state.closed.length, 51, 'a completed request is not reported as closed')
    }
  )

  await t.test('`respond` replies only once the client has read a large response', async t => {
    const slow = connect(`https://127.0.0.1:${port}`, { ...admin, settings: { initialWindowSize: 65_535 } })
    const stream = slow.request({ ':path': '/large' })
    await new Promise(resolve => stream.on('response', resolve))
    await h2(session, 'GET', '/')
    t.strictSame(state.taken, [], 'respond does not reply before the client reads')
    stream.resume()
    await until('the response is delivered', () => state.taken.length === 1)
    slow.close()
  })

  await t.test('the listener and its connections close when the owner dies', async t => {
    const hanging = session.request({ ':path': '/hang' })
    hanging.on('error', () => undefined)
    const ended = new Promise(resolve => hanging.on('close', resolve))
    await until('the hanging request arrives', () => state.requests.at(-1)?.path === '/hang')
    host.kill('m/owner')
    await ended
    await t.rejects(h1(port, admin, 'GET', '/'))
  })
})

t.test('a large request over TLS arrives while the previous response is still being written', async t => {
  const pki = await ensurePki({ directory: join(directory, 'tls'), nowMs })
  const { state, host, port } = await startServer(pki)
  t.teardown(() => host.close())
  const socket = connectTls({ host: '127.0.0.1', port, ca: pki.caPem }).on('error', () => undefined)
  t.teardown(() => socket.destroy())
  // The client does not read, so this response stays in the server's buffer.
  socket.write('GET /huge HTTP/1.1\r\nhost: a\r\n\r\n')
  await until('the response begins', () => socket.readableLength > 0)
  socket.write(`POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 100000\r\n\r\n${'x'.repeat(100_000)}`)
  await until(
    'the request arrives or the connection fails',
    () => state.requests.length > 1 || state.closed.length > 0 || socket.destroyed
  )
  t.equal(state.requests[1]?.body.length, 100_000)
})

t.test('without TLS, the HTTP port serves HTTP/1.1, with chunked encoding for streamed responses', async t => {
  const { state, host, call, port } = await startServer(undefined)
  t.teardown(() => host.close())
  const socket = connectTcp(port, '127.0.0.1')
  t.teardown(() => socket.destroy())
  let received = ''
  socket.on('data', bytes => {
    received += bytes
  })
  socket.write('GET /watch HTTP/1.1\r\nHost: a\r\nX-Twice: 1\r\nX-Twice: 2\r\n\r\n')
  await until('the response headers arrive', () => received.includes('\r\n\r\n'))
  t.match(received, /^HTTP\/1.1 200 OK\r\nx-kind: watch\r\n/)
  t.notMatch(received, /date:/i)
  t.equal(state.requests[0]?.headers['x-twice'], '1, 2')
  await call('fan', { ids: [state.requests[0]?.id], bytes: Buffer.from('hello\n') })
  await until('the chunk arrives', () => received.endsWith('6\r\nhello\n\r\n'))
  const busy = await call<{ code?: string }>('serve')
  t.type((busy as { port?: number }).port, 'number')
})
