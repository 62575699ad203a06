// Measures how often a comparison reports noise. Each trial draws its seeds from one pool of runs.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { runSeed } from '../../../../../lib/hosts/simulator/node/study-seed.js'
import { seededRandom } from '../../../../../lib/runtime/std/index.js'
import { joinSides } from '../../../../../lib/tools/study/index.js'
import { readIncident, readText, reportOf, seedsFrom } from './compare.js'

const poolSize = 60
const seeds = 20
const trials = 100

/** Each of these is added before the other steps of an incident. Elections vary in one, and pods in the other. */
const harmlessFaults = {
  'flapping-link': '{ action: pause, targets: [scheduler], for: 100ms }',
  'priority-cascade': '{ action: slow, targets: [worker-2], by: 3ms }'
}

const runPool = variant => seedsFrom(1, poolSize).map(seed => runSeed(seed, variant))

/** `runsOf` gets a side and the shuffled indexes of the pool. */
function countAlarms(study, runsOf): number {
  const random = seededRandom(1)
  const shuffle = () =>
    seedsFrom(0, poolSize)
      .map(index => ({ index, rank: random() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ index }) => index)
  return Array.from({ length: trials }, shuffle).filter(indexes => {
    const [{ differences, endings }] = reportOf(study, ({ side }) => runsOf(side, indexes)).comparisons
    return differences.length + endings.length > 0
  }).length
}

for (const [name, fault] of Object.entries(harmlessFaults))
  t.test(`${name} does not differ from itself, on other seeds or with a harmless fault`, async t => {
    const text = readFileSync(`examples/incidents/${name}.yaml`, 'utf8')
    const study = joinSides(readText(text.replace('\nsteps:', `\nsteps:\n  - fault: ${fault}`)), readIncident(name), [])
    const [A, B] = study.variants.map(runPool)
    const onOtherSeeds = countAlarms(study, (side, indexes) =>
      (side === 'A' ? indexes.slice(0, seeds) : indexes.slice(-seeds)).map(index => B[index])
    )
    const withFault = countAlarms(study, (side, indexes) =>
      indexes.slice(0, seeds).map(index => ({ A, B })[side][index])
    )
    t.ok(onOtherSeeds <= 2, `on other seeds, ${onOtherSeeds} of ${trials} trials report a difference`)
    t.ok(withFault <= 2, `with the harmless fault, ${withFault} of ${trials} trials report a difference`)
  })
