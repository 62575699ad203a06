import * as fs from 'node:fs'
import * as net from 'node:net'
import * as path from 'node:path'
import t from 'tap'
import { canListen, claimFreePort, claimPort, freePort } from '../../../../lib/hosts/threads/index.js'
import { claimAddresses, nodeAddress, podCidr, serviceCidr } from '../../../../lib/hosts/threads/loopback-ranges.js'
import { listenExclusively } from '../../../../lib/hosts/threads/socket-lock.js'
import { AddressTable, addressTableBytes } from '../../../../lib/io/network/address-table.js'
import { skipUnlessLinux } from '../../../support/prerequisites.js'
import { reservePorts } from '../../../support/reservations.js'
import { testdir } from '../../../support/testdir.js'

// Simulates a loopback interface, and tracks which addresses are in use.
function fakeLoopback(allowed = (_: string): boolean => true) {
  const taken = new Set<string>()
  const tryListen = async (address: string, port: number) => {
    if (!allowed(address)) throw Object.assign(new Error(address), { code: 'EADDRNOTAVAIL' })
    if (port !== 0 && taken.has(address)) throw Object.assign(new Error(address), { code: 'EADDRINUSE' })
    if (port !== 0) taken.add(address)
    return async () => void taken.delete(address)
  }
  return { taken, tryListen }
}

t.test('a cluster claims free loopback ranges and keeps them across restarts', async t => {
  const { taken, tryListen } = fakeLoopback()
  const claim = (name: string) => claimAddresses({ dataDir: path.join(dir, name), startAt: 0.5, tryListen })
  const dir = testdir(t)
  const a = await claim('a')
  t.hasStrict(a, { loopback: 'many', podOctet: 126, serviceOctet: 127, changed: false })
  t.equal(nodeAddress(a, 3), '127.126.3.1')
  t.equal(podCidr(a, 3), '127.126.3.0/24')
  t.equal(serviceCidr(a), '127.127.0.0/16')
  const b = await claim('b')
  t.hasStrict(b, { podOctet: 128, serviceOctet: 129 }, 'a second cluster gets different ranges')
  await a.release()
  await b.release()
  t.hasStrict(
    await claim('b'),
    { podOctet: 128, serviceOctet: 129, changed: false },
    'a restarted cluster gets the same ranges'
  )
  taken.add('127.127.255.254')
  t.hasStrict(
    await claim('a'),
    { podOctet: 126, serviceOctet: 130, changed: true },
    'a range that was taken in the meantime is replaced'
  )
  fs.writeFileSync(path.join(dir, 'a/addresses.json'), '{"podOctet": 700')
  t.hasStrict(await claim('a'), { changed: false }, 'an unreadable addresses.json is treated as missing')
  for (let octet = 2; octet <= 250; octet++) taken.add(`127.${octet}.255.254`)
  await t.rejects(claim('c'), /no \/16/)
  const singleAddress = fakeLoopback(address => address === '127.0.0.1')
  t.hasStrict(
    await claimAddresses({ dataDir: path.join(dir, 'd'), startAt: 0.7, tryListen: singleAddress.tryListen }),
    { loopback: 'one' }
  )
  fs.mkdirSync(path.join(dir, 'old/disks'), { recursive: true })
  const old = await claimAddresses({ dataDir: path.join(dir, 'old'), startAt: 0.5, tryListen: singleAddress.tryListen })
  t.hasStrict(old, { podOctet: 2, serviceOctet: 3 }, 'a cluster of an earlier release on macOS keeps its ranges')
  await old.release()
})

t.test('two clusters claim different ranges on the real loopback interface', { skip: skipUnlessLinux }, async t => {
  const dataDir = testdir(t)
  // The claims use a port of their own, so that no cluster of another test can take a range while it is released.
  const port = await reservePorts()
  const tryListen = (address: string) => listenExclusively(address, port)
  const one = await claimAddresses({ dataDir: `${dataDir}/one`, startAt: 0.9, tryListen })
  const two = await claimAddresses({ dataDir: `${dataDir}/two`, startAt: 0.9, tryListen })
  t.not(one.podOctet, two.podOctet)
  await one.release()
  const again = await claimAddresses({ dataDir: `${dataDir}/one`, startAt: 0.1, tryListen })
  t.equal(again.podOctet, one.podOctet)
  await again.release()
  await two.release()
})

t.test('concurrent claims get distinct ports, which stay reserved until they are released', async t => {
  const first = await freePort('127.0.0.1', await reservePorts(10))
  const claims = await Promise.all(Array.from({ length: 10 }, () => claimFreePort(first)))
  const ports = claims.map(({ port }) => port)
  t.equal(new Set(ports).size, 10, `the ports are distinct: ${ports}`)
  for (const port of ports) t.ok(await canListen('127.0.0.1', port), 'the claimant can listen on its port')
  t.equal(await claimPort(ports[0] as number), undefined)
  await claims[0]?.release()
  const release = await claimPort(ports[0] as number)
  t.type(release, 'function')
  await release?.()
  const otherServer = net.createServer().listen(ports[0], '127.0.0.1')
  await new Promise(resolve => otherServer.once('listening', resolve))
  t.equal(await claimPort(ports[0] as number), undefined, 'a port that another server listens on cannot be claimed')
  await new Promise(resolve => otherServer.close(resolve))
  for (const claim of claims.slice(1)) await claim.release()
  const failingWith = (code: string) => () => Promise.reject(Object.assign(new Error(code), { code }))
  const [one, two] = [
    await claimPort(first, failingWith('EADDRNOTAVAIL')),
    await claimPort(first, failingWith('EADDRNOTAVAIL'))
  ]
  t.strictSame(
    [typeof one, two],
    ['function', undefined],
    'claims are also exclusive on a host with one loopback address'
  )
  await one?.()
  await t.rejects(claimPort(443, failingWith('EACCES')), /port 443 needs root: choose 1024 or higher/)
})

t.test('the address table maps the IPv6 addresses of pods to loopback addresses', async t => {
  const table = new AddressTable(new SharedArrayBuffer(addressTableBytes))
  t.equal(table.nameOf('127.9.1.5'), '127.9.1.5')
  table.place({ range: '127.9.1.0/24', machine: 'worker-1' })
  table.place({ range: 'fd00:10:244:1::/120', machine: 'worker-1', twin: '127.9.1.0/24', isFirst: true })
  table.place({ range: 'fd00:10:244::a', twin: '127.0.0.1' })
  t.strictSame(
    ['127.9.1.5', 'fd00:10:244:1::5', '127.9.2.5', '127.0.0.1', 'fd00:10:96::1'].map(address => table.nameOf(address)),
    ['fd00:10:244:1::5', 'fd00:10:244:1::5', '127.9.2.5', '127.0.0.1', 'fd00:10:96::1']
  )
  t.strictSame([table.standIn('fd00:10:244:1::5'), table.standIn('fd00:10:244::a')], ['127.9.1.5', '127.0.0.1'])
  table.note('TCP', 'fd00:10:244:1::5', 8080, 58_080)
  const hostAddress = { address: '127.9.1.5', port: 58_080 }
  t.strictSame(
    ['fd00:10:244:1::5', '127.9.1.5'].map(address => table.wayTo('TCP', address, 8080)),
    [hostAddress, hostAddress],
    'the listener is reachable through both addresses'
  )
  t.equal(
    table.placeOf('TCP', '127.9.1.5', 8080),
    undefined,
    'a listener on the IPv6 address is not registered for the IPv4 address'
  )
  table.confine()
  t.equal(table.standIn('fd00:10:244:1::5'), '127.0.0.1')
})

t.test('the address table shares listeners and ranges between threads', async t => {
  const shared = new SharedArrayBuffer(addressTableBytes)
  const [one, two] = [new AddressTable(shared), new AddressTable(shared)]
  t.equal(two.boundAt('TCP', '127.9.1.2', 80), undefined)
  t.ok(one.note('TCP', '127.9.1.2', 80, 20_080))
  t.ok(one.note('UDP', '127.9.1.2', 80, 80))
  t.strictSame(
    [two.boundAt('TCP', '127.9.1.2', 80), two.boundAt('UDP', '127.9.1.2', 80), two.boundAt('TCP', '127.9.1.3', 80)],
    [20_080, 80, undefined]
  )
  one.note('TCP', '127.9.1.2', 80, null)
  t.equal(two.boundAt('TCP', '127.9.1.2', 80), undefined)
  t.notOk(one.note('TCP', '10.0.0.256', 80, 80), 'an invalid address is rejected')
  t.ok(one.note('TCP', '10.0.0.1', 80, 41_000, '127.0.0.1'))
  t.ok(one.note('TCP', 'fd00::1', 80, 80))
  t.strictSame(
    ['10.0.0.1', 'fd00:0::1', 'fd00::2'].map(address => two.placeOf('TCP', address, 80)),
    [{ address: '127.0.0.1', port: 41_000 }, { address: 'fd00:0::1', port: 80 }, undefined],
    'any address maps to the host address that serves it'
  )
  one.note('TCP', '10.0.0.1', 80, 'refused')
  t.strictSame([two.boundAt('TCP', '10.0.0.1', 80), two.isRefused('TCP', '10.0.0.1', 80)], [undefined, true])
  one.note('TCP', '10.0.0.1', 80, null)
  t.notOk(two.isRefused('TCP', '10.0.0.1', 80))
  // Simulate pod churn, with more listeners in total than the table has slots, but few at a time.
  const open: [string, number][] = []
  for (let i = 0; i < 40_000; i++) {
    const listener: [string, number] = [`127.9.${i % 250}.${(i >> 8) % 250}`, 1 + (i % 60_000)]
    if (!one.note('TCP', ...listener, 1 + (i % 9000)))
      return t.fail(`the table should reuse slots, but was full at listener ${i}`)
    open.push(listener)
    if (open.length > 500) one.note('TCP', ...(open.shift() as [string, number]), null)
  }
  t.ok(open.every(listener => two.boundAt('TCP', ...listener) !== undefined))
  for (let i = 0; i < 5000; i++)
    if (!one.note('TCP', `127.8.${i >> 8}.${i & 255}`, 80, 80))
      return t.fail(`the table should hold 5000 listeners, but was full at ${i}`)
  t.equal(two.boundAt('TCP', '127.8.19.1', 80), 80, 'thousands of pods can listen on the same port')
  t.ok(one.place({ range: '127.9.1.0/24', machine: 'worker-1' }))
  t.ok(one.place({ range: '127.9.0.10', machine: 'control-0' }))
  t.ok(one.place({ range: '127.9.1.0/24', machine: 'worker-3' }), 'a range can be reassigned to another machine')
  t.ok(one.place({ range: '10.96.0.0/16' }))
  t.ok(one.place({ range: 'fd00:10:244:1::/120', machine: 'worker-3', twin: '127.9.1.0/24' }))
  t.notOk(one.place({ range: '10.96.0.0/33' }))
  t.strictSame(
    ['10.96.3.4', '10.97.0.1', 'fd00:10:244:1::5'].map(address => [
      two.isPlaced(address),
      two.machineOf(address),
      two.twinOf(address)
    ]),
    [
      [true, undefined, '10.96.3.4'],
      [false, undefined, '10.97.0.1'],
      [true, 'worker-3', '127.9.1.5']
    ]
  )
  t.strictSame(
    ['127.9.1.77', '127.9.0.10', '127.9.0.11', '10.0.0.1'].map(address => two.machineOf(address)),
    ['worker-3', 'control-0', undefined, undefined]
  )
})
