// live: chaos against a running cluster, with real clients, and its verdict.

export { runOnThreads } from './experiment-host.js'
export { liveFaultKinds } from './fault-plan.js'
export { ObjectReader } from './object-reader.js'
export type { Round } from './round.js'
export { LiveRun } from './run.js'
export type { Target } from './target.js'
