// Tests in virtual time when the rules of kube-proxies reach the fabric, and whose rules it uses for a connection.

import t from 'tap'
import { fabric } from '../../../../actors/fabric.js'
import { kubeProxy } from '../../../../actors/kube-proxy.js'
import { ApiClient, resources } from '../../../../lib/kubernetes/client/index.js'
import { defaultProxyTiming, RuleSync } from '../../../../lib/kubernetes/proxy/index.js'
import { ask } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { FakeStore, fakeApiserver } from '../client/fake-api.js'

const [host, podOn1, podOn2] = ['127.0.0.1', '127.8.1.7', '127.8.2.7']
const apiservers = ['control-0/apiserver']
const web = { name: 'web', namespace: 'default' }
const clusterIP = '127.9.0.10'
const { minSyncPeriodMs, syncDurationMs } = defaultProxyTiming
const quietMs = 3 * minSyncPeriodMs

/**
 * Starts two nodes and a Service. Its endpoints are named by the last byte of their address, and are 2 and 3 at first.
 */
function start(spec = {}) {
  const world = new World({ seed: 5 })
  const wait = ms => world.run(world.nowMs + ms)
  const call = work => {
    const pending = world.client.run(ctx => work(new ApiClient(ctx, { apiservers })))
    world.runUntil(() => pending.done, world.nowMs + 10_000)
    return pending.value
  }
  const startProxy = index => {
    const [node, address] = [`n${index}`, `127.8.${index}.1`]
    world.start(`${node}/kube-proxy`, kubeProxy, {
      apiservers,
      fabric: 'root/fabric',
      node,
      nodeAddresses: [host, address],
      address
    })
  }
  const endpointsOf = bytes => bytes.map(byte => ({ addresses: [`127.8.1.${byte}`], nodeName: 'n1' }))
  world.start(apiservers[0], fakeApiserver(new FakeStore()))
  const nodes = [1, 2, 3].map(index => ({ proxy: `n${index}/kube-proxy`, prefix: `127.8.${index}` }))
  world.start('root/fabric', fabric, { nodes, proxyMode: 'userspace' })
  for (const index of [1, 2]) startProxy(index)
  wait(30)
  call(function* (client) {
    yield* client.create(resources.services, {
      metadata: web,
      spec: { clusterIP, ports: [{ port: 80, nodePort: 30_080 }], ...spec }
    })
    const metadata = { ...web, labels: { 'kubernetes.io/service-name': 'web' } }
    yield* client.create(resources.endpointSlices, {
      metadata,
      addressType: 'IPv4',
      ports: [{ port: 80 }],
      endpoints: endpointsOf([2, 3])
    })
  })
  wait(quietMs)
  const setEndpoints = (...bytes) => {
    call(client => client.patch(resources.endpointSlices, web, { endpoints: endpointsOf(bytes) }))
    wait(syncDurationMs / 2)
  }
  const connect = (address, more = {}) => {
    const connection = {
      transport: 'TCP',
      listener: { address: clusterIP, port: 80 },
      client: { address, port: 1 },
      ...more
    }
    return call(() => ask('root/fabric', 1_000, 'connection', connection)).value.endpoints.map(
      to => to.address.split('.')[3]
    )
  }
  const reach = (address, more = {}) => connect(address, more).sort().join()
  const killProxy = index => world.killActor(`n${index}/kube-proxy`)
  return { wait, call, startProxy, killProxy, setEndpoints, connect, reach }
}

t.test('an endpoint is added or removed by the next sync', async t => {
  const { wait, setEndpoints, reach } = start()
  setEndpoints(2)
  t.equal(reach(podOn1), '2,3', 'a sync takes time')
  wait(syncDurationMs)
  t.equal(reach(podOn1), '2')
  setEndpoints(2, 4)
  t.equal(reach(podOn1), '2')
  wait(minSyncPeriodMs + syncDurationMs)
  t.equal(reach(podOn1), '2,4')
  setEndpoints(4)
  wait(minSyncPeriodMs / 2)
  t.equal(reach(podOn1), '2,4', 'the next sync waits for the minimum period')
  wait(minSyncPeriodMs / 2 + syncDurationMs)
  t.equal(reach(podOn1), '4')
  setEndpoints()
  setEndpoints(4, 5)
  wait(quietMs)
  t.equal(reach(podOn1), '4,5', 'a removal that was undone is never written')
})

t.test("a dead kube-proxy's rules serve its pods, and the host uses the newest rules", async t => {
  const { wait, call, startProxy, killProxy, setEndpoints, reach } = start()
  const reachFromAll = () => [podOn1, podOn2, host, host, host].map(client => reach(client))
  killProxy(1)
  setEndpoints(4)
  wait(quietMs)
  t.strictSame(reachFromAll(), ['2,3', '4', '4', '4', '4'])
  t.equal(reach('127.8.3.7'), '4', 'so does a node whose kube-proxy has never written')
  call(client => client.delete(resources.services, web))
  wait(quietMs)
  t.strictSame(reachFromAll(), ['2,3', '', '', '', ''])
  startProxy(1)
  wait(quietMs)
  t.equal(reach(podOn1), '', 'a new kube-proxy replaces all rules')
})

t.test('a stopped node serves no NodePort', async t => {
  const { reach } = start()
  const reachAt = (address, ...stopped) => reach(host, { listener: { address, port: 30_080 }, stopped })
  t.strictSame(
    ['127.8.1.1', '127.8.2.1', host, host].map(address => reachAt(address, 'n1')),
    ['', '2,3', '2,3', '2,3']
  )
  t.equal(reachAt(host, 'n1', 'n2'), '')
})

t.test('the host keeps its session affinity when the rules of a node become stale', async t => {
  for (const index of [1, 2]) {
    const { wait, killProxy, setEndpoints, connect } = start({ sessionAffinity: 'ClientIP' })
    const [first] = connect(host)
    killProxy(index)
    setEndpoints(1, 2, 3)
    wait(quietMs)
    t.equal(connect(host)[0], first)
  }
})

t.test('a kube-proxy explains the decisions that the fabric made for its node', async t => {
  const { call, connect } = start()
  connect(podOn1)
  connect(podOn2)
  const { decisions } = call(() => ask('n1/kube-proxy', 1_000, 'explain', { target: 'web' })).value
  t.strictSame(
    decisions.map(({ client, to }) => [client, to]),
    [[podOn1, '127.8.1.2:80']]
  )
})

t.test('a pending change is a delay that `settled()` skips at once', async t => {
  const sync = new RuleSync({ timer: () => undefined }, defaultProxyTiming, () => undefined)
  for (const revision of [1, 2]) {
    const rule = { name: 'web', endpoints: [{ address: `127.8.1.${revision}`, port: 80 }], endpointsInside: [] }
    sync.update(new Map([['web', () => ({ rules: [rule], revision })]]))
  }
  const state = () => [sync.applied.get('web')?.revision, sync.delays().map(({ inMs }) => inMs)]
  t.strictSame(state(), [undefined, [0]])
  sync.delays()[0].skip()
  t.strictSame(state(), [2, []])
})
