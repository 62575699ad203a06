import t from 'tap'
import { formatIp, ipAt, isInRange, parseIp, parseIpRange } from '../../../../lib/runtime/std/index.js'

t.test('addresses are formatted according to RFC 5952, and invalid ones are rejected', async t => {
  const cases: readonly [string, string | undefined][] = [
    ['10.0.0.1', '10.0.0.1'],
    ['255.255.255.255', '255.255.255.255'],
    ['::ffff:10.0.0.1', '10.0.0.1'],
    ['::', '::'],
    ['::1', '::1'],
    ['FD00::0001', 'fd00::1'],
    ['2001:db8:0:0:1:0:0:1', '2001:db8::1:0:0:1'],
    ['2001:db8:0:1:1:1:1:1', '2001:db8:0:1:1:1:1:1'],
    ['1:2:3:4:5:6:7::', '1:2:3:4:5:6:7:0'],
    ['::1.2.3.4', '::102:304'],
    ...[
      '',
      '10.0.0',
      '10.0.0.256',
      '10.0.0.01',
      '1:2:3',
      '1::2::3',
      '::1%eth0',
      '1:2:3:4:5:6:7:8:9',
      '1:2:3:4:5:6:7:8::',
      ':1::',
      'g::'
    ].map(text => [text, undefined] as const)
  ]
  for (const [text, expected] of cases) {
    const ip = parseIp(text)
    t.equal(ip && formatIp(ip), expected, `"${text}"`)
  }
})

t.test('a CIDR range contains exactly its addresses, and invalid ranges are rejected', async t => {
  const cases: readonly [string, string, boolean][] = [
    ['10.96.0.0/16', '10.96.255.255', true],
    ['10.96.0.0/16', '10.97.0.0', false],
    ['10.96.7.7/12', '10.111.0.1', true],
    ['0.0.0.0/0', '9.9.9.9', true],
    ['0.0.0.0/0', '::1', false],
    ['fd00:10:96::/108', 'fd00:10:96::f:ffff', true],
    ['fd00:10:96::/108', 'fd00:10:96::10:0', false],
    ['::1', '::1', true]
  ]
  for (const [range, address, isIn] of cases) {
    const [parsed, ip] = [parseIpRange(range), parseIp(address)]
    t.equal(parsed && ip && isInRange(parsed, ip), isIn, `${address} in ${range}`)
  }
  for (const text of ['10.0.0.0/33', '10.0.0.0/', 'fd00::/129', '10.0.0.0/8/8', 'x/8'])
    t.equal(parseIpRange(text), undefined, text)
  const range = parseIpRange('fd00:10:96::/112')
  t.equal(range && formatIp(ipAt(range, 10)), 'fd00:10:96::a')
})
