// Runs the operations of `npm run compare -- pace` in the simulator, and expects the times that were recorded on
// upstream.

import t from 'tap'
import { Probes } from '../compare/faults/experiment.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'
import { batches } from '../compare/pace/operations.js'
import { closeShareMin, isClose, readTimes } from '../compare/pace/recording.js'
import { isLong } from '../support/long.js'

t.test('ordinary operations take as long as on upstream', async t => {
  const upstream = readTimes().seconds
  const times = []
  for (const batch of isLong ? batches : batches.slice(0, 1))
    times.push(...Object.entries(await Probes.run(batch, new SimulatedPlane(batch, 1))))
  const missed = times.filter(([name, { seconds }]) => !isClose(seconds, upstream[name]))
  t.ok(times.length - missed.length >= closeShareMin * times.length, `the misses are ${JSON.stringify(missed)}`)
})
