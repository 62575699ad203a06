// Tests the gRPC server port over real sockets with a grpc-js client: unary calls, streams, statuses, deadlines,
// limits, certificates and garbage input.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { type ClientHttp2Stream, connect as connectHttp2, constants } from 'node:http2'
import { connect as connectTcp } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as grpcJs from '@grpc/grpc-js'
import t from 'tap'
import { ensurePki } from '../../../../lib/hosts/threads/pki/pki.js'
import {
  frameHeaderBytes,
  type GrpcCall,
  type GrpcListenOptions,
  grpcCodes,
  grpcPort,
  writeFrameHeader
} from '../../../../lib/io/grpc/index.js'
import { parseTimeoutHeader, percentEncode } from '../../../../lib/io/grpc/node/call.js'
import { createGrpcPort } from '../../../../lib/io/grpc/node/port.js'
import { afterFile } from '../../../support/after-file.js'
import { PortHarness } from '../port-harness.js'

const directory = mkdtempSync(join(tmpdir(), 'kabuki-grpc-'))
const messageBytesMax = 1 << 20
const methods: GrpcListenOptions['methods'] = {
  '/test.Service/Echo': { requestStream: false },
  '/test.Service/Refuse': { requestStream: false },
  '/test.Service/Hang': { requestStream: false },
  '/test.Service/Count': { requestStream: false },
  '/test.Service/Flood': { requestStream: false },
  '/test.Service/Talk': { requestStream: true }
}
const frame = (message: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(frameHeaderBytes + message.length)
  bytes.set(message, frameHeaderBytes)
  writeFrameHeader(bytes)
  return bytes
}
const statusText = 'etcdserver: 100% “no” of\nit'
const floodBytes = 64 << 10

/** Starts the port with an owner that responds according to the method name and records the events that it receives. */
async function startServer(tls?: GrpcListenOptions['tls']) {
  const events: [string, number, unknown?][] = []
  const calls: GrpcCall[] = []
  let flooding: number | undefined
  const on = {
    grpcCall(ctx: any, _: unknown, call: GrpcCall) {
      calls.push(call)
      const port = ctx.port(grpcPort)
      const { id, message } = call
      if (call.method.endsWith('Echo')) ctx.tell(port, 'respond', { id, frame: frame(message as Uint8Array) })
      if (call.method.endsWith('Refuse')) ctx.tell(port, 'finish', { id, code: grpcCodes.outOfRange, text: statusText })
      if (call.method.endsWith('Flood')) flooding = id
      if (!call.method.endsWith('Count')) return
      for (let i = 0; i < 3; i++) ctx.tell(port, 'send', { ids: [id], frame: frame(Uint8Array.of(i)) })
      ctx.tell(port, 'finish', { id, code: grpcCodes.ok, text: '' })
    },
    grpcMessage(ctx: any, _: unknown, { id, message }: { id: number; message: Uint8Array }) {
      const text = Buffer.from(message).toString()
      if (text === 'bye') ctx.tell(ctx.port(grpcPort), 'finish', { id, code: grpcCodes.aborted, text: 'bye' })
      else ctx.tell(ctx.port(grpcPort), 'send', { ids: [id], frame: frame(message) })
    },
    grpcHalfClosed(ctx: any, _: unknown, { id }: { id: number }) {
      events.push(['halfClosed', id])
      ctx.tell(ctx.port(grpcPort), 'finish', { id, code: grpcCodes.ok, text: '' })
    },
    grpcClosed: (_: unknown, __: unknown, { id }: { id: number }) => void events.push(['closed', id]),
    grpcStalled(_: unknown, __: unknown, { id, bufferedBytes }: { id: number; bufferedBytes: number }) {
      flooding = undefined
      events.push(['stalled', id, bufferedBytes])
    },
    grpcDrained: (_: unknown, __: unknown, { id }: { id: number }) => void events.push(['drained', id]),
    /** Keeps sending until the port reports that the stream is stalled. */
    flood(ctx: any) {
      if (flooding === undefined) return
      ctx.tell(ctx.port(grpcPort), 'send', { ids: [flooding], frame: frame(new Uint8Array(floodBytes)) })
      ctx.tell(ctx.self, 'flood')
    }
  }
  const harness = await PortHarness.start('grpc', async () => createGrpcPort, on as never)
  const options: GrpcListenOptions = {
    address: '127.0.0.1',
    port: 0,
    methods,
    messageBytesMax,
    ...(tls === undefined ? {} : { tls })
  }
  const { port } = await harness.askOrThrow<{ port: number }>('listen', options)
  return { harness, events, calls, port, options }
}

const identity = (value: Buffer): Buffer => value
type Any = any
function clientOf(port: number, credentials = grpcJs.credentials.createInsecure()): Any {
  const methodDefinition = (name: string, requestStream: boolean, responseStream: boolean) => ({
    path: `/test.Service/${name}`,
    requestStream,
    responseStream,
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity
  })
  const Client = grpcJs.makeGenericClientConstructor(
    {
      echo: methodDefinition('Echo', false, false),
      refuse: methodDefinition('Refuse', false, false),
      hang: methodDefinition('Hang', false, false),
      unknown: methodDefinition('Unknown', false, false),
      count: methodDefinition('Count', false, true),
      flood: methodDefinition('Flood', false, true),
      talk: methodDefinition('Talk', true, true)
    },
    'test.Service'
  )
  return new Client(`localhost:${port}`, credentials, {
    'grpc.use_local_subchannel_pool': 1,
    'grpc.max_send_message_length': -1
  })
}

const unary = (
  client: Any,
  method: string,
  body: Uint8Array,
  options = {}
): Promise<{ value?: Buffer; error?: grpcJs.ServiceError }> =>
  new Promise(resolve =>
    client[method](body, options, (error: grpcJs.ServiceError | null, value: Buffer) =>
      resolve({ ...(error ? { error } : {}), value })
    )
  )

async function until(description: string, condition: () => boolean): Promise<void> {
  const deadlineMs = performance.now() + 60_000
  while (!condition()) {
    if (performance.now() > deadlineMs) throw new Error(`never: ${description}`)
    await new Promise(resolve => setImmediate(resolve))
  }
}

afterFile(() => rmSync(directory, { recursive: true, force: true }))

t.test('unary calls carry messages and statuses, and honor deadlines, cancellation and the size limit', async t => {
  const { harness, events, calls, port, options } = await startServer()
  const client = clientOf(port)
  for (const size of [0, 1, 300, 70_000, messageBytesMax]) {
    const body = Buffer.alloc(size, size % 251)
    const { value, error } = await unary(client, 'echo', body)
    t.ok(error === undefined && value?.equals(body), `${size} bytes come back`)
  }
  const rejected = await unary(client, 'refuse', Buffer.from('x'))
  t.hasStrict(rejected.error, { code: grpcCodes.outOfRange, details: statusText }, 'a status keeps its text')
  const unknown = await unary(client, 'unknown', Buffer.from('x'))
  t.hasStrict(unknown.error, {
    code: grpcCodes.unimplemented,
    details: 'unknown method Unknown for service test.Service'
  })
  const large = await unary(client, 'echo', Buffer.alloc(messageBytesMax + 1))
  t.hasStrict(large.error, {
    code: grpcCodes.resourceExhausted,
    details: `grpc: received message larger than max (1048577 vs. ${messageBytesMax})`
  })
  t.equal(calls.filter(call => call.method.endsWith('Echo')).length, 5, 'an oversized message does not reach the owner')

  const isHung = (item: GrpcCall): boolean => item.method.endsWith('Hang')
  let deadlineMs = 25
  while (!calls.some(isHung)) {
    deadlineMs *= 2 // On a busy machine a client may give up before it has sent anything.
    const late = await unary(client, 'hang', Buffer.from('x'), { deadline: Date.now() + deadlineMs })
    t.equal(late.error?.code, grpcCodes.deadlineExceeded)
  }
  const hung = calls.find(isHung) as GrpcCall
  t.ok(hung.timeoutMs <= deadlineMs, 'the owner receives the timeout of the call')
  await until('the owner is notified of the deadline', () =>
    events.some(([type, id]) => type === 'closed' && id === hung.id)
  )

  const before = calls.length
  const call = client.hang(Buffer.from('x'), () => undefined)
  await until('the owner receives the call', () => calls.length > before)
  call.cancel()
  await until('the owner is notified of the cancellation', () =>
    events.some(([type, id]) => type === 'closed' && id === calls.at(-1)?.id)
  )
  const again = await harness.ask('listen', { ...options, port })
  t.hasStrict(again, { ok: false, error: { code: 'EADDRINUSE', definite: true } })
  client.close()
  harness.kill()
})

t.test('a stream delivers messages in order in both directions, and either side can end it', async t => {
  const { harness, events, port } = await startServer()
  const client = clientOf(port)
  const counted: number[] = []
  const status = await new Promise<grpcJs.StatusObject>(resolve => {
    const stream = client.count(Buffer.from('x'))
    stream.on('data', (data: Buffer) => counted.push(data[0] as number))
    stream.on('status', resolve)
  })
  t.strictSame([counted, status.code], [[0, 1, 2], 0])

  const talk = client.talk()
  const received: string[] = []
  talk.on('data', (data: Buffer) => received.push(data.toString()))
  const ended = new Promise<grpcJs.StatusObject>(resolve => talk.on('status', resolve))
  for (const text of ['one', 'two', 'x'.repeat(200_000)]) talk.write(Buffer.from(text))
  await until('three responses arrive', () => received.length === 3)
  t.strictSame(
    received.map(text => text.slice(0, 3)),
    ['one', 'two', 'xxx']
  )
  talk.end()
  t.equal((await ended).code, 0)
  t.hasStrict(events.at(-1), ['halfClosed'])

  const other = client.talk()
  other.on('data', () => undefined)
  other.on('error', () => undefined)
  const aborted = new Promise<grpcJs.StatusObject>(resolve => other.on('status', resolve))
  other.write(Buffer.from('one'))
  other.write(Buffer.from('bye'))
  t.hasStrict(
    await aborted,
    { code: grpcCodes.aborted, details: 'bye' },
    'the server can end a stream while the client is still sending'
  )
  t.equal((await unary(client, 'echo', Buffer.from('still'))).value?.toString(), 'still')
  client.close()
  harness.kill()
})

t.test('a stream is reported as stalled when its client stops reading, and as drained when it resumes', async t => {
  const { harness, events, calls, port } = await startServer()
  const client = clientOf(port)
  const stream = client.flood(Buffer.from('x'))
  stream.on('error', () => undefined)
  stream.pause()
  await until('the owner receives the call', () => calls.length === 1)
  harness.tell('worker-1/owner', 'flood', undefined)
  await until('the stream is stalled', () => events.some(([type]) => type === 'stalled'))
  t.equal(events.filter(([type]) => type === 'drained').length, 0)
  stream.on('data', () => undefined)
  stream.resume()
  await until('the stream is drained', () => events.some(([type]) => type === 'drained'))
  stream.cancel()
  await until('the stream is closed', () => events.some(([type]) => type === 'closed'))
  client.close()
  harness.kill()
})

t.test('`deliver` replies once the client has received the response, has disconnected, or has timed out', async t => {
  const { harness, calls, port } = await startServer()
  const session = connectHttp2(`http://localhost:${port}`)
  const long = 600_000
  const large = frame(new Uint8Array(1 << 20)) // This exceeds the flow-control window of a client that does not read.
  const delivered: string[] = []
  const deliver = (name: string, id: number, withinMs: number): void =>
    void harness.ask('deliver', { id, frame: large, withinMs }, long).then(({ ok }) => delivered.push(`${name} ${ok}`))
  const hang = async (): Promise<readonly [ClientHttp2Stream, number]> => {
    const stream = session.request({
      ':method': 'POST',
      ':path': '/test.Service/Hang',
      'content-type': 'application/grpc'
    })
    stream.on('error', () => undefined)
    stream.end(frame(Buffer.from('x')))
    const count = calls.length
    await until('the owner receives the call', () => calls.length > count)
    return [stream, calls.at(-1)?.id as number]
  }
  const [read, readId] = await hang()
  deliver('read', readId, long)
  await once(read, 'response')
  t.strictSame(delivered, [], 'deliver does not reply before the client reads')
  let bytes = 0
  read.on('data', (chunk: Buffer) => {
    bytes += chunk.length
  })
  await until('deliver replies after the client reads', () => delivered.length === 1)
  await until('the client has received all bytes', () => bytes === large.length)

  const [gone, goneId] = await hang()
  deliver('gone', goneId, long)
  await once(gone, 'response')
  gone.close(constants.NGHTTP2_CANCEL)
  await until('deliver replies after the client cancels', () => delivered.length === 2)

  const [slow, slowId] = await hang()
  deliver('slow', slowId, 30)
  await until('deliver replies after the timeout', () => delivered.length === 3)
  await until('the stream of the slow client is closed', () => slow.closed)
  t.equal(slow.rstCode, constants.NGHTTP2_ENHANCE_YOUR_CALM)
  deliver('over', slowId, long)
  await until('deliver replies immediately for a call that has ended', () => delivered.length === 4)
  t.strictSame(delivered, ['read true', 'gone true', 'slow true', 'over true'])
  session.destroy()
  harness.kill()
})

t.test('a client that resets many streams at once does not affect other connections', async t => {
  const { harness, calls, port } = await startServer()
  const other = clientOf(port)
  t.equal((await unary(other, 'echo', Buffer.from('a'))).value?.toString(), 'a')
  // Unlike grpc-js, a plain session shows how each stream ends.
  const session = connectHttp2(`http://localhost:${port}`)
  session.on('error', () => undefined)
  const many = 1500
  const ends: number[] = []
  const streams = Array.from({ length: many }, () => {
    const stream = session.request({
      ':method': 'POST',
      ':path': '/test.Service/Talk',
      'content-type': 'application/grpc'
    })
    stream.on('error', () => undefined)
    stream.on('close', () => ends.push(stream.rstCode))
    stream.write(frame(Buffer.from('hello')))
    return stream
  })
  await until('all streams are open', () => calls.length === many + 1)
  for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL)
  t.equal((await unary(other, 'echo', Buffer.from('b'))).value?.toString(), 'b', 'an existing connection still works')
  const next = clientOf(port)
  t.equal((await unary(next, 'echo', Buffer.from('c'))).value?.toString(), 'c', 'a new connection works')
  await until('all streams are closed', () => ends.length === many)
  t.strictSame(new Set(ends), new Set([constants.NGHTTP2_CANCEL]), "every stream ended with the client's CANCEL code")
  session.destroy()
  for (const item of [next, other]) item.close()
  harness.kill()
})

t.test('a TLS listener accepts only clients with a certificate from its CA', async t => {
  const pki = await ensurePki({ directory: join(directory, 'pki'), nowMs: Date.now() })
  const { harness, calls, port } = await startServer({ ...pki.server, clientCaPem: pki.caPem })
  const ca = Buffer.from(pki.caPem)
  const client = clientOf(
    port,
    grpcJs.credentials.createSsl(ca, Buffer.from(pki.admin.keyPem), Buffer.from(pki.admin.certPem))
  )
  t.equal((await unary(client, 'echo', Buffer.from('hello'))).value?.toString(), 'hello')
  t.equal(calls.at(-1)?.client, 'kubernetes-admin')
  const anonymous = clientOf(port, grpcJs.credentials.createSsl(ca))
  t.equal(
    (await unary(anonymous, 'echo', Buffer.from('hello'))).error?.code,
    grpcCodes.unavailable,
    'a client without a certificate is rejected'
  )
  const plain = clientOf(port)
  t.equal(
    (await unary(plain, 'echo', Buffer.from('hello'))).error?.code,
    grpcCodes.unavailable,
    'a client without TLS is rejected'
  )
  t.equal(calls.length, 1)
  for (const item of [client, anonymous, plain]) item.close()
  const invalid = await harness.ask('listen', {
    address: '127.0.0.1',
    port: 0,
    methods,
    messageBytesMax,
    tls: { certPem: 'no', keyPem: 'no' }
  })
  t.hasStrict(invalid, { ok: false, error: { code: 'invalid' } })
  harness.kill()
})

t.test('garbage input closes only the connection that sent it', async t => {
  const { harness, port } = await startServer()
  const client = clientOf(port)
  await unary(client, 'echo', Buffer.from('x'))
  for (const garbage of [
    'GET / HTTP/1.1\r\n\r\n',
    '\x00'.repeat(100),
    'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff'
  ]) {
    const socket = connectTcp(port, '127.0.0.1')
    socket.on('error', () => undefined)
    socket.resume()
    socket.write(Buffer.from(garbage, 'latin1'))
    await new Promise(resolve => socket.on('close', resolve))
    t.equal((await unary(client, 'echo', Buffer.from('there'))).value?.toString(), 'there')
  }
  client.close()
  harness.kill()
})

t.test('the grpc-timeout header is parsed, and status messages are percent-encoded', async t => {
  t.strictSame(['5S', '20m', '1H', '3000u', '9n', undefined, '5', 'xS', '123456789S'].map(parseTimeoutHeader), [
    5000,
    20,
    3_600_000,
    3,
    9e-6,
    ...new Array(4).fill(Number.POSITIVE_INFINITY)
  ])
  t.equal(percentEncode('50% “x”\n'), '50%25 %E2%80%9Cx%E2%80%9D%0A')
})
