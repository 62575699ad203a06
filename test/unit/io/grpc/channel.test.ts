// Tests a gRPC channel whose server stops responding, as it would if its machine were partitioned.

import { once } from 'node:events'
import * as http2 from 'node:http2'
import * as net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { Channel } from '../../../../lib/io/grpc/client/channel.js'

const neverMs = 3_600_000
const request = { method: '/t.S/Call', message: new Uint8Array(0), responseBytesMax: 16, timeoutMs: 20_000 }

async function channelTo(
  t: Test,
  server: net.Server,
  timing: { pingEveryMs: number; pingTimeoutMs: number; connectTimeoutMs: number }
) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const sockets: net.Socket[] = []
  const dial = (): net.Socket =>
    sockets[sockets.push(net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')) - 1] as net.Socket
  const channel = new Channel('http://localhost', dial, { pings: true, timing })
  t.teardown(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return () => new Promise(resolve => channel.unary(request, resolve))
}

t.test('a connection to a silent server times out, and the call is reported as not sent', async t => {
  const server = net.createServer(socket => socket.on('error', () => {}).resume())
  const call = await channelTo(t, server, { pingEveryMs: neverMs, pingTimeoutMs: neverMs, connectTimeoutMs: 20 })
  t.match(await call(), { by: 'connection', wasSent: false, text: 'the server does not answer' })
})

t.test('a ping that was due between calls is sent with the next call', async t => {
  const pingEveryMs = 200
  const received: string[] = []
  const server = http2.createServer()
  server.on('session', session => session.on('ping', () => received.push('ping')))
  server.on('stream', stream =>
    stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '0' }, { endStream: true })
  )
  const call = await channelTo(t, server, { pingEveryMs, pingTimeoutMs: neverMs, connectTimeoutMs: neverMs })
  await call()
  await sleep(1.5 * pingEveryMs)
  // Make two calls, because the second response proves that the server has read everything sent with the first.
  await call()
  await call()
  t.ok(received.includes('ping'))
})
