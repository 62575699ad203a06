// Runs the probes of `npm run compare -- faults` in the simulator, and expects the results that were recorded on
// upstream.

import t from 'tap'
import { checkProbes } from '../compare/faults/check-probes.js'
import { type Experiment, Probes } from '../compare/faults/experiment.js'
import { experiments } from '../compare/faults/experiments/index.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'

const renewalS = 10

/**
 * A silent API server leaves the Service 10 to 20 s after the fault, depending on when it last renewed its lease.
 * The seed decides how long placing the leaders takes, so this starts the experiment at a fixed time after a renewal.
 */
const afterRenewal = (experiment: Experiment): Experiment => ({
  ...experiment,
  async run(probe) {
    await probe.plane.sleep(renewalS - (probe.plane.nowS() % renewalS) + 3)
    await experiment.run(probe)
  }
})

for (const experiment of experiments.filter(SimulatedPlane.canRun))
  t.test(`clients see what they see on upstream: ${experiment.name}`, async t => {
    const timed = /^API server, (kill|pause|partition)$/.test(experiment.name) ? afterRenewal(experiment) : experiment
    checkProbes(t, experiment.name, await Probes.run(timed, new SimulatedPlane(experiment, 1)))
  })
