// Tests what the HTTP listener adds to node:http2: aborts, dropped connections, shutdown, and limits.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { type ClientHttp2Stream, connect, constants, type OutgoingHttpHeaders } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { ensurePki } from '../../../../lib/hosts/threads/pki/pki.js'
import { bufferedBytesMax, type HttpRequest } from '../../../../lib/io/http/index.js'
import type { Exchange } from '../../../../lib/io/http/node/exchange.js'
import { HttpListener } from '../../../../lib/io/http/node/listener.js'
import { afterFile } from '../../../support/after-file.js'

const directory = mkdtempSync(join(tmpdir(), 'kabuki-http2-'))
const pki = await ensurePki({ directory, nowMs: Date.now() })
const bodyBytesMax = 1 << 20
afterFile(() => rmSync(directory, { recursive: true, force: true }))

interface Received {
  readonly exchange: Exchange
  readonly request: HttpRequest
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await sleep(2)
}

const closing = (emitter: NodeJS.EventEmitter) => new Promise(resolve => emitter.once('close', resolve))

async function bodyOf(stream: ClientHttp2Stream): Promise<string> {
  return Buffer.concat(await stream.toArray()).toString()
}

/** Starts a listener that leaves each response to the test, and connects a client. */
async function start(t: Test) {
  const received: Received[] = []
  const closed: Exchange[] = []
  let lastId = 0
  const listener = new HttpListener(
    { address: '127.0.0.1', port: 0, bodyBytesMax, tls: pki.server },
    {
      nameOf: address => address,
      nextExchangeId: () => ++lastId,
      request: (exchange, request) => received.push({ exchange, request }),
      closed: exchange => closed.push(exchange)
    }
  )
  await once(listener.server.listen(0, '127.0.0.1'), 'listening')
  const { port } = listener.server.address() as AddressInfo
  const session = connect(`https://127.0.0.1:${port}`, {
    ca: pki.caPem,
    maxSessionMemory: 1024,
    settings: { initialWindowSize: 4 << 20 }
  })
  session.on('error', () => undefined)
  await once(session, 'remoteSettings')
  t.teardown(() => {
    session.destroy()
    listener.close()
  })
  const open = (headers: OutgoingHttpHeaders = {}) => session.request(headers).on('error', () => undefined)
  const send = async (headers: OutgoingHttpHeaders = {}) => {
    const index = received.length
    const stream = open(headers)
    await until(() => received.length > index)
    return { stream, ...(received[index] as Received) }
  }
  return { listener, session, received, closed, open, send }
}

t.test('an aborted response resets only its stream', async t => {
  const { send } = await start(t)
  const aborted = await send()
  const other = await send()
  aborted.exchange.begin(200, {})
  aborted.exchange.abort()
  await t.rejects(bodyOf(aborted.stream))
  t.equal(aborted.stream.rstCode, constants.NGHTTP2_INTERNAL_ERROR)
  other.exchange.respond(200, {}, Buffer.from('served'))
  t.equal(await bodyOf(other.stream), 'served')
})

t.test('a dropped connection stays open and carries nothing, until the client closes it', async t => {
  const { session, received, closed, open, send } = await start(t)
  const { stream, exchange } = await send()
  const heard: string[] = []
  stream.on('response', () => heard.push('response'))
  exchange.dropConnection()
  exchange.begin(200, {})
  open()
  session.ping(error => error ?? heard.push('ping'))
  await sleep(300)
  t.strictSame(heard, [])
  t.equal(received.length, 1)
  t.notOk(session.destroyed)
  session.destroy()
  await until(() => closed.includes(exchange))
})

t.test('a draining listener sends GOAWAY, and closes the connection after the last response', async t => {
  const { listener, session, send } = await start(t)
  const { stream, exchange } = await send()
  const ended = closing(session)
  t.equal(listener.drain(), 1)
  const [code, lastStreamId] = await once(session, 'goaway')
  t.strictSame([code, lastStreamId], [constants.NGHTTP2_NO_ERROR, stream.id])
  exchange.respond(200, {}, Buffer.from('last'))
  t.equal(await bodyOf(stream), 'last')
  await ended
})

t.test('a closing listener reports the last accepted stream in GOAWAY', async t => {
  const { listener, session, closed, send } = await start(t)
  const { stream, exchange } = await send()
  listener.close()
  const [, lastStreamId] = await once(session, 'goaway')
  t.equal(lastStreamId, stream.id)
  await until(() => closed.includes(exchange))
})

t.test('a request that is reset in the middle of its body is not delivered', async t => {
  const { session, received, closed, open } = await start(t)
  const stream = open({ ':method': 'POST' })
  await new Promise(resolve => stream.write('half', resolve))
  await new Promise(resolve => session.ping(resolve))
  stream.destroy()
  await until(() => closed.length === 1)
  t.equal(received.length, 0)
})

t.test('100 Continue is sent before the body, unless the body is too large', async t => {
  const { received, open, send } = await start(t)
  const expecting = { ':method': 'POST', expect: '100-Continue' }
  const stream = open(expecting)
  await once(stream, 'continue')
  stream.end('body')
  await until(() => received.length === 1)
  const oversized = await send({ ...expecting, 'content-length': bodyBytesMax + 1 })
  oversized.stream.on('continue', () => t.fail('the client was asked for an oversized body'))
  t.equal(oversized.request.fault, 'too large')
  oversized.exchange.respond(413, {}, Buffer.from('too large'))
  await once(oversized.stream, 'response')
})

t.test('a request keeps its authority and each value of a repeated header', async t => {
  const { send } = await start(t)
  const groups = Array.from({ length: 500 }, (_, index) => `g${index}`)
  const { request } = await send({ ':authority': 'name:1', 'impersonate-group': groups, cookie: ['a=1', 'b=2'] })
  t.strictSame(request.headers, { host: 'name:1', 'impersonate-group': groups.join(', '), cookie: 'a=1; b=2' })
  t.strictSame(request.repeated, { 'impersonate-group': groups })
})

t.test('responses to HEAD, and those with status 204 or 304, have no body', async t => {
  const { send } = await start(t)
  for (const [method, status] of [
    ['HEAD', 200],
    ['GET', 204],
    ['GET', 304]
  ] as const) {
    const whole = await send({ ':method': method })
    whole.exchange.respond(status, { connection: 'close' }, Buffer.from('body'))
    t.equal(await bodyOf(whole.stream), '')
    const streamed = await send({ ':method': method })
    streamed.exchange.begin(status, {})
    streamed.exchange.write(Buffer.from('body'))
    streamed.exchange.end()
    t.equal(await bodyOf(streamed.stream), '')
  }
})

t.test('a response that Node refuses to send resets its stream', async t => {
  const { send } = await start(t)
  const { stream, exchange } = await send()
  exchange.begin(999, {})
  await t.rejects(bodyOf(stream))
})

t.test("a burst that fits the client's window does not count as buffered", async t => {
  const { send } = await start(t)
  const { exchange } = await send()
  exchange.begin(200, {})
  exchange.write(Buffer.alloc(3 << 20))
  t.equal(exchange.bufferedBytes, 0)
  exchange.write(Buffer.alloc(3 << 20))
  t.ok(exchange.bufferedBytes > bufferedBytesMax)
})

t.test('a connection has at most 4,096 streams, and 16 MiB of large headers', async t => {
  const { session, received, open } = await start(t)
  t.equal(session.remoteSettings.maxConcurrentStreams, 4096)
  const streams = Array.from({ length: 300 }, () => open({ large: 'a'.repeat(60_000) }))
  const refused = () => streams.filter(({ rstCode }) => rstCode === constants.NGHTTP2_REFUSED_STREAM)
  await until(() => received.length + refused().length === streams.length)
  t.equal(received.length, 278)
})
