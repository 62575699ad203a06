// Runs an operator through its steps with faults, on several clusters in parallel, and reports the findings.

export { ClusterPool } from './cluster-pool.js'
export { isProject } from './discover-project.js'
export { type ExploreReport, explore, exploreAndReport, jobsMax, toErrorDetails } from './explore.js'
export type { ExploreOptions, ExploreProgress, ExploreStep, SearchOptions } from './options-progress-and-result.js'
export { isModule, readWorkload } from './read-workload.js'
export { Search } from './run-all-plans.js'
export { runExploration } from './run-exploration-phases.js'
