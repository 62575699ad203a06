// The `watch` workload has few writers and many watchers. They watch one key or all keys, read slowly, switch members,
// resume, and fall behind compactions.

import { pick } from '../../../../runtime/std/index.js'
import { randomBetween, withProbability } from '../random-values.js'
import { defineStoreWorkload } from './define-store-workload.js'

export const watch = defineStoreWorkload({
  name: 'watch',
  description: 'many watchers of a store: narrow, wide, slow, roaming, resuming, behind compactions; light writers',
  generateLoad: random => ({
    clients: randomBetween(random, 1, 4),
    readers: 0,
    watchers: randomBetween(random, 6, 20),
    keys: pick(random, [2, 8, 32]),
    valueBytesMax: pick(random, [8, 64, 1024]),
    mix: {
      put: randomBetween(random, 4, 8),
      compareAndSwap: 0,
      txn: withProbability(random, 0.7, 3),
      multi: withProbability(random, 0.5, 2),
      delete: withProbability(random, 0.7, 3),
      range: withProbability(random, 0.5, 1),
      oldRange: 0,
      serializable: 0,
      revision: withProbability(random, 0.5, 1),
      compact: withProbability(random, 0.7, 0.5),
      nested: 0,
      sortedRange: 0,
      alarm: 0
    },
    watcherMix: {
      narrow: pick(random, [0.2, 0.5, 0.8]),
      slow: pick(random, [0, 0.3, 0.7]),
      roaming: pick(random, [0.2, 0.5, 1]),
      fromStart: pick(random, [0.2, 0.5, 0.8])
    },
    perSecond: pick(random, [20, 60])
  }),
  requiredEvents: [
    'election',
    'follower snapshot',
    'torn tail',
    'watch resumed',
    'watch compacted',
    'watch roamed',
    'watch slow',
    'watch failed',
    'compaction',
    'rejoin'
  ]
})
