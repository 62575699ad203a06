// The `auth` workload grants and revokes permissions while clients use them, changes passwords, deletes and re-adds
// users, and turns auth off and on. Members also restore all of this from snapshots.

import { pick } from '../../../../runtime/std/index.js'
import { randomBetween, withProbability } from '../random-values.js'
import { defineStoreWorkload } from '../store/define-store-workload.js'
import { noKeyValueLoad } from '../store/interface-for-testing-features.js'

export const auth = defineStoreWorkload({
  name: 'auth',
  description:
    'store users and roles: permissions that change while in use, passwords, tokens, certificates, and auth turned off and on',
  generateLoad: random => ({
    ...noKeyValueLoad,
    auth: {
      administrators: randomBetween(random, 1, 3),
      users: randomBetween(random, 1, 4),
      clients: randomBetween(random, 3, 8),
      roles: randomBetween(random, 1, 4),
      thinkMs: pick(random, [30, 60, 120]),
      administratorThinkMs: pick(random, [60, 150, 300]),
      certificates: pick(random, [0, 0.2, 0.5]),
      nobodies: pick(random, [0, 0.15]),
      mix: {
        role: randomBetween(random, 2, 8),
        permission: randomBetween(random, 2, 8),
        password: randomBetween(random, 0, 3),
        user: randomBetween(random, 0, 2),
        roles: randomBetween(random, 0, 2),
        switch: withProbability(random, 0.4, 1),
        query: randomBetween(random, 1, 5)
      }
    },
    logLimits: { snapshotEntriesMax: pick(random, [5, 20, 80]), tailEntriesMax: pick(random, [0, 0, 5, 20]) }
  }),
  requiredEvents: [
    'election',
    'follower snapshot',
    'rejoin',
    'indefinite write',
    'auth changed',
    'auth change in doubt resolved',
    'auth turned off',
    'denied write',
    'denied read',
    'denied administration',
    'rights taken while used',
    'password changed',
    'token forgotten',
    'wrong password',
    'nobody refused'
  ]
})
