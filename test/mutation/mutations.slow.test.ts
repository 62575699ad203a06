// Tests that the checkers detect every mutation (a planted bug) within its seed limit, and that the unmodified code
// passes the same workloads. If a checker, workload or fault stops working, a mutation goes undetected.
//
// `npm run test:slow` tries a few mutations per runner, and runs the unmodified code with the seeds that detected them.
// `npm run test:long` (`KABUKI_LONG`) tries all mutations, and runs the unmodified code with more seeds.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { tuneForSustainedLoad } from '../../lib/runtime/threads/process-launch-tuning.js'
import { SeedPool } from '../../lib/runtime/threads/seed-pool.js'
import { isLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { mutations } from './index.js'
import { applyMutation, bundleRunner, changedFilesOf } from './mutated-bundle.js'
import type { Mutation } from './mutation.js'
import { type SeedSearchResult, searchSeeds } from './seed-search.js'
import { type MutationWorkload, mutationWorkloads, type runners } from './workloads.js'

tuneForSustainedLoad()

const concurrency = 2
const controlSeeds = { raft: 100, 'request-reply': 20, store: 4, lease: 10, auth: 6, node: 5, cluster: 1 }
/** A mutation's seed limit must be at least this multiple of the average number of seeds needed to detect it. */
const seedsSafetyFactor = 5
/**
 * The number of mutations that `npm run test:slow` tries per runner. A Raft run is cheap, but a cluster run takes about
 * a second.
 */
const sampleSizeByRunner = { raft: 3, 'request-reply': 1, store: 1, lease: 0, auth: 0, node: 0, cluster: 0 }

/**
 * Selects the mutations that are detected fastest, such that each covers a new guarantee. Except for the cheap Raft
 * runner, each also uses a different workload, so that the expensive runs vary as much as possible.
 */
function selectQuickSample(): Mutation[] {
  const expectedRunsOf = ({ caught }: Mutation): number => caught.of / caught.seeds
  const remaining = { ...sampleSizeByRunner }
  const coveredGuarantees = new Set<string>()
  const coveredWorkloads = new Set<string>()
  return [...mutations]
    .sort((a, b) => expectedRunsOf(a) - expectedRunsOf(b))
    .filter(({ caughtBy, workload }) => {
      const { runner } = mutationWorkloads[workload]
      if (remaining[runner] === 0 || caughtBy.every(guarantee => coveredGuarantees.has(guarantee))) return false
      if (runner !== 'raft' && coveredWorkloads.has(workload)) return false
      remaining[runner]--
      coveredWorkloads.add(workload)
      for (const guarantee of caughtBy) coveredGuarantees.add(guarantee)
      return true
    })
}

const selectedMutations = isLong ? mutations : selectQuickSample()

t.test('the text that each mutation replaces occurs exactly once in the source', async t => {
  for (const mutation of mutations) {
    for (const file of changedFilesOf(mutation))
      t.doesNotThrow(() => applyMutation(readFileSync(file, 'utf8'), file, mutation), mutation.name)
  }
  const change = { file: 'a', replace: [['old', 'new'] as const] }
  t.throws(
    () => applyMutation('another', 'a', change),
    { message: /has this 0 times/ },
    'a mutation whose text is missing from the source throws'
  )
  t.throws(() => applyMutation('old, old', 'a', change), { message: /has this 2 times/ })
  t.equal(applyMutation('f(\n  a\n)', 'a', { ...change, replace: [['f(a)', 'b']] }), 'b')
  t.equal(applyMutation('an old $&', 'a', { ...change, replace: [['old', '$&']] }), 'an $& $&')
})

t.test('every mutation has a unique name, a link to the bug it imitates and enough seeds to be detected', async t => {
  t.ok(mutations.length >= 20, `there are at least 20 mutations (found ${mutations.length})`)
  t.equal(new Set(mutations.map(({ name }) => name)).size, mutations.length, 'mutation names are unique')
  for (const { name, modelledOn, caught, seedsMax, caughtBy } of mutations) {
    t.match(modelledOn, /https:\/\//, `${name}: the mutation links to a published source`)
    t.ok(
      caught.seeds > 0 && seedsMax >= (seedsSafetyFactor * caught.of) / caught.seeds,
      `${name}: the seed limit is at least ${seedsSafetyFactor} times the average needed`
    )
    t.ok(caughtBy.length > 0, `${name}: the mutation lists a guarantee that it violates`)
  }
})

t.test('the checkers detect every selected mutation and pass the unmodified code', async t => {
  const directory = testdir(t)
  // Runs of the unmodified code share this pool, because their runners load mostly the same modules.
  const pool = new SeedPool({ threads: isLong ? concurrency : 1 })
  t.teardown(() => pool.close())
  const runnerOf = (runner: keyof typeof runners): string => new URL(`./${runner}-seed.js`, import.meta.url).href
  const usedWorkloads = new Set(isLong ? selectedMutations.map(({ workload }) => workload) : [])
  const controls = [...usedWorkloads].map(name => async (): Promise<void> => {
    const workload: MutationWorkload = mutationWorkloads[name]
    const seeds = Array.from({ length: controlSeeds[workload.runner] }, (_, seed) => seed)
    assertNoViolations(t, name, await searchSeeds(runnerOf(workload.runner), workload, seeds, false, pool))
  })
  const searches = selectedMutations.map((mutation, at) => async (): Promise<void> => {
    const workload: MutationWorkload = mutationWorkloads[mutation.workload]
    const module = await bundleRunner(workload.runner, `${directory}/${at}.mjs`, mutation)
    const seeds = Array.from({ length: mutation.seedsMax }, (_, seed) => seed)
    const found = await searchSeeds(module, workload, seeds, true)
    assertDetected(t, mutation, found)
    if (isLong) return // In a long run, `controls` already tests the unmodified code.
    const detectingSeeds = found.failures.map(({ seed }) => seed)
    assertNoViolations(
      t,
      mutation.workload,
      await searchSeeds(runnerOf(workload.runner), workload, detectingSeeds, false, pool)
    )
  })
  const before = process.cpuUsage()
  await runConcurrently([...controls, ...searches])
  const { user, system } = process.cpuUsage(before)
  t.comment(
    `${selectedMutations.length} of ${mutations.length} mutations and ${controls.length} controls: ${Math.round((user + system) / 1e6)} s of processor time`
  )
})

type Test = Pick<typeof t, 'ok' | 'strictSame' | 'comment'>

function assertNoViolations(t: Test, workload: string, { failures, runs, crashes }: SeedSearchResult): void {
  t.strictSame(crashes, [], `${workload}: no run of the unmodified code throws`)
  t.strictSame(failures, [], `${workload}: ${runs} runs of the unmodified code violate no guarantee`)
}

function assertDetected(
  t: Test,
  { name, seedsMax, caughtBy }: Mutation,
  { failures, runs, crashes }: SeedSearchResult
): void {
  t.strictSame(crashes, [], `${name}: no run throws`)
  const [caught] = failures
  t.ok(caught !== undefined, `${name}: the mutation is detected within ${seedsMax} seeds (ran ${runs})`)
  if (caught === undefined || caught.guarantees.some(guarantee => caughtBy.includes(guarantee))) return
  t.comment(`${name}: caught by others than expected: ${caught.guarantees.join('; ')}\n${caught.excerpt}`)
}

async function runConcurrently(jobs: readonly (() => Promise<void>)[]): Promise<void> {
  const remaining = jobs[Symbol.iterator]()
  await Promise.all(
    Array.from({ length: concurrency }, async () => {
      for (let next = remaining.next(); next.done !== true; next = remaining.next()) await next.value()
    })
  )
}
