// Tests how many seats a request takes.

import t from 'tap'
import { estimateSeats, estimateWrite } from '../../../../lib/kubernetes/apiserver/flowcontrol/work-estimator.js'

/** The kind has 1,000 objects of 20 kB. */
function seatsOf(verb: string, query: string, hasLegacyWatchSeats = false): number {
  const reader = {
    catalogue: { get: () => ({}) },
    cache: { cacherOf: () => ({}) },
    gates: { has: () => hasLegacyWatchSeats }
  }
  const target = { resource: { verb, name: '' }, query: new Map(new URLSearchParams(query)) }
  return estimateSeats(reader, { of: () => ({ size: 1_000, bytes: 20_000_000 }) }, target, 100)
}

t.test(
  'a list takes a seat for each 100 kB, and at most ten if upstream would expect the cache to serve it',
  async t => {
    const rows = [
      ['', 10],
      ['limit=10', 2],
      ['limit=200', 10],
      ['limit=200&resourceVersion=0', 10],
      ['limit=200&resourceVersion=7&resourceVersionMatch=NotOlderThan', 10],
      ['limit=200&resourceVersion=7', 40],
      ['limit=200&continue=x', 40],
      ['limit=200&continue=x&labelSelector=a', 100],
      ['resourceVersion=7&resourceVersionMatch=Exact', 100]
    ] as const
    for (const [query, seats] of rows) t.equal(seatsOf('list', query), seats, `?${query}`)
  }
)

t.test('a watch counts as a list if it asks for initial events, and in 1.37 also if it implies them', async t => {
  t.equal(seatsOf('watch', 'sendInitialEvents=true'), 10)
  t.equal(seatsOf('watch', 'resourceVersion=0'), 1)
  t.equal(seatsOf('watch', 'resourceVersion=0', true), 10)
  t.equal(seatsOf('watch', 'resourceVersion=7', true), 1)
})

t.test('a write takes a seat for each ten watchers, and keeps them longer if it gets fewer', async t => {
  const reader = { catalogue: { get: () => ({}) }, cache: { cacherOf: () => ({}) } }
  const estimate = (verb, watchCount, seatsMax, subresource = '') =>
    estimateWrite(reader, { countInterested: () => watchCount }, { resource: { verb, subresource } }, seatsMax)
  t.strictSame(estimate('patch', 9, 100), { seats: 1, additionalMs: 0 })
  t.strictSame(estimate('patch', 10, 100), { seats: 1, additionalMs: 5 })
  t.strictSame(estimate('create', 41, 100), { seats: 5, additionalMs: 5 })
  t.strictSame(estimate('delete', 1_000, 100), { seats: 10, additionalMs: 50 })
  t.strictSame(estimate('update', 1_000, 4), { seats: 4, additionalMs: 125 })
  t.equal(estimate('get', 1_000, 100), undefined)
  t.equal(estimate('create', 1_000, 100, 'token'), undefined)
})
