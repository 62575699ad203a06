// Runs an incident of examples/incidents and its twin in the simulator, as a browser would.

import { listIncidents, readIncidentFiles } from '../../../../build/dashboard/incidents.js'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import {
  readSubmittedExperiment,
  rejectUnsimulatedOptions,
  seedDefault
} from '../../../../lib/tools/chaos/experiment/index.js'

export const incidentFiles = readIncidentFiles()
export const incidents = listIncidents(incidentFiles)

export async function problemsOf(text) {
  const experiment = readSubmittedExperiment({ text })
  rejectUnsimulatedOptions(experiment, 'browser')
  const { errors, checks } = await runInSimulator(experiment, { seed: experiment.seed ?? seedDefault })
  return [
    ...errors,
    ...checks.filter(({ result }) => result === 'failed').map(({ name, detail }) => `${name}: ${detail}`)
  ]
}

export async function checkIncident(t, name) {
  t.strictSame(await problemsOf(incidentFiles[name]), [], 'the incident shows its symptom, and `why` names the cause')
  t.strictSame(await problemsOf(incidentFiles[`${name}-fixed`]), [], 'the fix prevents the symptom')
}
