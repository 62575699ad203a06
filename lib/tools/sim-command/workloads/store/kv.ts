// The `kv` workload uses single keys like most clients: puts, deletes, all kinds of ranges, compactions and a few
// watches.

import { pick } from '../../../../runtime/std/index.js'
import { randomBetween, withProbability } from '../random-values.js'
import { defineStoreWorkload } from './define-store-workload.js'

export const kv = defineStoreWorkload({
  name: 'kv',
  description: 'puts, gets, deletes, ranges and compactions on a store, 200 per virtual second',
  generateLoad: random => ({
    clients: randomBetween(random, 2, 8),
    readers: randomBetween(random, 0, 3),
    watchers: randomBetween(random, 0, 2),
    keys: pick(random, [2, 4, 8, 16, 32]),
    valueBytesMax: pick(random, [8, 64, 1024]),
    mix: {
      put: randomBetween(random, 1, 8),
      compareAndSwap: 0,
      txn: 0,
      multi: 0,
      delete: withProbability(random, 0.7, 2),
      range: randomBetween(random, 1, 6),
      oldRange: withProbability(random, 0.4, 1),
      serializable: withProbability(random, 0.4, 1),
      revision: withProbability(random, 0.4, 1),
      compact: withProbability(random, 0.5, 0.2),
      nested: 0,
      sortedRange: withProbability(random, 0.4, 1),
      alarm: withProbability(random, 0.2, 0.1)
    },
    watcherMix: { narrow: 0.5, slow: 0.5, roaming: 1, fromStart: 0.5 },
    perSecond: 200
  }),
  requiredEvents: [
    'election',
    'follower snapshot',
    'torn tail',
    'indefinite write',
    'doubt resolved',
    'sorted range',
    'watch resumed',
    'rejoin',
    'compaction'
  ]
})
