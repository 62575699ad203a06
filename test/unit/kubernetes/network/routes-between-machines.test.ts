import t from 'tap'
import { AddressTable, addressTableBytes } from '../../../../lib/io/network/index.js'
import {
  clusterRanges,
  findNetworkProblems,
  membersMax,
  realNodeRange,
  realNodesMax,
  routeCommands,
  routedMachines,
  simulatedPrefix,
  standInRange,
  validateAdvertisedAddress
} from '../../../../lib/kubernetes/network/index.js'

t.test("the address ranges of the cluster's machines, nodes and Services never overlap", async t => {
  const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
  const owners = [
    ['10.96.0.0/16'],
    upTo(realNodesMax).map(realNodeRange),
    ...upTo(membersMax).flatMap(member => [
      [standInRange(member)],
      upTo(5000).map(index => simulatedPrefix(member, index))
    ])
  ]
  const octets = owners.flatMap(ranges => [...new Set(ranges.map(range => Number(range.split('.')[1])))])
  t.equal(new Set(octets).size, octets.length)
  t.ok(Math.max(...octets) <= 255)
  t.ok(owners.every(ranges => new Set(ranges).size === ranges.length))
  t.strictSame([realNodeRange(0), simulatedPrefix(0, 0)], ['10.244.0.0/24', '10.0.1'])
})

t.test("only a routable IPv4 address outside the cluster's ranges can be advertised", async t => {
  const table: [address: string, fault: RegExp | undefined, services?: string][] = [
    ['192.168.1.5', undefined],
    ['10.0.0.5', undefined],
    ['10.96.0.5', undefined, '172.20.0.0/16'],
    ['10.96.0.5', /for Services/],
    ['10.209.0.5', /for pods/],
    ['10.244.0.5', /for pods/],
    ['0.0.0.0', /unspecified/],
    ['127.0.0.1', /loopback/],
    ['169.254.1.1', /link-local/],
    ['224.0.0.1', /multicast/],
    ['::', /no IPv6/],
    ['::ffff:192.168.1.5', /no IPv6/],
    ['', /not an IP address/],
    ['192.168.1.5', /no IPv6/, '10.96.0.0/16,fd00::/112'],
    ['192.168.1.5', /overlaps/, '10.200.0.0/16']
  ]
  for (const [address, expected, services = '10.96.0.0/16'] of table) {
    const error = validateAdvertisedAddress(address, services.split(','))
    t.ok(expected?.test(error ?? '') ?? error === undefined, `${address} ${services}: ${error}`)
  }
})

const node = (name: string, address: string, podCIDR: string) => ({
  metadata: { name },
  spec: { podCIDR },
  status: { addresses: [{ type: 'InternalIP', address }] }
})
const kabukis = [
  { number: 0, address: '192.168.1.1' },
  { number: 1, address: '192.168.1.2' }
]
const nodes = [
  node('worker-1', '10.208.1.1', '10.208.1.0/24'),
  node('m1-worker-1', '10.20.1.1', '10.20.1.0/24'),
  node('far', '192.168.1.3', '10.244.0.0/24'),
  node('new', '192.168.1.4', ''),
  node('greedy', '192.168.1.5', '0.0.0.0/0'),
  node('thief', '192.168.1.6', '10.208.1.0/24'),
  node('sly', '192.168.1.7; reboot', '10.244.1.0/24')
]

t.test('each machine gets a route to the pods of every other machine', async t => {
  const machines = routedMachines({ kabukis }, nodes)
  const [toOwn, toFar] = [
    'ip route replace 10.208.0.0/16 via 192.168.1.1',
    'ip route replace 10.244.0.0/24 via 192.168.1.3'
  ]
  const toOther = 'ip route replace 10.209.0.0/16 via 192.168.1.2'
  t.strictSame(Object.fromEntries(machines.map(machine => [machine.name, routeCommands(machine, machines)])), {
    'kabuki-0': ['ip route replace local 10.208.0.0/16 dev lo', toOther, toFar],
    'kabuki-1': [toOwn, 'ip route replace local 10.209.0.0/16 dev lo', toFar],
    far: [toOwn, toOther]
  })
})

t.test('missing routes and ports that cannot be bound are reported', async t => {
  const complete = {
    address: '192.168.1.1',
    kabukis,
    isRouted: true,
    failing: [],
    routes: ['10.244.0.0/16', '10.209.0.0/16']
  }
  t.strictSame(findNetworkProblems(complete, nodes), [])
  t.match(findNetworkProblems({ ...complete, isRouted: false, routes: ['10.209.0.0/16'] }, nodes), [
    /^the local route 10.208/,
    /^a route to the pods of far,/
  ])
  const failing = ['UDP 10.208.1.1:53 EACCES', 'TCP 10.208.1.2:22 EADDRINUSE']
  t.match(findNetworkProblems({ ...complete, failing }, nodes), [/below 1024.*:53$/, /program.*:22$/])
  t.match(
    findNetworkProblems({ ...complete, isRouted: false }, nodes.slice(1)),
    [/^the local route.*DNS/],
    'a missing local route is reported even without built-in nodes'
  )
})

t.test('the addresses of local pods and remote clients are mapped to loopback addresses', async t => {
  const table = new AddressTable(new SharedArrayBuffer(addressTableBytes))
  t.equal(table.lend('192.168.1.3'), undefined)
  const config = { podOctet: 9, serviceOctet: 10, isAdvertised: true, member: 1, routed: { services: '10.96.0.0/16' } }
  for (const range of clusterRanges(config, '', ['m1-worker-1'])) table.place(range)
  t.strictSame(
    [table.twinOf('10.209.1.5'), table.nameOf('127.9.1.5'), table.twinOf('10.208.1.5')],
    ['127.9.1.5', '10.209.1.5', '10.208.1.5']
  )
  t.strictSame(
    ['10.209.1.5', '127.0.0.1', '10.208.1.5'].map(name => table.isGuest(name)),
    [false, false, true]
  )
  const guests = Array.from({ length: 20_000 }, (_, index) => `200.0.${index >> 8}.${index & 255}`)
  t.ok(
    guests.every(guest => table.nameOf(table.lend(guest) ?? '') === guest),
    'remote clients still get an address after the whole range has been assigned'
  )
})
