// The `kubernetes` workload runs a whole cluster with users, watchers and faults.

import type { Run, RunListener, RunOptions } from '../run.js'
import type { Workload } from '../workload.js'
import type { ClusterCast } from './cast.js'
import { clusterEvents, clusterEventsWanted } from './events.js'
import { clusterFaults, clusterForMs, clusterPlan } from './plan.js'
import { ClusterRun } from './run.js'

export interface ClusterWorkload extends Workload {
  readonly cast: 'cluster'
  /** Runs one seed. The same seed produces the same run, as long as the code and the options are unchanged. */
  run(seed: number, cast: ClusterCast, options?: RunOptions, listener?: RunListener): Run
}

export const kubernetes: ClusterWorkload = {
  name: 'kubernetes',
  what: 'a whole cluster: users, deployments, services and watches, with faults in every component',
  cast: 'cluster',
  forMs: clusterForMs,
  forMsMin: 15_000,
  faults: clusterFaults,
  events: clusterEvents,
  wanted: clusterEventsWanted,
  run: (seed, cast, options = {}, listener) => new ClusterRun(clusterPlan(seed, options), cast, listener).run()
}
