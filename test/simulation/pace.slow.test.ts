// Runs the operations of `npm run compare -- pace` in the simulator, and expects the times that were recorded on
// upstream. Only the known misses may differ.

import t from 'tap'
import { Probes } from '../compare/faults/experiment.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'
import { batches } from '../compare/pace/operations.js'
import { isClose, readTimes } from '../compare/pace/recording.js'
import { isLong, skipUnlessLong } from '../support/long.js'
import { formatMisses } from '../support/misses.js'

/** The simulator is too fast in each of these, whose pace no rate limit or delay sets alone. */
const knownMisses = [
  'roll DaemonSet 25',
  'roll StatefulSet 29',
  'delete the namespace of Deployment 276',
  'create Pod 68',
  'create Job 5',
  'create Deployment 116',
  'scale up StatefulSet 7',
  'drain StatefulSet 8',
  'drain StatefulSet 418',
  'drain ReplicaSet 135'
]

const upstream = readTimes().seconds
const verdicts: boolean[] = []

for (const batch of isLong ? batches : batches.slice(0, 1))
  t.test(`the operations of ${batch.name} take as long as on upstream`, async t => {
    for (const [name, { seconds }] of Object.entries(await Probes.run(batch, new SimulatedPlane(batch, 1)))) {
      verdicts.push(isClose(seconds, upstream[name]))
      if (knownMisses.some(miss => name === `${batch.name}: ${miss}`)) continue
      t.ok(isClose(seconds, upstream[name]), `${name} takes ${seconds} s, and ${upstream[name]} s on upstream`)
    }
  })

t.test('the known differences are reported as misses', { skip: skipUnlessLong }, async t => {
  const missCount = verdicts.filter(isMatch => !isMatch).length
  t.comment(formatMisses(missCount, verdicts.length, 'times of operations in the simulator'))
})
