// The zoo: every bug planted on purpose is caught by the checkers within a stated number of seeds, and the code as it is passes where
// they are looked for. A checker, a workload or a fault that stops working lets an animal out.
//
// `npm test` hunts a few for each runner, and runs the code as it is with the seeds that caught them. `npm run test:long` hunts all of them,
// and runs the code as it is with more seeds (`KABUKI_LONG`).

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
const margin = 5 // Times the seeds that it takes on average.
/** How many `npm test` hunts for each runner: a run of bare Rafts costs little, one of a whole cluster a second. */
const huntedOf = { raft: 6, talk: 1, store: 3, lease: 1, auth: 1, cluster: 1 }

/**
 * Those that are caught soonest, each for a promise that none before it shows to be checked. But for bare Rafts, each in another habitat:
 * what costs most is to be as different as can be.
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

t.test('what an animal changes is there, once', async t => {
  for (const animal of zoo) {
    for (const file of filesOf(animal)) t.doesNotThrow(() => mutated(readFileSync(file, 'utf8'), file, animal), animal.name)
  }
  const change = { file: 'a', replace: [['old', 'new'] as const] }
  t.throws(() => mutated('another', 'a', change), { message: /has this 0 times/ }, 'one that the code has left behind is noticed')
  t.throws(() => mutated('old, old', 'a', change), { message: /has this 2 times/ })
  t.equal(mutated('an old $&', 'a', { ...change, replace: [['old', '$&']] }), 'an $& $&')
})

t.test('an animal says who it is and how soon it is caught', async t => {
  t.ok(zoo.length >= 20, `${zoo.length} animals`)
  t.equal(new Set(zoo.map(({ name }) => name)).size, zoo.length, 'each has a name of its own')
  for (const { name, modelledOn, caught, seedsMax, caughtBy } of zoo) {
    t.match(modelledOn, /https:\/\//, `${name}: modelled on something published`)
    t.ok(caught.seeds > 0 && seedsMax >= (margin * caught.of) / caught.seeds, `${name}: its bound is ${margin} times what it takes`)
    t.ok(caughtBy.length > 0, `${name}: somebody is expected to notice`)
  }
})

t.test('no bug that was planted gets past the checkers', { timeout: 900_000 }, async t => {
  const directory = t.testdir()
  const pool = new SeedPool({ threads: isLong ? lanes : 1 }) // For the code as it is: its runners share most of it.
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
    if (isLong) return // The controls run these seeds and more.
    const caughtAt = found.seen.map(({ seed }) => seed)
    passes(t, animal.habitat, await hunt(runnerOf(habitat.runner), habitat, caughtAt, false, pool))
  })
  const before = process.cpuUsage()
  await sideBySide([...controls, ...hunts])
  const { user, system } = process.cpuUsage(before)
  t.comment(
    `${hunted.length} of ${zoo.length} animals and ${controls.length} controls: ${Math.round((user + system) / 1e6)} s of processor time`
  )
})

type Test = Pick<typeof t, 'ok' | 'same' | 'comment'>

function passes(t: Test, habitat: string, { seen, runs, crashes }: Hunt): void {
  t.strictSame(crashes, [], `${habitat}: no run of the code as it is throws`)
  t.strictSame(seen, [], `${habitat}: ${runs} runs of the code as it is break no promise`)
}

function isCaught(t: Test, { name, seedsMax, caughtBy }: Animal, { seen, runs, crashes }: Hunt): void {
  t.strictSame(crashes, [], `${name}: no run throws`)
  const [caught] = seen
  t.ok(caught !== undefined, `${name}: caught within ${seedsMax} seeds, after ${runs}`)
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
