// Runs the probes of one experiment in the simulator.

import { type Experiment, Probes } from './experiment.js'
import { SimulatedPlane } from './planes/simulator.js'
import type { Results } from './results.js'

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

export function runSimulated(experiment: Experiment, seed: number): Promise<Results> {
  const timed = /^API server, (kill|pause|partition)$/.test(experiment.name) ? afterRenewal(experiment) : experiment
  return Probes.run(timed, new SimulatedPlane(experiment, seed))
}
