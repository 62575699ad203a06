// Joined sockets pass on half-closes, and never make a broken stream look complete.

import { once } from 'node:events'
import * as net from 'node:net'
import t, { type Test } from 'tap'
import { joinSockets, resetSocket } from '../../../../lib/io/network/index.js'

async function pair(t: Test): Promise<[net.Socket, net.Socket]> {
  const server = net.createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const near = net.connect({ host: '127.0.0.1', port: (server.address() as net.AddressInfo).port, allowHalfOpen: true })
  const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')])
  server.close()
  for (const socket of [near, far]) t.teardown(() => void socket.on('error', () => undefined).destroy())
  return [near, far]
}

/** Reads to the end, and returns 'end' or the error's code. */
const endOf = (socket: net.Socket): Promise<string> =>
  once(socket.resume(), 'end').then(
    () => 'end',
    error => error.code
  )

t.test('a response arrives after the client has closed its half', async t => {
  const [[client, inbound], [outbound, server]] = [await pair(t), await pair(t)]
  joinSockets(inbound, outbound)
  client.end('request')
  t.equal(await endOf(server), 'end')
  server.end('response')
  t.equal(Buffer.concat(await client.toArray()).toString(), 'response')
})

t.test('a reset on one socket is forwarded to the other', async t => {
  const [[client, inbound], [outbound, server]] = [await pair(t), await pair(t)]
  joinSockets(inbound, outbound)
  server.resetAndDestroy()
  t.equal(await endOf(client), 'ECONNRESET')
})

t.test('resetSocket resets an ended socket that still has unsent data', async t => {
  const [reader, writer] = await pair(t)
  const resets = t.capture(writer, 'resetAndDestroy', writer.resetAndDestroy)
  writer.end(Buffer.alloc(64 << 20)) // This is more than the kernel can buffer.
  resetSocket(writer)
  await Promise.all([once(writer, 'close'), endOf(reader)])
  t.equal(resets().length, 1)
})

t.test('resetSocket closes a socket that is already shutting down', async t => {
  const [, socket] = await pair(t)
  socket.end()
  await new Promise(resolve => process.nextTick(resolve))
  resetSocket(socket)
  await once(socket, 'close')
  t.equal(socket.closed, true)
})
