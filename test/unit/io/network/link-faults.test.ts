// Tests the effect of link faults on real sockets. The client is on worker-1, and 127.0.0.1 represents a server on
// control-0.

import { randomBytes } from 'node:crypto'
import * as dgram from 'node:dgram'
import { once } from 'node:events'
import * as http from 'node:http'
import * as net from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { Network, publishServerMachines, trafficName } from '../../../../lib/io/network/index.js'
import { loadSockets } from '../../../../lib/io/sockets/node/port.js'
import type { LinkCondition } from '../../../../lib/runtime/actor/index.js'
import { outside } from '../../../../lib/runtime/actor/index.js'
import { networkFaultsOf } from '../../../../lib/runtime/threads/index.js'
import { skipUnlessLoopbackRange } from '../../../support/prerequisites.js'
import { reservePorts } from '../../../support/reservations.js'
import { PortHarness } from '../port-harness.js'

const limitMs = 60_000
const quietMs = 60 // How long to wait when checking that something does not happen.
const hourMs = 3_600_000

async function setUpLink(t: Test, server: net.Server | dgram.Socket) {
  if (server instanceof net.Server) server.listen(0, '127.0.0.1')
  else server.bind(0, '127.0.0.1')
  await once(server, 'listening')
  const to = { address: '127.0.0.1', port: (server.address() as net.AddressInfo).port, allowsHost: true }
  const port = await PortHarness.start('sockets', loadSockets, {})
  t.teardown(() => [port.kill(), server.close()])
  await publishServerMachines(port.directory, { [`${to.address}:${to.port}`]: 'control-0' })
  const set = (out?: LinkCondition, back?: LinkCondition): void =>
    port.setFaults(
      networkFaultsOf({ ...(out && { 'worker-1>control-0': out }), ...(back && { 'control-0>worker-1': back }) })
    )
  const connect = (): Promise<net.Socket> =>
    new Promise((resolve, reject) => {
      new Network(port).connect(to, undefined, 'worker-1', limitMs, (error, socket) =>
        error ? reject(error) : resolve(socket)
      )
    })
  return { to, port, set, connect }
}

async function until(condition: () => boolean): Promise<void> {
  for (const untilMs = performance.now() + limitMs; !condition(); await sleep(2))
    if (performance.now() > untilMs) throw new Error('in vain')
}

function countBytes(socket: net.Socket): () => number {
  let bytes = 0
  socket.on('data', ({ length }) => {
    bytes += length
  })
  return () => bytes
}

t.test(
  'a one-way `cut` fault stalls an open connection until the fault ends, and a new connection times out',
  async t => {
    const server = net.createServer()
    const { to, port, set, connect } = await setUpLink(t, server)
    const [[serverSocket], clientSocket] = (await Promise.all([once(server, 'connection'), connect()])) as [
      [net.Socket],
      net.Socket
    ]
    const [serverBytes, clientBytes] = [countBytes(serverSocket), countBytes(clientSocket)]
    set({ cut: true })
    clientSocket.write('held')
    serverSocket.write('a')
    await until(() => clientBytes() === 1)
    serverSocket.write(Buffer.alloc(100_000))
    await sleep(quietMs)
    t.equal(serverBytes(), 0, 'nothing passes the cut')
    t.ok(clientBytes() < 15_000, 'the opposite direction stalls without acknowledgements')
    t.hasStrict(await port.ask('dial', { ...to, timeoutMs: quietMs }), { error: { code: 'ETIMEDOUT' } })
    set()
    await until(() => serverBytes() === 4 && clientBytes() === 100_001)
    clientSocket.destroy()
    serverSocket.destroy()
  }
)

t.test('all bytes and the end of the stream arrive in order over a slow and lossy link', async t => {
  const { set, connect } = await setUpLink(
    t,
    net.createServer({ allowHalfOpen: true }, socket => socket.pipe(socket))
  )
  const link = { delayMs: 2, jitterMs: 10, loss: 0.01, duplicate: 0.5, reorder: 0.5 }
  set(link, link)
  const socket = await connect()
  const bytes = randomBytes(3 << 20)
  for (let at = 0; at < bytes.length; at += 100_000) socket.write(bytes.subarray(at, at + 100_000))
  socket.end()
  t.ok(bytes.equals(await buffer(socket)))
})

t.test('a delayed request arrives as soon as the delay is healed', async t => {
  let requests = 0
  const { to, port, set } = await setUpLink(
    t,
    http.createServer((_, response) => response.end(`answer ${++requests}`))
  )
  set({ delayMs: hourMs })
  const fetched = port.askOrThrow('fetch', {
    ...to,
    scheme: 'http',
    method: 'GET',
    path: '/',
    timeoutMs: limitMs,
    bodyBytesMax: 100
  })
  await sleep(quietMs)
  t.equal(requests, 0)
  set()
  t.hasStrict(await fetched, { status: 200, body: new TextEncoder().encode('answer 1') })
})

t.test('datagrams are lost or duplicated only in the direction that has the fault', async t => {
  let received = 0
  const server = dgram.createSocket('udp4', (bytes, { port, address }) => {
    received++
    server.send(bytes, port, address)
  })
  const { to, port, set } = await setUpLink(t, server)
  const getsResponse = async (timeoutMs: number): Promise<boolean> =>
    (await port.ask('exchange', { ...to, transport: 'UDP', bytes: Uint8Array.of(1), timeoutMs, bodyBytesMax: 10 })).ok
  set({ loss: 1 })
  t.strictSame([await getsResponse(quietMs), received], [false, 0])
  set({ duplicate: 1 }, { cut: true })
  t.equal(await getsResponse(5 * quietMs), false)
  await until(() => received === 2)
  set({ delayMs: 5 })
  t.equal(await getsResponse(limitMs), true)
})

t.test(
  'a connection attempt waits while packets are silently dropped, and fails with EHOSTUNREACH once they are rejected',
  async t => {
    const { set, connect } = await setUpLink(
      t,
      net.createServer(socket => socket.resume())
    )
    const partition = { cut: true, silent: true } as const
    set(partition, partition)
    const waiting = connect()
    t.equal(await Promise.race([waiting, sleep(quietMs, 'waits')]), 'waits')
    set()
    ;(await waiting).destroy()
    set(partition, partition)
    const failing = connect()
    set({ cut: true }, { cut: true })
    await t.rejects(failing, { code: 'EHOSTUNREACH' })
  }
)

t.test('a client connects through the proxy only if the endpoint accepts', async t => {
  const endpoint = { address: '127.0.0.1', port: await reservePorts(), allowsHost: true }
  const server = net
    .createServer(socket => socket.on('error', () => undefined).resume())
    .listen(endpoint.port, endpoint.address)
  await once(server, 'listening')
  const port = await PortHarness.start('sockets', loadSockets, { connection: () => ({ endpoints: [endpoint] }) })
  t.teardown(() => port.kill())
  const service = { address: '10.96.0.5', port: 80, timeoutMs: limitMs }
  await port.askOrThrow('listen', { ...service, transport: 'TCP' })
  await Promise.all(Array.from({ length: 50 }, () => port.askOrThrow('dial', service)))
  server.close()
  t.hasStrict(await port.ask('dial', service), { error: { code: 'ECONNREFUSED' } })
  for (const scheme of ['http', 'https']) {
    const request = { ...service, scheme, method: 'GET', path: '/', headers: {}, bodyBytesMax: 1 }
    t.hasStrict(await port.ask('fetch', request), { error: { code: 'ECONNREFUSED' } }, scheme)
  }
})

async function setUpNodes(t: Test) {
  const port = await PortHarness.start('sockets', loadSockets, {})
  t.teardown(() => port.kill())
  for (const index of [1, 2]) await port.ask('place', { range: `127.77.${index}.0/24`, machine: `worker-${index}` })
  const setFromHost = (condition: LinkCondition) =>
    port.directory.publish(trafficName, {
      rules: [{ ways: { [`${outside}>worker-1`]: true }, targets: ['worker-1'], condition }],
      pods: {}
    })
  return { port, setFromHost }
}

t.test("a fault hits the host's datagrams to a stand-in's own address", { skip: skipUnlessLoopbackRange }, async t => {
  const { port, setFromHost } = await setUpNodes(t)
  const echo = await port.askOrThrow<net.AddressInfo>('listen', {
    transport: 'UDP',
    address: '127.77.1.9',
    port: 0,
    serves: 'echo'
  })
  const client = dgram.createSocket('udp4')
  t.teardown(() => client.close())
  const reply = once(client, 'message')
  await setFromHost({ cut: true })
  await new Promise(resolve => client.send('dropped', echo.port, echo.address, resolve))
  const request = { transport: 'UDP', ...echo, bytes: Buffer.from('ping'), timeoutMs: limitMs, bodyBytesMax: 4 }
  t.ok((await port.ask('exchange', request)).ok, 'a component is not mistaken for the host')
  await setFromHost({})
  client.send('delivered', echo.port, echo.address)
  t.equal(String((await reply)[0]), 'delivered')
})

t.test("the faults of the links to and from a NodePort's node add up", async t => {
  const { port, setFromHost } = await setUpNodes(t)
  const condition = { loss: 0.5, delayMs: 10 }
  await setFromHost(condition)
  port.setFaults(networkFaultsOf({ 'worker-1>worker-2': condition }))
  const via = { client: '127.0.0.1', listener: { address: '127.77.1.1', port: 30_000 } }
  const conditionTo = (address: string) =>
    new Network(port).routeTo({ address, port: 80, via }, via.listener.address, outside)?.out
  t.hasStrict(conditionTo('127.77.2.2'), { loss: 0.75, delayMs: 20 })
  t.hasStrict(conditionTo('127.77.1.2'), condition, 'an endpoint on that node is one hop away')
})
