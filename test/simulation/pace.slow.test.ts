// Runs the operations of `npm run compare -- pace` in the simulator, and expects the times that were recorded on
// upstream. Only the known differences may differ.

import t from 'tap'
import { judgeHeldOut, referencesOf } from '../compare/faults/ceiling.js'
import { Probes } from '../compare/faults/experiment.js'
import { gateSeed } from '../compare/faults/is-gate.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'
import { knownDifferences } from '../compare/pace/known-differences.js'
import { batches } from '../compare/pace/operations.js'
import { isClose, readTimes } from '../compare/pace/recording.js'
import { isLong, skipUnlessLong } from '../support/long.js'
import { formatShare } from '../support/shares.js'

const upstream = readTimes().seconds
const verdicts: boolean[] = []
const ceiling: boolean[] = []

for (const batch of isLong ? batches : batches.slice(0, 1))
  t.test(`the operations of ${batch.name} take as long as on upstream`, async t => {
    const results = await Probes.run(batch, new SimulatedPlane(batch, gateSeed))
    for (const [name, { seconds }] of Object.entries(results)) {
      const isMatch = isClose(seconds, referencesOf(upstream[name]))
      ceiling.push(...judgeHeldOut(upstream[name], isClose))
      verdicts.push(isMatch)
      if (knownDifferences.includes(name)) continue
      t.ok(isMatch, `${name} takes ${seconds} s, and ${upstream[name]} s on upstream`)
    }
  })

t.test('the share of matching times is printed', { skip: skipUnlessLong }, async t => {
  t.comment(
    formatShare(verdicts.filter(Boolean).length, verdicts.length, 'times of operations in the simulator', ceiling)
  )
})
