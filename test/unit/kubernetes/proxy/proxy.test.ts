import t from 'tap'
import type { EndpointSlice, Node, Service } from '../../../../lib/kubernetes/kinds/index.js'
import {
  Balancer,
  explainUnproxied,
  healthPortOf,
  isEligible,
  type ProxyNodeView,
  type ProxyStatus,
  pathOf,
  proxyStatusResponse,
  resolveClusterName,
  ruleName,
  rulesOf,
  serviceHealthResponse,
  type statusPorts
} from '../../../../lib/kubernetes/proxy/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'

type Conditions = { ready?: boolean; serving?: boolean; terminating?: boolean }

const service = (spec: Partial<Service['spec']>, labels: Record<string, string> = {}): Service =>
  ({
    metadata: { name: 'web', namespace: 'default', labels },
    spec: { clusterIP: '127.9.0.10', clusterIPs: ['127.9.0.10'], ports: [{ port: 80, protocol: 'TCP' }], ...spec }
  }) as Service

const slice = (
  endpoints: [address: string, node: string, conditions?: Conditions][],
  more: Partial<EndpointSlice> = {}
): EndpointSlice =>
  ({
    metadata: { name: 'web-1', namespace: 'default' },
    addressType: 'IPv4',
    ports: [{ name: '', port: 8080, protocol: 'TCP' }],
    endpoints: endpoints.map(
      ([address, nodeName, conditions = { ready: true, serving: true, terminating: false }]) => ({
        addresses: [address],
        nodeName,
        conditions
      })
    ),
    ...more
  }) as EndpointSlice

const nodeView: ProxyNodeView = { node: 'worker-1', zone: 'a', nodeAddresses: ['127.0.0.1', '127.8.1.1'] }
const terminating = { ready: false, serving: true, terminating: true }
const two: [string, string][] = [
  ['127.8.1.5', 'worker-1'],
  ['127.8.2.5', 'worker-2']
]
const nodePort: Partial<Service['spec']> = {
  type: 'NodePort',
  ports: [{ port: 80, nodePort: 30_080, protocol: 'TCP' }]
}

const hint = (...names) => names.map(name => ({ name }))
const hinted = (...hints) => [
  { ...slice(two), endpoints: slice(two).endpoints.map((endpoint, at) => ({ ...endpoint, hints: hints[at] })) }
]

// Each case lists the expected endpoints of every listener. If internal clients get different endpoints, they follow
// after a `|`.
const cases: [name: string, service: Service, slices: EndpointSlice[], rules: Record<string, string>][] = [
  ['ready endpoints', service({}), [slice(two)], { 'TCP 127.9.0.10:80': '1.5 2.5' }],
  ['no slices', service({}), [], { 'TCP 127.9.0.10:80': '' }],
  ['unknown ready is ready', service({}), [slice([['127.8.1.5', 'worker-1', {}]])], { 'TCP 127.9.0.10:80': '1.5' }],
  [
    'not ready',
    service({}),
    [slice([['127.8.1.5', 'worker-1', { ready: false, serving: false }]])],
    { 'TCP 127.9.0.10:80': '' }
  ],
  [
    'ready before terminating',
    service({}),
    [slice([...two.slice(0, 1), ['127.8.2.5', 'worker-2', terminating]] as never)],
    { 'TCP 127.9.0.10:80': '1.5' }
  ],
  [
    'terminating if none is ready',
    service({}),
    [slice([['127.8.2.5', 'worker-2', terminating]])],
    { 'TCP 127.9.0.10:80': '2.5' }
  ],
  ...[
    ['hints for zones', [{ forZones: hint('b') }, { forZones: hint('a', 'c') }], '2.5'],
    ['hints are ignored if an endpoint has none', [{ forZones: hint('b') }, {}], '1.5 2.5'],
    ['hints are ignored if none is for this zone', [{ forZones: hint('b') }, { forZones: hint('c') }], '1.5 2.5'],
    [
      'node hints take precedence over zone hints',
      [{ forNodes: hint('worker-1') }, { forNodes: hint('worker-2'), forZones: hint('a') }],
      '1.5'
    ],
    [
      'zone hints apply if no node hint matches',
      [
        { forNodes: hint('x'), forZones: hint('b') },
        { forNodes: hint('y'), forZones: hint('a') }
      ],
      '2.5'
    ]
  ].map(([name, hints, found]) => [name, service({}), hinted(...hints), { 'TCP 127.9.0.10:80': found }]),
  ['internal Local', service({ internalTrafficPolicy: 'Local' }), [slice(two)], { 'TCP 127.9.0.10:80': '1.5' }],
  [
    'internal policy Local without local endpoints',
    service({ internalTrafficPolicy: 'Local' }),
    [slice(two.slice(1))],
    { 'TCP 127.9.0.10:80': '' }
  ],
  [
    'NodePort',
    service(nodePort),
    [slice(two)],
    { 'TCP 127.9.0.10:80': '1.5 2.5', 'TCP 127.0.0.1:30080': '1.5 2.5', 'TCP 127.8.1.1:30080': '1.5 2.5' }
  ],
  [
    'external Local',
    service({ ...nodePort, externalTrafficPolicy: 'Local' }),
    [slice(two.slice(1))],
    { 'TCP 127.9.0.10:80': '2.5', 'TCP 127.0.0.1:30080': '|2.5', 'TCP 127.8.1.1:30080': '|2.5' }
  ],
  [
    'external IPs',
    service({ externalIPs: ['127.9.9.9'] }),
    [slice(two)],
    { 'TCP 127.9.0.10:80': '1.5 2.5', 'TCP 127.9.9.9:80': '1.5 2.5' }
  ],
  [
    'UDP',
    service({ ports: [{ port: 53, protocol: 'UDP' }] }),
    [slice(two, { ports: [{ name: '', port: 53, protocol: 'UDP' }] })],
    { 'UDP 127.9.0.10:53': '1.5 2.5' }
  ],
  ['SCTP', service({ ports: [{ port: 53, protocol: 'SCTP' }] }), [slice(two)], {}],
  ['headless', service({ clusterIP: 'None', clusterIPs: ['None'] }), [slice(two)], {}],
  ['ExternalName', service({ type: 'ExternalName', externalName: 'x' }), [slice(two)], {}],
  [
    'a Service of another proxy has no rules',
    service({}, { 'service.kubernetes.io/service-proxy-name': 'other' }),
    [slice(two)],
    {}
  ],
  [
    'an endpoint in two slices is listed once',
    service({}),
    [slice([['127.8.1.5', 'worker-1', { ready: false }]]), slice(two)],
    { 'TCP 127.9.0.10:80': '1.5 2.5' }
  ],
  ['IPv6', service({}), [slice([['fd00::1', 'worker-1']], { addressType: 'IPv6' })], { 'TCP 127.9.0.10:80': '' }],
  [
    'both families',
    service({ ...nodePort, clusterIPs: ['127.9.0.10', 'fd00::a'], externalIPs: ['fd00::b'] }),
    [slice(two), slice([['fd00:8:1::5', 'worker-1']], { addressType: 'IPv6' })],
    {
      'TCP 127.9.0.10:80': '1.5 2.5',
      'TCP [fd00::a]:80': ':1::5',
      'TCP [fd00::b]:80': ':1::5',
      'TCP 127.0.0.1:30080': '1.5 2.5',
      'TCP 127.8.1.1:30080': '1.5 2.5'
    }
  ],
  [
    'an external IP of another family is ignored',
    service({ externalIPs: ['fd00::b'] }),
    [slice(two)],
    { 'TCP 127.9.0.10:80': '1.5 2.5' }
  ],
  [
    'named ports',
    service({
      ports: [
        { name: 'a', port: 80 },
        { name: 'b', port: 81 }
      ]
    }),
    [
      slice(two.slice(0, 1), {
        ports: [
          { name: 'b', port: 9 },
          { name: 'a', port: 8 }
        ]
      })
    ],
    { 'TCP 127.9.0.10:80': '1.5', 'TCP 127.9.0.10:81': '1.5' }
  ]
]

t.test("a Service's rules list the usable endpoints for each of its listeners", async t => {
  for (const [name, object, slices, expected] of cases) {
    const text = (endpoints: readonly { address: string }[]): string =>
      endpoints.map(({ address }) => address.slice('127.8.'.length)).join(' ')
    const found = rulesOf(object, slices, nodeView).map(({ listener, endpoints, endpointsInside }) => {
      const [outer, inner] = [text(endpoints), text(endpointsInside)]
      return [ruleName(listener), inner === outer ? outer : `${outer}|${inner}`]
    })
    t.strictSame(Object.fromEntries(found), expected, name)
  }
})

t.test('the health check node port reports whether the node has ready endpoints', async t => {
  const balanced: Partial<Service['spec']> = {
    type: 'LoadBalancer',
    externalTrafficPolicy: 'Local',
    healthCheckNodePort: 30_001
  }
  t.equal(healthPortOf(service(balanced)), 30_001)
  t.equal(healthPortOf(service({ ...balanced, externalTrafficPolicy: 'Cluster' })), undefined)
  const rows: [string, EndpointSlice[], string][] = [
    ['a local endpoint gives 200', [slice(two)], '200 OK'],
    ['an endpoint in two slices counts once', [slice(two), slice(two)], '200 OK'],
    ['only remote endpoints give 503', [slice(two.slice(1))], '503 Service Unavailable'],
    [
      'a terminating local endpoint gives 503',
      [slice([['127.8.1.5', 'worker-1', terminating]])],
      '503 Service Unavailable'
    ]
  ]
  for (const [name, slices, status] of rows) {
    const [head = '', body = ''] = new TextDecoder()
      .decode(serviceHealthResponse('default/web', slices, 'worker-1').bytes)
      .split('\r\n\r\n')
    t.ok(head.startsWith(`HTTP/1.1 ${status}`), name)
    t.hasStrict(JSON.parse(body), {
      service: { namespace: 'default', name: 'web' },
      localEndpoints: status === '200 OK' ? 1 : 0
    })
  }
})

t.test("kube-proxy serves its health, mode and metrics on upstream's paths", async t => {
  const isHealthy = { isEligible: true, nowMs: 0, mode: 'ipvs-rr', changes: { services: 3, endpoints: 4 } } as const
  const send = (port: keyof typeof statusPorts, request: string, status: Partial<ProxyStatus> = {}): string => {
    const { bytes, hangsUp } = proxyStatusResponse(port, pathOf(new TextEncoder().encode(request)), {
      ...isHealthy,
      ...status
    })
    t.ok(hangsUp)
    return new TextDecoder().decode(bytes)
  }
  const rows: [port: keyof typeof statusPorts, request: string, answer: RegExp, status?: Partial<ProxyStatus>][] = [
    [
      'healthz',
      'GET /healthz HTTP/1.1\r\n\r\n',
      /^HTTP\/1.1 200 OK.*"lastUpdated":"1970-01-01T00:00:00.000000Z".*"nodeEligible":true/s
    ],
    ['healthz', 'GET /healthz HTTP/1.1\r\n\r\n', /^HTTP\/1.1 503 .*"nodeEligible":false/s, { isEligible: false }],
    ['healthz', 'GET /livez HTTP/1.1\r\n\r\n', /^HTTP\/1.1 200 OK/, { isEligible: false }],
    ['metrics', 'GET /healthz?verbose HTTP/1.1\r\n\r\n', /\r\n\r\nok$/],
    ['metrics', 'GET /proxyMode HTTP/1.1\r\n\r\n', /\r\n\r\nipvs$/],
    ['metrics', 'GET /metrics HTTP/1.0\r\n\r\n', /\nkubeproxy_sync_proxy_rules_service_changes_total 3\n/],
    ['metrics', 'GET /livez HTTP/1.1\r\n\r\n', /^HTTP\/1.1 404 /],
    ['healthz', 'POST /healthz HTTP/1.1\r\n\r\n', /^HTTP\/1.1 404 /],
    ['healthz', 'hello', /^HTTP\/1.1 404 /]
  ]
  for (const [port, request, expectedResponse, status] of rows)
    t.match(send(port, request, status), expectedResponse, `${port}: ${request.slice(0, 20)}`)
  const node = (spec: Node['spec'], more = {}): Node =>
    ({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'n', ...more }, spec }) as Node
  t.ok(isEligible(node({ taints: [{ key: 'other', effect: 'NoSchedule' }] })))
  t.notOk(
    isEligible(node({ taints: [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }] })),
    'a node that the autoscaler is about to delete is not eligible'
  )
  t.notOk(
    isEligible(node({}, { deletionTimestamp: '2025-01-01T00:00:00Z' })),
    'a node that is being deleted is not eligible'
  )
})

t.test('userspace mode picks endpoints round-robin', async t => {
  const [rule] = rulesOf(service({}), [slice(two)], nodeView)
  if (rule === undefined) return t.fail('the Service should have a rule')
  const balancer = new Balancer('userspace', seededRandom(1))
  const first = (client = '127.8.1.7', at = 0) => balancer.choose(rule, client, true, at).endpoints[0]?.address
  t.strictSame([first(), first(), first()], ['127.8.1.5', '127.8.2.5', '127.8.1.5'], 'endpoints are picked in turn')
  t.equal(
    balancer.choose(rule, '127.8.1.7', true, 0).endpoints.length,
    2,
    'the other endpoint is offered as a fallback'
  )
})

t.test('each proxy mode distributes connections by its own algorithm', async t => {
  const [rule] = rulesOf(service({}), [slice([...two, ['127.8.3.5', 'worker-3']])], nodeView)
  if (rule === undefined) return t.fail('the Service should have a rule')
  const clients = Array.from({ length: 12 }, (_, index) => `127.8.1.${index}`)
  // After the mode, the columns count the endpoints offered per connection, the distinct first choices of twelve
  // clients, and the distinct first choices of one client that connects twelve times.
  const rows: [mode: string, tries: number, byAll: number, byOne: number][] = [
    ['userspace', 3, 3, 3],
    ['iptables', 1, 3, 3],
    ['ipvs-rr', 1, 3, 3],
    ['ipvs-lc', 3, 1, 1], // The endpoint with the fewest connections is picked later, by the code that forwards them.
    ['ipvs-dh', 1, 1, 1],
    ['ipvs-sh', 1, 3, 1]
  ]
  for (const [mode, tries, byAll, byOne] of rows) {
    const balancer = new Balancer(mode, seededRandom(7))
    const firsts = (names: string[]) =>
      new Set(names.map(name => balancer.choose(rule, name, true, 0).endpoints[0]?.address)).size
    t.strictSame(
      [balancer.choose(rule, 'a', true, 0).endpoints.length, firsts(clients), firsts(clients.map(() => 'a'))],
      [tries, byAll, byOne],
      mode
    )
  }
})

t.test("loadBalancerSourceRanges restricts access to the load balancer's address", async t => {
  const spec = { ...nodePort, type: 'LoadBalancer', loadBalancerSourceRanges: ['10.0.0.0/8', '127.8.1.0/24'] }
  const object = { ...service(spec), status: { loadBalancer: { ingress: [{ ip: '127.8.255.2' }] } } }
  const rules = rulesOf(object, [slice(two)], nodeView)
  const balancer = new Balancer('userspace', seededRandom(1))
  const reaches = (client: string): string[] =>
    rules
      .filter(rule => balancer.choose(rule, client, true, 0).endpoints.length > 0)
      .map(({ listener }) => listener.address)
  t.ok(reaches('127.8.1.5').includes('127.8.255.2'))
  const others = reaches('127.0.0.1')
  t.notOk(others.includes('127.8.255.2'), 'a client outside the ranges cannot reach the load balancer')
  t.equal(others.length, rules.length - 1, "the Service's other addresses stay open, as in upstream")
})

t.test('headless, ExternalName and unallocated Services have no rules, and the reason is given', async t => {
  const rows: [spec: object, why: RegExp | undefined][] = [
    [{}, undefined],
    [{ clusterIP: 'None' }, /^is headless/],
    [{ type: 'ExternalName', externalName: 'db.example.com' }, /stands for db.example.com/],
    [{ clusterIP: '' }, /no address yet/]
  ]
  for (const [spec, reason] of rows) {
    const object = service(spec)
    if (reason === undefined) t.equal(explainUnproxied(object), reason)
    else t.match(explainUnproxied(object), reason)
    t.equal(rulesOf(object, [slice(two)], nodeView).length > 0, reason === undefined)
  }
})

t.test('session affinity keeps a client on one endpoint until it times out', async t => {
  const sticky = { sessionAffinity: 'ClientIP', sessionAffinityConfig: { clientIP: { timeoutSeconds: 10 } } }
  const object = service({ ...sticky, ...nodePort })
  const many = slice([...two, ['127.8.2.6', 'worker-2']])
  const rules = rulesOf(object, [many], nodeView)
  const balancer = new Balancer('userspace', seededRandom(1))
  const choose = (client: string, nowMs: number, at = 0) =>
    balancer.choose(rules[at] as (typeof rules)[0], client, true, nowMs).endpoints[0]?.address
  const one = choose('a', 0)
  t.not(choose('b', 0), one, 'another client gets another endpoint')
  t.equal(choose('a', 9_000), one)
  t.equal(choose('a', 18_000), one, 'each connection renews the affinity')
  t.equal(choose('a', 18_500, 1), one, 'the affinity also applies to the NodePort of the same port')
  t.not(choose('a', 60_000), one, 'the affinity ends after its timeout')
  const stickyAddress = choose('c', 60_000) as string
  const without = rulesOf(
    object,
    [
      slice(
        many.endpoints
          .map(({ addresses, nodeName }) => [addresses[0], nodeName] as [string, string])
          .filter(([address]) => address !== stickyAddress)
      )
    ],
    nodeView
  )
  t.not(
    balancer.choose(without[0] as (typeof rules)[0], 'c', true, 60_001).endpoints[0]?.address,
    stickyAddress,
    'the affinity ends when the endpoint is removed'
  )
  const ports = service({
    ...sticky,
    ports: [
      { name: 'a', port: 80 },
      { name: 'b', port: 81 }
    ]
  })
  const both = rulesOf(
    ports,
    [
      slice(two, {
        ports: [
          { name: 'a', port: 8 },
          { name: 'b', port: 9 }
        ]
      })
    ],
    nodeView
  )
  const fresh = new Balancer('userspace', seededRandom(1))
  const pick = (at: number) => fresh.choose(both[at] as (typeof both)[0], 'a', true, 0).endpoints[0]
  const [a, b] = [pick(0), pick(1)]
  t.strictSame([pick(0), pick(1), pick(0)], [a, b, a], 'each port of a Service has its own affinity')
})

/** Returns the object with its namespace, name and Service label set from `key`. */
const withKey = <T extends { metadata: object }>(key: string, object: T): T => {
  const [namespace, name] = key.split('/')
  return {
    ...object,
    metadata: { ...object.metadata, namespace, name, labels: { 'kubernetes.io/service-name': name } }
  }
}

t.test('cluster DNS resolves the names of Services, endpoints and pods', t => {
  const ports = [{ name: 'sql', port: 5432 }]
  const twin = (address: string) =>
    slice([], { ports, endpoints: [{ addresses: [address], hostname: 'twin', conditions: {} }] })
  const objects = new Map<string, [Service, EndpointSlice[]]>([
    ['default/web', [service({}), [slice(two)]]],
    [
      'default/named',
      [service({ clusterIP: '127.9.0.11', clusterIPs: ['127.9.0.11'], ports: [{ name: 'http', port: 80 }] }), []]
    ],
    ['default/both', [service({ clusterIPs: ['127.9.0.12', 'fd00::a'] }), []]],
    ['default/none', [service({ clusterIP: 'None', clusterIPs: ['None'] }), []]],
    ['default/outside', [service({ type: 'ExternalName', externalName: 'example.com', clusterIPs: [] }), []]],
    [
      'default/alias',
      [service({ type: 'ExternalName', externalName: 'peers.db.svc.cluster.local.', clusterIPs: [] }), []]
    ],
    [
      'default/dangling',
      [service({ type: 'ExternalName', externalName: 'gone.db.svc.cluster.local', clusterIPs: [] }), []]
    ],
    ['kube-system/kube-dns', [service({ clusterIPs: ['127.9.0.53'] }), []]],
    ['db/twins', [service({ clusterIP: 'None', clusterIPs: ['None'] }), ['127.8.3.1', 'fd00::31'].map(twin)]],
    [
      'default/circle',
      [service({ type: 'ExternalName', externalName: 'circle.default.svc.cluster.local', clusterIPs: [] }), []]
    ],
    [
      'db/peers',
      [
        service({ clusterIP: 'None', clusterIPs: ['None'] }),
        [
          slice([['127.8.2.5', 'worker-2'], ['127.8.1.6', 'worker-1', { ready: false }], ...two.slice(0, 1)] as never),
          slice([], { endpoints: [{ addresses: ['127.8.1.7'], hostname: 'peer-0', conditions: { ready: true } }] })
        ]
      ]
    ]
  ])
  const source = {
    service: (key: string) => (objects.has(key) ? withKey(key, objects.get(key)[0]) : undefined),
    slices: (key: string) => objects.get(key)?.[1] ?? [],
    services: () => [...objects].map(([key, [one]]) => withKey(key, one))
  }
  const names: [name: string, addresses: string[]][] = [
    ['web.default.svc.cluster.local', ['127.9.0.10']],
    ['WEB.default.svc.cluster.local', ['127.9.0.10']],
    ['both.default.svc.cluster.local', ['127.9.0.12', 'fd00::a']],
    ['fd00--a.default.pod.cluster.local', ['fd00::a']],
    ['peers.db.svc.cluster.local', ['127.8.1.5', '127.8.1.7', '127.8.2.5']],
    ['peer-0.peers.db.svc.cluster.local', ['127.8.1.7']],
    ['peer-9.peers.db.svc.cluster.local', []],
    ['127-8-2-5.peers.db.svc.cluster.local', ['127.8.2.5']],
    ['127-8-1-7.peers.db.svc.cluster.local', []],
    ['alias.default.svc.cluster.local', ['127.8.1.5', '127.8.1.7', '127.8.2.5']],
    ['circle.default.svc.cluster.local', []],
    ['127-8-2-5.default.pod.cluster.local', ['127.8.2.5']],
    ['127-8-2-500.default.pod.cluster.local', []],
    ['none.default.svc.cluster.local', []],
    ['outside.default.svc.cluster.local', []],
    ['web-0.web.default.svc.cluster.local', []],
    ['a.peer-0.peers.db.svc.cluster.local', []],
    ['web.db.svc.cluster.local', []],
    ['web.default.svc', []],
    ['default.svc.cluster.local', []],
    ['svc.cluster.local', []],
    ['example.com', []]
  ]
  const addressesOf = (name: string) =>
    ['A', 'AAAA'].flatMap(type =>
      resolveClusterName({ name, type }, source).records.flatMap(record => ('address' in record ? record.address : []))
    )
  for (const [name, addresses] of names) t.strictSame(addressesOf(name), addresses, name)

  const records: [type: string, name: string, answer: string][] = [
    ['AAAA', 'web.default.svc.cluster.local', 'NOERROR'],
    ['AAAA', 'both.default.svc.cluster.local', 'NOERROR fd00::a'],
    ['PTR', `a.${'0.'.repeat(27)}0.0.d.f.ip6.arpa`, 'NOERROR both.default.svc.cluster.local'],
    ['PTR', '1.ip6.arpa', 'NXDOMAIN'],
    ['A', 'nobody.default.svc.cluster.local', 'NXDOMAIN'],
    ['A', 'none.default.svc.cluster.local', 'NXDOMAIN'],
    ['SRV', 'none.default.svc.cluster.local', 'NXDOMAIN'],
    ['A', 'default.svc.cluster.local', 'NOERROR'],
    ['A', 'nowhere.svc.cluster.local', 'NXDOMAIN'],
    ['A', 'default.pod.cluster.local', 'NOERROR'],
    ['A', '_tcp.named.default.svc.cluster.local', 'NOERROR'],
    ['A', '_udp.named.default.svc.cluster.local', 'NXDOMAIN'],
    ['A', 'local', 'NOERROR'],
    ['SOA', 'cluster.local', 'NOERROR ns.dns.cluster.local'],
    ['NS', 'Cluster.Local', 'NOERROR ns.dns.cluster.local'],
    ['A', 'ns.dns.cluster.local', 'NOERROR 127.9.0.53'],
    ['ANY', 'both.default.svc.cluster.local', 'NOERROR 127.9.0.12 fd00::a'],
    ['A', '127-8-1-5.web.default.svc.cluster.local', 'NOERROR 127.8.1.5'],
    ['A', 'dangling.default.svc.cluster.local', 'NXDOMAIN gone.db.svc.cluster.local'],
    ['A', 'circle.default.svc.cluster.local', 'SERVFAIL'],
    ['SRV', '_._tcp.web.default.svc.cluster.local', 'NXDOMAIN'],
    [
      'SRV',
      '_SQL._TCP.twins.db.svc.cluster.local',
      'NOERROR 5432 twin.twins.db.svc.cluster.local +127.8.3.1 +fd00::31'
    ],
    ['SRV', 'peer-0.peers.db.svc.cluster.local', 'NOERROR 8080 peer-0.peers.db.svc.cluster.local +127.8.1.7'],
    ['SRV', 'nobody.peers.db.svc.cluster.local', 'NXDOMAIN'],
    ['PTR', '5.2.8.127.in-addr.arpa', 'NOERROR 127-8-2-5.peers.db.svc.cluster.local'],
    ['PTR', '6.1.8.127.in-addr.arpa', 'NXDOMAIN'], // This endpoint is not ready.
    ['PTR', '8.127.IN-ADDR.ARPA', 'NOERROR'],
    ['A', '10.0.9.127.in-addr.arpa', 'NOERROR'],
    ['A', 'cluster.local', 'NOERROR'],
    ['A', 'example.com', 'NXDOMAIN'],
    ['TXT', 'dns-version.cluster.local', 'NOERROR 1.1.0'],
    ['CNAME', 'outside.default.svc.cluster.local', 'NOERROR example.com'],
    ['A', 'outside.default.svc.cluster.local', 'NOERROR example.com'],
    ['SRV', '_http._tcp.named.default.svc.cluster.local', 'NOERROR 80 named.default.svc.cluster.local +127.9.0.11'],
    ['SRV', '_http._udp.named.default.svc.cluster.local', 'NXDOMAIN'],
    ['SRV', 'named.default.svc.cluster.local', 'NOERROR 80 named.default.svc.cluster.local +127.9.0.11'],
    ['A', '_http._tcp.named.default.svc.cluster.local', 'NOERROR'],
    ['PTR', '10.0.9.127.in-addr.arpa', 'NOERROR web.default.svc.cluster.local'],
    ['PTR', '7.1.8.127.in-addr.arpa', 'NOERROR peer-0.peers.db.svc.cluster.local'],
    ['PTR', '99.1.8.127.in-addr.arpa', 'NXDOMAIN']
  ]
  for (const [type, name, expected] of records) {
    const { status, records: found, additional } = resolveClusterName({ name, type }, source)
    const texts = found.map(one =>
      'port' in one
        ? `${one.port} ${one.target}`
        : 'target' in one
          ? one.target
          : 'text' in one
            ? one.text
            : one.address
    )
    const more = additional.map(one => ('address' in one ? `+${one.address}` : ''))
    t.equal([status, ...texts, ...more].join(' '), expected, `${type} ${name}`)
  }

  const zones: [type: string, name: string, zone?: string][] = [
    ['A', 'web.default.svc.cluster.local'],
    ['A', 'outside.default.svc.cluster.local'],
    ['AAAA', 'web.default.svc.cluster.local', 'cluster.local'],
    ['AAAA', 'alias.default.svc.cluster.local', 'cluster.local'],
    ['A', 'nobody.default.svc.cluster.local', 'cluster.local'],
    ['PTR', '99.1.8.127.in-addr.arpa', 'in-addr.arpa']
  ]
  for (const [type, name, zone] of zones)
    t.equal(resolveClusterName({ name, type }, source).authority?.[0]?.name, zone, `the SOA for ${type} ${name}`)
  t.end()
})
