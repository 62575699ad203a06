// Data of a cluster whose Services have addresses of another family first: what the server says instead of serving it.

import t from 'tap'
import { familyFault, rangeFault } from '../../../lib/kubernetes/apiserver/bootstrap/primary-ip-family.js'

const chosen = ['10.96.0.0/16']
const own = ['127.20.0.0/16']
const six = ['fd00:10:96::/112']
const both = ['fd00:10:96::/112', '10.96.0.0/16']

const cases: [string, string | undefined, readonly string[] | undefined, readonly string[], string | undefined][] = [
  ['a new cluster', undefined, undefined, six, undefined],
  ['the same family', '10.96.0.1', chosen, own, undefined],
  ['a second family is added', '127.20.0.1', own, ['10.96.0.0/16', ...six], undefined],
  ['IPv6 before, nothing said now', 'fd00:10:96::1', six, own, 'with --service-cluster-ip-range fd00:10:96::/112'],
  ['both before', 'fd00:10:96::1', both, chosen, 'with --service-cluster-ip-range fd00:10:96::/112,10.96.0.0/16'],
  ['IPv4 of the user before', '10.96.0.1', chosen, both, 'with --service-cluster-ip-range 10.96.0.0/16'],
  ['IPv4 of kabuki before', '127.20.0.1', own, six, 'without --service-cluster-ip-range'],
  ['data of before there were ranges', '127.20.0.1', undefined, six, 'without --service-cluster-ip-range']
]

t.test('with real pods the Services have to be of the very range', async t => {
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
