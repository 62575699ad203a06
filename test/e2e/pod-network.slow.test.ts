// Tests the pod network's routes and nftables rules in a real kernel, inside namespaces created for this test. Node.js
// processes act as the pods and as an external host.

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { KernelRules, PodNetwork, setUpNetwork } from '../../lib/containers/pod-network/node/index.js'
import { forwardingNameserver } from '../../lib/io/dns/index.js'
import { forwardQuery } from '../../lib/io/dns/node/forwarding.js'
import { AddressTable, addressTableBytes } from '../../lib/io/network/index.js'
import { type NatRule, type NatTarget, noFirewall } from '../../lib/io/sockets/index.js'
import type { LinkCondition } from '../../lib/runtime/actor/index.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { peer as own } from './containers/network-peer.js'

if (process.argv[2] !== 'inside') {
  const skipReason = containerSkipReason()
  if (skipReason !== undefined) t.plan(0, skipReason)
  const unshareArgs = ['--user', '--map-root-user', '--net', process.execPath, fileURLToPath(import.meta.url), 'inside']
  process.exit(skipReason === undefined ? (spawnSync('unshare', unshareArgs, { stdio: 'inherit' }).status ?? 1) : 0)
}

const successTimeoutMs = 60_000
const silenceTimeoutMs = 300
const sh = (lines: string, input = ''): string =>
  execFileSync('sh', ['-ec', lines], { input, encoding: 'utf8', stdio: 'pipe' })

async function startPeer(): Promise<typeof own & { readonly pid: number }> {
  const program = fileURLToPath(new URL('./containers/network-peer.js', import.meta.url))
  const child = spawn('unshare', ['--net', process.execPath, program, 'serve'], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc']
  })
  t.teardown(() => void child.kill('SIGKILL'))
  await once(child, 'message')
  const waiting: ((result: string) => void)[] = []
  child.on('message', ([id, result]: [number, string]) => waiting[id]?.(result))
  const remote =
    (name: string) =>
    (...args: unknown[]) =>
      new Promise<string>(resolve => child.send([waiting.push(resolve) - 1, name, ...args]))
  return {
    pid: child.pid as number,
    listen: remote('listen'),
    dial: remote('dial'),
    send: remote('send'),
    ask: remote('ask'),
    flow: remote('flow')
  }
}

const at = {
  a: '10.244.1.2',
  b: '10.244.2.2',
  standIn: '10.244.2.3',
  service: '10.96.0.5',
  balancer: '127.9.255.1',
  world: '198.51.100.1'
}
sh('ip link set lo up')
const ranges = { routed: ['10.244.0.0/16', '10.96.0.0/16'], loopback: ['127.9.255.0/24'], uplink: '10.0.2.0/24' }
const [podA, podB, externalHost] = await Promise.all([startPeer(), startPeer(), startPeer(), setUpNetwork(ranges)])
sh(`ip link add tap0 up type veth peer name eth0 netns ${externalHost.pid}
  ip address add 10.0.2.100/24 dev tap0; ip route add default via 10.0.2.2
  nsenter -t ${externalHost.pid} -n sh -ec 'ip link set eth0 up; ip address add 10.0.2.2/24 dev eth0; ip address add ${at.world} dev eth0'`)
const portMemory = new SharedArrayBuffer(addressTableBytes)
new AddressTable(portMemory).place({ range: '127.9.255.0/24' })
let atEnd = ''
const node = new PodNetwork(
  { portMemory },
  { script: async (lines, input) => sh(lines, input), addExitScript: lines => (atEnd = lines) }
)
await node.attach('a', at.a, podA.pid)
await node.attach('b', at.b, podB.pid)
await Promise.all([
  ...[podA, podB, externalHost].map(peer => peer.listen('0.0.0.0', 80)),
  ...[at.standIn, at.service, at.balancer, '127.0.0.1', '10.0.2.100'].map(address => own.listen(address, 80))
])
const kernel = new KernelRules(['10.96.1.0/24'])
await kernel.services.open()
await kernel.set({ machines: { one: '10.244.1.0/24', two: '10.244.2.0/24', three: '10.244.3.0/24' } })
const setLinks = (conditions: Record<string, LinkCondition>) =>
  kernel.set({ links: new Map(Object.entries(conditions)) })
const all = (...results: Promise<string>[]) => Promise.all(results)

t.test('a pod keeps its source address inside the cluster, and is masqueraded to external hosts', async t => {
  for (const to of [at.b, at.standIn, at.service, at.balancer]) {
    t.strictSame(
      await all(
        podA.dial(to, 80, successTimeoutMs),
        podA.send(to, 80, successTimeoutMs),
        podA.dial(to, 81, successTimeoutMs)
      ),
      [at.a, at.a, 'ECONNREFUSED'],
      to
    )
  }
  t.equal(await podA.dial(at.world, 80, successTimeoutMs), '10.0.2.100')
  for (const to of ['10.0.2.2', '10.0.2.100'])
    t.equal(
      await podA.dial(to, 80, successTimeoutMs),
      'ECONNREFUSED',
      `a pod cannot connect to ${to}, which is an address of the host`
    )
  t.equal(
    await own.dial('10.0.2.2', 80, successTimeoutMs, at.standIn),
    'ECONNREFUSED',
    'a stand-in cannot connect to the host either'
  )
})

t.test('the cluster process can connect to a pod, also with the source address of another pod', async t => {
  t.equal(await own.dial(at.b, 80, successTimeoutMs), '10.244.2.1')
  for (const from of [at.a, at.standIn]) t.equal(await own.dial(at.b, 80, successTimeoutMs, from), from)
  t.equal(await own.dial(at.standIn, 80, successTimeoutMs, at.a), at.a)
})

t.test('a pod gains no access by changing its own routes and addresses', async t => {
  sh(
    `nsenter -t ${podB.pid} -n ip -batch -`,
    `address add 10.244.2.9 dev eth0\nroute replace table local 127.0.0.1 via 10.244.2.1 dev eth0 onlink src ${at.b}\n`
  )
  t.equal(await podB.dial(at.a, 80, silenceTimeoutMs, '10.244.2.9'), 'silence')
  t.match(await podB.dial('127.0.0.1', 80, silenceTimeoutMs), /^(ECONNREFUSED|silence)$/)
})

t.test('the `cut` fault stalls open connections between pods, and they resume when it ends', async t => {
  t.equal(await podA.ask(at.b, 80, successTimeoutMs), at.a)
  await setLinks({ 'one>two': { cut: true }, 'two>one': { cut: true } })
  t.strictSame(await all(podA.dial(at.b, 80, successTimeoutMs), podA.dial(at.standIn, 80, successTimeoutMs)), [
    'EHOSTUNREACH',
    'EHOSTUNREACH'
  ])
  t.strictSame(await all(podA.ask(at.b, 80, silenceTimeoutMs), podA.send(at.b, 80, silenceTimeoutMs)), [
    'silence',
    'silence'
  ])
  await setLinks({ 'two>one': { cut: true } })
  t.strictSame(
    await all(
      podA.dial(at.b, 80, silenceTimeoutMs),
      podB.dial(at.a, 80, silenceTimeoutMs),
      podA.dial(at.standIn, 80, silenceTimeoutMs)
    ),
    Array(3).fill('silence')
  )
  await setLinks({ 'one>two': { loss: 0.5 } })
  // On a busy machine, all responses of one round can be late.
  const outcomes = new Set<string>()
  for (let round = 0; round < 60 && outcomes.size < 2; round++) {
    for (const outcome of await all(...Array.from({ length: 40 }, () => podA.send(at.b, 80, 1000))))
      outcomes.add(outcome)
  }
  t.strictSame([...outcomes].sort(), [at.a, 'silence'])
  await setLinks({})
  t.equal(await podA.ask(at.b, 80, successTimeoutMs), at.a)
})

t.test('a machine without power does not respond to connections', async t => {
  await kernel.set({ silent: ['two'] })
  t.strictSame(
    await all(
      podA.dial(at.b, 81, silenceTimeoutMs),
      own.dial(at.b, 80, silenceTimeoutMs),
      own.dial(at.standIn, 80, silenceTimeoutMs)
    ),
    Array(3).fill('silence')
  )
  await kernel.set({ silent: [] })
})

t.test(
  'a network policy drops new connections, including those to a Service whose only endpoint is blocked',
  async t => {
    const services = { [`TCP ${at.service}:80`]: [{ address: at.b, port: 80 }] }
    const gates = [
      { peers: [at.a], ports: [{ transport: 'TCP', first: 80, last: 80 } as const] },
      {
        blocks: [
          {
            cidr: '0.0.0.0/0',
            except: [
              '10.1.0.0/16',
              '10.0.0.0/8',
              '10.0.0.0/8',
              ...Array.from({ length: 100 }, (_, at) => `172.16.${2 * at}.0/24`)
            ]
          }
        ]
      }
    ]
    const dialPodAndService = (waitMs: number) => all(podA.dial(at.b, 80, waitMs), podA.dial(at.service, 80, waitMs))
    await kernel.set({ firewall: { gates, services, pods: { [at.b]: { into: [] } } } })
    t.strictSame(await dialPodAndService(silenceTimeoutMs), ['silence', 'silence'])
    t.equal(await podA.ask(at.b, 80, successTimeoutMs), at.a, 'an established connection keeps working')
    await kernel.set({ firewall: { gates, services, pods: { [at.b]: { into: [0], out: [] } } } })
    t.strictSame(
      [...(await dialPodAndService(successTimeoutMs)), await podA.send(at.b, 80, silenceTimeoutMs)],
      [at.a, at.a, 'silence']
    )
    await kernel.set({ firewall: { gates, services, pods: { [at.a]: { out: [1] } } } })
    t.strictSame(
      [...(await dialPodAndService(silenceTimeoutMs)), await podA.dial(at.world, 80, successTimeoutMs)],
      ['silence', 'silence', '10.0.2.100']
    )
    await kernel.set({ firewall: noFirewall })
  }
)

const [vip, nodeTwo] = ['10.96.1.5', '10.244.2.1']
const to = (address: string, ...ports: number[]) => ports.map(port => ({ address, port }))
const natRules = (address: string, inside: NatTarget, overrides: Partial<NatRule> = {}): NatRule[] =>
  (['TCP', 'UDP'] as const).map(transport => ({
    listener: { transport, address, port: 80 },
    servicePort: `${address} ${transport}`,
    inside,
    pick: 'round robin',
    affinityMs: 0,
    ...overrides
  }))
const updateServices = (services: Record<string, NatRule[]>, index = 1, isComplete = false) =>
  kernel.services.update({ node: `node-${index}`, nodeAddress: `10.244.${index}.1`, services, isComplete })
const setServiceTarget = (inside: NatTarget, overrides: Partial<NatRule> = {}) =>
  updateServices({ web: natRules(vip, inside, overrides) })
const callTcpAndUdp = (waitMs: number) => all(podA.dial(vip, 80, waitMs), podA.send(vip, 80, waitMs))
const collectBackendNames = async (count: number) =>
  (await all(...Array.from({ length: count }, () => podA.dial(vip, 80, successTimeoutMs)))).sort().join('')
const setLinkBothWays = (condition: LinkCondition) => setLinks({ 'one>two': condition, 'two>one': condition })

t.test('the kernel forwards Service traffic to its endpoint', async t => {
  const rows: [string, NatTarget, string, Partial<NatRule>?][] = [
    ['a pod endpoint sees the address of the client', to(at.b, 80), at.a],
    ['a stand-in endpoint sees the address of the client', to(at.standIn, 80), at.a],
    ['hairpin traffic comes from the address of the node', to(at.a, 80), '10.244.1.1'],
    ['a closed port refuses the connection', to(at.b, 81), 'ECONNREFUSED'],
    ['a Service without endpoints refuses the connection', 'reject', 'ECONNREFUSED'],
    ['a Service without a local endpoint drops the traffic', 'drop', 'silence'],
    ['an allowed source reaches the endpoint', to(at.b, 80), at.a, { sources: [' 10.244.1.0/24', '10.0.0.0/8'] }],
    [
      'traffic from other sources is dropped',
      to(at.b, 80),
      'silence',
      { sources: ['10.244.2.0/24', 'fd00::/8', '; flush ruleset'] }
    ]
  ]
  for (const [name, target, expected, overrides] of rows) {
    await setServiceTarget(target, overrides)
    t.strictSame(
      await callTcpAndUdp(expected === 'silence' ? silenceTimeoutMs : successTimeoutMs),
      [expected, expected],
      name
    )
  }
  t.ok(
    (await kernel.services.recent()).some(
      ({ client, listener, endpoint }) =>
        [client, listener.transport, listener.address, listener.port, endpoint.address, endpoint.port].join() ===
        [at.a, 'UDP', vip, 80, at.b, 81].join()
    )
  )
  await own.listen(vip, 80, 'proxy')
  await setServiceTarget('proxy')
  t.strictSame(
    [...(await callTcpAndUdp(successTimeoutMs)), await podB.dial(vip, 80, successTimeoutMs)],
    ['proxy', 'proxy', 'ECONNREFUSED'],
    'each node has its own rules'
  )
  await updateServices({}, 1, true)
  t.strictSame(await callTcpAndUdp(successTimeoutMs), ['ECONNREFUSED', 'ECONNREFUSED'])
})

t.test('the kernel balances load across endpoints, and an update preserves session affinity', async t => {
  await all(podB.listen(at.b, 91, 'x'), podB.listen(at.b, 92, 'y'), podB.listen(at.b, 93, 'z'))
  await setServiceTarget(to(at.b, 91, 92))
  t.equal(await collectBackendNames(4), 'xxyy')
  await setServiceTarget(to(at.b, 91, 92), { pick: 'random' })
  t.match(await collectBackendNames(40), /^x+y+$/)
  await setServiceTarget(to(at.b, 91, 92), { pick: 'source hash' })
  t.match(await collectBackendNames(8), /^(x+|y+)$/)
  await setServiceTarget(to(at.b, 92), { affinityMs: 600_000 })
  t.equal(await collectBackendNames(1), 'y')
  await setServiceTarget(to(at.b, 91, 92, 93), { affinityMs: 600_000 })
  t.equal(await collectBackendNames(4), 'yyyy')
  await setServiceTarget(to(at.b, 93), { affinityMs: 600_000 })
  t.equal(await collectBackendNames(1), 'z')
})

t.test('a UDP flow keeps its endpoint until that endpoint is removed', async t => {
  for (const [ports, expected] of [
    [[92], 'y'],
    [[91, 92], 'y'],
    [[91], 'x'],
    [[92], 'y']
  ] as const) {
    await setServiceTarget(to(at.b, ...ports))
    t.equal(await podA.flow(vip, 80, successTimeoutMs), expected)
  }
})

t.test(
  'a NodePort has separate rules for traffic from other nodes, and only works while its node is reachable',
  async t => {
    await updateServices({ web: natRules(nodeTwo, to(at.b, 91), { outside: to(at.a, 80) }) }, 2)
    t.strictSame(await all(podB.dial(nodeTwo, 80, successTimeoutMs), podA.dial(nodeTwo, 80, successTimeoutMs)), [
      'x',
      '10.244.1.1'
    ])
    await updateServices({ web: natRules('10.244.3.1', 'reject', { outside: to(at.b, 91) }) }, 3)
    t.equal(await podA.dial('10.244.3.1', 80, successTimeoutMs), 'x')
    for (const direction of ['one>three', 'three>two', 'two>three', 'three>one']) {
      await setLinks({ [direction]: { cut: true, silent: true } })
      t.equal(await podA.dial('10.244.3.1', 80, silenceTimeoutMs), 'silence', direction)
    }
    for (const direct of [{ delayMs: 1 }, { loss: 0.000001 }]) {
      await setLinks({ 'one>two': direct, 'one>three': { loss: 0.999999 } })
      t.equal(
        await podA.dial('10.244.3.1', 80, silenceTimeoutMs),
        'silence',
        'a fault on the direct link does not override packet loss on the path through the NodePort'
      )
    }
    await kernel.set({ links: new Map(), stopped: { two: 'down' } })
    t.equal(await podA.dial(nodeTwo, 80, successTimeoutMs), 'ECONNREFUSED')
    await Promise.all([
      kernel.set({ stopped: {} }),
      kernel.services.removeNode('node-2'),
      kernel.services.removeNode('node-3')
    ])
    t.equal(await podA.dial(nodeTwo, 80, successTimeoutMs), 'ECONNREFUSED')
  }
)

t.test('a network policy applies to the endpoint that the Service selected', async t => {
  await setServiceTarget([...to(at.a, 80), ...to(at.b, 80)])
  await kernel.set({ firewall: { gates: [], services: {}, pods: { [at.a]: { into: [] }, [at.b]: { into: [] } } } })
  t.strictSame(
    [await podA.dial(vip, 80, successTimeoutMs), await podA.dial(vip, 80, silenceTimeoutMs)],
    ['10.244.1.1', 'silence']
  )
  await kernel.set({ firewall: noFirewall })
})

t.test('the `partition` fault stalls connections through a Service, and the `cut` fault resets them', async t => {
  await setServiceTarget(to(at.b, 80))
  t.equal(await podA.ask(vip, 80, successTimeoutMs), at.a)
  await setLinkBothWays({ cut: true, silent: true })
  const waiting = all(
    podA.dial(vip, 80, successTimeoutMs),
    podA.dial(at.b, 80, successTimeoutMs),
    podA.ask(vip, 80, successTimeoutMs)
  )
  t.strictSame(await Promise.race([waiting, callTcpAndUdp(silenceTimeoutMs)]), ['silence', 'silence'])
  await setLinks({})
  t.strictSame(await waiting, [at.a, at.a, at.a])
  await podA.ask(vip, 80, silenceTimeoutMs, '') // Wait until TCP has sent its delayed ACK.
  const idle = podA.ask(vip, 80, successTimeoutMs, '')
  await setLinkBothWays({ cut: true })
  t.strictSame([await idle, await podA.dial(vip, 80, successTimeoutMs)], ['ECONNRESET', 'EHOSTUNREACH'])
  await setLinks({})
})

t.test('a Service connection waits for its unreachable endpoint instead of failing over', async t => {
  const obstacles = [
    { links: new Map([['one>two', { cut: true, silent: true } as const]]) },
    { silent: ['two'] },
    {
      firewall: { gates: [], services: {}, pods: { [at.b]: { into: [] } } },
      links: new Map([['one>two', { delayMs: 1 }]])
    }
  ]
  for (const [index, obstacle] of obstacles.entries()) {
    await Promise.all([
      setServiceTarget([...to(at.b, 91), ...to(at.a, 80)], { servicePort: String(index) }),
      kernel.set(obstacle)
    ])
    const waiting = podA.dial(vip, 80, successTimeoutMs)
    t.equal(
      await Promise.race([waiting, sleep(1_200, 'waits')]),
      'waits',
      'the connection is still pending after the first SYN retransmission'
    )
    await kernel.set({ links: new Map(), silent: [], firewall: noFirewall })
    t.equal(await waiting, 'x')
  }
  await setServiceTarget(to(at.b, 80))
})

t.test('a slow link delays packets on every path, also those of open connections', async t => {
  const paths = (waitMs: number) =>
    all(
      podA.ask(at.b, 80, waitMs),
      podA.flow(at.b, 80, waitMs, 65_501),
      ...[at.b, at.standIn, vip].flatMap(host => [podA.dial(host, 80, waitMs), podA.send(host, 80, waitMs)])
    )
  await setLinkBothWays({ delayMs: 5, jitterMs: 5, reorder: 0.5 })
  t.strictSame(await paths(successTimeoutMs), Array(8).fill(at.a))
  t.equal(await podA.dial(at.b, 81, successTimeoutMs), 'ECONNREFUSED')
  for (const direction of ['one>two', 'two>one']) {
    await setLinks({ [direction]: { delayMs: 3_600_000 } })
    const held = podA.send(at.b, 80, successTimeoutMs)
    t.strictSame(await paths(silenceTimeoutMs), Array(8).fill('silence'), direction)
    const pendingRead = podA.ask(at.b, 80, successTimeoutMs, '')
    await setLinks({})
    t.strictSame(await all(held, pendingRead), [at.a, at.a], 'healing the link delivers the delayed packets')
    await podA.ask(at.b, 80, silenceTimeoutMs, '')
  }
})

t.test('a slow link carries large packets while the main thread is blocked', async t => {
  await setLinkBothWays({ delayMs: 1 })
  const upload = `net.connect(80, '${at.b}').end(crypto.randomBytes(5e6 + 1)).resume().on('end', () => console.log('delivered'))`
  const packets = (): number => JSON.parse(sh('ip -json -stats link show podtunnel'))[0].stats64.tx.packets
  const before = packets()
  t.equal(sh(`timeout 60 nsenter -t ${podA.pid} -n "${process.execPath}" -e "${upload}"`), 'delivered\n')
  const count = packets() - before
  t.ok(count > 70 && count < 2_000, `${count} packets passed the tunnel`)
  await setLinks({})
})

t.test('rules for many Services and endpoints are loaded in several transactions', async t => {
  const many = Array.from({ length: 499 }, (_, index) => ({
    address: `10.244.${103 + (index >> 7)}.${100 + (index & 127)}`,
    port: 10_000
  }))
  const others = Array.from({ length: 100 }, (_, index) => [
    `s${index}`,
    natRules(`10.96.1.${100 + index}`, to(at.b, 91, 1_000 + index))
  ])
  await updateServices({
    ...Object.fromEntries(others),
    web: natRules(vip, [...to(at.b, 92), ...many], { affinityMs: 1_000 }).slice(0, 1)
  })
  t.strictSame(await all(podA.dial('10.96.1.199', 80, successTimeoutMs), collectBackendNames(1)), ['x', 'y'])
  await updateServices({}, 1, true)
  t.notMatch(sh('nft list table ip kube-proxy'), /(service|endpoint|affinity|zone)-/)
})

t.test('a firewall table that is too large for one transaction is still loaded', async t => {
  const others = Array.from({ length: 2000 }, (_, index) => `10.244.${3 + (index >> 7)}.${2 + (index & 127)}`)
  const gates = [{ peers: [...others, at.a] }, { peers: others }]
  const pods = (into: number[]) => Object.fromEntries([...others, at.b].map(address => [address, { into, out: [] }]))
  await kernel.set({ firewall: { gates, services: {}, pods: pods([1]) } })
  t.equal(await podA.dial(at.b, 80, silenceTimeoutMs), 'silence')
  await kernel.set({ firewall: { gates, services: {}, pods: pods([0]) } })
  t.equal(await podA.dial(at.b, 80, successTimeoutMs), at.a)
  await kernel.set({ firewall: noFirewall })
})

t.test('a DNS query is forwarded to the external name server', async t => {
  sh(`nsenter -t ${externalHost.pid} -n ip address add ${forwardingNameserver} dev eth0`)
  await externalHost.listen(forwardingNameserver, 53)
  t.equal(String(await forwardQuery(Buffer.from('?'), 'UDP', forwardingNameserver)), '10.0.2.100')
  sh('ip route del default')
  for (const transport of ['UDP', 'TCP'] as const)
    t.equal(await forwardQuery(Buffer.from('?'), transport, at.world), 'unreachable')
})

t.test('a pod can still use the original address of a server that was moved to another address', async t => {
  await kernel.set({
    moved: [
      { listener: { transport: 'TCP', address: '203.0.113.1', port: 443 }, at: { address: '127.0.0.1', port: 80 } }
    ]
  })
  t.equal(await podA.dial('203.0.113.1', 443, successTimeoutMs), at.a)
})

t.test(
  'a pod address is released when the pod is detached or its node stops, even if its namespace still exists',
  async t => {
    await all(own.listen(at.a, 82), own.listen(at.b, 82))
    await node.detach('a')
    t.equal(await own.dial(at.a, 82, successTimeoutMs), '127.0.0.1')
    sh(atEnd)
    t.equal(await own.dial(at.b, 82, successTimeoutMs), '127.0.0.1')
    await node.detach('b')
  }
)
