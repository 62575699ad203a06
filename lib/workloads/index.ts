// The workloads of `kabuki sim`: what to run, which faults to inject and what to check. It also shrinks failing runs.

export { replayCommandOf, replayFlagsOf, type SimCase } from './case.js'
export type { ClusterActors } from './cluster/cast.js'
export { type ClusterState, findConvergenceProblems } from './cluster/convergence.js'
export type { ClusterRunConfig } from './cluster/plan.js'
export { tierLabel, tiers } from './cluster/user-objects.js'
export { UserScript } from './cluster/user-script.js'
export { WatchScript } from './cluster/watch-script.js'
export { runSeedRequest, type SeedRequest, type SeedResponse, type WorkloadActors } from './order.js'
export { isFailing, type RunListener, type RunOptions, type RunResult, type RunVerdict } from './run.js'
export { type ShrinkLimits, type ShrinkTrial, type ShrunkCase, shrink } from './shrink.js'
export type { StoreMix, StoreRunConfig } from './store/plan.js'
export { isWorkload, type WorkloadName, workloads } from './workloads.js'
