import t from 'tap'
import { isGateway } from '../../../../lib/io/sockets/index.js'
import {
  apiserverClusterAddress,
  balancerPrefixes,
  clusterRanges,
  nodeAddressOf,
  nodePrefixes,
  routedRanges,
  validateRoutedServiceRange,
  withSecondaryAddress
} from '../../../../lib/kubernetes/network/index.js'
import { joinHostPort, splitHostPort } from '../../../../lib/runtime/std/index.js'

const config = { podOctet: 9, serviceOctet: 10 }
const [ipv4Range, ipv6Range] = ['10.96.0.0/16', 'fd00:10:96::/112']

t.test("the Service ranges determine the cluster's IP families and their order", async t => {
  const table: [given: string, node: string[], balancers: string[], apiserver: string][] = [
    ['', ['127.9.2'], ['127.9.255'], '127.0.0.1'],
    [ipv4Range, ['127.9.2'], ['127.9.255'], '127.0.0.1'],
    [`${ipv4Range},${ipv6Range}`, ['127.9.2', 'fd00:10:244:2::'], ['127.9.255', 'fd00:10:244:ff::'], '127.0.0.1'],
    [`${ipv6Range},${ipv4Range}`, ['fd00:10:244:2::', '127.9.2'], ['fd00:10:244:ff::', '127.9.255'], 'fd00:10:244::a'],
    [ipv6Range, ['fd00:10:244:2::'], ['fd00:10:244:ff::'], 'fd00:10:244::a']
  ]
  for (const [serviceCidrs, node, balancers, apiserver] of table) {
    t.strictSame(nodePrefixes(serviceCidrs, '127.9.2', 1), node, serviceCidrs)
    t.strictSame(balancerPrefixes(config, serviceCidrs), balancers, serviceCidrs)
    t.equal(apiserverClusterAddress(serviceCidrs, '127.0.0.1', 0), apiserver, serviceCidrs)
  }
})

t.test('all cluster ranges are listed, and IPv6 ranges map to loopback ranges', async t => {
  const node = { range: '127.9.1.0/24', machine: 'worker-1' }
  const apiservers = { range: `127.${config.podOctet}.0.0/24` }
  t.strictSame(clusterRanges(config, '', ['worker-1'], '127.0.0.1'), [node, apiservers])
  t.strictSame(clusterRanges(config, `${ipv4Range},${ipv6Range}`, ['worker-1'], '127.0.0.1'), [
    node,
    apiservers,
    { range: ipv4Range },
    { range: ipv6Range },
    { range: 'fd00:10:244::/120', twin: '127.9.0.0/24', isFirst: false },
    { range: 'fd00:10:244:ff::/120', twin: '127.9.255.0/24', isFirst: false },
    { range: 'fd00:10:244:1::/120', twin: '127.9.1.0/24', isFirst: false, machine: 'worker-1' }
  ])
  t.match(clusterRanges(config, ipv6Range, ['worker-1'], '127.0.0.1').slice(3), [
    { isFirst: true },
    { isFirst: true },
    { isFirst: true, machine: 'worker-1' },
    { range: 'fd00:10:244::a', twin: '127.0.0.1' }
  ])
})

t.test("a pod's primary IP determines its node's IP and the pod's second dual-stack IP", async t => {
  for (const [address, node] of [
    ['127.9.2.77', '127.9.2.1'],
    ['fd00:10:244:2::4d', 'fd00:10:244:2::1']
  ] as const) {
    t.equal(nodeAddressOf(address), node)
    t.strictSame([isGateway(address), isGateway(node)], [false, true])
  }
  t.strictSame(withSecondaryAddress('127.9.2.77', 'fd00:10:244:2::'), ['127.9.2.77', 'fd00:10:244:2::4d'])
  t.strictSame(withSecondaryAddress('fd00:10:244:2::4d', '127.9.2'), ['fd00:10:244:2::4d', '127.9.2.77'])
  t.strictSame(withSecondaryAddress('fd00:10:244:2::4d', undefined), ['fd00:10:244:2::4d'])
})

t.test('a host and a port can be joined and split again', async t => {
  for (const [host, port] of [
    ['10.0.0.1', '80'],
    ['fd00::1', '80'],
    ['web', '443']
  ] as const)
    t.strictSame(splitHostPort(joinHostPort(host, port)), [host, port])
  t.strictSame(['web', '[::1]', 'fd00::1'].map(splitHostPort), [
    ['web', ''],
    ['::1', ''],
    ['fd00::1', '']
  ])
})

t.test('when pods and Services have routable IP ranges, only load balancers keep loopback addresses', async t => {
  const rangesOf = (routed: object, serviceCidrs = '') =>
    clusterRanges({ ...config, routed }, serviceCidrs, ['worker-1']).map(({ range }) => range)
  const [nets, others] = [
    ['10.244.1.0/24', '10.244.0.0/24'],
    ['10.244.0.0/16', '127.9.255.0/24']
  ]
  t.strictSame(rangesOf(routedRanges), [...nets, ipv4Range, ...others])
  t.strictSame(rangesOf(routedRanges, '172.20.0.0/16'), [...nets, '172.20.0.0/16', ...others])
  t.strictSame(
    rangesOf({ pods: routedRanges.pods }),
    [...nets, '127.10.0.0/16', ...others],
    'Services stay on loopback if only pods are routed'
  )
  const cases: [given: string, fault: RegExp | undefined][] = [
    ['', undefined],
    ['10.96.0.0/12', undefined],
    ['127.10.0.0/16', undefined],
    [`${ipv4Range},${ipv6Range}`, /no IPv6/],
    ['10.240.0.0/12', /nodes and pods/],
    ['10.0.0.0/16', /the way out/],
    ['127.0.0.0/24', /loopback/]
  ]
  for (const [serviceCidrs, expectedError] of cases)
    t.match(validateRoutedServiceRange(serviceCidrs), expectedError, serviceCidrs)
})
