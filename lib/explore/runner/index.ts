// Runs an operator through its steps with faults, on several clusters in parallel, and reports the findings.

export { exploreWith } from './exploration.js'
export { type ExploreOptions, type ExploreReport, explore, jobsMax, refusalOf, reportFor } from './explore.js'
export type { Progress, SearchOptions } from './options.js'
export { Pool } from './pool.js'
export { Search } from './search.js'
export { type ExploreStep, isModule, readWorkload } from './steps.js'
