// Tests the grpc-client port against a grpc-js server: calls, streams, backpressure, deadlines, certificates, and which
// failures are definite.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as grpc from '@grpc/grpc-js'
import t, { type Test } from 'tap'
import { ensurePki } from '../../../../lib/hosts/threads/pki/pki.js'
import { grpcStreamMessagesMax } from '../../../../lib/io/grpc/index.js'
import { type GrpcClientProtocol, grpcClientPort } from '../../../../lib/io/grpc-client/index.js'
import { createGrpcClientPort } from '../../../../lib/io/grpc-client/node/port.js'
import { open, type Ref, type Source } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { reservePorts } from '../../../support/reservations.js'
import { PortHarness } from '../port-harness.js'

const directory = mkdtempSync(join(tmpdir(), 'kabuki-grpc-client-'))
afterFile(() => rmSync(directory, { recursive: true, force: true }))

const identity = (bytes: Buffer): Buffer => bytes
const method = (path: string, streams: boolean) => ({
  path,
  requestStream: streams,
  responseStream: streams,
  requestSerialize: identity,
  requestDeserialize: identity,
  responseSerialize: identity,
  responseDeserialize: identity
})
const service = {
  echo: method('/t.S/Echo', false),
  fail: method('/t.S/Fail', false),
  hang: method('/t.S/Hang', false),
  talk: method('/t.S/Talk', true)
}
const floodCount = 5_000
/**
 * This is slightly more than the port buffers, so some messages are still in the HTTP/2 stream when the server's status
 * arrives.
 */
const burstCount = grpcStreamMessagesMax + 10

interface TestServer {
  readonly server: grpc.Server
  readonly url: string
  readonly received: string[]
  written: number
}

/** Starts a test server. Its `fail` method responds with the status that the request names. */
async function serve(t: Test, credentials: grpc.ServerCredentials, scheme = 'http', port = 0): Promise<TestServer> {
  const server = new grpc.Server()
  const testServer = { server, url: '', received: [] as string[], written: 0 }
  server.addService(service as never, {
    echo: (call: any, callback: any) =>
      callback(null, Buffer.concat([call.request, Buffer.from(String(call.metadata.get('token')))])),
    fail: (call: any, callback: any) =>
      callback({ code: grpc.status[call.request.toString()], details: `it is ${call.request}` }),
    hang: (call: any) => {
      testServer.received.push('hang')
      call.on('cancelled', () => testServer.received.push('cancelled'))
    },
    talk(call: any) {
      call.on('cancelled', () => testServer.received.push('cancelled'))
      call.on('data', (message: Buffer) => {
        const text = message.toString()
        testServer.received.push(text)
        if (text === 'bye') call.emit('error', { code: grpc.status.OUT_OF_RANGE, details: 'too far' })
        else if (text === 'flood') flood(call)
        else if (text === 'burst') {
          for (let at = 0; at < burstCount; at++) call.write(Buffer.of(at))
          call.end()
        } else call.write(Buffer.from(`re ${text}`))
      })
    }
  })
  const flood = (call: any): void => {
    while (testServer.written < floodCount && !call.cancelled) {
      const bytes = Buffer.alloc(1000)
      bytes.writeUInt32BE(testServer.written++)
      if (!call.write(bytes)) return void call.once('drain', () => flood(call))
    }
    call.end()
  }
  const bound = await new Promise<number>((resolve, reject) =>
    server.bindAsync(`127.0.0.1:${port}`, credentials, (error, at) => (error === null ? resolve(at) : reject(error)))
  )
  testServer.url = `${scheme}://127.0.0.1:${bound}`
  t.teardown(() => server.forceShutdown())
  return testServer
}

const insecure = grpc.ServerCredentials.createInsecure()

/** Starts the port with an owner that opens a stream and reads it on command. */
async function startPort(t: Test) {
  const items: Buffer[] = []
  const ends: unknown[] = []
  let source: Source<Uint8Array> | undefined
  const on = {
    *open(ctx: any, _: unknown, { call, window }: any): any {
      const opened = yield* open(ctx.port(grpcClientPort) as Ref<GrpcClientProtocol>, 10_000, 'stream', call, window)
      if (opened.ok) source = opened.value
      else ends.push(opened.error)
    },
    *read(): any {
      for (;;) {
        const batch: any = yield* (source as Source<Uint8Array>).next()
        if (batch.kind === 'items') items.push(...batch.items)
        else return void ends.push(batch.kind === 'failed' ? batch.error : batch.kind)
      }
    },
    send: (ctx: any, _: unknown, message: any) => ctx.tell(ctx.port(grpcClientPort), 'send', message),
    close: () => source?.close()
  }
  const owner = 'worker-1/owner'
  const harness = await PortHarness.start('grpc-client', async () => () => createGrpcClientPort(), on as never, owner)
  t.teardown(() => harness.kill())
  const tell = (type: string, body?: unknown): void => harness.tell(owner, type, body)
  return { harness, items, ends, tell }
}

async function until(description: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const untilMs = performance.now() + 60_000
  while (!(await condition())) {
    if (performance.now() > untilMs) throw new Error(`in vain: ${description}`)
    await new Promise(resolve => setTimeout(resolve, 2))
  }
}

const bytes = (text: string): Uint8Array => Buffer.from(text)
const unary = (endpoint: string, name: string, text = '') => ({
  endpoint,
  method: `/t.S/${name}`,
  message: bytes(text)
})

t.test('a unary call returns the response, and each failure is classified as definite or indefinite', async t => {
  const { url, server, received } = await serve(t, insecure)
  const { harness } = await startPort(t)
  t.hasStrict(await harness.ask('connect', { endpoints: ['nonsense'] }), {
    ok: false,
    error: { code: 'invalid', definite: true }
  })
  t.hasStrict(await harness.ask('connect', { endpoints: ['unix://a'] }), { ok: false, error: { code: 'invalid' } })
  const closedEndpoint = 'http://127.0.0.1:1'
  await harness.askOrThrow('connect', { endpoints: [url, closedEndpoint], metadata: { token: 'secret' } })
  t.equal(
    Buffer.from(await harness.askOrThrow<Uint8Array>('unary', unary(url, 'Echo', 'hello '))).toString(),
    'hello secret'
  )
  t.hasStrict(await harness.askOrThrow('state'), [{ endpoint: url, state: 'ready' }, { endpoint: closedEndpoint }])
  t.hasStrict(await harness.ask('unary', unary('http://other', 'Echo')), { error: { code: 'invalid', definite: true } })
  const definite = [
    'INVALID_ARGUMENT',
    'NOT_FOUND',
    'PERMISSION_DENIED',
    'RESOURCE_EXHAUSTED',
    'FAILED_PRECONDITION',
    'OUT_OF_RANGE'
  ]
  for (const code of [...definite, 'UNAVAILABLE', 'UNKNOWN', 'INTERNAL', 'ABORTED', 'DEADLINE_EXCEEDED', 'CANCELLED']) {
    const failure = { code, detail: `it is ${code}`, definite: definite.includes(code) }
    t.strictSame(await harness.ask('unary', unary(url, 'Fail', code)), { ok: false, error: failure })
  }
  t.hasStrict(await harness.ask('unary', unary(url, 'Absent')), { error: { code: 'UNIMPLEMENTED', definite: true } })
  t.match(await harness.ask('unary', unary(closedEndpoint, 'Echo')), {
    error: { code: 'UNAVAILABLE', definite: true, detail: /ECONNREFUSED/ }
  })
  const times = (event: string): number => received.filter(item => item === event).length
  // On a busy machine the port may give up before it has sent anything.
  for (let timeoutMs = 50; times('hang') === 0; timeoutMs *= 2) {
    t.hasStrict(
      await harness.ask('unary', unary(url, 'Hang'), timeoutMs),
      { ok: false, error: { definite: false } },
      'an exceeded deadline is an indefinite failure'
    )
    await harness.askOrThrow('unary', unary(url, 'Echo')) // This call follows the hanging one on the same connection.
  }
  await until('the server sees the cancellation', () => times('cancelled') === times('hang'))
  const before = times('hang')
  const broken = harness.ask('unary', unary(url, 'Hang'))
  await until('the server receives the call', () => times('hang') > before)
  server.forceShutdown()
  t.hasStrict(
    await broken,
    { ok: false, error: { definite: false } },
    'a connection that breaks during a call causes an indefinite failure'
  )
})

t.test('a server that comes back is reached again', async t => {
  const port = await reservePorts()
  const first = await serve(t, insecure, 'http', port)
  const { harness } = await startPort(t)
  await harness.askOrThrow('connect', { endpoints: [first.url] })
  await harness.askOrThrow('unary', unary(first.url, 'Echo'))
  first.server.forceShutdown()
  await until(
    'calls to the stopped server fail',
    async () => !(await harness.ask('unary', unary(first.url, 'Echo'))).ok
  )
  await serve(t, insecure, 'http', port)
  await until(
    'calls to the restarted server succeed',
    async () => (await harness.ask('unary', unary(first.url, 'Echo'))).ok
  )
  t.equal((await harness.askOrThrow<{ state: string }[]>('state'))[0]?.state, 'ready')
})

t.test(
  'a bidirectional stream ends when the server finishes it, the client closes it, or the client exits',
  async t => {
    const { url, received } = await serve(t, insecure)
    const talk = (stream: number, text: string) => ({
      call: { stream, endpoint: url, method: '/t.S/Talk', message: bytes(text) },
      window: 16
    })
    const { harness, items, ends, tell } = await startPort(t)
    await harness.askOrThrow('connect', { endpoints: [url] })
    tell('open', talk(1, 'one'))
    await until('the first stream is open', () => received.includes('one'))
    tell('read')
    tell('send', { stream: 1, message: bytes('two') })
    await until('both responses arrive', () => items.length === 2)
    t.strictSame(items.map(String), ['re one', 're two'])
    tell('open', talk(1, 'again'))
    await until('the duplicate stream id is rejected', () => ends.length === 1)
    t.hasStrict(ends, [{ code: 'invalid' }])
    tell('send', { stream: 1, message: bytes('bye') })
    await until('the server ends the stream', () => ends.length === 2)
    t.hasStrict(ends[1], { code: 'OUT_OF_RANGE', detail: 'too far' })
    tell('open', talk(2, 'three'))
    await until('the second stream is open', () => received.includes('three'))
    tell('close')
    await until('the server sees the cancellation', () => received.filter(event => event === 'cancelled').length === 2)
    tell('open', talk(3, 'four'))
    await until('the third stream is open', () => received.includes('four'))
    harness.kill()
    await until(
      'the stream is cancelled when its owner exits',
      () => received.filter(event => event === 'cancelled').length === 3
    )
  }
)

t.test(
  'a client that does not read its stream blocks the server, and later receives all messages in order',
  async t => {
    const testServer = await serve(t, insecure)
    const { harness, items, ends, tell } = await startPort(t)
    await harness.askOrThrow('connect', { endpoints: [testServer.url] })
    tell('open', {
      call: { stream: 1, endpoint: testServer.url, method: '/t.S/Talk', message: bytes('flood') },
      window: 4
    })
    let before = -1
    await until('the server waits', async () => {
      const isBlocked = testServer.written > 0 && testServer.written === before
      before = testServer.written
      await new Promise(resolve => setTimeout(resolve, 100))
      return isBlocked
    })
    // HTTP/2's windows absorb some of the messages. Without backpressure, the server would have written all of them.
    t.ok(
      testServer.written < floodCount / 2,
      `the server is blocked after ${testServer.written} of ${floodCount} messages, with a buffer of ${grpcStreamMessagesMax}`
    )
    tell('read')
    await until('the stream ends', () => ends.length === 1)
    t.strictSame(ends, ['end'])
    t.strictSame(
      items.map(item => Buffer.from(item).readUInt32BE()),
      Array.from({ length: floodCount }, (_, at) => at)
    )
  }
)

t.test('a late reader receives all messages before the end of the stream', async t => {
  const testServer = await serve(t, insecure)
  const { harness, items, ends, tell } = await startPort(t)
  await harness.askOrThrow('connect', { endpoints: [testServer.url] })
  tell('open', {
    call: { stream: 1, endpoint: testServer.url, method: '/t.S/Talk', message: bytes('burst') },
    window: 4
  })
  await until('the server is done', () => testServer.received.includes('burst'))
  // These calls follow the stream on the same connection.
  for (let round = 0; round < 20; round++) await harness.askOrThrow('unary', unary(testServer.url, 'Echo'))
  tell('read')
  await until('the stream ends', () => ends.length === 1)
  t.strictSame([items.map(item => item[0]), ends], [Array.from({ length: burstCount }, (_, at) => at), ['end']])
})

t.test('a TLS call requires a trusted server certificate and a trusted client certificate', async t => {
  const pki = await ensurePki({ directory: join(directory, 'one'), hosts: ['127.0.0.1'], nowMs: Date.now() })
  const other = await ensurePki({ directory: join(directory, 'other'), hosts: ['127.0.0.1'], nowMs: Date.now() })
  const pair = { private_key: Buffer.from(pki.server.keyPem), cert_chain: Buffer.from(pki.server.certPem) }
  const { url } = await serve(t, grpc.ServerCredentials.createSsl(Buffer.from(pki.caPem), [pair], true), 'https')
  const { harness } = await startPort(t)
  const callWithTls = async (tls: object): Promise<unknown> => {
    await harness.askOrThrow('connect', { endpoints: [url], tls })
    return harness.ask('unary', unary(url, 'Echo'))
  }
  t.hasStrict(await callWithTls({ caPem: pki.caPem, certPem: pki.admin.certPem, keyPem: pki.admin.keyPem }), {
    ok: true
  })
  t.match(await callWithTls({ caPem: other.caPem, certPem: pki.admin.certPem, keyPem: pki.admin.keyPem }), {
    error: { code: 'UNAVAILABLE', definite: true, detail: /certificate/ }
  })
  t.hasStrict(await callWithTls({ caPem: pki.caPem, certPem: other.admin.certPem, keyPem: other.admin.keyPem }), {
    ok: false
  })
  t.hasStrict(await callWithTls({ caPem: pki.caPem }), { ok: false }, 'a call without a client certificate fails')
  t.hasStrict(
    await harness.ask('connect', { endpoints: [url], tls: { caPem: 'x', certPem: 'nonsense', keyPem: 'y' } }),
    {
      error: { code: 'invalid', definite: true }
    }
  )
})
