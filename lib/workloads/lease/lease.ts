// The `lease` workload grants, renews, revokes and queries leases with keys, on members whose clocks may be wrong.

import { pick } from '../../runtime/std/index.js'
import { between, sometimes } from '../draw.js'
import { onlyAside } from '../store/side-run.js'
import { storeWorkload } from '../store/workload.js'

export const lease = storeWorkload({
  name: 'lease',
  what: 'store leases with keys: granted, renewed, revoked and queried while leaders change and clocks are wrong',
  demand: random => ({
    ...onlyAside,
    leases: {
      clients: between(random, 2, 8),
      ttlSecondsMax: pick(random, [1, 3, 6]),
      thinkMs: pick(random, [40, 150, 400]),
      revoke: sometimes(random, 0.6, 0.05),
      neglect: pick(random, [0.2, 0.5]),
      lastMoment: pick(random, [0.05, 0.2]),
      onlookers: between(random, 0, 2),
      meddle: pick(random, [0.1, 0.3]),
      checkpointEveryMs: pick(random, [300, 1000, 300_000])
    },
    logLimits: { snapshotEntriesMax: pick(random, [5, 20, 80]), tailEntriesMax: pick(random, [0, 0, 5, 20]) }
  }),
  wanted: [
    'election',
    'lease renewed',
    'lease expired',
    'lease revoked',
    'lease told gone',
    'lease checkpointed',
    'leases taken over',
    'lease renewed after failover',
    'follower snapshot'
  ]
})
