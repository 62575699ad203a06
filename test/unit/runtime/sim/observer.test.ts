// Tests that an observer does not change a run's trace hash, and that it receives a complete trace.

import t from 'tap'
import { runSeed as runCluster } from '../../../../lib/hosts/simulator/node/cluster-seed.js'
import { runSeed as runStore } from '../../../../lib/hosts/simulator/node/store-seed.js'
import { isLong } from '../../../support/long.js'

const runs = [
  { run: runStore, seed: 3, order: { workload: 'kv', options: { forMs: 3_000 } } },
  { run: runStore, seed: 10, order: { workload: 'membership', options: { forMs: 3_000 } } },
  {
    run: runCluster,
    seed: 7,
    order: {
      workload: 'kubernetes',
      options: { forMs: 20_000, faults: ['killStoreLeader'], plan: { journeyEveryMs: 1_000 } }
    }
  }
]

t.test('a run is the same with and without an observer', async t => {
  let lost = 0
  for (const { run, seed, order } of isLong ? runs : runs.slice(0, 2)) {
    const records = []
    const bodies = []
    const observer = {
      record: record => records.push(record),
      message: (_record, { body }) => bodies.push(typeof body)
    }
    const observed = run(seed, order, { observer })
    const unobserved = run(seed, order)
    t.equal(observed.traceHash, unobserved.traceHash, order.workload)

    const messages = records.filter(({ what }) => what === 'message')
    const ids = new Set(messages.map(({ id }) => id))
    t.equal(ids.size, messages.length, 'each message has a unique id')
    t.equal(bodies.length, messages.filter(({ isLost }) => isLost !== true).length)
    t.notOk(
      messages.some(({ sentUs, atUs }) => sentUs > atUs),
      'no message arrives before it is sent'
    )
    t.notOk(
      messages.some(({ id, cause }) => cause >= id),
      'no message is caused by a later one'
    )
    lost += messages.filter(({ isLost }) => isLost === true).length
    const stores = records.filter(({ what, actor }) => what === 'actor' && actor === 'store')
    t.ok(stores.some(({ facts }) => facts.role === 'leader'))
    t.ok(stores.some(({ state }) => state === 'down'))
  }
  t.ok(lost > 0, 'lost messages are recorded too')
})
