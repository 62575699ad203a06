// Runs the probes of `npm run compare -- faults` in the simulator, and expects the results that were recorded on
// upstream.

import t from 'tap'
import { checkProbes } from '../compare/faults/check-probes.js'
import { Probes } from '../compare/faults/experiment.js'
import { experiments } from '../compare/faults/experiments/index.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'

for (const experiment of experiments.filter(SimulatedPlane.canRun))
  t.test(`clients see what they see on upstream: ${experiment.name}`, async t => {
    checkProbes(t, experiment.name, await Probes.run(experiment, new SimulatedPlane(experiment, 1)))
  })
