// Tests how many seats a list or a watch takes.

import t from 'tap'
import { estimateSeats } from '../../../../lib/kubernetes/apiserver/flowcontrol/work-estimator.js'

/** The kind has 1,000 objects of 20 kB. */
function seatsOf(verb: string, query: string, hasLegacyWatchSeats = false): number {
  const reader = {
    catalogue: { get: () => ({}) },
    cache: { cacherOf: () => ({ size: 1_000, bytes: 20_000_000 }) },
    gates: { has: () => hasLegacyWatchSeats }
  }
  const target = { resource: { verb, name: '' }, query: new Map(new URLSearchParams(query)) }
  return estimateSeats(reader, target, 100)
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
