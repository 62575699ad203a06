// Runs random seeds of every workload. The default is 10 seeds, and `KABUKI_SIM_SEEDS` overrides it.
//
// `npm run test:long` (`KABUKI_LONG`) runs 96 seeds, plus the seeds that have found bugs before.

import { readFileSync } from 'node:fs'
import t, { type Test } from 'tap'
import { exercised } from '../../bin/commands/sim/summary.js'
import { type Lot, type LotFound, rareText, search } from '../../lib/seed-search/search.js'
import { commandOf, type RunOptions, type WorkloadName, workloads } from '../../lib/workloads/index.js'
import { isLong } from '../long.js'
import { here } from './here.js'

const seedsCount = Number(process.env.KABUKI_SIM_SEEDS ?? (isLong ? 96 : 10))
const firstSeed = 1000
const twiceShare = 0.1 // The fraction of seeds that run a second time, in any thread.
const names = Object.keys(workloads) as WorkloadName[]
const isCluster = (workload: WorkloadName): boolean => workloads[workload].cast === 'cluster'
/** Relative numbers of seeds. A whole cluster runs everything, so it has the most that can go wrong. */
const partOf = (workload: WorkloadName): number => (isCluster(workload) ? 2 : 1)
const partsSum = names.reduce((sum, name) => sum + partOf(name), 0)
interface Regression {
  readonly workload: WorkloadName
  readonly seed: number
  readonly options?: RunOptions
}
const regressions: Regression[] = isLong ? JSON.parse(readFileSync('test/regressions/seeds.json', 'utf8')) : []
const modules = {
  store: new URL('../../lib/simulation/node/store-seed.js', import.meta.url).href,
  cluster: new URL('../../lib/simulation/node/cluster-seed.js', import.meta.url).href
}
const moduleOf = (workload: WorkloadName): string => modules[workloads[workload].cast]

function lotOf(workload: WorkloadName): Lot {
  const count = Math.ceil((seedsCount * partOf(workload)) / partsSum)
  const own = regressions.filter(row => row.workload === workload && row.options === undefined).map(({ seed }) => seed)
  return {
    workload,
    seeds: [...new Set([...Array.from({ length: count }, (_, at) => firstSeed + at), ...own])],
    twice: Math.ceil(twiceShare * count),
    options: {}
  }
}

/** The regression seeds that need specific options. */
const others = regressions.flatMap(({ workload, seed, options }): Lot[] =>
  options === undefined ? [] : [{ workload, seeds: [seed], twice: 0, options }]
)

function judge(t: Test, { lot, results, crashed, rare }: LotFound): void {
  const { workload, options } = lot
  const say = (seed: number): string => commandOf({ workload, seed, options })
  t.equal(results.length + crashed.length, lot.seeds.length, 'every seed has exactly one result')
  for (const { seed, violations, unknown } of results) {
    for (const { guarantee, excerpt } of violations) t.fail(`${say(seed)}: ${guarantee}\n${excerpt}`)
    if (unknown !== undefined) t.fail(`${say(seed)} is not decided: ${unknown}`)
  }
  for (const { seed, error } of crashed) t.fail(`${say(seed)}: ${error}`)
  for (const line of exercised({ lot, results, crashed, rare })) t.comment(line)
  t.strictSame(rare.map(rareText), [])
}

t.test('no seed violates a guarantee, runs are deterministic, and the seeds cover the intended events', { timeout: 1_800_000 }, async t => {
  const { lots, processorMs, tookMs } = await search(here, moduleOf, [...names.map(lotOf), ...others], () => {})
  t.comment(`${Math.round(processorMs / 1000)} s of processor time, ${Math.round(tookMs / 1000)} s`)
  t.equal(lots.length, names.length + others.length)
  for (const found of lots) await t.test(found.lot.workload, async t => judge(t, found))
})
