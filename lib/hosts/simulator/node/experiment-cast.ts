// Chooses the actors of an experiment's cluster. They measure their work only if the experiment records metrics, which
// takes time, but does not change the run.

import { loadSupervisor } from '../../../../actors/monitored-catalog.js'
import { type Experiment, recordsMetrics } from '../../../tools/chaos/experiment/index.js'
import { clusterActors } from './cluster-seed.js'

const meteredActors = { ...clusterActors, supervisor: await loadSupervisor() }

export const castOf = (experiment: Experiment): typeof clusterActors =>
  recordsMetrics(experiment) ? meteredActors : clusterActors
