// Measures how long `kabuki sim FILE` takes to find each bug in bench/protocols, compared with unguided random seeds.
// It also checks that the correct version of each protocol (its "twin") never fails.
//
// A trial uses the command's default numbers of seeds and guided runs, and ends at the first failing run. The threads
// are warm after the first trial of a bug. The environment variable ONLY selects bugs by a substring of their name.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  guidedRunsPerSeedDefault,
  guidedSearch,
  seedPoolUrl,
  stagedRunner,
  systemSeedModuleUrlOf
} from '../lib/hosts/simulator/node/index.js'
import { SeedPool } from '../lib/runtime/threads/seed-pool.js'
import { searchSeeds } from '../lib/tools/sim-command/search/index.js'
import { type LoadedSystem, loadSystem } from '../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../lib/tools/user-actors/node/index.js'
import { computeSearchBounds } from '../lib/tools/user-actors/search/index.js'
import { median } from './measurement-rounds.js'
import { bugs } from './protocols/index.js'
import type { Measurement, Scenario } from './scenario.js'

interface SystemUnderTest {
  readonly pool: SeedPool
  readonly module: string
  readonly system: LoadedSystem
}

const trials = 10
const seedsDefault = 1_000
const limitS = 60
const unguidedLimitS = 30
const sources = fileURLToPath(new URL('../../bench/protocols', import.meta.url))
const nameOf = ({ protocol, bug }: (typeof bugs)[number]): string => `${protocol} ${bug}`
const secondsSince = (startedMs: number): number => (performance.now() - startedMs) / 1000

export const search: Scenario = {
  name: 'search',
  description: `the median time to find each planted bug from ${trials} starting seeds; the peer is seeds alone`,
  targets: [
    ...bugs.map(bug => ({ measurement: nameOf(bug), at: 'most', value: limitS }) as const),
    ...[...new Set(bugs.map(({ protocol }) => protocol))].map(
      name => ({ measurement: `${name} twin`, at: 'most', value: 0 }) as const
    )
  ],
  async run({ long }) {
    const chosen = bugs.filter(bug => nameOf(bug).includes(process.env.ONLY ?? ''))
    const measurements: Measurement[] = []
    for (const protocol of new Set(chosen.map(({ protocol }) => protocol))) {
      const bugMeasurements: Measurement[] = []
      for (const bug of chosen.filter(entry => entry.protocol === protocol))
        bugMeasurements.push(await withSubject(protocol, bug.bug, subject => measure(subject, nameOf(bug), long)))
      const durationS =
        10 * (long ? limitS : Math.max(1, ...bugMeasurements.map(({ value }) => value).filter(Number.isFinite)))
      const failures = await withSubject(protocol, undefined, subject => countFalsePositives(subject, durationS))
      measurements.push(...bugMeasurements, {
        name: `${protocol} twin`,
        unit: `failures in ${Math.round(durationS)} s`,
        value: failures
      })
      console.error(`${protocol} twin: ${failures} failures in ${Math.round(durationS)} s`)
    }
    return measurements
  }
}

async function withSubject<Result>(
  protocol: string,
  bug: string | undefined,
  work: (subject: SystemUnderTest) => Promise<Result>
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'kabuki-search-'))
  const pool = new SeedPool({ worker: seedPoolUrl })
  try {
    const [file, source] = [
      join(folder, 'system.ts'),
      JSON.stringify(relative(folder, join(sources, `${protocol}.js`)))
    ]
    writeFileSync(file, `import { systemOf } from ${source}\nexport default systemOf(${JSON.stringify(bug)})\n`)
    const text = compile(file)
    return await work({ pool, module: systemSeedModuleUrlOf(text), system: loadSystem(await importCompiled(text)) })
  } finally {
    await pool.close()
    rmSync(folder, { recursive: true })
  }
}

/** Stops early once two trials have failed to find the bug within `limitS`. With `--long`, all trials run. */
async function measure(subject: SystemUnderTest, name: string, long: boolean): Promise<Measurement> {
  const timesS: number[] = []
  const misses = (): number => timesS.filter(seconds => seconds > limitS).length
  while (timesS.length < trials && (long || misses() < 2))
    timesS.push(await timeToFindS(subject, 1 + timesS.length * seedsDefault, limitS))
  const peer = await unguidedMedianS(subject)
  console.error(
    `${name}: ${timesS.map(seconds => seconds.toFixed(1)).join(' ')}; seeds alone: ${peer?.toFixed(1) ?? 'none'}`
  )
  const details = {
    found: timesS.length - misses(),
    trials: timesS.length,
    ...(peer === undefined && { peerMissedS: unguidedLimitS })
  }
  return { name, unit: 's', value: median(timesS), isCost: true, also: details, ...(peer !== undefined && { peer }) }
}

/** Resolves to infinity if no run fails. */
async function timeToFindS(
  { pool, module, system }: SystemUnderTest,
  seed: number,
  secondsMax: number
): Promise<number> {
  const startedMs = performance.now()
  let foundS = Number.POSITIVE_INFINITY
  const isStopped = (): boolean => Number.isFinite(foundS) || secondsSince(startedMs) > secondsMax
  const runner = stagedRunner(pool, async () => {
    const setting = {
      pool,
      module,
      options: {},
      bounds: computeSearchBounds(system, seed, {}),
      coveredHandlers: new Set<string>(),
      isStopped
    }
    if ((await guidedSearch(setting, guidedRunsPerSeedDefault * seedsDefault)).failing !== undefined)
      foundS = secondsSince(startedMs)
  })
  const onProgress = ({ failing }: { readonly failing: number }): void => {
    if (failing > 0) foundS = Math.min(foundS, secondsSince(startedMs))
  }
  await searchSeeds(runner, () => module, [seedBatch(seed, seedsDefault)], onProgress, isStopped)
  return foundS
}

/** Seeds are independent, so the median time to the first failure follows from the rate of failures. */
async function unguidedMedianS({ pool, module }: SystemUnderTest): Promise<number | undefined> {
  const startedMs = performance.now()
  let failures = 0
  const onProgress = ({ failing }: { readonly failing: number }): void => {
    failures = failing
  }
  await searchSeeds(
    pool,
    () => module,
    [seedBatch(1, 20_000)],
    onProgress,
    () => failures >= trials || secondsSince(startedMs) > unguidedLimitS
  )
  return failures === 0 ? undefined : (Math.LN2 * secondsSince(startedMs)) / failures
}

async function countFalsePositives(subject: SystemUnderTest, durationS: number): Promise<number> {
  const startedMs = performance.now()
  let failures = 0
  for (let seed = 1; secondsSince(startedMs) < durationS; seed += seedsDefault)
    if (Number.isFinite(await timeToFindS(subject, seed, durationS - secondsSince(startedMs)))) failures++
  return failures
}

const seedBatch = (first: number, count: number) => ({
  workload: 'system',
  seeds: Array.from({ length: count }, (_, index) => first + index),
  twice: 0,
  options: {}
})
