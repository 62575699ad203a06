// Tests the error that the server reports if the stored Services have another primary IP family than its range.

import t from 'tap'
import {
  checkIpFamily,
  checkServiceRange
} from '../../../../lib/kubernetes/apiserver/bootstrap/check-stored-ip-family.js'

const userRange = ['10.96.0.0/16']
const loopbackRange = ['127.20.0.0/16']
const ipv6Range = ['fd00:10:96::/112']
const dualStack = ['fd00:10:96::/112', '10.96.0.0/16']

const cases: [string, string | undefined, readonly string[] | undefined, readonly string[], string | undefined][] = [
  ['a new cluster accepts any IP family', undefined, undefined, ipv6Range, undefined],
  ['another range of the same IP family is accepted', '10.96.0.1', userRange, loopbackRange, undefined],
  ['a secondary IP family can be added', '127.20.0.1', loopbackRange, ['10.96.0.0/16', ...ipv6Range], undefined],
  [
    'IPv6 data is rejected with the default range',
    'fd00:10:96::1',
    ipv6Range,
    loopbackRange,
    'with --service-cluster-ip-range fd00:10:96::/112'
  ],
  [
    'IPv6-first dual-stack data is rejected with an IPv4 range',
    'fd00:10:96::1',
    dualStack,
    userRange,
    'with --service-cluster-ip-range fd00:10:96::/112,10.96.0.0/16'
  ],
  [
    "data with a user's IPv4 range is rejected with an IPv6-first range",
    '10.96.0.1',
    userRange,
    dualStack,
    'with --service-cluster-ip-range 10.96.0.0/16'
  ],
  [
    'data with the default IPv4 range is rejected with an IPv6 range',
    '127.20.0.1',
    loopbackRange,
    ipv6Range,
    'without --service-cluster-ip-range'
  ],
  [
    'IPv4 data without a ServiceCIDR is rejected with an IPv6 range',
    '127.20.0.1',
    undefined,
    ipv6Range,
    'without --service-cluster-ip-range'
  ]
]

t.test('with `--runtime runc`, the stored Services must be inside the configured Service IP range', async t => {
  t.equal(checkServiceRange(undefined, undefined, userRange), undefined)
  t.equal(checkServiceRange('10.96.0.1', userRange, ['10.96.0.0/12']), undefined)
  t.match(
    checkServiceRange('127.20.0.1', loopbackRange, userRange),
    'start it with --service-cluster-ip-range 127.20.0.0/16, or '
  )
  t.match(checkServiceRange('fd00:10:96::1', ipv6Range, userRange), 'start it without --runtime runc, or ')
})

for (const [name, address, storedRanges, configuredRanges, advice] of cases)
  t.test(name, async t => {
    const error = checkIpFamily(address, storedRanges, configuredRanges)
    if (advice === undefined) t.equal(error, undefined)
    else t.ok(error?.includes(` first, and keep them: start it ${advice}, or `), error)
  })
