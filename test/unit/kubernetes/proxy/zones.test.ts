// Tests that a kube-proxy looks up its node's zone once a slice has zone hints, and follows changes of the zone label.

import t from 'tap'
import { kubeProxy } from '../../../../actors/kube-proxy.js'
import { ApiClient, resources } from '../../../../lib/kubernetes/client/index.js'
import { ask } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { FakeStore, fakeApiserver } from '../client/fake-api.js'

t.test("kube-proxy uses the endpoints that are hinted for its node's zone", async t => {
  const world = new World({ seed: 5 })
  const apiservers = ['control-0/apiserver']
  world.start(apiservers[0], fakeApiserver(new FakeStore()))
  world.run(30)
  const call = work => {
    const pending = world.client.run(ctx => work(new ApiClient(ctx, { apiservers })))
    t.ok(world.runUntil(() => pending.done, world.nowMs + 10_000))
    return pending.value
  }
  const spec = { clusterIP: '127.9.0.10', clusterIPs: ['127.9.0.10'], ports: [{ port: 80, protocol: 'TCP' }] }
  const endpoints = ['a', 'b'].map((zone, at) => ({
    addresses: [`127.8.${at}.5`],
    conditions: { ready: true },
    hints: { forZones: [{ name: zone }] }
  }))
  const labels = { 'kubernetes.io/service-name': 'web' }
  const ports = [{ name: '', port: 80, protocol: 'TCP' }]
  call(function* (client) {
    yield* client.create(resources.nodes, { metadata: { name: 'n1', labels: { 'topology.kubernetes.io/zone': 'a' } } })
    yield* client.create(resources.services, { metadata: { name: 'web', namespace: 'default' }, spec })
    const metadata = { name: 'web-1', namespace: 'default', labels }
    yield* client.create(resources.endpointSlices, { metadata, addressType: 'IPv4', ports, endpoints })
  })
  const address = '127.9.0.1'
  world.start('n1/kube-proxy', kubeProxy, { apiservers, fabric: 'host/fabric', node: 'n1', nodeAddresses: [], address })
  const endpointAddresses = () => {
    const reply = call(() => ask('n1/kube-proxy', 1_000, 'explain', { target: 'default/web' }))
    return reply.value?.rules[0]?.endpoints.map(({ address }) => address).join()
  }
  world.run(world.nowMs + 2_000)
  t.equal(endpointAddresses(), '127.8.0.5')
  call(client =>
    client.patch(resources.nodes, { name: 'n1' }, { metadata: { labels: { 'topology.kubernetes.io/zone': 'b' } } })
  )
  world.run(world.nowMs + 2_000)
  t.equal(endpointAddresses(), '127.8.1.5', "the endpoints change with the node's zone label")
})
