import t from 'tap'
import { type FaultedNetwork, faultRules } from '../../../lib/containers/pod-network/index.js'
import { type Firewall, noFirewall } from '../../../lib/io/sockets/index.js'
import type { LinkCondition } from '../../../lib/runtime/actor/index.js'

const machines = { a: '10.244.1.0/24', b: '10.244.2.0/24', api: '10.244.0.10' }
const whole: FaultedNetwork = { machines, links: new Map(), silent: [], stopped: {}, firewall: noFirewall, moved: [] }
const links = (given: Record<string, LinkCondition>) => ({ links: new Map(Object.entries(given)) })
const policy = (given: Partial<Firewall>) => ({ firewall: { ...noFirewall, ...given } })
const [client, server] = ['10.244.1.2', '10.244.2.2']
const web = [{ transport: 'TCP', first: 80, last: 80 }] as const
const service = { 'TCP 10.96.0.5:80': [{ address: server, port: 80 }] }

/** The rules and sets of the table, without the chains that hang in hooks and the chain `lost`. */
const rulesOf = (change: Partial<FaultedNetwork>): string[] =>
  faultRules({ ...whole, ...change })
    .parts.slice(1)
    .map(part => part.replace(/^set (\w+) .*elements = (.*); \}$/, '$1 $2').replace(/^chain (\w+) \{ (.*); \}$/, '$1: $2'))

const table: [name: string, change: Partial<FaultedNetwork>, rules: string[]][] = [
  ['a machine without addresses', links({ 'a>store': { cut: true } }), []],
  [
    'a cut one way',
    links({ 'a>b': { cut: true }, 'a>api': { loss: 1 } }),
    [
      'link_0: goto lost',
      'from_1: ip daddr vmap { 10.244.2.0/24 : goto link_0, 10.244.0.10 : goto link_0 }',
      'links_2: ip saddr vmap { 10.244.1.0/24 : goto from_1 }',
      'links_3: ct original ip daddr vmap { 10.244.1.0/24 : goto from_1 }',
      'from_4: ct original ip daddr vmap { 10.244.2.0/24 : goto link_0, 10.244.0.10 : goto link_0 }',
      'links_5: ip saddr vmap { 10.244.1.0/24 : goto from_4 }'
    ]
  ],
  [
    'a partition drops both ways',
    links({ 'a>b': { cut: true, silent: true }, 'b>a': { cut: true, silent: true, loss: 0.5 } }),
    [
      'link_0: goto lost',
      'from_1: ip daddr vmap { 10.244.2.0/24 : goto link_0 }',
      'from_2: ip daddr vmap { 10.244.1.0/24 : goto link_0 }',
      'links_3: ip saddr vmap { 10.244.1.0/24 : goto from_1, 10.244.2.0/24 : goto from_2 }',
      'links_4: ct original ip daddr vmap { 10.244.1.0/24 : goto from_1, 10.244.2.0/24 : goto from_2 }',
      'from_5: ct original ip daddr vmap { 10.244.2.0/24 : goto link_0 }',
      'from_6: ct original ip daddr vmap { 10.244.1.0/24 : goto link_0 }',
      'links_7: ip saddr vmap { 10.244.1.0/24 : goto from_5, 10.244.2.0/24 : goto from_6 }'
    ]
  ],
  [
    'loss',
    links({ 'a>b': { loss: 0.2 } }),
    [
      'link_0: numgen random mod 1000000 < 200000 goto lost; accept',
      'from_1: ip daddr vmap { 10.244.2.0/24 : goto link_0 }',
      'links_2: ip saddr vmap { 10.244.1.0/24 : goto from_1 }',
      'links_3: ct original ip daddr vmap { 10.244.1.0/24 : goto from_1 }',
      'from_4: ct original ip daddr vmap { 10.244.2.0/24 : goto link_0 }',
      'links_5: ip saddr vmap { 10.244.1.0/24 : goto from_4 }'
    ]
  ],
  [
    'a pod that sends nothing, except to proxies, which decide for themselves',
    {
      proxied: ['10.96.0.0/16'],
      traffic: { rules: [{ ways: { 'pod>*': true }, targets: ['pod'], condition: { cut: true } }], pods: { [client]: ['pod'] } }
    },
    [
      'link_0: goto lost',
      'from_1: ip daddr vmap { 10.244.1.2 : return }; ip daddr 10.96.0.0/16 return; goto link_0',
      'links_2: ip saddr vmap { 10.244.1.2 : goto from_1 }',
      'from_3: ct original ip daddr vmap { 10.244.1.0/24 : goto link_0, 10.244.2.0/24 : goto link_0, 10.244.0.10 : goto link_0 }',
      'links_4: ip saddr vmap { 10.244.1.2 : goto from_3 }'
    ]
  ],
  [
    'a pod that lets one peer in, also by its Service',
    policy({ gates: [{ peers: [client], ports: web }], pods: { [server]: { into: [0] } }, services: service }),
    [
      'pods_0 { 10.244.2.2 }',
      'pods_1 { 10.244.1.2 }',
      'service_2: ip saddr @pods_0 accept; ip saddr @pods_1 accept; drop; accept',
      'into_3: ip saddr @pods_1 tcp dport 80 return; goto lost',
      'policy_4: ip saddr & 0.0.0.255 == 0.0.0.255 return; ip daddr . meta l4proto . th dport vmap { 10.96.0.5 . tcp . 80 : goto service_2 }; ip daddr vmap { 10.244.2.2 : jump into_3 }'
    ]
  ],
  [
    'blocks have one spelling, and nothing else of a user comes in',
    policy({
      gates: [
        { peers: ['x }'], blocks: ['10.1.2.3/8', 'fd00::/8', '; flush ruleset'].map(cidr => ({ cidr, except: ['10.2.0.0/16', '}'] })) }
      ],
      pods: { [client]: { out: [0] }, 'fd00::1': { out: [] }, '10.0.0.0/8': { out: [] } },
      services: { 'SCTP 10.96.0.5:80': [], 'TCP fd00::5:80': [] }
    }),
    [
      'pods_0 { 10.244.1.2 }',
      'out_1: ip daddr 10.0.0.0/8 ip daddr != { 10.2.0.0/16 } return; drop',
      'policy_2: ip saddr & 0.0.0.255 == 0.0.0.255 return; ip saddr vmap { 10.244.1.2 : jump out_1 }'
    ]
  ]
]

t.test('what faults and policies come to', async t => {
  for (const [name, change, rules] of table) t.strictSame(rulesOf(change), rules, name)
  t.strictSame(faultRules(whole).hooks, [], 'no fault, no hook')
})
