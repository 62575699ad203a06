// Tests that an advance of the clock changes nothing that the store's clients rely on.

import t from 'tap'
import { startSingleMember } from './member-harness.js'

const hourMs = 3_600_000

t.test('leases and the history keep real time', async t => {
  const harness = startSingleMember()
  const request = (type: string, body?: unknown) => {
    const id = harness.deliver(type, body)
    harness.tick(2)
    return harness.responseTo(id)
  }
  request('grantLease', { id: 5, ttlSeconds: 10 })
  harness.write('a')
  for (let step = 0; step < 3; step++) harness.skip(hourMs)
  t.equal(request('keepAliveLease', { id: 5 }).ttlSeconds, 10)
  t.ok(request('status').compactRevision <= 0, 'nothing is compacted')
  harness.tick(440)
  t.equal(request('keepAliveLease', { id: 5 }).ttlSeconds, 0)
})
