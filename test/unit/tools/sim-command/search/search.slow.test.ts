// Runs consecutive seeds of every workload. Each gets one seed by default, and `KABUKI_SIM_SEEDS` sets their total.
//
// `npm run test:long` (`KABUKI_LONG`) runs about 96 seeds.

import t, { type Test } from 'tap'
import { coverageTables } from '../../../../../bin/commands/sim/summary.js'
import {
  type BatchResult,
  formatRareEvent,
  type SeedBatch,
  searchWorkloads
} from '../../../../../lib/tools/sim-command/search/search.js'
import { replayCommandOf, type WorkloadName, workloads } from '../../../../../lib/tools/sim-command/workloads/index.js'
import { isLong } from '../../../../support/long.js'
import { inlineRunner } from './inline-runner.js'

const seedsCount = Number(process.env.KABUKI_SIM_SEEDS ?? (isLong ? 96 : 1))
const firstSeed = 1000
const rerunFraction = 0.1 // The fraction of seeds that run a second time, to check that runs are deterministic.
const names = Object.keys(workloads) as WorkloadName[]
const isCluster = (workload: WorkloadName): boolean => workloads[workload].scope === 'cluster'
/** Relative numbers of seeds. A whole cluster runs everything, so it has the most that can go wrong. */
const weightOf = (workload: WorkloadName): number => (isCluster(workload) ? 2 : 1)
const totalWeight = names.reduce((sum, name) => sum + weightOf(name), 0)
const modules = {
  store: new URL('../../../../../lib/hosts/simulator/node/store-seed.js', import.meta.url).href,
  cluster: new URL('../../../../../lib/hosts/simulator/node/cluster-seed.js', import.meta.url).href
}
const moduleOf = (workload: WorkloadName): string => modules[workloads[workload].scope]

function batchOf(workload: WorkloadName): SeedBatch {
  const count = Math.ceil((seedsCount * weightOf(workload)) / totalWeight)
  return {
    workload,
    seeds: Array.from({ length: count }, (_, at) => firstSeed + at),
    twice: isLong || ['kv', 'kubernetes'].includes(workload) ? Math.ceil(rerunFraction * count) : 0,
    options: {}
  }
}

function assertBatchPassed(t: Test, { batch, results, crashed, rare }: BatchResult): void {
  const { workload, options } = batch
  const commandFor = (seed: number): string => replayCommandOf({ workload, seed, options })
  t.equal(results.length + crashed.length, batch.seeds.length, 'every seed has exactly one result')
  for (const { seed, violations, unknown } of results) {
    for (const { guarantee, excerpt } of violations) t.fail(`${commandFor(seed)}: ${guarantee}\n${excerpt}`)
    if (unknown !== undefined) t.fail(`${commandFor(seed)} is not decided: ${unknown}`)
  }
  for (const { seed, error } of crashed) t.fail(`${commandFor(seed)}: ${error}`)
  for (const line of coverageTables({ batch, results, crashed, rare })) t.comment(line)
  t.strictSame(rare.map(formatRareEvent), [])
}

t.test('no seed violates a guarantee, runs are deterministic, and the seeds cover the intended events', async t => {
  const { batches, processorMs, tookMs } = await searchWorkloads(inlineRunner, moduleOf, names.map(batchOf), () => {})
  t.comment(`${Math.round(processorMs / 1000)} s of processor time, ${Math.round(tookMs / 1000)} s`)
  t.equal(batches.length, names.length)
  for (const result of batches) await t.test(result.batch.workload, async t => assertBatchPassed(t, result))
})
