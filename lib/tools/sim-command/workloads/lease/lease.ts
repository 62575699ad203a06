// The `lease` workload grants, renews, revokes and queries leases with keys, on members whose clocks may be wrong.

import { pick } from '../../../../runtime/std/index.js'
import { randomBetween, withProbability } from '../random-values.js'
import { defineStoreWorkload } from '../store/define-store-workload.js'
import { noKeyValueLoad } from '../store/interface-for-testing-features.js'

export const lease = defineStoreWorkload({
  name: 'lease',
  description:
    'store leases with keys: granted, renewed, revoked and queried while leaders change and clocks are wrong',
  generateLoad: random => ({
    ...noKeyValueLoad,
    leases: {
      clients: randomBetween(random, 2, 8),
      ttlSecondsMax: pick(random, [1, 3, 6]),
      thinkMs: pick(random, [40, 150, 400]),
      revoke: withProbability(random, 0.6, 0.05),
      neglect: pick(random, [0.2, 0.5]),
      lastMoment: pick(random, [0.05, 0.2]),
      onlookers: randomBetween(random, 0, 2),
      meddle: pick(random, [0.1, 0.3]),
      checkpointEveryMs: pick(random, [300, 1000, 300_000])
    },
    logLimits: { snapshotEntriesMax: pick(random, [5, 20, 80]), tailEntriesMax: pick(random, [0, 0, 5, 20]) }
  }),
  requiredEvents: [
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
