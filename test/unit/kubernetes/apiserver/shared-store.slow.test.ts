// Tests apiservers on several machines that share one store, in simulated time and with clocks that differ by hours.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { apiserver } from '../../../../actors/apiserver.js'
import { clusterPorts } from '../../../../lib/io/simulated/index.js'
import type { ServerProtocol } from '../../../../lib/kubernetes/apiserver/index.js'
import type { ApiRequest } from '../../../../lib/kubernetes/client/index.js'
import { formatMicroTime } from '../../../../lib/kubernetes/object/index.js'
import { ask, type Flow, open, type Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { MemoryStore, memberActor } from './fixture-store.js'

const resources = new Map([
  ['schemas.json', new Uint8Array(readFileSync(new URL('../../../../resources/schemas.json', import.meta.url)))]
])
const hourMs = 3_600_000
const skewsMs = [0, 2 * hourMs, -2 * hourMs]
const server = (index: number) => `m${index}/apiserver` as Ref<ServerProtocol>

class Servers {
  readonly #links = {}
  readonly world = new World({ seed: 1, ports: clusterPorts(resources) })

  constructor(ports = [6443, 6443, 6443]) {
    const { world } = this
    world.start('etcd/store', memberActor, new MemoryStore())
    for (const [index, port] of ports.entries()) {
      const args = {
        stores: ['etcd/store' as Ref<never>],
        isShared: true,
        advertised: `192.0.2.${index + 1}`,
        signingKeyPem: 'key'
      }
      world.start(server(index), apiserver, { ...args, listen: { address: `127.0.0.${index + 1}`, port } })
      if (skewsMs[index]) world.setClocks({ ...world.clockSettings, [`m${index}`]: { skewMs: skewsMs[index] } })
      this.advance(500)
    }
  }

  advance(ms: number): void {
    this.world.run(this.world.nowMs + ms)
  }

  run<R>(flow: () => Flow<R>): R {
    const pending = this.world.client.run(flow)
    this.world.runUntil(() => pending.done, this.world.nowMs + 120_000)
    return pending.value as R
  }

  request(index: number, method: ApiRequest['method'], path: string, sent?: object): { status: number; body: any } {
    const request = { method, path, ...(sent && { body: Buffer.from(JSON.stringify(sent)) }) }
    const reply = this.run(() => ask(server(index), 60_000, 'request', request))
    if (!reply.ok) throw new Error(reply.error.code)
    const text = Buffer.from(reply.value.body).toString()
    return { status: reply.value.status, body: text.startsWith('{') ? JSON.parse(text) : text }
  }

  /** Describes the Endpoints of the Service `kubernetes`, and also its EndpointSlice if the two differ. */
  endpoints(index = 0): string {
    const [{ addresses, ports }] = this.request(index, 'GET', '/api/v1/namespaces/default/endpoints/kubernetes').body
      .subsets
    const slice = this.request(
      index,
      'GET',
      '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes'
    ).body
    const fromEndpoints = `${addresses.map(({ ip }: any) => ip.at(-1))} at ${ports[0].port}`
    const fromSlice = `${slice.endpoints.map(({ addresses }: any) => addresses[0].at(-1))} at ${slice.ports[0].port}`
    return fromEndpoints === fromSlice ? fromEndpoints : `${fromEndpoints}, but ${fromSlice}`
  }

  link(fault: 'cut' | 'heal', ...indexes: number[]): void {
    for (const link of indexes.flatMap(index => [`m${index}>etcd`, `etcd>m${index}`]))
      this.#links[link] = { cut: fault === 'cut' }
    this.world.network.setConditions(this.#links)
  }
}

t.test('the endpoints of the `kubernetes` Service are exactly the live API servers', async t => {
  const servers = new Servers()
  const { world } = servers
  const version = (): string =>
    servers.request(0, 'GET', '/api/v1/namespaces/default/endpoints/kubernetes').body.metadata.resourceVersion
  t.equal(servers.endpoints(), '1,2,3 at 6443')
  const before = version()
  servers.advance(60_000)
  servers.link('cut', 0, 1, 2)
  servers.advance(60_000)
  servers.link('heal', 0)
  servers.advance(8_000)
  servers.link('heal', 1, 2)
  servers.advance(30_000)
  t.equal(version(), before, 'neither clock skew nor a store outage removes a server')

  world.killMachine('m1', true)
  servers.advance(28_000)
  t.equal(servers.endpoints(), '1,3 at 6443')
  world.restartMachine('m1')
  servers.advance(1_000)
  t.equal(servers.endpoints(), '1,2,3 at 6443')

  servers.request(0, 'DELETE', '/api/v1/namespaces/default/endpoints/kubernetes')
  servers.advance(11_000)
  t.equal(servers.endpoints(), '1,2,3 at 6443', 'deleted Endpoints are recreated')
  servers.run(() => ask(server(2), 1_000, 'leave'))
  t.equal(servers.endpoints(), '1,2 at 6443', 'a server that stops gracefully is removed immediately')
  servers.advance(10_000)
  t.equal(servers.endpoints(), '1,2 at 6443')
})

t.test('the `kubernetes` Service lists only API servers that use the same port as the oldest server', async t => {
  const servers = new Servers([7001, 7002, 7001])
  t.equal(servers.endpoints(), '1,3 at 7001')
  servers.world.killMachine('m0', true)
  servers.advance(28_000)
  t.equal(servers.endpoints(1), '2 at 7002')
})

t.test('a server becomes unready and ends its watches during a store outage, and recovers afterwards', async t => {
  const servers = new Servers()
  const probes = (): number[] =>
    ['livez', 'readyz', 'healthz'].map(probe => servers.request(1, 'GET', `/${probe}`).status)
  const watching = servers.world.client.run(function* () {
    const opened = yield* open(server(1), 1_000, 'watch', { method: 'GET', path: '/api/v1/secrets?watch=1' }, 16)
    return opened.ok ? (yield* opened.value.next()).kind : opened.error.code
  })
  servers.advance(100)
  servers.link('cut', 1)
  t.strictSame(probes(), [500, 500, 500])
  t.match(servers.request(1, 'GET', '/readyz?verbose').body, '[-]etcd failed')
  servers.advance(30_000)
  t.equal(watching.value, 'end')
  t.equal(servers.endpoints(), '1,3 at 6443')
  servers.link('heal', 1)
  servers.advance(7_000)
  t.strictSame(probes(), [200, 200, 200])
  t.equal(servers.endpoints(1), '1,2,3 at 6443')
})

t.test('an Event expires after an hour regardless of clock skew', async t => {
  const servers = new Servers()
  const events = '/api/v1/namespaces/default/events'
  const names = (): string[] => servers.request(0, 'GET', events).body.items.map(({ metadata }: any) => metadata.name)
  const involvedObject = { kind: 'Pod', namespace: 'default', name: 'p' }
  for (const index of [1, 2])
    servers.request(index, 'POST', events, { metadata: { name: `by-${index}` }, involvedObject })
  servers.advance(hourMs - 60_000)
  t.strictSame(names(), ['by-1', 'by-2'])
  servers.advance(180_000)
  t.strictSame(names(), [])
})

t.test('a token from a server whose clock is ahead is valid immediately', async t => {
  const servers = new Servers()
  const accounts = '/api/v1/namespaces/default/serviceaccounts'
  servers.request(1, 'POST', accounts, { metadata: { name: 'robot' } })
  const { token } = servers.request(1, 'POST', `${accounts}/robot/token`, { spec: {} }).body.status
  t.equal(
    servers.request(0, 'POST', '/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token } }).body.status
      .authenticated,
    true
  )
})

t.test('a scheduler is reported healthy until its Lease expires, regardless of clock skew', async t => {
  const servers = new Servers()
  const spec = {
    holderIdentity: 'm0/scheduler',
    leaseDurationSeconds: 15,
    renewTime: formatMicroTime(servers.world.cluster.readAt(0))
  }
  servers.request(0, 'POST', '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases', {
    metadata: { name: 'kube-scheduler' },
    spec
  })
  const health = (): string[] =>
    [1, 2].map(index => servers.request(index, 'GET', '/api/v1/componentstatuses/scheduler').body.conditions[0].status)
  t.strictSame(health(), ['True', 'True'])
  servers.advance(20_000)
  t.strictSame(health(), ['False', 'False'])
})
