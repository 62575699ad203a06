// Tests that an address specified for a pod cannot reach a host program, while one specified by an administrator can.
// The test starts those programs itself.

import * as dgram from 'node:dgram'
import * as http from 'node:http'
import { type AddressInfo, Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import t from 'tap'
import { isHostAddress } from '../../../../lib/io/network/host-addresses.js'
import type { Destination, SocketAddress } from '../../../../lib/io/sockets/index.js'
import { loadSockets } from '../../../../lib/io/sockets/node/port.js'
import { endpointAt } from '../../../../lib/kubernetes/network/index.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessLoopbackRange } from '../../../support/prerequisites.js'
import { reserveAddresses } from '../../../support/reservations.js'
import { PortHarness } from '../port-harness.js'

const claimed = await reserveAddresses()
afterFile(() => claimed.release())
const skip = claimed.loopback === 'one' && (skipUnlessLoopbackRange || 'this system has only 127.0.0.1')
const net = `127.${claimed.podOctet}.1`
const [node, pod] = [`${net}.1`, `${net}.5`]
const timeoutMs = 60_000
const get = { scheme: 'http', method: 'GET', path: '/', headers: {}, timeoutMs, bodyBytesMax: 100 }

let endpoints: readonly Destination[] = []
const port = await PortHarness.start('sockets', loadSockets, { connection: () => ({ endpoints }) })
afterFile(() => port.kill())
port.addresses.place({ range: `${net}.0/24`, machine: 'worker-1' })
// Give 127.0.0.1 an IPv6 alias, as the API server has in a cluster whose primary IP family is IPv6.
port.addresses.place({ range: 'fd00:10:244::a', twin: '127.0.0.1' })

let connections = 0
const hostPrograms: http.Server[] = []
afterFile(() => {
  for (const server of hostPrograms) server.close()
})

async function startHostProgram(address: string): Promise<number> {
  const server = http.createServer((_, response) => response.end('host')).on('connection', () => connections++)
  await new Promise<void>(resolve => server.listen(0, address, resolve))
  hostPrograms.push(server)
  return (server.address() as AddressInfo).port
}

async function resultOf(type: string, body: object): Promise<string> {
  const outcome = await port.ask<Uint8Array | { body: Uint8Array } | undefined>(type, body)
  if (!outcome.ok) return outcome.error.code
  const { value = Buffer.from('open') } = outcome
  return Buffer.from(value instanceof Uint8Array ? value : value.body).toString()
}
const exchange = { transport: 'TCP', bytes: new Uint8Array(), timeoutMs, bodyBytesMax: 100 }

const addresses = ['127.0.0.1', 'localhost', 'LOCALHOST', '0.0.0.0', '::', '::1', '0:0:0:0:0:0:0:1', 'fd00:10:244::a']
addresses.push('::ffff:127.0.0.1', '::ffff:7f00:1', '0:0:0:0:0:FFFF:7F00:0001', '::ffff:0.0.0.0', '::127.0.0.1')
const names = [
  '127.1',
  '2130706433',
  '0x7f000001',
  '0177.0.0.1',
  '127.000.000.001',
  '0',
  '',
  'localhost.',
  '::1%lo',
  '[::1]'
]

t.test(
  'without allowsHost, a host program is unreachable through every form of the loopback address',
  { skip },
  async t => {
    const target = await startHostProgram('127.0.0.1')
    const rows = [
      ...addresses.map(spelling => [spelling, 'ECONNREFUSED']),
      ...names.map(spelling => [spelling, 'ENOTFOUND'])
    ]
    for (const [address, code] of rows) {
      const codes = new Set<string>()
      for (const from of [pod, node, undefined]) {
        const to = { address, port: target, from }
        codes.add(await resultOf('fetch', { ...get, ...to }))
        codes.add(await resultOf('dial', { ...to, timeoutMs }))
        codes.add(await resultOf('exchange', { ...exchange, ...to }))
      }
      t.strictSame([...codes], [code], `"${address}" does not reach the host`)
    }
    t.equal(connections, 0)
    t.equal(await resultOf('fetch', { ...get, address: '127.0.0.1', port: target, allowsHost: true }), 'host')
  }
)

t.test(
  'a connection to a closed port is refused even if the system picks that port as the source port',
  { skip },
  async t => {
    const target = await startHostProgram('127.0.0.1')
    const { connect } = Socket.prototype
    t.teardown(() => void Object.assign(Socket.prototype, { connect }))
    Socket.prototype.connect = function (options: any, ...rest: any[]) {
      return Reflect.apply(connect, this, [
        options?.port === target ? { ...options, localPort: target } : options,
        ...rest
      ])
    }
    t.equal(await resultOf('dial', { address: pod, port: target, from: pod, timeoutMs }), 'ECONNREFUSED')
  }
)

t.test("a pod cannot reach loopback addresses outside the cluster's ranges", { skip }, async t => {
  for (const address of ['127.0.0.2', `127.${claimed.serviceOctet}.7.7`])
    t.equal(
      await resultOf('fetch', { ...get, address, port: await startHostProgram(address), from: pod }),
      'ECONNREFUSED',
      address
    )
})

t.test('a pod cannot send datagrams to a host program', { skip }, async t => {
  const server = dgram.createSocket('udp4')
  const received: string[] = []
  server.on('message', (bytes, client) => {
    received.push(bytes.toString())
    server.send('host', client.port, client.address)
  })
  await new Promise<void>(resolve => server.bind(0, '127.0.0.1', resolve))
  t.teardown(() => void server.close())
  const to = { ...exchange, transport: 'UDP', port: server.address().port, from: pod }
  const send = (address: string) => resultOf('exchange', { ...to, address, bytes: Buffer.from(address), timeoutMs: 50 })
  await Promise.all([...addresses, ...names].map(send))
  t.equal(
    await resultOf('exchange', { ...to, address: '127.0.0.1', bytes: Buffer.from('allowed'), allowsHost: true }),
    'host'
  )
  t.strictSame(received, ['allowed'])
})

t.test('localhost resolves to the pod or node that connects', { skip }, async t => {
  const serve = (address: string, target: number) =>
    port.askOrThrow<SocketAddress>('listen', { transport: 'TCP', address, port: target, serves: Buffer.from(address) })
  for (const from of [pod, node]) {
    await serve(from, 20_000)
    for (const address of ['localhost', '127.0.0.2', '0.0.0.0', '::1', '::ffff:127.0.0.1'])
      t.equal(
        await resultOf('exchange', { ...exchange, address, port: 20_000, from }),
        from,
        `${address} from ${from} reaches the client itself`
      )
  }
  const nodePort = await serve('127.0.0.1', 0)
  t.equal(
    await resultOf('exchange', { ...exchange, ...nodePort, from: node }),
    '127.0.0.1',
    'a node reaches what the cluster serves on 127.0.0.1'
  )
})

t.test("a network policy also applies to the IPv4-mapped form of a pod's address", { skip }, async t => {
  await port.askOrThrow('fence', { gates: [], pods: { [pod]: { into: [] } }, services: {} })
  t.equal(
    await resultOf('dial', { address: `::ffff:${pod}`, port: 20_000, from: `${net}.6`, timeoutMs: 50 }),
    'ETIMEDOUT'
  )
})

t.test('a Service endpoint can point to a host program, unless the endpoint belongs to a pod', async t => {
  const target = await startHostProgram('127.0.0.1')
  const service = await port.askOrThrow<SocketAddress>('listen', { transport: 'TCP', address: '127.0.0.1', port: 0 })
  endpoints = [endpointAt('127.0.0.1', target, { kind: 'Pod' })]
  t.not(await resultOf('fetch', { ...get, ...service }), 'host')
  endpoints = [endpointAt('127.0.0.1', target, undefined)]
  t.equal(await resultOf('fetch', { ...get, ...service }), 'host')
})

t.test(
  'traffic for a host program still reaches it after a listener in the cluster requests the same port',
  async t => {
    const target = { address: '127.0.0.1', port: await startHostProgram('127.0.0.1') }
    await port.askOrThrow('listen', { ...target, transport: 'TCP', serves: 'echo' })
    t.equal(await resultOf('fetch', { ...get, ...target, allowsHost: true }), 'host')
  }
)

t.test('isHostAddress recognizes interface, multicast and broadcast addresses', async t => {
  const interfaceAddresses = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
  for (const address of [...interfaceAddresses, '224.0.0.1', '255.255.255.255', 'ff02::1', '0.1.2.3'])
    t.ok(isHostAddress(address), address)
  for (const address of ['203.0.113.80', '2001:db8::80']) t.notOk(isHostAddress(address), address)
})
