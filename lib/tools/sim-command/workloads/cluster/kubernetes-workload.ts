// The `kubernetes` workload runs a whole cluster with users, watchers and faults.

import type { RunListener, RunOptions, WorkloadRun } from '../run-options-and-result.js'
import type { Workload } from '../workload.js'
import type { ClusterActors } from './cluster-actors.js'
import { clusterEvents, requiredClusterEvents } from './coverage-events.js'
import { ClusterRun } from './run-cluster-simulation.js'
import { clusterDurationMs, clusterFaults, componentFaultKinds, generateClusterRunConfig } from './run-config.js'

export interface ClusterWorkload extends Workload {
  readonly scope: 'cluster'
  /** Runs one seed. The same seed produces the same run, as long as the code and the options are unchanged. */
  run(seed: number, actors: ClusterActors, options?: RunOptions, listener?: RunListener): WorkloadRun
}

export const kubernetes: ClusterWorkload = {
  name: 'kubernetes',
  description: 'a whole cluster: users, deployments, services and watches, with faults in every component',
  scope: 'cluster',
  forMs: clusterDurationMs,
  forMsMin: 15_000,
  faults: clusterFaults,
  variants: componentFaultKinds,
  events: clusterEvents,
  requiredEvents: requiredClusterEvents,
  run: (seed, actors, options = {}, listener) =>
    new ClusterRun(generateClusterRunConfig(seed, options), actors, listener).run()
}
