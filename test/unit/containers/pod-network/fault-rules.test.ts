import t from 'tap'
import { type FaultedNetwork, faultRules } from '../../../../lib/containers/pod-network/index.js'
import { type Firewall, noFirewall } from '../../../../lib/io/sockets/index.js'
import type { LinkCondition } from '../../../../lib/runtime/actor/index.js'

const machines = { a: '10.244.1.0/24', b: '10.244.2.0/24', api: '10.244.0.10' }
const healthy: FaultedNetwork = { machines, links: new Map(), silent: [], stopped: {}, firewall: noFirewall, moved: [] }
const links = (values: Record<string, LinkCondition>) => ({ links: new Map(Object.entries(values)) })
const policy = (values: Partial<Firewall>) => ({ firewall: { ...noFirewall, ...values } })
const [client, server] = ['10.244.1.2', '10.244.2.2']
const web = [{ transport: 'TCP', first: 80, last: 80 }] as const
const service = { 'TCP 10.96.0.5:80': [{ address: server, port: 80 }] }

/** Returns the table's rules and sets, without its base chains and the "lost" chain. */
const rulesOf = (change: Partial<FaultedNetwork>): string[] =>
  faultRules({ ...healthy, ...change })
    .definitions.slice(1)
    .map(part =>
      part.replace(/^set (\w+) .*elements = (.*); \}$/, '$1 $2').replace(/^chain (\w+) \{ (.*); \}$/, '$1: $2')
    )

const cases: [name: string, change: Partial<FaultedNetwork>, rules: string[]][] = [
  ['a machine without addresses needs no rules', links({ 'a>store': { cut: true } }), []],
  [
    'a one-way cut drops packets in one direction',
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
    'packet loss drops a random share of packets',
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
    "a pod's outgoing packets are dropped, except those to proxies",
    {
      proxied: ['10.96.0.0/16'],
      traffic: {
        rules: [{ ways: { 'pod>*': true }, targets: ['pod'], condition: { cut: true } }],
        pods: { [client]: ['pod'] }
      }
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
    'an ingress policy allows one peer, also through the Service',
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
    'CIDR blocks are normalized, and malformed and IPv6 entries are left out of the rules',
    policy({
      gates: [
        {
          peers: ['x }'],
          blocks: ['10.1.2.3/8', 'fd00::/8', '; flush ruleset'].map(cidr => ({ cidr, except: ['10.2.0.0/16', '}'] }))
        }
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

t.test('faults and NetworkPolicies produce the expected nftables rules', async t => {
  for (const [name, change, rules] of cases) t.strictSame(rulesOf(change), rules, name)
  t.strictSame(faultRules(healthy).hooks, [], 'no hooks are installed without a fault')
})
