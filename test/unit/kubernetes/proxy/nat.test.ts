// Tests which connections the kernel translates, and when the proxy opens a listener.

import t from 'tap'
import { ListenerGate, natRulesOf, type ProxyMode, rulesOf } from '../../../../lib/kubernetes/proxy/index.js'

const [local, remote, host] = ['10.244.1.2', '10.244.2.2', '192.0.2.1']
const view = {
  node: 'worker-1',
  nodeAddress: '10.244.1.1',
  nodeAddresses: ['127.0.0.1', '10.244.1.1'],
  podRange: '10.244.0.0/16'
}

function rules(addresses: readonly string[], spec: object = {}, labels = {}) {
  const service = {
    metadata: { name: 'web', namespace: 'default' },
    spec: { clusterIP: '10.96.0.5', ports: [{ port: 80, nodePort: 30_080 }], ...spec }
  }
  const endpoints = addresses.map(address => ({
    addresses: [address],
    nodeName: address === local ? 'worker-1' : 'worker-2',
    ...(address !== host && { targetRef: { kind: 'Pod' } })
  }))
  return rulesOf(
    service as never,
    [{ metadata: { labels }, addressType: 'IPv4', ports: [{ port: 8080 }], endpoints }] as never,
    view
  )
}

t.test('the NAT targets of a cluster IP and a NodePort follow the traffic policies and the proxy mode', async t => {
  const both = `${local} ${remote}`
  const rows: [string[], object, ProxyMode, string[]][] = [
    [[local, remote], {}, 'userspace', [both, both, both]],
    [[], { internalTrafficPolicy: 'Local' }, 'userspace', ['reject', 'reject', 'reject']],
    [[local, remote], { internalTrafficPolicy: 'Local' }, 'iptables', [local, both, both]],
    [[remote], { internalTrafficPolicy: 'Local' }, 'iptables', ['drop', remote, remote]],
    [[remote], { externalTrafficPolicy: 'Local' }, 'iptables', [remote, remote, 'drop']],
    [[local, host], {}, 'userspace', ['proxy', 'proxy', 'proxy']],
    [[local, remote], { externalTrafficPolicy: 'Local' }, 'ipvs-lc', ['proxy', 'proxy', local]]
  ]
  for (const [addresses, spec, mode, expected] of rows) {
    const targets = natRulesOf(rules(addresses, spec), { ...view, mode }).flatMap(({ inside, outside }) =>
      outside ? [inside, outside] : [inside]
    )
    t.strictSame(
      targets.map(target => (typeof target === 'string' ? target : target.map(({ address }) => address).join(' '))),
      expected,
      JSON.stringify([addresses, spec, mode])
    )
  }
})

t.test('a Service port opens once one of its pods is listening, and stays open while it has endpoints', async t => {
  let awaited = []
  const gate = new ListenerGate({ port: () => '', tell: (_to, _type, body) => (awaited = body.awaited) } as never)
  const isOpen = (...views: string[][]) => gate.merge(views.map(addresses => rules(addresses)[1].listener)).size === 1
  t.equal(isOpen([local], [remote], [local]), false)
  t.strictSame(
    awaited[0].backends.map(({ address }) => address),
    [local, remote]
  )
  gate.admit([awaited[0].name])
  t.strictSame([isOpen([local]), isOpen([remote]), awaited], [true, true, []])
  t.strictSame([isOpen(), isOpen([local]), isOpen([local, host])], [false, false, true])
})

t.test('an EndpointSlice with the headless label has no effect', async t => {
  t.strictSame(rules([local], {}, { 'service.kubernetes.io/headless': '' })[0].endpoints, [])
})

t.test('nodes share the endpoints of the same slices, but not those of other slices or policies', async t => {
  const sliceOf = (resourceVersion, address, nodeName) => ({
    metadata: { resourceVersion },
    addressType: 'IPv4',
    ports: [{ port: 8080 }],
    endpoints: [{ addresses: [address], nodeName, targetRef: { kind: 'Pod' } }]
  })
  const [older, newer] = [sliceOf('1', local, 'worker-1'), sliceOf('2', remote, 'worker-2')]
  const endpointsOf = (node, slices, spec = {}) =>
    rulesOf({ metadata: {}, spec: { clusterIP: '10.96.0.5', ports: [{ port: 80 }], ...spec } }, slices, {
      ...view,
      node
    })[0].endpoints
  const addressesOf = (...args) => endpointsOf(...args).map(({ address }) => address)
  t.equal(endpointsOf('worker-1', [older, newer]), endpointsOf('worker-2', [older, newer]))
  t.strictSame(addressesOf('worker-1', [older, newer], { internalTrafficPolicy: 'Local' }), [local])
  t.strictSame(addressesOf('worker-2', [older, newer], { internalTrafficPolicy: 'Local' }), [remote])
  t.strictSame(addressesOf('worker-1', [newer]), [remote], 'the older slice has been deleted')
})
