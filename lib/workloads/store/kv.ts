// The `kv` workload uses single keys like most clients: puts, deletes, all kinds of ranges, compactions and a few watches.

import { pick } from '../../runtime/std/index.js'
import { between, sometimes } from '../draw.js'
import { storeWorkload } from './workload.js'

export const kv = storeWorkload({
  name: 'kv',
  what: 'puts, gets, deletes, ranges and compactions on a store, 200 per virtual second',
  demand: random => ({
    clients: between(random, 2, 8),
    readers: between(random, 0, 3),
    watchers: between(random, 0, 2),
    keys: pick(random, [2, 4, 8, 16, 32]),
    valueBytesMax: pick(random, [8, 64, 1024]),
    mix: {
      put: between(random, 1, 8),
      compareAndSwap: 0,
      txn: 0,
      multi: 0,
      delete: sometimes(random, 0.7, 2),
      range: between(random, 1, 6),
      oldRange: sometimes(random, 0.4, 1),
      serializable: sometimes(random, 0.4, 1),
      revision: sometimes(random, 0.4, 1),
      compact: sometimes(random, 0.5, 0.2),
      nested: 0,
      sortedRange: sometimes(random, 0.4, 1),
      alarm: sometimes(random, 0.2, 0.1)
    },
    watcherMix: { narrow: 0.5, slow: 0.5, roaming: 1, fromStart: 0.5 },
    perSecond: 200,
    leaseReads: random() < 0.3
  }),
  wanted: [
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
