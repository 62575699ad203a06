// Runs the probes that the simulator cannot run on threads, and expects the results that were recorded on upstream.
// Delays depend on the machine here, so only `npm run compare -- faults` checks them.

import t from 'tap'
import { checkProbes } from '../compare/faults/check-probes.js'
import { Probes } from '../compare/faults/experiment.js'
import { experiments } from '../compare/faults/experiments/index.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'
import { ThreadsPlane } from '../compare/faults/planes/threads.js'

const ignoreDelays = () => true

for (const experiment of experiments.filter(experiment => !SimulatedPlane.canRun(experiment)))
  t.test(`clients see what they see on upstream: ${experiment.name}`, async t => {
    checkProbes(t, experiment.name, await Probes.run(experiment, new ThreadsPlane(experiment)), [ignoreDelays])
  })
