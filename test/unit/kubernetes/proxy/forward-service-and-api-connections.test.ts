import * as net from 'node:net'
import t from 'tap'
import { type FabricArgs, fabric } from '../../../../actors/fabric.js'
import { kubeProxy } from '../../../../actors/kube-proxy.js'
import { portRemapOffset } from '../../../../lib/io/sockets/host-port-mapping.js'
import { loadSockets } from '../../../../lib/io/sockets/node/port.js'
import type { AnyActor } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessLoopbackRange } from '../../../support/prerequisites.js'
import { reserveAddresses, reservePorts } from '../../../support/reservations.js'
import { PortHarness } from '../../io/port-harness.js'

const claimed = await reserveAddresses()
afterFile(() => claimed.release())
const skip = claimed.loopback === 'one' && (skipUnlessLoopbackRange || 'this system has only 127.0.0.1')
const [podPrefix, servicePrefix] = [`127.${claimed.podOctet}`, `127.${claimed.serviceOctet}`]

const nodes = [1, 2].map(node => ({
  machine: `worker-${node}`,
  prefix: `${podPrefix}.${node}`,
  proxy: `worker-${node}/kube-proxy`
}))
const servicePort = 8_000
/** Every user gets this port, whereas only root would get a Service's port 80 unchanged. */
const hostPort = servicePort + portRemapOffset
const encoder = new TextEncoder()

interface Objects {
  services: object[]
  endpointslices: object[]
}

/** A minimal API server for informers. It serves lists, and watches that deliver the objects sent with `change`. */
function apiserver(objects: Objects, events: string[]): AnyActor {
  const sinks = new Map<string, { push(item: Uint8Array): boolean }[]>()
  const kindOf = (path: string): keyof Objects => (path.includes('/endpointslices') ? 'endpointslices' : 'services')
  return {
    name: 'apiserver',
    init: () => undefined,
    on: {
      request: (_, __, { path, body }) => {
        if (path.includes('/events?')) {
          events.push(JSON.parse(new TextDecoder().decode(body)).message)
          return { status: 201, body }
        }
        const list = {
          kind: 'List',
          apiVersion: 'v1',
          metadata: { resourceVersion: '1' },
          items: objects[kindOf(path)]
        }
        return { status: 200, body: encoder.encode(JSON.stringify(list)) }
      },
      watch: (ctx, _, { path }) => {
        const sink = ctx.stream()
        sinks.set(kindOf(path), [...(sinks.get(kindOf(path)) ?? []), sink])
        return sink
      },
      change: (_, __, object) => {
        const plural = object.kind === 'EndpointSlice' ? 'endpointslices' : 'services'
        const name = (item: { metadata?: { name?: string } }): string | undefined => item.metadata?.name
        objects[plural] = objects[plural].map(item => (name(item) === name(object) ? object : item))
        for (const sink of sinks.get(plural) ?? [])
          sink.push(encoder.encode(`${JSON.stringify({ type: 'MODIFIED', object })}\n`))
      }
    }
  }
}

const service = (name: string, ip: string, more: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name, namespace: 'default', resourceVersion: '1', uid: name },
  spec: { type: 'ClusterIP', clusterIP: ip, clusterIPs: [ip], ports: [{ port: servicePort, protocol: 'TCP' }], ...more }
})

const slice = (
  name: string,
  port: number,
  endpoints: [address: string, nodeName: string][],
  resourceVersion = '1'
) => ({
  apiVersion: 'discovery.k8s.io/v1',
  kind: 'EndpointSlice',
  metadata: {
    name,
    namespace: 'default',
    resourceVersion,
    uid: `s-${name}`,
    labels: { 'kubernetes.io/service-name': name }
  },
  addressType: 'IPv4',
  ports: [{ name: '', port, protocol: 'TCP' }],
  endpoints: endpoints.map(([address, nodeName]) => ({
    addresses: [address],
    nodeName,
    conditions: { ready: true, serving: true, terminating: false }
  }))
})

/** Starts a server that writes its own address and the client's address to each connection. */
const backend = (address: string, port = 0): Promise<net.Server & { readonly at: number }> =>
  new Promise((resolve, reject) => {
    const server = net.createServer(socket =>
      socket.on('error', () => undefined).end(`${address.slice(podPrefix.length)} sees ${socket.remoteAddress}`)
    )
    server.on('error', reject)
    server.listen(port, address, () =>
      resolve(Object.assign(server, { at: (server.address() as net.AddressInfo).port }))
    )
  })

const readFrom = (address: string, port: number, from = '127.0.0.1'): Promise<string> =>
  new Promise(resolve => {
    let text = ''
    const socket = net.connect({ host: address, port, localAddress: from })
    socket.on('data', data => {
      text += data
    })
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? ''))
    socket.on('close', () => resolve(text))
  })

const onlySecond = /^(\.2\.5[^,]*(,|$))+$/

const eventually = async (attempt: () => Promise<string>, expected: RegExp | string): Promise<string> => {
  const matches = (text: string): boolean => (typeof expected === 'string' ? text === expected : expected.test(text))
  let last = await attempt()
  for (let i = 0; i < 6000 && !matches(last); i++) {
    await new Promise(resolve => setTimeout(resolve, 10))
    last = await attempt()
  }
  return last
}

t.test("connections to a Service reach its pods and keep the client's address", { skip }, async t => {
  const harness = await PortHarness.start('sockets', loadSockets, {}, 'root/test')
  const firstBackend = await backend(`${podPrefix}.1.5`)
  const secondBackend = await backend(`${podPrefix}.2.5`, firstBackend.at)
  t.teardown(() => {
    for (const { proxy } of nodes) harness.dispatcher.kill(proxy, 'test')
    harness.dispatcher.kill('root/fabric', 'test')
    harness.kill()
    firstBackend.close()
    secondBackend.close()
  })
  const nodePort = await reservePorts(2)
  const objects: Objects = {
    services: [
      service('web', `${servicePrefix}.0.10`, {
        type: 'NodePort',
        ports: [{ port: servicePort, nodePort, protocol: 'TCP' }]
      }),
      service('local', `${servicePrefix}.0.11`, {
        type: 'NodePort',
        externalTrafficPolicy: 'Local',
        ports: [{ port: servicePort, nodePort: nodePort + 1, protocol: 'TCP' }]
      }),
      service('empty', `${servicePrefix}.0.12`),
      service('high', `${servicePrefix}.0.13`, { ports: [{ port: 8080, protocol: 'TCP' }] }),
      service('faithful', `${servicePrefix}.0.14`, { sessionAffinity: 'ClientIP' })
    ],
    endpointslices: [
      slice('web', firstBackend.at, [
        [`${podPrefix}.1.5`, 'worker-1'],
        [`${podPrefix}.2.5`, 'worker-2']
      ]),
      slice('local', firstBackend.at, [[`${podPrefix}.2.5`, 'worker-2']]),
      slice('empty', firstBackend.at, []),
      slice('high', firstBackend.at, [[`${podPrefix}.1.5`, 'worker-1']]),
      slice('faithful', firstBackend.at, [
        [`${podPrefix}.1.5`, 'worker-1'],
        [`${podPrefix}.2.5`, 'worker-2']
      ])
    ]
  }
  const args = { nodes } as unknown as FabricArgs
  for (const node of [1, 2]) harness.addresses.place({ range: `${podPrefix}.${node}.0/24`, machine: `worker-${node}` })
  const events: string[] = []
  harness.startActor('control-0/apiserver', apiserver(objects, events))
  harness.startActor('root/fabric', fabric as unknown as AnyActor, args)
  const startProxy = (node: number): void =>
    harness.startActor(`worker-${node}/kube-proxy`, kubeProxy as unknown as AnyActor, {
      node: `worker-${node}`,
      nodeAddresses: ['127.0.0.1', `${podPrefix}.${node}.1`],
      apiservers: ['control-0/apiserver'],
      fabric: 'root/fabric',
      address: `${podPrefix}.${node}.1`
    })
  for (const node of [1, 2]) startProxy(node)

  await eventually(() => readFrom(`${servicePrefix}.0.10`, hostPort, `${podPrefix}.1.7`), / sees /)
  const seen = new Set<string>()
  for (let i = 0; i < 60 && seen.size < 2; i++)
    seen.add(await readFrom(`${servicePrefix}.0.10`, hostPort, `${podPrefix}.1.7`))
  t.strictSame(
    [...seen].sort(),
    [`.1.5 sees ${podPrefix}.1.7`, `.2.5 sees ${podPrefix}.1.7`],
    "both endpoints are used, and each sees the client's address"
  )
  t.match(
    await eventually(() => readFrom('127.0.0.1', nodePort), / sees /),
    /sees 127\.0\.0\.1/,
    'a NodePort is reachable on 127.0.0.1'
  )
  t.match(await readFrom(`${podPrefix}.2.1`, nodePort), / sees /, "a NodePort is reachable on a node's address")
  t.match(
    await readFrom(`${podPrefix}.2.1`, nodePort, `${podPrefix}.1.7`),
    / sees /,
    'a NodePort is reachable from a pod on another node'
  )
  t.equal(
    await readFrom(`${servicePrefix}.0.12`, hostPort),
    'ECONNREFUSED',
    'a Service without endpoints refuses connections'
  )
  t.match(
    await eventually(() => readFrom(`${servicePrefix}.0.13`, 58_080), / sees /),
    / sees /,
    'a port that is left to host programs is served on a remapped port'
  )
  const moved = `Port 8080 is left to programs of this host and is served on ${servicePrefix}.0.13:58080; the cluster finds it there`
  t.equal(
    await eventually(async () => events.filter(text => text.startsWith('Port 8080')).join(), moved),
    moved,
    'an event reports the remapped port'
  )

  t.match(
    await eventually(() => readFrom(`${podPrefix}.2.1`, nodePort + 1), /sees/),
    /^\.2\.5/,
    'with policy Local, a node with an endpoint serves the NodePort'
  )
  t.equal(
    await readFrom(`${podPrefix}.1.1`, nodePort + 1),
    'ECONNRESET',
    'with policy Local, a node without an endpoint resets the connection'
  )
  t.equal(
    await readFrom(`${podPrefix}.1.1`, nodePort + 1, `${podPrefix}.2.7`),
    'ECONNRESET',
    "with policy Local, that node also resets connections from other nodes' pods"
  )
  for (let i = 0; i < 3; i++)
    t.match(
      await readFrom('127.0.0.1', nodePort + 1),
      /^\.2\.5/,
      'with policy Local, 127.0.0.1 reaches the node that has an endpoint'
    )
  t.match(
    await readFrom(`${podPrefix}.1.1`, nodePort + 1, `${podPrefix}.1.7`),
    /^\.2\.5/,
    'with policy Local, a pod reaches remote endpoints through its own node'
  )

  await eventually(() => readFrom(`${servicePrefix}.0.14`, hostPort, `${podPrefix}.1.7`), / sees /)
  const stickyResponses = new Set<string>()
  for (let i = 0; i < 12; i++) stickyResponses.add(await readFrom(`${servicePrefix}.0.14`, hostPort))
  t.equal(stickyResponses.size, 1, `session affinity also applies to external clients: ${[...stickyResponses]}`)

  harness.tell('control-0/apiserver', 'change', slice('web', firstBackend.at, [[`${podPrefix}.2.5`, 'worker-2']], '2'))
  const many = async (): Promise<string> => {
    const responses: string[] = []
    for (let i = 0; i < 8; i++) responses.push(await readFrom(`${servicePrefix}.0.10`, hostPort, `${podPrefix}.1.7`))
    return responses.join()
  }
  t.match(await eventually(many, onlySecond), onlySecond, 'a removed endpoint is no longer used')
  harness.tell(
    'control-0/apiserver',
    'change',
    slice('empty', firstBackend.at, [[`${podPrefix}.1.5`, 'worker-1']], '2')
  )
  t.match(
    await eventually(() => readFrom(`${servicePrefix}.0.12`, hostPort), / sees /),
    /^\.1\.5/,
    'a new endpoint is used'
  )
  harness.tell('control-0/apiserver', 'change', slice('empty', firstBackend.at, [], '3'))
  t.equal(await eventually(() => readFrom(`${servicePrefix}.0.12`, hostPort), 'ECONNREFUSED'), 'ECONNREFUSED')

  harness.dispatcher.setPaused('worker-1/kube-proxy', true)
  t.match(await many(), onlySecond, 'the rules of a paused kube-proxy keep working')
  harness.dispatcher.setPaused('worker-1/kube-proxy', false)
  harness.dispatcher.kill('worker-1/kube-proxy', 'test')
  t.match(await many(), onlySecond, 'the rules of a dead kube-proxy keep working')

  startProxy(1)
  t.match(await eventually(() => readFrom(`${servicePrefix}.0.10`, hostPort, `${podPrefix}.1.7`), / sees /), /^\.2\.5/)
  harness.setFaults({ cut: ['worker-1>worker-2', 'worker-2>worker-1'], slowMs: {} })
  t.equal(
    await readFrom(`${servicePrefix}.0.10`, hostPort, `${podPrefix}.1.7`),
    'ECONNRESET',
    'a pod on a partitioned machine is unreachable'
  )
  harness.setFaults({ cut: [], slowMs: {} })
  harness.dispatcher.kill('root/fabric', 'test')
  t.equal(
    await readFrom(`${servicePrefix}.0.10`, hostPort),
    'ECONNREFUSED',
    'Services refuse connections while the fabric is down'
  )
  harness.startActor('root/fabric', fabric as unknown as AnyActor, args)
  t.match(
    await eventually(() => readFrom(`${servicePrefix}.0.10`, hostPort, `${podPrefix}.1.7`), / sees /),
    / sees /,
    'a restarted fabric reopens the listeners of Services'
  )
})

t.test(
  'connections to the API port are balanced across API servers, skipping one that refuses them',
  { skip },
  async t => {
    const harness = await PortHarness.start('sockets', loadSockets, {}, 'root/test')
    const firstBackend = await backend(`${podPrefix}.0.10`)
    const secondBackend = await backend(`${podPrefix}.0.11`, firstBackend.at)
    const port = await reservePorts()
    const targets = [10, 11].map(host => ({
      actor: `control-${host}/apiserver`,
      at: { address: `${podPrefix}.0.${host}`, port: firstBackend.at }
    }))
    const args = {
      nodes: [],
      api: { listen: { address: '127.0.0.1', port }, apiservers: targets }
    } as unknown as FabricArgs
    harness.startActor('root/fabric', fabric as unknown as AnyActor, args)
    t.teardown(() => {
      harness.dispatcher.kill('root/fabric', 'test')
      harness.kill()
      secondBackend.close()
    })
    await eventually(() => readFrom('127.0.0.1', port), / sees /)
    const seen = new Set([await readFrom('127.0.0.1', port), await readFrom('127.0.0.1', port)])
    t.strictSame([...seen].sort(), ['.0.10 sees 127.0.0.1', '.0.11 sees 127.0.0.1'])
    await new Promise(resolve => firstBackend.close(resolve))
    for (let i = 0; i < 3; i++)
      t.match(await readFrom('127.0.0.1', port), /^\.0\.11/, 'an API server that refuses connections is skipped')
  }
)
