// Runs an operator through its steps with faults, on several clusters in parallel, and reports the findings.

export { ClusterPool } from './cluster-pool.js'
export { runExploration } from './exploration.js'
export { type ExploreOptions, type ExploreReport, explore, exploreAndReport, jobsMax, toErrorDetails } from './explore.js'
export type { ExploreProgress, SearchOptions } from './options.js'
export { type ExploreStep, isModule, readWorkload } from './read-workload.js'
export { Search } from './run-all-plans.js'
