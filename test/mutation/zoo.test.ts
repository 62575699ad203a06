// Tests that the checkers detect every mutation (a planted bug) within its seed limit, and that the unmodified code
// passes the same workloads. If a checker, workload or fault stops working, a mutation goes undetected.
//
// `npm test` tries a few mutations per runner, and runs the unmodified code with the seeds that detected them.
// `npm run test:long` (`KABUKI_LONG`) tries all mutations, and runs the unmodified code with more seeds.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { SeedPool } from '../../lib/runtime/threads/seed-pool.js'
import { isLong } from '../long.js'
import type { Animal } from './animal.js'
import { type Habitat, habitats, type runners } from './habitats.js'
import { type Hunt, hunt } from './hunt.js'
import { zoo } from './index.js'
import { bundleRunner, filesOf, mutated } from './mutant.js'

const lanes = 2
const controlSeeds = { raft: 100, talk: 20, store: 4, lease: 10, auth: 6, cluster: 1 }
const margin = 5 // A mutation's seed limit must be at least this multiple of the average number of seeds needed to detect it.
/** The number of mutations that `npm test` tries per runner. A Raft run is cheap, but a cluster run takes about a second. */
const huntedOf = { raft: 6, talk: 1, store: 3, lease: 1, auth: 1, cluster: 1 }

/**
 * Selects the mutations that are detected fastest, such that each covers a new guarantee. Except for the cheap Raft
 * runner, each also uses a different workload, so that the expensive runs vary as much as possible.
 */
function soonest(): Animal[] {
  const runsOf = ({ caught }: Animal): number => caught.of / caught.seeds
  const left = { ...huntedOf }
  const shown = new Set<string>()
  const searched = new Set<string>()
  return [...zoo]
    .sort((a, b) => runsOf(a) - runsOf(b))
    .filter(({ caughtBy, habitat }) => {
      const { runner } = habitats[habitat]
      if (left[runner] === 0 || caughtBy.every(guarantee => shown.has(guarantee))) return false
      if (runner !== 'raft' && searched.has(habitat)) return false
      left[runner]--
      searched.add(habitat)
      for (const guarantee of caughtBy) shown.add(guarantee)
      return true
    })
}

const hunted = isLong ? zoo : soonest()

t.test('the text that each mutation replaces occurs exactly once in the source', async t => {
  for (const animal of zoo) {
    for (const file of filesOf(animal)) t.doesNotThrow(() => mutated(readFileSync(file, 'utf8'), file, animal), animal.name)
  }
  const change = { file: 'a', replace: [['old', 'new'] as const] }
  t.throws(
    () => mutated('another', 'a', change),
    { message: /has this 0 times/ },
    'a mutation whose text is missing from the source throws'
  )
  t.throws(() => mutated('old, old', 'a', change), { message: /has this 2 times/ })
  t.equal(mutated('an old $&', 'a', { ...change, replace: [['old', '$&']] }), 'an $& $&')
})

t.test('every mutation has a unique name, a published source and a sufficient seed limit', async t => {
  t.ok(zoo.length >= 20, `there are at least 20 mutations (found ${zoo.length})`)
  t.equal(new Set(zoo.map(({ name }) => name)).size, zoo.length, 'mutation names are unique')
  for (const { name, modelledOn, caught, seedsMax, caughtBy } of zoo) {
    t.match(modelledOn, /https:\/\//, `${name}: the mutation links to a published source`)
    t.ok(
      caught.seeds > 0 && seedsMax >= (margin * caught.of) / caught.seeds,
      `${name}: the seed limit is at least ${margin} times the average needed`
    )
    t.ok(caughtBy.length > 0, `${name}: the mutation lists a guarantee that it violates`)
  }
})

t.test('the checkers detect every selected mutation and pass the unmodified code', { timeout: 900_000 }, async t => {
  const directory = t.testdir()
  // Runs of the unmodified code share this pool, because their runners load mostly the same modules.
  const pool = new SeedPool({ threads: isLong ? lanes : 1 })
  t.teardown(() => pool.close())
  const runnerOf = (runner: keyof typeof runners): string => new URL(`./${runner}-seed.js`, import.meta.url).href
  const used = new Set(isLong ? hunted.map(({ habitat }) => habitat) : [])
  const controls = [...used].map(name => async (): Promise<void> => {
    const habitat: Habitat = habitats[name]
    const seeds = Array.from({ length: controlSeeds[habitat.runner] }, (_, seed) => seed)
    passes(t, name, await hunt(runnerOf(habitat.runner), habitat, seeds, false, pool))
  })
  const hunts = hunted.map((animal, at) => async (): Promise<void> => {
    const habitat: Habitat = habitats[animal.habitat]
    const module = await bundleRunner(habitat.runner, `${directory}/${at}.mjs`, animal)
    const seeds = Array.from({ length: animal.seedsMax }, (_, seed) => seed)
    const found = await hunt(module, habitat, seeds, true)
    isCaught(t, animal, found)
    if (isLong) return // In a long run, `controls` already tests the unmodified code.
    const caughtAt = found.seen.map(({ seed }) => seed)
    passes(t, animal.habitat, await hunt(runnerOf(habitat.runner), habitat, caughtAt, false, pool))
  })
  const before = process.cpuUsage()
  await sideBySide([...controls, ...hunts])
  const { user, system } = process.cpuUsage(before)
  t.comment(
    `${hunted.length} of ${zoo.length} mutations and ${controls.length} controls: ${Math.round((user + system) / 1e6)} s of processor time`
  )
})

type Test = Pick<typeof t, 'ok' | 'same' | 'comment'>

function passes(t: Test, habitat: string, { seen, runs, crashes }: Hunt): void {
  t.strictSame(crashes, [], `${habitat}: no run of the unmodified code throws`)
  t.strictSame(seen, [], `${habitat}: ${runs} runs of the unmodified code violate no guarantee`)
}

function isCaught(t: Test, { name, seedsMax, caughtBy }: Animal, { seen, runs, crashes }: Hunt): void {
  t.strictSame(crashes, [], `${name}: no run throws`)
  const [caught] = seen
  t.ok(caught !== undefined, `${name}: the mutation is detected within ${seedsMax} seeds (ran ${runs})`)
  if (caught === undefined || caught.guarantees.some(guarantee => caughtBy.includes(guarantee))) return
  t.comment(`${name}: caught by others than expected: ${caught.guarantees.join('; ')}\n${caught.excerpt}`)
}

async function sideBySide(jobs: readonly (() => Promise<void>)[]): Promise<void> {
  const left = jobs[Symbol.iterator]()
  await Promise.all(
    Array.from({ length: lanes }, async () => {
      for (let next = left.next(); next.done !== true; next = left.next()) await next.value()
    })
  )
}
