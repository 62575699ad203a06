// Tests the error that the server reports if the stored Services have another primary IP family than its range.

import t from 'tap'
import { familyFault, rangeFault } from '../../../lib/kubernetes/apiserver/bootstrap/primary-ip-family.js'

const chosen = ['10.96.0.0/16']
const own = ['127.20.0.0/16']
const six = ['fd00:10:96::/112']
const both = ['fd00:10:96::/112', '10.96.0.0/16']

const cases: [string, string | undefined, readonly string[] | undefined, readonly string[], string | undefined][] = [
  ['a new cluster accepts any IP family', undefined, undefined, six, undefined],
  ['another range of the same IP family is accepted', '10.96.0.1', chosen, own, undefined],
  ['a secondary IP family can be added', '127.20.0.1', own, ['10.96.0.0/16', ...six], undefined],
  ['IPv6 data is rejected with the default range', 'fd00:10:96::1', six, own, 'with --service-cluster-ip-range fd00:10:96::/112'],
  [
    'IPv6-first dual-stack data is rejected with an IPv4 range',
    'fd00:10:96::1',
    both,
    chosen,
    'with --service-cluster-ip-range fd00:10:96::/112,10.96.0.0/16'
  ],
  [
    "data with a user's IPv4 range is rejected with an IPv6-first range",
    '10.96.0.1',
    chosen,
    both,
    'with --service-cluster-ip-range 10.96.0.0/16'
  ],
  ['data with the default IPv4 range is rejected with an IPv6 range', '127.20.0.1', own, six, 'without --service-cluster-ip-range'],
  ['IPv4 data without a ServiceCIDR is rejected with an IPv6 range', '127.20.0.1', undefined, six, 'without --service-cluster-ip-range']
]

t.test('with real pods, the stored Services must be inside the configured range', async t => {
  t.equal(rangeFault(undefined, undefined, chosen), undefined)
  t.equal(rangeFault('10.96.0.1', chosen, ['10.96.0.0/12']), undefined)
  t.match(rangeFault('127.20.0.1', own, chosen), 'start it with --service-cluster-ip-range 127.20.0.0/16, or ')
  t.match(rangeFault('fd00:10:96::1', six, chosen), 'start it without --runtime runc, or ')
})

for (const [name, address, before, now, how] of cases)
  t.test(name, async t => {
    const fault = familyFault(address, before, now)
    if (how === undefined) t.equal(fault, undefined)
    else t.ok(fault?.includes(` first, and keep them: start it ${how}, or `), fault)
  })
