// Tests the schedule of a flood whose rate changes, and the options that a flood of a Service accepts.

import t from 'tap'
import { readFault } from '../../../lib/faults/index.js'
import { flood } from '../../../lib/faults/kinds/flood.js'
import { parseServiceTarget } from '../../../lib/faults/targets/services.js'
import { countUntil, rateAt, timeOfCount } from '../../../lib/kubernetes/flood/rate.js'

t.test('a rate changes evenly, and then stays', async t => {
  const rising = { rate: 10, ramp: { toRate: 30, overMs: 10_000 } }
  const falling = { rate: 30, ramp: { toRate: 10, overMs: 10_000 } }
  for (const [schedule, atMs, rate, count] of [
    [{ rate: 4 }, 2_500, 4, 10],
    [rising, 0, 10, 0],
    [rising, 5_000, 20, 75],
    [rising, 12_000, 30, 260],
    [falling, 5_000, 20, 125],
    [falling, 12_000, 10, 220]
  ] as const)
    t.strictSame(
      [rateAt(schedule, atMs), countUntil(schedule, atMs), timeOfCount(schedule, count)],
      [rate, count, atMs]
    )
})

t.test('a Service is named as a pod is, or as in DNS', async t => {
  for (const [text, namespace, port] of [
    ['service/web', 'default', undefined],
    ['svc/shop/web', 'shop', undefined],
    ['Service/web.shop:8080', 'shop', 8080]
  ] as const)
    t.strictSame(parseServiceTarget(text), { namespace, name: 'web', port })
  t.equal(parseServiceTarget('service/web', 'shop').namespace, 'shop')
})

t.test('options that would have no effect on a Service are rejected', async t => {
  for (const [fields, message] of [
    [{ targets: ['service/a,service/b'] }, /is not one Service/],
    [{ targets: ['service/web-*'] }, /is not one Service/],
    [{ targets: ['service/shop/web'], namespace: 'other' }, /names another one/],
    [{ request: 'list pods' }, /request: applies to a flood of the API/],
    [{ pick: 1 }, /pick: applies to a flood of the API/],
    [{ rate: undefined }, /needs rate/],
    [{ toRate: 5 }, /needs over/],
    [{ over: '1m' }, /no effect without toRate/],
    [{ targets: ['apiserver'] }, /needs request/]
  ] as const)
    t.throws(() => readFault({ action: 'flood', targets: ['service/web'], rate: 1, ...fields }), message)
})

t.test('a Service cannot be flooded in a cluster with real containers', async t => {
  const resolved = { fault: { rate: 1 }, hit: { parts: [], service: { namespace: 'default', name: 'web' } } }
  const rejectionWith = runtimes => flood.rejection(resolved, { parts: [], runtimes })
  t.match(rejectionWith(['stand-in', 'runc']), /cannot load real containers/)
  t.equal(rejectionWith(['stand-in']), undefined)
})
