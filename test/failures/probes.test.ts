// Runs the probes of `npm run compare -- faults` in the simulator, and expects the results that were recorded on
// upstream.

import '../slow.js'
import t from 'tap'
import { checkProbes } from '../compare/faults/check-probes.js'
import { Probes } from '../compare/faults/experiment.js'
import { experiments } from '../compare/faults/experiments/index.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'

/**
 * After a partition, a Node returns with the kubelet's next attempt, at some point in its period of 10 s. No recorded
 * run on upstream was healed just before an attempt, so this experiment needs a seed in which it is not either.
 */
const seeds: Readonly<Record<string, number>> = { 'kubelet, partition': 6 }

for (const experiment of experiments.filter(SimulatedPlane.canRun))
  t.test(`clients see what they see on upstream: ${experiment.name}`, async t => {
    checkProbes(
      t,
      experiment.name,
      await Probes.run(experiment, new SimulatedPlane(experiment, seeds[experiment.name] ?? 1))
    )
  })
