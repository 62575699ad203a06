// The `membership` workload reads and writes like `kv`, while members are added as learners, promoted, removed and
// replaced several at a time, and leadership is transferred.

import { pick } from '../../../../runtime/std/index.js'
import { randomBetween, withProbability } from '../random-values.js'
import { defineStoreWorkload } from './define-store-workload.js'

export const membership = defineStoreWorkload({
  name: 'membership',
  description:
    'puts and ranges on a store whose members change: learners, promotion, removal, joint replacement and leadership transfer',
  generateLoad: random => ({
    clients: randomBetween(random, 2, 6),
    readers: randomBetween(random, 0, 3),
    watchers: randomBetween(random, 0, 2),
    keys: pick(random, [2, 4, 8, 16]),
    valueBytesMax: pick(random, [8, 64, 1024]),
    mix: {
      put: randomBetween(random, 1, 6),
      compareAndSwap: randomBetween(random, 0, 2),
      txn: 0,
      multi: 0,
      delete: withProbability(random, 0.5, 1),
      range: randomBetween(random, 1, 6),
      oldRange: 0,
      serializable: withProbability(random, 0.4, 1),
      revision: withProbability(random, 0.4, 1),
      compact: withProbability(random, 0.3, 0.2),
      nested: 0,
      sortedRange: 0,
      alarm: 0
    },
    watcherMix: { narrow: 0.5, slow: 0.5, roaming: 1, fromStart: 0.5 },
    perSecond: pick(random, [100, 200]),
    movesEveryMs: pick(random, [100, 300, 800]),
    // This value is generated last, so that it does not affect the other values of a seed.
    replaceShare: pick(random, [0, 0, 0.2, 0.7])
  }),
  requiredEvents: [
    'election',
    'follower snapshot',
    'torn tail',
    'indefinite write',
    'member added',
    'member promoted',
    'member removed',
    'members replaced',
    'leadership moved',
    'rejoin'
  ]
})
