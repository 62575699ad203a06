// The `txn` workload runs multi-key transactions and compare-and-swap, with many clients on few keys so that they
// conflict.

import { pick } from '../../../../runtime/std/index.js'
import { randomBetween, withProbability } from '../random-values.js'
import { defineStoreWorkload } from './define-store-workload.js'

export const txn = defineStoreWorkload({
  name: 'txn',
  description:
    'transactions of several keys, nested ones too, and compare-and-swap on a store, many clients on few keys',
  generateLoad: random => ({
    clients: randomBetween(random, 4, 12),
    readers: randomBetween(random, 0, 2),
    watchers: randomBetween(random, 0, 2),
    keys: pick(random, [1, 2, 3, 5, 8]),
    valueBytesMax: pick(random, [8, 64, 1024]),
    mix: {
      put: randomBetween(random, 0, 2),
      compareAndSwap: randomBetween(random, 2, 8),
      txn: randomBetween(random, 0, 4),
      multi: randomBetween(random, 2, 8),
      delete: withProbability(random, 0.5, 1),
      range: randomBetween(random, 0, 2),
      oldRange: withProbability(random, 0.3, 1),
      serializable: withProbability(random, 0.3, 1),
      revision: withProbability(random, 0.3, 1),
      compact: withProbability(random, 0.3, 0.2),
      nested: withProbability(random, 0.6, 2),
      sortedRange: withProbability(random, 0.3, 1),
      alarm: 0
    },
    watcherMix: { narrow: 0.5, slow: 0.2, roaming: 1, fromStart: 0.5 },
    perSecond: pick(random, [100, 200])
  }),
  requiredEvents: [
    'election',
    'follower snapshot',
    'torn tail',
    'indefinite write',
    'doubt resolved',
    'compare held',
    'compare failed',
    'several keys written',
    'nested transaction',
    'sorted range',
    'rejoin'
  ]
})
