// Tests the results of simulated runs with few or no faults, and the violation that is reported if a cluster cannot
// converge.
//
// `npm run test:long` (`KABUKI_LONG`) covers more seeds and workloads.

import t from 'tap'
import { load } from '../../../../actors/catalog.js'
import { clusterActors, runSeed as clusterSeed } from '../../../../lib/hosts/simulator/node/cluster-seed.js'
import { wireCopy } from '../../../../lib/hosts/simulator/node/copy-message-through-codec.js'
import { runSeed as storeSeed } from '../../../../lib/hosts/simulator/node/store-seed.js'
import { runSeedRequest, type WorkloadName, workloads } from '../../../../lib/tools/sim-command/workloads/index.js'
import { isLong, skipUnlessLong } from '../../../support/long.js'

t.test('without faults, no write is indeterminate and the expected number of operations runs', async t => {
  const rows: [WorkloadName, number][] = [
    ['kv', 150],
    ['txn', 70],
    ['watch', 15]
  ]
  for (const [workload, perSecond] of rows) {
    for (let seed = 1; seed <= (isLong ? 5 : 1); seed++) {
      const result = storeSeed(seed, { workload, options: { faults: [], forMs: 3000 } })
      const label = `${workload} ${seed}`
      t.strictSame([result.violations, result.unknown], [[], undefined], label)
      t.strictSame([result.inDoubt, result.inflicted, result.events.election], [0, {}, 0], label)
      t.ok(result.acknowledged > 20 && result.operations > perSecond * 3, `${label}: ${result.operations} operations`)
    }
  }
})

t.test('a run uses only the selected faults, clients and watchers', async t => {
  const { workload, seed } = { workload: 'kv', seed: 4 } as const
  const withFaults = storeSeed(seed, { workload, options: { faults: ['skew', 'isolate'] } })
  t.strictSame(Object.keys(withFaults.inflicted).sort(), ['cut', 'skew'])
  const limited = storeSeed(seed, { workload, options: { clients: 1, watchers: 0, operations: 30, strikes: [] } })
  t.strictSame([limited.clients, limited.watchers, limited.inflicted], [1, 0, {}])
  t.ok(
    limited.operations >= 30 && limited.operations <= 30 + 2 * limited.members,
    'the operation limit is exceeded only by the final checks through each member'
  )
})

t.test('every fault kind of a workload is injected when it is selected', async t => {
  // These workloads share their faults and the injection code, so one is enough for the short suite.
  for (const workload of isLong ? (['kv', 'txn', 'watch'] as const) : (['kv'] as const)) {
    for (const fault of workloads[workload].faults) {
      const seeds = Array.from({ length: 8 }, (_, at) => at + 1)
      const wasInjected = seeds.some(seed => {
        const { inflicted } = storeSeed(seed, { workload, options: { faults: [fault], forMs: 4000, operations: 20 } })
        return (inflicted[fault] ?? 0) > 0
      })
      t.ok(wasInjected, `${workload}: ${fault}`)
    }
  }
})

t.test(
  'a cluster without faults has no indeterminate write, eviction or failover',
  { skip: skipUnlessLong },
  async t => {
    const options = { faults: [], forMs: 20_000, plan: { calmMs: 5_000, thinkMs: 600 } }
    const { violations, acknowledged, inDoubt, events } = clusterSeed(1, { workload: 'kubernetes', options })
    t.strictSame(violations, [])
    t.equal(inDoubt, 0)
    t.ok(acknowledged >= 5, `${acknowledged} writes`)
    t.notOk(events.eviction)
    t.notOk(events['controller failover'])
  }
)

t.test('a cluster without nodes is reported as failing to converge', async t => {
  const machines = { nodes: 0, stores: 1, apiservers: 1, controllerManagers: 1, schedulers: 1 }
  const clusterConfig = { ...machines, runtime: 'simulated', unknownImages: 'simulate', nodeGraceMs: 10_000 } as const
  const plan = { calmMs: 1_000, recoveryMs: 1_000, thinkMs: 300, shape: clusterConfig }
  const { violations } = clusterSeed(1, { workload: 'kubernetes', options: { faults: [], forMs: 4_000, plan } })
  t.match(violations[0]?.guarantee, /becomes what was asked for/)
})

t.test('only a fraction of runs pass their messages through the wire codec', async t => {
  const store = await load('store')
  const copyCounts = Array.from({ length: 40 }, (_, seed) => {
    let copied = 0
    const wireCopy = (body: unknown): unknown => {
      copied++
      return body
    }
    runSeedRequest({ store: { store, wireCopy } }, seed, { workload: 'kv', options: { faults: [], forMs: 100 } })
    return copied
  })
  t.ok(copyCounts.some(copied => copied > 100) && copyCounts.some(copied => copied === 0), String(copyCounts))
  t.throws(() => runSeedRequest({}, 1, { workload: 'kv', options: {} }), /needs the store/)
})

t.test('a run is the same whether messages are copied, frozen or passed by reference', async t => {
  const store = await load('store')
  const modes = [
    { wireCopyShare: 1, freezeShare: 0 },
    { wireCopyShare: 0, freezeShare: 1 },
    { wireCopyShare: 0, freezeShare: 0 }
  ]
  for (const workload of isLong ? (['txn', 'watch', 'lease', 'membership', 'auth'] as const) : (['watch'] as const)) {
    const hashes = modes.map(
      mode =>
        runSeedRequest({ store: { store, wireCopy, ...mode } }, 7, { workload, options: { forMs: 1_500 } }).traceHash
    )
    t.equal(new Set(hashes).size, 1, `${workload}: ${hashes}`)
  }
  if (!isLong) return
  const options = { forMs: 3_000 }
  const hashes = modes.map(
    mode => runSeedRequest({ cluster: { ...clusterActors, ...mode } }, 7, { workload: 'kubernetes', options }).traceHash
  )
  t.equal(new Set(hashes).size, 1, `kubernetes: ${hashes}`)
})
