import t from 'tap'
import { isBlockedByFirewall } from '../../../../lib/io/sockets/index.js'
import { buildRoutes } from '../../../../lib/kubernetes/controllers/ingress/routes.js'
import { findFreeAddress } from '../../../../lib/kubernetes/controllers/load-balancer/load-balancer.js'
import { planNetworkPolicies } from '../../../../lib/kubernetes/controllers/network-policy/compile-firewall-rules.js'
import { rewriteUrl, routeOf } from '../../../../lib/kubernetes/network/index.js'

const pod = (namespace: string, name: string, podIP: string, port = 80) => ({
  metadata: { namespace, name, labels: { app: name } },
  spec: { containers: [{ name: 'c', ports: [{ name: 'http', containerPort: port }] }] },
  status: { podIP, podIPs: [{ ip: podIP }, { ip: `fd00::${podIP.replaceAll('.', ':')}` }], phase: 'Running' }
})
const addresses = {
  web: '127.9.1.2',
  db: '127.9.1.3',
  spy: '127.9.2.2',
  node: '127.9.1.1',
  outside: '127.0.0.1',
  vip: '127.8.0.10',
  external: '203.0.113.9',
  six: 'fd00::a',
  cat: 'fd00:9:1::5',
  fox: 'fd00:9:1::d'
}
const pods = [
  pod('shop', 'web', addresses.web),
  pod('shop', 'db', addresses.db, 5432),
  pod('other', 'spy', addresses.spy)
]
pods.push(pod('other', 'cat', addresses.cat), pod('other', 'fox', addresses.fox))
const namespaces = ['shop', 'other'].map(name => ({ metadata: { name, labels: { team: name } } }))
const clusterIPs = [addresses.vip, addresses.six]
const service = { clusterIP: addresses.vip, clusterIPs, externalIPs: [addresses.external], ports: [{ port: 8080 }] }
const services = [{ metadata: { namespace: 'shop', name: 'web' }, spec: service }]
const slices = [
  {
    metadata: { namespace: 'shop', labels: { 'kubernetes.io/service-name': 'web' } },
    ports: [{ name: '', port: 80 }],
    endpoints: [{ addresses: [addresses.web] }, { addresses: ['fd00::127:9:1:2'] }]
  }
]

const selectsWeb = { podSelector: { matchLabels: { app: 'web' } } }
const team = (name: string) => ({ namespaceSelector: { matchLabels: { team: name } } })

// Each case has the policies of the namespace "shop" and the connections to check, written as `from>to:port`. A leading
// `!` means that the connection is blocked.
const cases: [name: string, specs: object[], ways: string][] = [
  ['all traffic is allowed without a policy', [], 'spy>web:80 db>web:80 spy>vip:8080 outside>web:80'],
  [
    'a default-deny policy blocks ingress from other pods',
    [{ podSelector: {} }],
    '!spy>web:80 !db>web:80 web>spy:80 node>web:80 outside>web:80 !spy>vip:8080 !spy>six:8080 !spy>external:8080 web>web:80'
  ],
  ['an empty ingress rule allows all sources', [{ ...selectsWeb, ingress: [{}] }], 'spy>web:80 db>web:80'],
  [
    'an empty pod selector allows the pods of the same namespace',
    [{ ...selectsWeb, ingress: [{ from: [{ podSelector: {} }] }] }],
    'db>web:80 !spy>web:80 spy>db:5432 db>vip:8080 db>external:8080'
  ],
  [
    'a namespace selector allows the pods of that namespace',
    [{ ...selectsWeb, ingress: [{ from: [team('other')] }] }],
    'spy>web:80 !db>web:80 spy>vip:8080 !db>vip:8080'
  ],
  [
    'a peer must match both the namespace selector and the pod selector',
    [{ ...selectsWeb, ingress: [{ from: [{ ...team('other'), podSelector: { matchLabels: { app: 'x' } } }] }] }],
    '!spy>web:80'
  ],
  [
    'a port rule allows only that port',
    [{ ...selectsWeb, ingress: [{ ports: [{ port: 81 }] }] }],
    '!spy>web:80 spy>web:81'
  ],
  [
    'endPort allows a range of ports',
    [{ ...selectsWeb, ingress: [{ ports: [{ port: 79, endPort: 80 }] }] }],
    'spy>web:80 spy>web:79 !spy>web:81'
  ],
  [
    'a named port is resolved for each pod',
    [{ podSelector: {}, ingress: [{ ports: [{ port: 'http' }] }] }],
    'spy>web:80 spy>db:5432 !spy>db:80'
  ],
  [
    'a UDP rule does not allow TCP',
    [{ ...selectsWeb, ingress: [{ ports: [{ port: 80, protocol: 'UDP' }] }] }],
    '!spy>web:80'
  ],
  [
    'policies are additive',
    [{ podSelector: {} }, { ...selectsWeb, ingress: [{ from: [team('other')] }] }],
    'spy>web:80 !db>web:80 !spy>db:5432'
  ],
  [
    'an egress policy without rules blocks outgoing traffic',
    [{ ...selectsWeb, policyTypes: ['Egress'] }],
    '!web>db:5432 !web>spy:80 db>web:80'
  ],
  [
    'egress to a pod by its named port',
    [{ ...selectsWeb, policyTypes: ['Egress'], egress: [{ to: [{ podSelector: {} }], ports: [{ port: 'http' }] }] }],
    'web>db:5432 !web>db:80 !web>spy:80'
  ],
  [
    'an IPv4 ipBlock allows its range minus the exceptions',
    [{ ...selectsWeb, ingress: [{ from: [{ ipBlock: { cidr: '127.9.0.0/16', except: ['127.9.2.0/24'] } }] }] }],
    'db>web:80 !spy>web:80'
  ],
  [
    'an IPv6 ipBlock allows its range minus the exceptions',
    [{ ...selectsWeb, ingress: [{ from: [{ ipBlock: { cidr: 'fd00:9:1::/64', except: ['fd00:9:1::8/125'] } }] }] }],
    'cat>web:80 !fox>web:80 !db>web:80'
  ]
]

t.test('network policies allow and block the expected connections', t => {
  for (const [name, specs, connections] of cases) {
    const policies = specs.map(spec => ({ metadata: { namespace: 'shop', name: 'p' }, spec }))
    const firewall = planNetworkPolicies({ policies, pods, namespaces, services, slices })
    const actual = connections.split(' ').map(connection => {
      const [, from, to, port] = /^!?(\w+)>(\w+):(\d+)$/.exec(connection)
      const isBlocked = isBlockedByFirewall(firewall, 'TCP', addresses[from], {
        address: addresses[to],
        port: Number(port)
      })
      return `${isBlocked ? '!' : ''}${from}>${to}:${port}`
    })
    t.equal(actual.join(' '), connections, name)
  }
  t.end()
})

t.test('an egress rule that selects the kube-dns pods allows only port 53 of the built-in DNS server', async t => {
  const metadata = { namespace: 'kube-system', labels: { 'endpointslice.kubernetes.io/managed-by': 'dns.kabuki.dev' } }
  const world = { pods, namespaces, services: [], slices: [{ metadata, endpoints: [{ addresses: [addresses.node] }] }] }
  const to = (app: string) => [{ namespaceSelector: {}, podSelector: { matchLabels: { 'k8s-app': app } } }]
  const table: [rule: object, open: string][] = [
    [{ to: to('kube-dns') }, 'UDP 53,TCP 53'],
    [{ to: to('kube-dns'), ports: [{ port: 53, protocol: 'UDP' }] }, 'UDP 53'],
    [{ to: to('kube-dns'), ports: [{ port: 'dns-tcp' }] }, 'TCP 53'],
    [{ to: to('other') }, ''],
    [{ to: [{ podSelector: {} }] }, '']
  ]
  for (const [rule, openPorts] of table) {
    const policies = [{ metadata: { namespace: 'shop' }, spec: { ...selectsWeb, egress: [rule] } }]
    const firewall = planNetworkPolicies({ ...world, policies })
    const actual = ['UDP 53', 'TCP 53', 'TCP 10250'].filter(
      connection =>
        !isBlockedByFirewall(firewall, connection.slice(0, 3), addresses.web, {
          address: addresses.node,
          port: Number(connection.slice(4))
        })
    )
    t.equal(actual.join(), openPorts, JSON.stringify(rule))
  }
})

t.test('a request is routed to the Ingress backend that best matches its host and path', t => {
  const path = (pattern: string, name: string, pathType = 'Prefix') => ({
    path: pattern,
    pathType,
    backend: { service: { name, port: { number: 80 } } }
  })
  const ingress = (spec: object, metadata = {}) => ({ metadata: { namespace: 'shop', name: 'i', ...metadata }, spec })
  const ingresses = [
    ingress({
      rules: [
        {
          host: 'a.test',
          http: {
            paths: [
              path('/', 'root'),
              path('/foo', 'foo'),
              path('/foo/bar', 'exact', 'Exact'),
              path('/foo/bar', 'longer')
            ]
          }
        },
        { host: '*.wild.test', http: { paths: [path('/', 'wild')] } },
        { host: 'own.wild.test', http: { paths: [path('/x', 'own')] } },
        { http: { paths: [path('/any', 'any')] } }
      ]
    }),
    ingress({ defaultBackend: { service: { name: 'rest', port: { name: 'web' } } } }),
    ingress({ ingressClassName: 'traefik', rules: [{ host: 'b.test', http: { paths: [path('/', 'foreign')] } }] }),
    ingress({ ingressClassName: 'nginx', rules: [{ host: 'c.test', http: { paths: [path('/', 'nginx')] } }] })
  ]
  const serviceNames = ['root', 'foo', 'exact', 'longer', 'wild', 'own', 'any', 'rest', 'foreign', 'nginx']
  const services = new Map(
    serviceNames.map(name => [`shop/${name}`, { metadata: {}, spec: { ports: [{ name: 'web', port: 80 }] } }])
  )
  const slices = serviceNames.map(name => ({
    metadata: { namespace: 'shop', labels: { 'kubernetes.io/service-name': name } },
    ports: [{ name: 'web', port: 8080 }],
    endpoints: [{ addresses: [name] }]
  }))
  const { hosts } = buildRoutes({ ingresses, classes: [], services, slices, secrets: new Map() })
  const rows: [host: string, url: string, to: string | undefined][] = [
    ['a.test', '/', 'root'],
    ['A.test:80', '/foo?x=/foo/bar', 'foo'],
    ['a.test', '/foo/', 'foo'],
    ['a.test', '/food', 'root'],
    ['a.test', '/foo/bar', 'exact'],
    ['a.test', '/foo/bar/baz', 'longer'],
    ['x.wild.test', '/', 'wild'],
    ['x.y.wild.test', '/', 'rest'],
    ['own.wild.test', '/x', 'own'],
    ['own.wild.test', '/any', 'any'],
    ['b.test', '/', 'rest'],
    ['c.test', '/deep', 'nginx']
  ]
  for (const [host, url, to] of rows)
    t.equal(routeOf(hosts, host, url)?.path.endpoints[0]?.address, to, `${host}${url}`)
  t.equal(routeOf([], 'a.test', '/'), undefined)

  const rewrite = (target: string, pattern = '/api', url = '/api/x?y=1') => {
    const annotations = { 'nginx.ingress.kubernetes.io/rewrite-target': target }
    const rewritingIngress = ingress({ rules: [{ http: { paths: [path(pattern, 'any')] } }] }, { annotations })
    const actual = routeOf(
      buildRoutes({ ingresses: [rewritingIngress], classes: [], services, slices, secrets: new Map() }).hosts,
      'a',
      url
    )
    return actual === undefined ? undefined : rewriteUrl(actual.path, url)
  }
  t.equal(rewrite('/'), '/?y=1')
  t.equal(rewrite('/$2', '/api(/|$)(.*)'), '/x?y=1')
  t.equal(rewrite('/$2', '/api(/|$)(.*)', '/API'), '/')
  t.equal(rewrite('/$2', '/api(/|$)(.*)', '/apis'), undefined)
  t.equal(rewrite('/$1', '/(', '/x'), undefined, 'an invalid regular expression matches no path')

  const balancer = (ip: string) => ({ status: { loadBalancer: { ingress: [{ ip }] } } })
  t.equal(findFreeAddress('127.9.255', { spec: {} }, [balancer('127.9.255.2'), {}]), '127.9.255.3')
  t.equal(findFreeAddress('127.9.255', { spec: { loadBalancerIP: '127.9.255.9' } }, []), '127.9.255.9')
  t.equal(findFreeAddress('127.9.255', { spec: { loadBalancerIP: '10.0.0.1' } }, []), '127.9.255.2')
  t.end()
})
