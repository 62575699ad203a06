import * as dgram from 'node:dgram'
import * as http from 'node:http'
import * as net from 'node:net'
import t from 'tap'
import { AddressTable, addressTableBytes } from '../../../../lib/io/network/address-table.js'
import {
  candidateHostPorts,
  type Destination,
  portRemapOffset,
  type SocketAddress,
  type SocketsMetrics
} from '../../../../lib/io/sockets/index.js'
import { loadSockets } from '../../../../lib/io/sockets/node/port.js'
import { canBindLowPorts, mayBindLowPorts } from '../../../support/host.js'
import { reservePorts } from '../../../support/reservations.js'
import { skipUnlessRoot } from '../../../support/root.js'
import { PortHarness } from '../port-harness.js'

type Decide = (request: { transport: string; listener: SocketAddress; client: SocketAddress }) => {
  endpoints: SocketAddress[]
  from?: string
}
const limitMs = 60_000
const noEndpoints: Decide = () => ({ endpoints: [] })

const start = (decide: Decide = noEndpoints, owner?: string, addresses?: SharedArrayBuffer): Promise<PortHarness> =>
  PortHarness.start(
    'sockets',
    loadSockets,
    { connection: (_: unknown, __: unknown, request) => decide(request) },
    owner,
    addresses
  )

const table = (): SharedArrayBuffer => new SharedArrayBuffer(addressTableBytes)

/** Starts a host program, and returns it as a destination that an administrator specified. */
const listening = (server: net.Server, address = '127.0.0.1', port = 0): Promise<Destination> =>
  new Promise(resolve =>
    server.listen(port, address, () =>
      resolve({ address, port: (server.address() as net.AddressInfo).port, allowsHost: true })
    )
  )

const connect = (to: SocketAddress, from = '127.0.0.1'): net.Socket =>
  net.connect({ host: to.address, port: to.port, localAddress: from, allowHalfOpen: true })

const readAll = (socket: net.Socket): Promise<string> =>
  new Promise((resolve, reject) => {
    let text = ''
    socket.on('data', chunk => {
      text += chunk
    })
    socket.on('end', () => resolve(text))
    socket.on('error', reject)
  })

const closedWith = (socket: net.Socket): Promise<string> =>
  new Promise(resolve => {
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? ''))
    socket.on('close', () => resolve('closed'))
  })

const eventually = async (condition: () => boolean | Promise<boolean>): Promise<boolean> => {
  const untilMs = performance.now() + limitMs
  while (!(await condition())) {
    if (performance.now() > untilMs) return false
    await new Promise(resolve => setTimeout(resolve, 5))
  }
  return true
}

const hasSingleLoopback = !(await new Promise(resolve => {
  const server = net.createServer().on('error', () => resolve(false))
  server.listen(0, '127.77.77.1', () => server.close(() => resolve(true)))
}))
/** A per-process address, so that concurrent tests do not compete for the same fixed port. */
const ownAddress = hasSingleLoopback ? '127.0.0.1' : `127.77.${process.pid % 250}.${(process.pid >> 8) % 250}`
const skipOneAddress = hasSingleLoopback && 'this host cannot use loopback addresses other than 127.0.0.1'

t.test(
  "a connection is proxied to the owner's endpoint, preserving the client's address and half-close",
  { skip: skipOneAddress },
  async t => {
    const clients: string[] = []
    const server = net.createServer({ allowHalfOpen: true }, socket => {
      clients.push(socket.remoteAddress ?? '')
      readAll(socket).then(text => socket.end(`heard ${text}`))
    })
    const refusing = { address: '127.0.0.1', port: 1 }
    const endpoint = await listening(server, '127.77.1.9')
    const requests: unknown[] = []
    const port = await start(request => {
      requests.push(request)
      return { endpoints: [refusing, endpoint] }
    })
    t.teardown(() => [port.kill(), server.close()])
    const bound = await port.askOrThrow<SocketAddress>('listen', { transport: 'TCP', address: '127.77.0.5', port: 0 })
    t.hasStrict(bound, { address: '127.77.0.5', moved: false })
    const socket = connect(bound, '127.77.1.3')
    socket.end('hello')
    t.equal(await readAll(socket), 'heard hello', "data sent after the client's half-close arrives")
    t.strictSame(clients, ['127.77.1.3'])
    t.hasStrict(requests, [
      { transport: 'TCP', listener: { address: '127.77.0.5', port: bound.port }, client: { address: '127.77.1.3' } }
    ])
    t.ok(
      await eventually(async () => (await port.askOrThrow<SocketsMetrics>('metrics')).connections === 0),
      'the closed connection is no longer counted'
    )
  }
)

t.test('a connection that no endpoint accepts is reset', async t => {
  const port = await start(() => ({ endpoints: [{ address: '127.0.0.1', port: 1 }] }))
  t.teardown(() => port.kill())
  const bound = await port.askOrThrow<SocketAddress>('listen', {
    transport: 'TCP',
    address: '127.0.0.1',
    port: await reservePorts()
  })
  t.equal(await closedWith(connect(bound)), 'ECONNRESET')
  t.hasStrict(await port.ask('metrics'), { ok: true, value: { accepted: 1, refused: 1 } })
  await port.ask('closeListener', { transport: 'TCP', ...bound })
  t.equal(await closedWith(connect(bound)), 'ECONNREFUSED')
})

t.test('a slow reader slows the writer down', async t => {
  let accepted: net.Socket | undefined
  const server = net.createServer(socket => {
    accepted = socket.pause().on('error', () => undefined)
  })
  const endpoint = await listening(server)
  const port = await start(() => ({ endpoints: [endpoint] }))
  t.teardown(() => [port.kill(), server.close()])
  const socket = connect(await port.askOrThrow('listen', { transport: 'TCP', address: '127.0.0.1', port: 0 }))
  const total = 64 << 20
  const before = process.memoryUsage().arrayBuffers
  let sent = 0
  const chunk = Buffer.alloc(64 << 10)
  const fill = (): void => {
    while (sent < total && socket.write(chunk)) sent += chunk.length
  }
  socket.on('drain', fill)
  socket.on('connect', fill)
  await eventually(() => accepted !== undefined && sent > 0)
  let last = -1
  await eventually(() => {
    const still = last === sent
    last = sent
    return still
  })
  t.ok(sent < 32 << 20, `only ${sent} bytes are buffered in the kernel and the proxy`)
  t.ok(process.memoryUsage().arrayBuffers - before < 8 << 20, 'the process itself buffers little data')
  let received = 0
  accepted?.on('data', data => {
    received += data.length
  })
  accepted?.resume()
  t.ok(await eventually(() => received >= total), 'all data arrives once the reader resumes')
  accepted?.resetAndDestroy()
  t.equal(await closedWith(socket), 'ECONNRESET', 'a reset on one side resets the other')
})

t.test('a listener is remapped when its port is not available', async t => {
  const root = canBindLowPorts
  t.test('a port that another process holds is remapped, and clients in the cluster still reach it', async t => {
    const other = net.createServer()
    const taken = { address: '127.0.0.1', port: await reservePorts() }
    await listening(other, taken.address, taken.port)
    const addresses = table()
    const port = await start(noEndpoints, 'worker-1/owner', addresses)
    const elsewhere = await start(noEndpoints, 'worker-2/owner', addresses)
    t.teardown(() => [port.kill(), elsewhere.kill(), other.close()])
    const listener = { transport: 'TCP', ...taken }
    t.strictSame(await port.ask('probe', listener), { ok: true, value: false })
    const opened = await port.askOrThrow<SocketAddress>('listen', { ...listener, serves: Buffer.from('inside') })
    t.hasStrict(opened, { address: '127.0.0.1', moved: true })
    t.equal(opened.port, taken.port + portRemapOffset)
    t.strictSame(await elsewhere.ask('locate', listener), {
      ok: true,
      value: { address: '127.0.0.1', port: opened.port }
    })
    const body = { transport: 'TCP', ...taken, bytes: new Uint8Array(), timeoutMs: limitMs, bodyBytesMax: 100 }
    const response = await elsewhere.ask<Uint8Array>('exchange', body)
    t.equal(response.ok && Buffer.from(response.value).toString(), 'inside', 'the table is shared by the threads')
    t.hasStrict(
      await elsewhere.ask('listen', listener),
      { ok: false, error: { code: 'EADDRINUSE', definite: true } },
      'a second listener in the cluster is rejected'
    )
    port.kill()
    t.hasStrict(await elsewhere.ask('listen', { ...listener, mayMove: false }), {
      ok: false,
      error: { code: 'EADDRINUSE' }
    })
  })
  t.test('a port that the cluster holds is unavailable until its owner dies', async t => {
    const addresses = table()
    const [one, two] = [
      await start(noEndpoints, 'worker-1/a', addresses),
      await start(noEndpoints, 'worker-1/b', addresses)
    ]
    t.teardown(() => two.kill())
    const same = { transport: 'TCP', address: '127.0.0.1', port: await reservePorts() }
    await one.askOrThrow('listen', same)
    t.hasStrict(await two.ask('listen', same), { ok: false, error: { code: 'EADDRINUSE' } })
    one.kill()
    t.hasStrict(await two.ask('listen', same), { ok: true, value: { port: same.port, moved: false } })
  })
  t.test(
    'root can bind a privileged port',
    { skip: !root && (skipUnlessRoot || 'this host cannot bind low ports') },
    async t => {
      const port = await start()
      t.teardown(() => port.kill())
      t.hasStrict(await port.ask('listen', { transport: 'TCP', address: ownAddress, port: 997 }), {
        ok: true,
        value: { port: 997, moved: false }
      })
    }
  )
  t.test('a privileged port is remapped for non-root users', async t => {
    const port = await start()
    t.teardown(() => port.kill())
    if (root) process.seteuid?.(65_534)
    try {
      const opened = await port.askOrThrow<SocketAddress & { moved: boolean }>('listen', {
        transport: 'TCP',
        address: ownAddress,
        port: 998
      })
      t.hasStrict(opened, (await mayBindLowPorts()) ? { port: 998, moved: false } : { port: 50_998, moved: true })
    } finally {
      if (root) process.seteuid?.(0)
    }
  })
  t.hasStrict(await (await start()).ask('listen', { transport: 'TCP', address: 'nowhere', port: 1 }), {
    ok: false,
    error: { code: 'invalid' }
  })
})

t.test('each cluster port maps to the expected candidate host ports', async t => {
  const cases: [port: number, promised: boolean, tried: number[]][] = [
    [80, false, [80, 50_080, 0]],
    [1023, false, [1023, 51_023, 0]],
    [1024, false, [51_024, 0]],
    [8080, false, [58_080, 0]],
    [15_535, false, [65_535, 0]],
    [15_536, false, [0]],
    [30_080, true, [30_080, 0]],
    [8080, true, [8080, 58_080, 0]],
    [0, false, [0]],
    [0, true, [0]]
  ]
  for (const [port, isHostFacing, tried] of cases)
    t.strictSame(
      candidateHostPorts(port, isHostFacing),
      tried,
      `port ${port} has the expected candidates (host-facing: ${isHostFacing})`
    )
})

t.test('a pod and a host program can use the same port number', { skip: skipOneAddress }, async t => {
  const freePort = await reservePorts()
  const startHostProgram = (host: string, port = freePort): Promise<net.Server> =>
    new Promise((resolve, reject) => {
      const server = net.createServer(socket => socket.end('a program of the host'))
      server.once('error', reject)
      server.listen(port, host, () => resolve(server))
    })
  for (const host of ['0.0.0.0', '::']) {
    const port = await start()
    const pod = { transport: 'TCP', address: '127.77.1.4', port: freePort }
    const exchangeWith = async (to: object = pod): Promise<unknown> => {
      const result = await port.ask<Uint8Array>('exchange', {
        ...to,
        bytes: new Uint8Array(),
        timeoutMs: limitMs,
        bodyBytesMax: 100
      })
      return result.ok ? Buffer.from(result.value).toString() : result.error.code
    }
    const before = await startHostProgram(host)
    t.equal(
      await exchangeWith(),
      'ECONNREFUSED',
      `${host}: a host program does not receive connections for a pod that is not listening`
    )
    const expected = { address: pod.address, port: freePort + portRemapOffset, moved: true }
    t.strictSame(
      await port.askOrThrow('listen', { ...pod, serves: Buffer.from('the pod') }),
      expected,
      `${host}: a pod can listen after the host program`
    )
    t.equal(await exchangeWith(), 'the pod')
    t.hasStrict(
      await port.ask('listen', pod),
      { ok: false, error: { code: 'EADDRINUSE' } },
      'a pod cannot listen twice on one port'
    )
    await new Promise(resolve => before.close(resolve))
    const after = await startHostProgram(host)
    t.equal(await exchangeWith(), 'the pod', `${host}: a host program can listen after the pod`)
    t.equal(
      await exchangeWith({ transport: 'TCP', address: '127.0.0.1', port: freePort, allowsHost: true }),
      'a program of the host'
    )
    await new Promise(resolve => after.close(resolve))
    port.kill()
  }
})

t.test('with a single loopback address, all other addresses map to ports of 127.0.0.1', async t => {
  const addresses = table()
  new AddressTable(addresses).confine()
  const port = await start(
    ({ listener }) => ({ endpoints: [{ address: '127.77.1.4', port: listener.port }] }),
    'root/fabric',
    addresses
  )
  t.teardown(() => port.kill())
  const bound = await Promise.all(
    ['127.77.1.4', '127.77.1.5'].map(address =>
      port.askOrThrow<SocketAddress>('listen', { transport: 'TCP', address, port: 80, serves: Buffer.from(address) })
    )
  )
  for (const endpoint of bound) t.hasStrict(endpoint, { address: '127.0.0.1', moved: true })
  await port.askOrThrow('listen', { transport: 'TCP', address: '127.78.0.10', port: 80 })
  const cases = {
    '127.77.1.4': '127.77.1.4',
    '127.77.1.5': '127.77.1.5',
    '127.78.0.10': '127.77.1.4',
    '127.77.1.6': 'ECONNREFUSED'
  }
  for (const [address, expected] of Object.entries(cases)) {
    const body = {
      transport: 'TCP',
      address,
      port: 80,
      from: '127.77.1.9',
      bytes: new Uint8Array(),
      timeoutMs: limitMs,
      bodyBytesMax: 100
    }
    const response = await port.ask<Uint8Array>('exchange', body)
    t.equal(response.ok ? Buffer.from(response.value).toString() : response.error.code, expected, address)
  }
})

t.test('with a single loopback address, a client keeps its address through a proxy', async t => {
  const addresses = table()
  new AddressTable(addresses).confine()
  const clients: string[] = []
  // Each listener forwards to the next port, and the last one responds.
  const decide: Decide = ({ listener, client }) => {
    clients.push(client.address)
    return { endpoints: [{ ...listener, port: listener.port + 1 }] }
  }
  const port = await start(decide, 'root/fabric', addresses)
  t.teardown(() => port.kill())
  const address = '127.78.0.10'
  const request = { address, port: 80, timeoutMs: limitMs, bodyBytesMax: 100 }
  const serves = Buffer.from('HTTP/1.1 204 No Content\r\n\r\n')
  for (const transport of ['TCP', 'UDP']) {
    for (const listener of [{ port: 80 }, { port: 81 }, { port: 82, serves }])
      await port.askOrThrow('listen', { transport, address, ...listener })
    await port.askOrThrow('exchange', { ...request, transport, from: '127.77.1.9', bytes: Buffer.from('ping') })
    t.strictSame(clients.splice(0), ['127.77.1.9', '127.77.1.9'], transport)
  }
  await port.askOrThrow('fetch', {
    ...request,
    from: '127.77.2.3',
    scheme: 'http',
    method: 'GET',
    path: '/',
    headers: {}
  })
  t.strictSame(clients.splice(0), ['127.77.2.3', '127.77.2.3'], 'HTTP')
  await port.ask('fetch', { ...request, from: '127.77.2.4', scheme: 'https', method: 'GET', path: '/', headers: {} })
  t.strictSame(clients.splice(0), ['127.77.2.4', '127.77.2.4'], 'HTTPS')
  await readAll(connect(await port.askOrThrow<SocketAddress>('locate', { transport: 'TCP', address, port: 80 })).end())
  t.strictSame(clients, ['127.0.0.1', '127.0.0.1'], 'the host is not mistaken for a pod')
  const closed = await port.ask('exchange', { ...request, port: 90, transport: 'UDP', bytes: Buffer.from('ping') })
  t.hasStrict(closed, { error: { code: 'ECONNREFUSED' } }, 'a closed UDP port refuses')
})

t.test('UDP datagrams are proxied in one session per client', { skip: skipOneAddress }, async t => {
  const port = await start(() => ({ endpoints: [echo] }))
  const echo = await port.askOrThrow<SocketAddress>('listen', {
    transport: 'UDP',
    address: '127.77.1.9',
    port: 0,
    serves: 'echo'
  })
  const bound = await port.askOrThrow<SocketAddress>('listen', { transport: 'UDP', address: '127.77.0.5', port: 0 })
  t.teardown(() => port.kill())
  const request = {
    transport: 'UDP',
    ...bound,
    from: '127.77.1.3',
    bytes: Buffer.from('ping'),
    timeoutMs: limitMs,
    bodyBytesMax: 100
  }
  const response = await port.ask<Uint8Array>('exchange', request)
  t.equal(response.ok && Buffer.from(response.value).toString(), 'ping')
  t.hasStrict(await port.ask('metrics'), { ok: true, value: { connections: 1 } })
  t.strictSame(await port.ask('sever', { from: '127.77.1.9', to: null }), { ok: true, value: 1 })
  t.hasStrict(await port.ask('metrics'), { ok: true, value: { connections: 0, broken: 1 } })
  const client = dgram.createSocket('udp4')
  const replies: string[] = []
  client.on('message', bytes => replies.push(bytes.toString()))
  for (const word of ['a', 'b', 'c']) client.send(word, bound.port, bound.address)
  t.ok(await eventually(() => replies.length === 3), 'datagrams that arrive before an endpoint is chosen are buffered')
  t.hasStrict(
    await port.ask('metrics'),
    { ok: true, value: { connections: 1, accepted: 2 } },
    'each client has one session'
  )
  client.close()
  const silent = { ...request, address: '127.0.0.1', port: 9, timeoutMs: 200 }
  t.hasStrict(await port.ask('exchange', silent), { ok: false })
})

t.test('`fetch` and `dial` return a result or the system error code', async t => {
  const seen: unknown[] = []
  const server = http.createServer((request, response) => {
    seen.push([request.method, request.url, request.headers.host, request.socket.remoteAddress])
    if (request.url === '/slow') return
    if (request.url === '/odd') return void request.socket.end('HTTP/1.1 099 Odd\r\n\r\n')
    response.writeHead(request.url === '/moved' ? 302 : 200, { 'X-One': 'a', location: '/x' })
    response.end('x'.repeat(1000))
  })
  const bound = await listening(server)
  const port = await start()
  t.teardown(() => [port.kill(), server.closeAllConnections(), server.close()])
  const base = { scheme: 'http', method: 'GET', headers: {}, ...bound, timeoutMs: limitMs, bodyBytesMax: 100 }
  t.hasStrict(await port.ask('fetch', { ...base, path: '/a?b' }), {
    ok: true,
    value: { status: 200, headers: { 'x-one': 'a' } }
  })
  const cut = await port.ask<{ body: Uint8Array }>('fetch', { ...base, path: '/' })
  t.equal(cut.ok && cut.value.body.length, 100, 'the body is truncated to the limit')
  t.hasStrict(
    await port.ask('fetch', { ...base, path: '/moved' }),
    { ok: true, value: { status: 302 } },
    'redirects are not followed'
  )
  t.hasStrict(await port.ask('fetch', { ...base, path: '/slow', timeoutMs: 50 }), {
    ok: false,
    error: { code: 'ETIMEDOUT', definite: true }
  })
  t.hasStrict(await port.ask('fetch', { ...base, path: '/', port: 1 }), { ok: false, error: { code: 'ECONNREFUSED' } })
  for (const invalid of [
    { path: '/odd' },
    { path: '/a b' },
    { path: '/', headers: { 'a b': '' } },
    { path: '/', port: 70_000 }
  ])
    t.equal(
      (await port.ask('fetch', { ...base, ...invalid })).ok,
      false,
      'an invalid request or response status is rejected'
    )
  t.strictSame(await port.ask('dial', { ...bound, timeoutMs: limitMs }), { ok: true, value: undefined })
  t.hasStrict(await port.ask('dial', { address: '127.0.0.1', port: 1, timeoutMs: limitMs }), {
    ok: false,
    error: { code: 'ECONNREFUSED' }
  })
  if (!hasSingleLoopback) {
    await port.ask('fetch', { ...base, path: '/from', from: '127.77.1.3' })
    t.strictSame(seen.at(-1), ['GET', '/from', `127.0.0.1:${bound.port}`, '127.77.1.3'])
  }
})

t.test('a cut between two machines breaks their connections until it heals', { skip: skipOneAddress }, async t => {
  const server = net.createServer(socket => socket.on('error', () => undefined).pipe(socket))
  const endpoint = await listening(server, '127.77.2.9')
  const port = await start(() => ({ endpoints: [endpoint] }))
  t.teardown(() => [port.kill(), server.close()])
  await port.ask('place', { range: '127.77.1.0/24', machine: 'worker-1' })
  await port.ask('place', { range: '127.77.2.0/24', machine: 'worker-2' })
  const bound = await port.askOrThrow<SocketAddress>('listen', { transport: 'TCP', address: '127.77.0.5', port: 0 })
  const [ours, same] = [connect(bound, '127.77.1.3'), connect(bound, '127.77.2.3')]
  let echoed = 0
  for (const socket of [ours, same]) {
    socket.write('x')
    socket.on('data', () => echoed++)
  }
  t.ok(await eventually(() => echoed === 2))
  const broken = closedWith(ours)
  port.setFaults({ cut: ['worker-2>worker-1', 'worker-1>worker-2'], slowMs: {} })
  t.equal(await broken, 'ECONNRESET', 'an open connection is reset')
  same.write('x')
  t.ok(await eventually(() => echoed === 3), 'a connection within one machine keeps working')
  t.equal(await closedWith(connect(bound, '127.77.1.3')), 'ECONNRESET', 'a new connection is reset')
  t.hasStrict(await port.ask('dial', { ...endpoint, from: '127.77.1.3', timeoutMs: limitMs }), {
    ok: false,
    error: { code: 'EHOSTUNREACH' }
  })
  t.hasStrict(
    await port.ask('dial', { ...endpoint, timeoutMs: limitMs }),
    { ok: false, error: { code: 'EHOSTUNREACH' } },
    "a dial without a source address comes from the owner's machine"
  )
  port.setFaults({ cut: [], slowMs: {} })
  t.hasStrict(await port.ask('dial', { ...endpoint, from: '127.77.1.3', timeoutMs: limitMs }), { ok: true })
  same.destroy()
})

t.test('the sockets port closes its listeners and connections when its owner exits', async t => {
  const port = await start()
  const bound = await port.askOrThrow<SocketAddress>('listen', {
    transport: 'TCP',
    address: '127.0.0.1',
    port: 0,
    serves: 'echo'
  })
  const socket = connect(bound)
  await new Promise(resolve => socket.on('connect', resolve))
  const closed = closedWith(socket)
  port.kill()
  port.startOwner({})
  t.hasStrict(
    await port.ask('listen', { transport: 'TCP', ...bound }),
    { ok: true, value: { moved: false } },
    'the next incarnation can bind the same port immediately'
  )
  t.equal(await closed, 'ECONNRESET')
  port.kill()
})
