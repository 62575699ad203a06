// The workloads of `kabuki sim`: what to run, which faults to inject and what to check. It also shrinks failing runs.

export { type Case, commandOf, flagsOf } from './case.js'
export type { ClusterCast } from './cluster/cast.js'
export { type ClusterState, missingOf } from './cluster/convergence.js'
export type { ClusterRunPlan } from './cluster/plan.js'
export { tierLabel, tiers } from './cluster/user-objects.js'
export { UserScript } from './cluster/user-script.js'
export { WatchScript } from './cluster/watch-script.js'
export { type Casts, perform, type SeedAnswer, type SeedOrder } from './order.js'
export { isFailing, type Judged, type RunListener, type RunOptions, type RunResult } from './run.js'
export { type Shrinkage, type ShrinkLimits, shrink, type Trial } from './shrink.js'
export type { StoreMix, StorePlan } from './store/plan.js'
export { isWorkload, type WorkloadName, workloads } from './workloads.js'
