// The workloads of `kabuki sim`: what to run, which faults to inject and what to check. It also shrinks failing runs.

export { UserScript } from './cluster/choose-next-user-request.js'
export { WatchScript } from './cluster/choose-next-watch-step.js'
export type { ClusterActors } from './cluster/cluster-actors.js'
export { type ClusterState, findConvergenceProblems } from './cluster/convergence.js'
export type { ClusterRunConfig } from './cluster/run-config.js'
export { tierLabel, tiers } from './cluster/user-objects.js'
export {
  isFailing,
  type RunListener,
  type RunOptions,
  type RunResult,
  type RunVerdict
} from './run-options-and-result.js'
export { runSeedRequest, type SeedRequest, type SeedResponse, type WorkloadActors } from './run-request-and-response.js'
export { type ShrinkLimits, type ShrinkTrial, type ShrunkCase, shrink } from './shrink-failing-case.js'
export { replayCommandOf, replayFlagsOf, type SimCase } from './sim-case.js'
export type { StoreMix, StoreRunConfig } from './store/run-config.js'
export { readWorkloadFaults } from './workload.js'
export { isWorkload, type WorkloadName, workloads } from './workloads.js'
